"""The ways in which a list continues. Each returns the change of the query, or None after the last page."""

from collections.abc import Callable
from typing import Any

from .types import EventPage

Change = dict[str, Any] | None


class FeedPage(EventPage):
    """A page of the event feed."""

    gap: bool
    """Events are missing. One of the type parley.gap.v1 takes their place, and has the reason."""


def by_cursor(page: Any) -> Change:
    return {"cursor": page["cursor"]} if page.get("cursor") else None


def by_range(page: Any) -> Change:
    return {"after": page["to"]} if page["to"] < page["last"] else None


def after_last(items: str) -> Callable[[Any], Change]:
    return lambda page: {"after": page[items][-1]["seq"]} if page[items] else None
