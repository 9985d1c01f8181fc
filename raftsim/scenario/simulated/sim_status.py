"""The lazily computed status of a simulated server.

Computing a full status takes as long as simulating five events, and conditions read only a few of its keys.
"""

from collections.abc import Callable, ItemsView, Iterator, Mapping
from operator import attrgetter, call
from typing import Any, Final, cast

from raftsim.raft.raft import Raft
from raftsim.server import raft_status
from raftsim.server.node_view import NodeParts, NodeView
from raftsim.server.status_types import ServerStatus

_WithClock = Callable[[Callable[[], Any]], Any]  # calls a function that may read the server's clock

_KEYS: Final[Mapping[str, Callable[[NodeParts], Any]]] = {
    "role": attrgetter("raft.role"),
    "term": attrgetter("raft.term"),
    "leader": attrgetter("raft.leader"),
    "commit_index": attrgetter("raft.commit"),
    "applied_index": attrgetter("applied_index"),
    "index_offset": attrgetter("continuity.offset"),
    "last_log_index": attrgetter("raft.log.last_index"),
    "last_log_term": attrgetter("raft.log.last_term"),
    "configuration": lambda node: raft_status.configuration(node.raft),
}


def status_key(raft: Raft) -> object:
    """Return the status values that a run monitors for changes."""
    config_index = raft.configs[-1][0]
    return raft.role, raft.term, config_index, config_index <= raft.commit


def lazy_status(view: NodeView, with_clock: _WithClock = call) -> ServerStatus:
    """Return a read-only status that computes each key on demand."""
    return cast("ServerStatus", LazyStatus(view, with_clock))


class LazyStatus(Mapping[str, Any]):
    """A status that computes each key when it's read, so it's never stale. `items` returns the full current status."""

    def __init__(self, view: NodeView, with_clock: _WithClock) -> None:
        self._view = view
        self._node = view.parts
        self._with_clock = with_clock

    def __getitem__(self, key: str) -> Any:
        if read := _KEYS.get(key):
            return read(self._node)
        if key == "followers":
            return raft_status.status(self._node.raft, self._with_clock(self._node.clock.now))["followers"]
        if key == "ready":
            return self._node.raft.ready and self._with_clock(self._node.router.setup.is_over)
        return self._full_status()[key]

    def items(self) -> ItemsView[str, Any]:
        return self._full_status().items()

    def __iter__(self) -> Iterator[str]:
        return (key for key, _ in self.items())

    def __len__(self) -> int:
        return len(self.items())

    def __bool__(self) -> bool:
        return True

    def _full_status(self) -> Mapping[str, Any]:
        status: ServerStatus = self._with_clock(lambda: self._view.status(measured=False))
        return status
