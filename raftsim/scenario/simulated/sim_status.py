"""The lazily computed status of a simulated server.

Computing a full status takes as long as simulating five events, and conditions read only a few of its keys.
"""

from __future__ import annotations

from collections.abc import Callable, ItemsView, Iterator, Mapping
from operator import attrgetter
from typing import Any, Final, cast

from raftsim.server.node import Node
from raftsim.server.raft_status import configuration
from raftsim.server.status_types import ServerStatus

_KEYS: Final[Mapping[str, Callable[[Node], Any]]] = {
    "role": attrgetter("raft.role"),
    "term": attrgetter("raft.term"),
    "leader": attrgetter("raft.leader"),
    "ready": lambda node: node.raft.ready and node.router.setup.is_over(),
    "commit_index": attrgetter("raft.commit"),
    "applied_index": attrgetter("applied_index"),
    "index_offset": attrgetter("continuity.offset"),
    "last_log_index": attrgetter("raft.log.last_index"),
    "last_log_term": attrgetter("raft.log.last_term"),
    "configuration": lambda node: configuration(node.raft),
}


def lazy_status(node: Node) -> ServerStatus:
    """Return a read-only status that computes each key on demand."""
    return cast("ServerStatus", LazyStatus(node))


class LazyStatus(Mapping[str, Any]):
    """A status that computes each key when it's read, so it's never stale. `items` returns the full current status."""

    def __init__(self, node: Node) -> None:
        self._node = node

    def __getitem__(self, key: str) -> Any:
        read = _KEYS.get(key)
        return read(self._node) if read else self._full_status()[key]

    def items(self) -> ItemsView[str, Any]:
        return self._full_status().items()

    def __iter__(self) -> Iterator[str]:
        return (key for key, _ in self.items())

    def __len__(self) -> int:
        return len(self.items())

    def __bool__(self) -> bool:
        return True

    def _full_status(self) -> Mapping[str, Any]:
        return self._node.view.status(measured=False)
