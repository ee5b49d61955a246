"""Checks the values that would lose their meaning as text or JSON. The server checks the others, and names the field."""

import logging
import math
from collections.abc import Iterable
from datetime import datetime
from enum import Enum
from functools import lru_cache
from typing import Any
from uuid import UUID

from ._error import ParleyError

DEPTH_MAX = 64

OMITTED: Any = ...
"""The default of a filter, which tells an omitted argument from None."""


@lru_cache(maxsize=256)
def warn(message: str) -> None:
    """Log a likely mistake once. The module warnings could raise instead, after the request has taken effect."""
    logging.getLogger("parley_server").warning("Parley: %s", message)


def wrong(name: str, expected: str, value: object) -> ParleyError:
    """Return the error for a value. It quotes no string with content, which could be a secret."""
    quotable = value is None or isinstance(value, int | float) or (isinstance(value, str) and not value)
    return ParleyError("bad_request", f"{name}: expected {expected}, got {repr(value) if quotable else type(value).__name__}")


def text_of(name: str, value: object) -> str:
    """Return the text of a string, an integer, a UUID, or an object that defines its text, such as a database's ID."""
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, bool) or not isinstance(value, str | int | UUID):
        if type(value).__str__ is object.__str__ or isinstance(value, Iterable | BaseException | datetime):
            raise wrong(name, "a string, an integer or a UUID", value)
        warn(f"{name}: the {type(value).__name__} is sent as its str(); pass a string")
    return str(value)


def number_of(name: str, value: object) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not value >= 0:
        raise wrong(name, "a number that is not negative", value)
    return value


def json_of(name: str, value: object, depth: int = 0) -> Any:
    """Return a copy of a value that has only JSON's types."""
    if depth > DEPTH_MAX:
        raise ParleyError("bad_request", f"{name:.80} is nested more than {DEPTH_MAX} levels deep, or contains itself")
    match value:
        case None | str() | int():
            return value
        case float() if math.isfinite(value):
            return value
        case UUID():
            return str(value)
        case datetime() if value.utcoffset() is not None:
            return value.isoformat()
        case list() | tuple():
            return [json_of(f"{name}.{i}", item, depth + 1) for i, item in enumerate(value)]
        case dict():
            return {key_of(name, key): json_of(f"{name}.{key}", item, depth + 1) for key, item in value.items()}
    raise wrong(name, "a JSON value, a UUID or a datetime with a time zone", value)


def key_of(name: str, key: object) -> object:
    return key if isinstance(key, str | int | float) else text_of(f"a key of {name}", key)
