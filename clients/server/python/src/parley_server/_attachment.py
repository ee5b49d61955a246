import base64
import io
import json
import math
import re
from dataclasses import dataclass, field
from typing import IO, Literal

from ._error import ParleyError
from ._values import number_of, wrong

STREAM_MAX = 1 << 30

Kind = Literal["image", "video", "audio", "document"]

# The subtypes that clients display. Any other file is a document.
DISPLAYED: dict[Kind, str] = {
    "image": "jpe?g|png|gif|webp|avif|hei[cf]|bmp",
    "video": "mp4|quicktime|webm|x-matroska|3gpp|ogg",
    "audio": "mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp",
}


@dataclass(frozen=True, init=False)
class Attachment:
    """A file to send. Clients use the width and height in pixels, and the duration in seconds, before it loads."""

    name: str
    type: str
    content: bytes = field(repr=False)
    width: int | None = None
    height: int | None = None
    duration: float | None = None

    def __init__(
        self,
        name: str,
        type: str,
        content: bytes | IO[bytes],
        width: int | None = None,
        height: int | None = None,
        duration: float | None = None,
    ) -> None:
        """Check the values. If `content` is a binary file or stream, read it to its end."""
        for what, text in {"name": name, "type": type}.items():
            if not isinstance(text, str):
                raise wrong(what, "a string", text)
        measures = {"width": width, "height": height, "duration": duration}
        for what, number in measures.items():
            if number is not None and number_of(what, number) == math.inf:
                raise wrong(what, "a finite number", number)
        vars(self).update(name=name, type=type, content=read(content), **measures)  # the class is frozen


def read(content: object) -> bytes:
    if isinstance(content, bytes | bytearray | memoryview):
        return bytes(content)
    if not hasattr(content, "read") or isinstance(content, io.TextIOBase):
        raise wrong("content", "bytes, or a file in binary mode", content)
    whole = bytearray()
    while (chunk := content.read(1 << 20)) != b"":
        if not isinstance(chunk, bytes):
            raise wrong("content", "bytes from read()", chunk)
        whole += chunk
        if len(whole) > STREAM_MAX:
            raise ParleyError("too_large", "content: a stream can have at most 1 GiB")
    return bytes(whole)


def describe(file: Attachment, caption: str | None) -> tuple[Kind, str]:
    """Return the kind and the body of a message with one file; see docs/features/attachments.md."""
    if not isinstance(file, Attachment):
        raise wrong("file", "an Attachment", file)
    if not file.content:
        raise ParleyError("bad_request", "content: the file is empty, or its stream was already read")
    if not isinstance(caption, str | None):
        raise wrong("text", "a string", caption)
    caption = caption or ""
    if len(caption.encode()) > 4000 or len(file.name.encode()) > 255:
        raise ParleyError("too_large", "a caption can have 4,000 bytes, and a file name 255")
    kind: Kind = next((k for k, subtypes in DISPLAYED.items() if re.match(f"{k}/({subtypes})(;|$)", file.type.lower())), "document")
    about = {name: value for name, value in vars(file).items() if name != "content" and value is not None}
    body = {"caption": caption, "files": [{"kind": kind, "size": len(file.content), **about}]}
    return kind, base64.b64encode(json.dumps(body, ensure_ascii=False).encode()).decode()
