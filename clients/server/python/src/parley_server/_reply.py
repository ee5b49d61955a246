"""The writers of a streamed reply.

The caller's thread or task reads the source, which may depend on it. A second one makes all requests, so that the source
does not wait for them, and an interruption of the caller leaves no reply open.
"""

import contextvars
import threading
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable, Mapping
from typing import Any, TypeVar

import anyio

from . import types as t
from ._error import ParleyError
from ._reply_state import ReplyState
from ._values import wrong

# Lazy, because those two packages import this module.
lazy from ._async.operations import AsyncOperations
lazy from ._blocking.operations import Operations

APPEND_EVERY_SECONDS = 0.05  # the pause after each append; the parts of a request and its pause are joined
GRACE_SECONDS = 5  # how long an interrupted call may take to end its reply

T = TypeVar("T")


class ReplyWriter:
    """Writes one reply with the blocking client."""

    def __init__(self, api: Operations, conversation: str, message: dict[str, Any]) -> None:
        self._api, self._conversation, self._state = api, conversation, ReplyState(message)
        self._started, self._done = threading.Event(), threading.Event()

    def write(self, parts: Iterable[str]) -> t.Sent:
        iterable = isinstance(parts, Iterable) or hasattr(parts, "__getitem__")
        if not iterable or isinstance(parts, Mapping | set | frozenset | bytes | bytearray | memoryview):
            raise wrong("parts", "an ordered iterable of strings", parts)
        try:
            threading.Thread(target=contextvars.copy_context().run, args=(self._send,), daemon=True).start()
            self._started.wait()
            if not self._state.ended:
                self._read(parts)
            self._done.wait()
        except BaseException as interruption:
            self._state.end(interruption)
            self._done.wait(GRACE_SECONDS)
            raise
        if self._state.failure is not None:
            raise self._state.failure
        return self._state.sent

    def _read(self, parts: Iterable[str]) -> None:
        try:
            for part in parts:
                if not self._state.add(part):
                    break
            self._state.end()
        except Exception as error:
            self._state.end(error)

    def _send(self) -> None:
        try:
            self._state.sent = self._api.start_reply(self._conversation, **self._state.message)
            self._started.set()
            self._append()
            self._finish()
        except Exception as error:
            self._state.end(error)
        finally:
            self._started.set()
            self._done.set()

    def _append(self) -> None:
        while not self._state.ended:
            if request := self._state.next_append():
                try:
                    self._state.appended(self._request(self._api.append_reply, request))
                except Exception as error:
                    self._state.append_failed(error)
            time.sleep(APPEND_EVERY_SECONDS)

    def _finish(self) -> None:
        try:
            self._request(self._api.finish_reply, self._state.final())
        except Exception as error:
            if self._state.shorten(error):
                self._finish()

    def _request(self, send: Callable[..., T], body: dict[str, Any]) -> T:
        """Make a request for the reply, or for its replacement."""
        while True:
            try:
                return send(self._conversation, self._state.sent["seq"], **body)
            except ParleyError as error:
                if not self._state.may_replace(error) or not self._replace():
                    raise

    def _replace(self) -> bool:
        try:
            page = self._api.inspect_messages(self._conversation, after=self._state.sent["seq"] - 1, limit=1)
            if message := self._state.replacement(page):
                self._state.replaced(self._api.start_reply(self._conversation, **message))
                return True
        except ParleyError as error:
            if error.temporary:
                raise
        return False


class AsyncReplyWriter:
    """Writes one reply with the async client."""

    def __init__(self, api: AsyncOperations, conversation: str, message: dict[str, Any]) -> None:
        self._api, self._conversation, self._state = api, conversation, ReplyState(message)
        self._started, self._done = anyio.Event(), anyio.Event()
        self._sending, self._appending = anyio.CancelScope(shield=True), anyio.CancelScope()

    async def write(self, parts: AsyncIterable[str]) -> t.Sent:
        if not isinstance(parts, AsyncIterable):
            raise wrong("parts", "an async iterable of strings", parts)
        await anyio.sleep(0)  # a task that is already cancelled starts no reply
        interruption: BaseException | None = None
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(self._send)
            try:
                await self._started.wait()
                if not self._state.ended:
                    await self._read(parts)
                self._appending.cancel()
                await self._done.wait()
            except BaseException as error:  # raised below, because the task group would wrap it
                interruption = error
                self._state.end(error)
                self._appending.cancel()
                self._sending.deadline = anyio.current_time() + GRACE_SECONDS
        if (failure := interruption or self._state.failure) is not None:
            raise failure
        return self._state.sent

    async def _read(self, parts: AsyncIterable[str]) -> None:
        try:
            async for part in parts:
                if not self._state.add(part):
                    break
                await anyio.sleep(0)  # a source that never waits would keep the requests from running
            self._state.end()
        except Exception as error:
            self._state.end(error)

    async def _send(self) -> None:
        with self._sending:
            try:
                self._state.sent = await self._api.start_reply(self._conversation, **self._state.message)
                self._started.set()
                try:
                    with self._appending:
                        await self._append()
                except anyio.get_cancelled_exc_class() as shutdown:  # asyncio.run cancels even a shielded task
                    self._state.end(shutdown)
                    raise
                finally:
                    await self._finish()
            except Exception as error:
                self._state.end(error)
            finally:
                self._started.set()
                self._done.set()

    async def _append(self) -> None:
        while not self._state.ended:
            if request := self._state.next_append():
                try:
                    self._state.appended(await self._request(self._api.append_reply, request))
                except Exception as error:
                    self._state.append_failed(error)
            await anyio.sleep(APPEND_EVERY_SECONDS)

    async def _finish(self) -> None:
        try:
            await self._request(self._api.finish_reply, self._state.final())
        except Exception as error:
            if self._state.shorten(error):
                await self._finish()

    async def _request(self, send: Callable[..., Awaitable[T]], body: dict[str, Any]) -> T:
        """Make a request for the reply, or for its replacement."""
        while True:
            try:
                return await send(self._conversation, self._state.sent["seq"], **body)
            except ParleyError as error:
                if not self._state.may_replace(error) or not await self._replace():
                    raise

    async def _replace(self) -> bool:
        try:
            page = await self._api.inspect_messages(self._conversation, after=self._state.sent["seq"] - 1, limit=1)
            if message := self._state.replacement(page):
                self._state.replaced(await self._api.start_reply(self._conversation, **message))
                return True
        except ParleyError as error:
            if error.temporary:
                raise
        return False
