import itertools
import re
from collections.abc import AsyncIterator, Callable
from typing import Any, Self

import httpx
from anyio import sleep

from .._call import Call
from .._error import ParleyError
from .._pages import Change
from .._response import result_of


class AsyncTransport:
    """Sends requests, and repeats those that are idempotent."""

    def __init__(self, url: str, key: str, *, attempts: int = 6, timeout: float = 30, http: httpx.AsyncClient | None = None) -> None:
        """Create a client without connecting.

        :param url: The server's address, such as https://chat.example.com. A ticket's URL is relative to it.
        :param key: An API key, from `parley key create`.
        :param attempts: How often an idempotent request is sent at most.
        :param timeout: Seconds for which an attempt waits for the network.
        :param http: An HTTP client to use, which the caller closes.
        """
        if not re.match("https?://.", url or ""):
            raise ParleyError("bad_request", "url must start with http:// or https://")
        if not re.fullmatch(r"\s*[!-~]+\s*", key or ""):
            raise ParleyError("bad_request", "key must be an API key from `parley key create`")
        self.url = url.rstrip("/")
        self._key, self._attempts, self._timeout = key.strip(), attempts, timeout
        self._http, self._owns_http = http or httpx.AsyncClient(), http is None

    async def aclose(self) -> None:
        """Close the connections."""
        if self._owns_http:
            await self._http.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def _call(self, call: Call) -> Any:
        arguments = call.arguments(self._key)
        for attempt in itertools.count(1):
            try:
                return result_of(call.id, await self._send(call, arguments))
            except ParleyError as error:
                error.idempotency_key = call.key
                pause = call.pause(error, attempt)
                if pause is None or attempt >= self._attempts:
                    raise
            await sleep(pause)

    async def _send(self, call: Call, arguments: dict[str, Any]) -> httpx.Response:
        try:
            return await self._http.request(call.method, self.url + call.path, timeout=self._timeout, follow_redirects=False, **arguments)
        except httpx.InvalidURL as cause:
            raise ParleyError("bad_request", str(cause)) from cause
        except httpx.RequestError as cause:
            raise ParleyError("network", f"{call.id} got no response: {cause!r}") from cause

    async def _pages(self, call: Call, following: Callable[[Any], Change]) -> AsyncIterator[Any]:
        change: Change = {}
        while change is not None:
            call.query |= change
            page = await self._call(call)
            change = following(page)
            yield page
