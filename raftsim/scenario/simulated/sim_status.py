"""The lazily computed status of a simulated server.

A full status costs as much as five events, and conditions read only a few of its keys.
"""

from __future__ import annotations

from collections.abc import Callable, ItemsView, Iterator, Mapping
from operator import attrgetter
from typing import Any, Final

from raftsim.server.node import Node
from raftsim.server.raft_status import configuration

_KEYS: Final[Mapping[str, Callable[[Node], Any]]] = {
    **{key: attrgetter(f"raft.{key}") for key in ("role", "term", "leader", "ready")},
    "commit_index": attrgetter("raft.commit"),
    "applied_index": attrgetter("applied_index"),
    "last_log_index": attrgetter("raft.log.last_index"),
    "last_log_term": attrgetter("raft.log.last_term"),
    "configuration": lambda node: configuration(node.raft),
}


class PresentStatus(Mapping[str, Any]):
    """Computes a key when it is read, so it is never out of date. `items` is the whole status of this moment."""

    def __init__(self, node: Node) -> None:
        self._node = node

    def __getitem__(self, key: str) -> Any:
        read = _KEYS.get(key)
        return read(self._node) if read else self._node.view.status(measured=False)[key]

    def items(self) -> ItemsView[str, Any]:
        return self._node.view.status(measured=False).items()

    def __iter__(self) -> Iterator[str]:
        return (key for key, _ in self.items())

    def __len__(self) -> int:
        return len(self.items())

    def __bool__(self) -> bool:
        return True
