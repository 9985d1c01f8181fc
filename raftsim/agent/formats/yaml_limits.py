"""Reject YAML that can't be parsed safely.

Aliases and deep nesting would let a small file exhaust memory or the stack. Unknown versions and out-of-range escapes
would make ruamel.yaml raise an exception that has no position.
"""

from typing import Any, Final

from ruamel.yaml.events import AliasEvent, CollectionEndEvent, CollectionStartEvent, NodeEvent
from ruamel.yaml.parser import Parser
from ruamel.yaml.scanner import Scanner

from raftsim.agent.formats.document import Unreadable
from raftsim.agent.formats.yaml_errors import error_at

_VERSIONS: Final = ((1, 1), (1, 2))


class LimitedScanner(Scanner):
    """A scanner that rejects unknown YAML versions and out-of-range numbers. Raises Unreadable."""

    def scan_yaml_directive_value(self, start_mark: Any) -> Any:
        major, minor = version = super().scan_yaml_directive_value(start_mark)
        if version not in _VERSIONS:
            raise error_at(start_mark, f"unsupported YAML version {major}.{minor}; use '%YAML 1.2' or remove this line")
        return version

    def fetch_more_tokens(self) -> Any:
        try:
            return super().fetch_more_tokens()
        except Unreadable:
            raise
        except ValueError, OverflowError:
            # The base class passes digits from the text to chr() and int() without checking their range.
            raise error_at(self.reader.get_mark(), "invalid YAML: a number or Unicode escape is out of range") from None


class LimitedParser(Parser):
    """A parser that checks each event before a node is built from it. Raises Unreadable.

    `what` describes the document in error messages.
    """

    def __init__(self, what: str, max_depth: int, max_values: int, loader: Any) -> None:
        super().__init__(loader)
        self._what = what
        self._max_depth = max_depth
        self._max_values = max_values
        self._depth = 0
        self._values = 0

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
        self._values += isinstance(event, NodeEvent)
        if self._values > self._max_values:
            raise error_at(event.start_mark, f"more than {self._max_values:,} keys and values")
        return event
