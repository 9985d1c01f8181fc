"""The plain class whose initial state and tagged values are stored. Changing it would invalidate the recordings."""

from dataclasses import dataclass, field
from typing import Any

from raftsim.replicated import Replicated, command

# JSON can't tell these from lists and strings. Each set has one item, so that its `repr` doesn't vary.
INITIAL = {"tuple": (1, ("a", [2.0])), "set": {3}}
ADDED = {"frozenset": frozenset({(4, 5)}), "bytes": b"\xff", "keys": {(6, 7): None, 8: True}}


@dataclass
class Notes(Replicated):
    values: dict[str, Any] = field(default_factory=dict)

    @command
    def add(self) -> None:
        self.values |= ADDED
