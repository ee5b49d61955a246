"""A request and its retry policy, without I/O."""

import json
import random
import re
import uuid
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal
from urllib.parse import quote

from ._attachment import Attachment
from ._error import ParleyError
from ._values import OMITTED, json_of, text_of, warn, wrong

LONGEST_WAIT_SECONDS = 60
SLOWEST_BYTES_PER_SECOND = 16 << 10


def path(template: str, /, **segments: object) -> str:
    return template.format_map({name: segment(value, name) for name, value in segments.items()})


def segment(value: object, name: str) -> str:
    """Escape a part of a path. Refuse those that would lead to another route."""
    text = text_of(name, value)
    if text in ("", ".", "..") or re.search("[\ud800-\udfff]", text):
        raise ParleyError("bad_request", f"{name}: {text!r} is not a valid ID")
    return quote(text, safe="")


@dataclass
class Call:
    id: str
    method: str
    path: str
    repeat: Literal["never", "safe", "keyed"]
    body: dict[str, Any] | None = None
    query: dict[str, Any] = field(default_factory=dict)
    kinds: dict[str, Literal["filter", "filters", "boolean", "time"]] = field(default_factory=dict)  # of query parameters
    key: str | None = None
    file: Attachment | None = None  # the body for a signed URL, which gets no API key

    def __post_init__(self) -> None:
        if self.repeat == "keyed":
            self.key = text_of("idempotency_key", "" if self.key is None else self.key) or str(uuid.uuid4())
            if not (self.key.isascii() and self.key.isprintable()):
                raise ParleyError("bad_request", "an idempotency key must be printable ASCII")
        # The repeat of an import with `after` would be refused because of the first attempt's messages.
        if self.id == "import-messages" and self.body and self.body["after"] is not None:
            self.repeat = "never"

    def arguments(self, api_key: str) -> dict[str, Any]:
        """Return the headers, query and content for httpx."""
        if self.file:
            return {"headers": {"Content-Type": self.file.type}, "content": self.file.content}
        headers, content = {"Authorization": f"Bearer {api_key}"}, None
        if self.key:
            headers["Idempotency-Key"] = self.key
        if self.body is not None:
            headers["Content-Type"] = "application/json"
            fields = {name: json_of(f"body.{name}", value) for name, value in self.body.items() if value is not None}
            if not fields and (self.method == "PATCH" or self.id == "mark-as"):
                warn(f"{self.id}: no field has a value, so nothing changes")
            # The error handler writes half of a surrogate pair as its JSON escape.
            content = json.dumps(fields, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace")
        query = {name: self.parameter(name, value) for name, value in self.query.items() if value is not OMITTED}
        return {"headers": headers, "params": {name: values for name, values in query.items() if values}, "content": content}

    def parameter(self, name: str, value: object) -> list[str]:
        """Return the values of a query parameter."""
        kind, where = self.kinds.get(name), f"query.{name}"
        match kind, value:
            case ("filter" | "filters", None) | ("filters", []):
                advice = "; use search_user_messages" if (self.id, name) == ("admin-search-messages", "user") else ""
                warn(f"{self.id}: {name} is given without a value, so it does not limit the result{advice}")
                return []
            case _, None:
                return []
            case "filters", [*items]:
                return [text_of(where, item) for item in items]
            case "boolean", int() | str():
                return [str(value).lower()]
            case "boolean", _:
                raise wrong(where, "True or False", value)
            case "time", datetime():
                return [json_of(where, value)]
        return [text_of(where, value)]

    def extra_seconds(self) -> float:
        """Return the time that a healthy server can need for a file, or for the feed's wait."""
        if self.file:
            return len(self.file.content) / SLOWEST_BYTES_PER_SECOND
        wait = str(self.query.get("wait"))
        return min(int(wait), LONGEST_WAIT_SECONDS) if wait.isdecimal() else 0

    def pause(self, error: ParleyError, attempt: int) -> float | None:
        """Return the seconds before the next attempt, or None if there must be none."""
        if self.repeat == "never" or not error.temporary or error.retry_after > LONGEST_WAIT_SECONDS:
            return None
        return max(error.retry_after, (1 << min(attempt, 5)) / 8 * random.uniform(1, 2))
