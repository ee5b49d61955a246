"""A request and its retry policy, without I/O."""

import json
import random
import uuid
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal
from urllib.parse import quote

from ._attachment import Attachment
from ._error import ParleyError

LONGEST_WAIT_SECONDS = 60


def segment(value: str | int | None) -> str:
    """Escape a part of a path. Refuse those that would lead to another route."""
    if value in (None, "", ".", ".."):
        raise ParleyError("bad_request", f"{value!r} is not a valid ID")
    return quote(str(value), safe="")


def timestamp(value: object) -> str:
    if not isinstance(value, datetime) or value.utcoffset() is None:
        raise ParleyError("bad_request", f"{value!r} is neither JSON nor a datetime with a time zone")
    return value.isoformat()


@dataclass
class Call:
    id: str
    method: str
    path: str
    repeat: Literal["never", "safe", "keyed"]
    body: dict[str, Any] | None = None
    query: dict[str, Any] = field(default_factory=dict)
    key: str | None = None
    file: Attachment | None = None  # the body for a signed URL, which gets no API key

    def __post_init__(self) -> None:
        if self.repeat == "keyed":
            self.key = self.key or str(uuid.uuid4())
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
            fields = {name: value for name, value in self.body.items() if value is not None}
            # The error handler writes half of a surrogate pair as its JSON escape.
            content = json.dumps(fields, default=timestamp, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace")
        query = {name: timestamp(v) if isinstance(v, datetime) else v for name, v in self.query.items() if v is not None}
        return {"headers": headers, "params": query, "content": content}

    def pause(self, error: ParleyError, attempt: int) -> float | None:
        """Return the seconds before the next attempt, or None if there must be none."""
        if self.repeat == "never" or not error.temporary or error.retry_after > LONGEST_WAIT_SECONDS:
            return None
        return max(error.retry_after, (1 << min(attempt, 5)) / 8 * random.uniform(1, 2))
