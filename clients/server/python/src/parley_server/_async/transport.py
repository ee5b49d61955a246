import copy
import itertools
import re
import time
from collections.abc import AsyncIterator, Callable
from typing import Any, Self

import httpx
from anyio import fail_after, sleep

from .._call import Call
from .._error import ParleyError
from .._pages import Change
from .._response import no_response, result_of
from .._values import number_of, warn, wrong

EXPORT_SECONDS = 3600  # the default deadline of an export, whose response can flow for minutes
ALL_TENANTS_PREFIX = "parley_all_"
TENANT_MAX = 2**32 - 1


class AsyncTransport:
    """Sends requests, and repeats those that are idempotent."""

    def __init__(
        self,
        url: str,
        key: str,
        *,
        attempts: int = 6,
        timeout: float = 30,
        deadline: float | None = None,
        http: httpx.AsyncClient | None = None,
    ) -> None:
        """Create a client without connecting.

        :param url: The server's address, such as https://chat.example.com. A ticket's URL is relative to it.
        :param key: An API key, from `parley key create`.
        :param attempts: How often an idempotent request is sent at most.
        :param timeout: Seconds for which an attempt waits for the network, to which a feed's `wait` is added.
        :param deadline: Seconds for a request with all its attempts. The default is 10 for each attempt, and at least twice `timeout`.
        :param http: An HTTP client to use, which the caller closes.
        """
        if not isinstance(url, str) or not re.match("https?://.", url):
            raise ParleyError("bad_request", "url must start with http:// or https://")
        if not isinstance(key, str) or not re.fullmatch(r"\s*[!-~]+\s*", key):
            raise wrong("key", "an API key from `parley key create`", key)
        self.url = url.rstrip("/")
        self._key = key.strip()
        self._tenant: int | None = None
        self._attempts = number_of("attempts", 6 if attempts is None else attempts)
        seconds = timeout.read if isinstance(timeout, httpx.Timeout) else timeout
        if seconds is None:
            warn("timeout is None, so it is 30 seconds")
        self._timeout = number_of("timeout", 30 if seconds is None else seconds)
        self._deadline = number_of("deadline", 0 if deadline is None else deadline)
        self._http, self._owns_http = http or httpx.AsyncClient(), http is None

    def for_tenant(self, tenant: int) -> Self:
        """Return a client for one tenant, which uses this one's connections. The key must be from `parley key create --all-tenants`."""
        if isinstance(tenant, bool) or not isinstance(tenant, int) or not 0 <= tenant <= TENANT_MAX:
            raise wrong("tenant", f"an integer from 0 to {TENANT_MAX}", tenant)
        if not self._key.startswith(ALL_TENANTS_PREFIX):
            raise ParleyError("bad_request", "for_tenant needs an API key from `parley key create --all-tenants`")
        client = copy.copy(self)
        client._tenant, client._owns_http = int(tenant), False
        return client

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
        if self._tenant is not None and not call.file:
            arguments["headers"]["Parley-Tenant"] = str(self._tenant)
        default = max(10 * self._attempts, 2 * self._timeout, EXPORT_SECONDS if call.id == "export-user" else 0)
        end = time.monotonic() + (self._deadline or default) + call.extra_seconds()
        for attempt in itertools.count(1):
            try:
                return result_of(call.id, *await self._send(call, arguments, end))
            except ParleyError as error:
                error.idempotency_key = call.key
                if not self._deadline:  # the default leaves time for the pauses that the server asks for
                    end += error.retry_after
                pause = call.pause(error, attempt)
                if pause is None or attempt >= self._attempts or time.monotonic() + pause > end:
                    raise
            await sleep(pause)

    async def _send(self, call: Call, arguments: dict[str, Any], end: float) -> tuple[httpx.Response, bytes]:
        remaining = max(end - time.monotonic(), 0.001)
        timeout = min(self._timeout + call.extra_seconds(), remaining)
        try:
            with fail_after(remaining):  # blocking code cannot be interrupted, so the loop checks too
                chunks, url = [], self.url + call.path
                async with self._http.stream(call.method, url, timeout=timeout, follow_redirects=False, **arguments) as response:
                    async for chunk in response.aiter_bytes():
                        if time.monotonic() > end:
                            raise TimeoutError
                        chunks.append(chunk)
                    return response, b"".join(chunks)
        except httpx.InvalidURL as cause:
            raise ParleyError("bad_request", str(cause)) from cause
        except (httpx.RequestError, TimeoutError) as cause:
            raise no_response(call.id, self.url, cause) from cause

    async def _pages(self, call: Call, following: Callable[[Any], Change]) -> AsyncIterator[Any]:
        change: Change = {}
        while change is not None:
            call.query |= change
            page = await self._call(call)
            change = following(page)
            yield page
