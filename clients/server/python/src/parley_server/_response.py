import json
import re
import time
from contextlib import suppress
from email.utils import parsedate_to_datetime
from typing import Any

import httpx

from ._error import ParleyError, error_of
from ._values import warn


def result_of(operation: str, response: httpx.Response, content: bytes) -> Any:
    """Return the result of an operation, or raise its failure, also one that has the status 200."""
    if warning := response.headers.get("Parley-Warning"):
        warn(warning)
    if not response.is_success:
        raise refusal(response, content)
    if response.status_code == 204 or operation == "put-file":
        return None
    if operation == "export-user":
        return exported_lines(content)
    result = parse(content)
    if operation in ("send-as", "import-messages"):
        for outcome in result["messages"]:
            if "problem" in outcome:
                raise error_of(outcome["problem"], result["messages"])
    return result


def no_response(operation: str, url: str, error: Exception) -> ParleyError:
    reason = "timed out" if isinstance(error, httpx.TimeoutException | TimeoutError) else reason_of(error)
    address = re.sub("//.*@", "//", url)  # without a password
    return ParleyError("network", f"{operation} got no response from {address}: {reason}")


def reason_of(error: BaseException) -> str:
    """Return the system's error, which the async libraries wrap in a general one."""
    cause: BaseException | None = error
    for _ in range(8):
        if isinstance(cause, OSError) and cause.errno:
            return repr(cause)
        cause = cause.exceptions[0] if isinstance(cause, BaseExceptionGroup) else cause and (cause.__cause__ or cause.__context__)
    return repr(error)


def refusal(response: httpx.Response, content: bytes) -> ParleyError:
    error = ParleyError("bad_response", f"HTTP status {response.status_code}: {content[:200].decode(errors='replace')}")
    if response.headers.get("Content-Type", "").startswith("application/problem+json"):
        problem = parse(content)
        if "name" in problem:
            error = error_of(problem)
        elif isinstance(problem.get("code"), str):  # from a file transfer
            error = ParleyError(problem["code"], problem.get("title", ""))
    error.status = response.status_code
    wait = response.headers.get("Retry-After", "0")
    with suppress(ValueError):
        error.retry_after = int(wait) if wait.isdigit() else max(0, parsedate_to_datetime(wait).timestamp() - time.time())
    return error


def exported_lines(content: bytes) -> list[Any]:
    lines = [parse(line) for line in content.splitlines()]
    last = lines[-1] if lines else {}
    if "problem" in last:
        raise error_of(last["problem"])
    if not last.get("complete") and not last.get("cursor"):
        raise ParleyError("network", "the export ended early")
    return lines


def parse(content: bytes) -> Any:
    try:
        return fill_lists(json.loads(content))
    except ValueError as cause:
        raise ParleyError("bad_response", f"the response is not JSON: {content[:200]!r}") from cause


def fill_lists(value: Any) -> Any:
    """Replace the null that the server can send for an empty list. The application's own objects stay as they are."""
    if isinstance(value, dict):
        return {name: field if name in ("metadata", "card", "data") else fill_lists(field) for name, field in value.items()}
    if isinstance(value, list):
        return [fill_lists(item) for item in value]
    return [] if value is None else value
