"""The text of a streamed reply and the choice of its next request, without I/O."""

import threading
from time import monotonic
from typing import Any

from . import types as t
from ._error import ParleyError

KEEP_ALIVE_SECONDS = 2  # how often an idle writer keeps its reply open, and learns of a stop
SILENCE_MAX_SECONDS = 300  # how long it does so; then the server's timeout ends the reply
TEXT_MAX = 512 << 10  # more than any server accepts
REPLACEMENTS_MAX = 3  # how many new replies can follow a failed one with the same idempotency key


class ReplyState:
    """One thread or task adds parts, and another one makes the requests. Both may call `end`."""

    sent: t.Sent

    def __init__(self, message: dict[str, Any]) -> None:
        self.message = message  # the arguments of start_reply
        self._replacements_left = REPLACEMENTS_MAX if message.get("idempotency_key") else 0

        self._lock = threading.Lock()  # held to add a part or to end
        self.ended = False
        self.failure: BaseException | None = None
        self._parts: list[str] = []
        self._length = 0
        self._last_part_at = monotonic()

        self._requested = 0  # parts up to the end of the last append
        self._accepted = 0  # parts that the server has accepted
        self._offset = 0
        self._unavailable = False
        self._differs = False  # the reply has another run's text, so appends only keep it open
        self._due = monotonic() + KEEP_ALIVE_SECONDS

    def add(self, part: object) -> bool:
        """Return False if the reply has ended."""
        if not isinstance(part, str):
            raise ParleyError("bad_request", f"a part of a reply must be a string, not {type(part).__name__}")
        self._length += len(part)
        self._last_part_at = monotonic()
        if self._length > TEXT_MAX:
            raise ParleyError("too_large", f"the reply has more than {TEXT_MAX} bytes")
        with self._lock:
            if part and not self.ended:
                self._parts.append(part)
            return not self.ended

    def end(self, failure: BaseException | None = None) -> None:
        """Take no more parts. The first call decides whether the reply has failed."""
        with self._lock:
            if not self.ended:
                self.failure, self.ended = failure, True

    def next_append(self) -> dict[str, Any] | None:
        """Return the arguments of append_reply, if one is due."""
        if monotonic() - self._last_part_at > SILENCE_MAX_SECONDS:
            return None
        self._requested = 0 if self._differs else len(self._parts)
        if (self._unavailable or self._requested == self._accepted) and monotonic() < self._due:
            return None
        first = self._accepted if self._offset else 0
        return {"offset": self._offset, "text": "".join(self._parts[first : self._requested])}

    def appended(self, result: t.Appended) -> None:
        # The server has more bytes if another run is ahead, and fewer if the text has surrogates.
        written = len("".join(self._parts[: self._requested]).encode(errors="surrogatepass"))
        self._accepted, self._offset, self._unavailable = self._requested, min(result["size"], written), False
        self._due = monotonic() + KEEP_ALIVE_SECONDS
        if result["stop"]:
            self.end()

    def append_failed(self, error: Exception) -> None:
        if isinstance(error, ParleyError) and error.code == "wrong_offset" and self._offset:
            self._offset = 0
        elif isinstance(error, ParleyError) and error.code == "bad_request" and not self._differs:
            self._differs, self._accepted, self._offset, self._due = True, 0, 0, monotonic()
        elif isinstance(error, ParleyError) and error.temporary:
            self._unavailable, self._due = True, monotonic() + max(KEEP_ALIVE_SECONDS, error.retry_after)
        else:
            self.end(error)

    def may_replace(self, error: ParleyError) -> bool:
        """Report whether the reply has ended without this call's text, and a new one may follow it."""
        return error.code == "too_late" and self._replacements_left > 0 and self._accepted == 0 and self.failure is None

    def replacement(self, page: t.Messages) -> dict[str, Any] | None:
        """Return the arguments of start_reply if the page shows the reply as failed. Every run derives the same key."""
        if not any(message["seq"] == self.sent["seq"] and message.get("failed") for message in page["messages"]):
            return None
        return {**self.message, "idempotency_key": f"parley.replace {self.sent['message_id']}"}

    def replaced(self, sent: t.Sent) -> None:
        self.sent = sent
        self._replacements_left -= 1

    def final(self) -> dict[str, Any]:
        """Return the arguments of finish_reply."""
        return {"text": "".join(self._parts), "failed": None if self.failure is None else True}

    def shorten(self, error: Exception) -> bool:
        """Record an error of finish_reply. If the text is too large, drop half of the unaccepted parts and return True."""
        if self.failure is None:
            self.failure = error
        if not isinstance(error, ParleyError) or error.code != "too_large" or len(self._parts) == self._accepted:
            return False
        del self._parts[(len(self._parts) + self._accepted) // 2 :]
        return True
