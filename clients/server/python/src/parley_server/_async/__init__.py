"""The calls that take several requests. `make server-sdks` derives the package `_blocking` from `_async`."""

import hashlib
from collections.abc import AsyncIterable, AsyncIterator
from typing import Any

from .. import types as t
from .._attachment import Attachment, describe
from .._call import Call
from .._pages import FeedPage
from .._reply import AsyncReplyWriter
from .operations import AsyncOperations


class AsyncParley(AsyncOperations):
    """A client of the admin API."""

    async def send_file(self, conversation: str, file: Attachment, *, from_: str, text: str = "", **message: Any) -> t.Sent:
        """Upload a file, and send it as a message or a notice. `text` is the caption. Other arguments are those of post_message."""
        kind, data = describe(file, text)
        digest = hashlib.sha256(file.content).hexdigest()
        ticket = await self.upload_as(conversation, from_=from_, size=len(file.content), type=file.type, sha256=digest)
        await self._call(Call("put-file", "PUT", ticket["url"], "safe", file=file))
        return await self.post_message(conversation, from_=from_, kind=kind, data=data, media=[ticket["media"]], **message)

    async def stream_reply(self, conversation: str, parts: AsyncIterable[str], *, from_: str, **message: Any) -> t.Sent:
        """Send a reply that readers see grow, until `parts` ends or a reader stops it.

        An error or a cancellation ends the reply as failed, with the text so far. Other arguments are those of start_reply.
        """
        return await AsyncReplyWriter(self, conversation, {"from_": from_, **message}).write(parts)

    async def events(self, *, cursor: str | None = None, wait: int | None = None, **query: Any) -> AsyncIterator[FeedPage]:
        """Yield the event feed. Store each page's cursor after its events.

        With `wait` it never ends, and otherwise at the newest event. Other arguments are those of list_events.
        """
        while True:
            page = await self.list_events(cursor=cursor, wait=wait, **query)
            yield {**page, "gap": any(event["type"] == "parley.gap.v1" for event in page["events"])}
            if not page["more"] and not wait:
                return
            cursor = page["cursor"]

    async def export_user(self, user: str) -> AsyncIterator[t.Exported]:
        """Yield all data that a user can see: the user, and then each conversation followed by its messages."""
        last: t.Exported = {}
        while not last.get("complete"):
            lines = await self.export_user_step(user, cursor=last.get("cursor"))
            for line in lines:
                if line is not lines[-1]:
                    yield line
            last = lines[-1]

    async def erase_user(self, user: str, *, messages: bool = False) -> t.Erased:
        """Erase a user, with as many requests as that takes. With `messages`, also delete their messages for everyone."""
        steps = [await self.erase_user_step(user, messages=messages)]
        while cursor := steps[-1].get("cursor"):
            steps.append(await self.erase_user_step(user, messages=messages, cursor=cursor))
        return {"deleted": sum(step["deleted"] for step in steps), "kept": sum(step["kept"] for step in steps)}
