"""Reject YAML aliases and deep nesting, which would let a small file exhaust memory or the stack."""

from __future__ import annotations

from typing import Any

from ruamel.yaml.events import AliasEvent, CollectionEndEvent, CollectionStartEvent
from ruamel.yaml.parser import Parser

from raftsim.agent.formats.yaml_errors import error_at


class LimitedParser(Parser):
    """A parser that checks each event before a node is built from it. Raises Unreadable.

    `what` describes the document in error messages.
    """

    def __init__(self, what: str, max_depth: int, loader: Any) -> None:
        super().__init__(loader)
        self._what = what
        self._max_depth = max_depth
        self._depth = 0

    def get_event(self) -> Any:
        event = super().get_event()
        if isinstance(event, AliasEvent):
            raise error_at(event.start_mark, f"aliases aren't allowed in {self._what}; write out the value instead")
        if isinstance(event, CollectionStartEvent):
            self._depth += 1
        elif isinstance(event, CollectionEndEvent):
            self._depth -= 1
        if self._depth > self._max_depth:
            raise error_at(event.start_mark, f"nested more than {self._max_depth} levels deep")
        return event
