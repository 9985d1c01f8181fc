"""Defines `InjectedFault`, which `cluster status`, `why`, the dashboard, and the web UI show. It does no I/O."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

Settings = tuple[tuple[str, str], ...]  # the scenario language's keys and values; a key such as `cut` has the value ""

# The other settings only slow a cluster down, and it may well stay healthy with them.
_BLOCKING: Final = frozenset({"cut", "clog", "stall", "fail", "fill", "read_only", "rot"})


@dataclass(frozen=True, slots=True)
class InjectedFault:
    """A fault in effect. `kind` is the scenario step that injects it.

    `groups` holds the affected server, the sides of a partition, or the senders and then the receivers of links.
    """

    kind: str  # isolate, partition, link, hold, intercept, or the name of a server's fault, such as disk
    groups: tuple[tuple[str, ...], ...]
    settings: Settings = ()
    is_two_way: bool = False  # whether the links in the opposite direction have the same fault

    @property
    def servers(self) -> tuple[str, ...]:
        return tuple(sorted({name for group in self.groups for name in group}))

    @property
    def is_on_links(self) -> bool:
        """Whether `raftsim cluster heal` clears it."""
        return self.kind in ("isolate", "partition", "link")

    @property
    def is_cut(self) -> bool:
        """Whether it does nothing but cut links."""
        return self.is_on_links and all(key == "cut" for key, _ in self.settings)

    @property
    def is_blocking(self) -> bool:
        """Whether it stops a link or a disk from working, even if no server has noticed that yet."""
        return not self.settings or any(key in _BLOCKING for key, _ in self.settings)

    def describe(self) -> str:
        """Return a phrase such as `partition n1 | n2 n3` or `link n1 -> n2: delay 200ms`."""
        sides = [" ".join(group) for group in self.groups]
        if self.kind == "isolate":
            return f"{sides[0]} is isolated"
        if self.kind == "hold":
            return f"messages to {sides[0]} are held"
        if self.kind == "partition":
            return f"partition {' | '.join(sides)}"
        subject = (" <-> " if self.is_two_way else " -> ").join(dict.fromkeys(sides))
        noun = "links among" if self.kind == "link" and len(set(sides)) == 1 else self.kind
        return f"{noun} {subject}: {', '.join(' '.join(filter(None, setting)) for setting in self.settings)}"

    def plain(self) -> Mapping[str, Any]:
        """Return the fault as JSON data."""
        return {
            "kind": self.kind,
            "groups": [list(group) for group in self.groups],
            "two_way": self.is_two_way,
            "settings": {key: value or True for key, value in self.settings},
            "description": self.describe(),
        }
