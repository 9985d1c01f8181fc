"""Combine several server observers into one. An unhandled event costs only a dict lookup."""

from collections.abc import Callable, Mapping
from typing import Any

from raftsim.server.ports import Observer

Handlers = Mapping[str, Callable[[Any], None]]  # an observer's handlers, indexed by event kind


def combined(*observers: Handlers) -> Observer:
    """Return an observer that passes each event to the handlers for its kind, in the order given."""
    table: dict[str, list[Callable[[Any], None]]] = {}
    for handlers in observers:
        for kind, handler in handlers.items():
            table.setdefault(kind, []).append(handler)

    def observe(kind: str, subject: object) -> None:
        for handler in table.get(kind, ()):
            handler(subject)

    return observe
