import base64
import json
import re
from dataclasses import dataclass, field
from typing import Literal

from ._error import ParleyError

Kind = Literal["image", "video", "audio", "document"]

# The subtypes that clients display. Any other file is a document.
DISPLAYED: dict[Kind, str] = {
    "image": "jpe?g|png|gif|webp|avif|hei[cf]|bmp",
    "video": "mp4|quicktime|webm|x-matroska|3gpp|ogg",
    "audio": "mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp",
}


@dataclass(frozen=True)
class Attachment:
    """A file to send. Clients use the width and height in pixels, and the duration in seconds, before it loads."""

    name: str
    type: str
    content: bytes = field(repr=False)
    width: int | None = None
    height: int | None = None
    duration: float | None = None


def describe(file: Attachment, caption: str) -> tuple[Kind, str]:
    """Return the kind and the body of a message with one file; see docs/features/attachments.md."""
    if len(caption.encode()) > 4000 or len(file.name.encode()) > 255:
        raise ParleyError("too_large", "a caption can have 4,000 bytes, and a file name 255")
    kind: Kind = next((k for k, subtypes in DISPLAYED.items() if re.match(f"{k}/({subtypes})(;|$)", file.type.lower())), "document")
    about = {name: value for name, value in vars(file).items() if name != "content" and value is not None}
    body = {"caption": caption, "files": [{"kind": kind, "size": len(file.content), **about}]}
    return kind, base64.b64encode(json.dumps(body, ensure_ascii=False).encode()).decode()
