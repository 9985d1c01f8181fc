"""The application that uses the library: a replicated key-value store that reports to raftsim."""

import json
import pickle
from collections.abc import Callable
from functools import cache
from typing import Any, Final

from raftsim.grader.libraries.pysyncobj_adapter.durable_state import DurableState
from raftsim.grader.libraries.pysyncobj_adapter.figure_2 import INDEX_SHIFT
from raftsim.grader.libraries.pysyncobj_adapter.sandbox import load_library
from raftsim.grader.loading.client_commands import KeyValueStore
from raftsim.grader.loading.contract import Node

PICKLE_PROTOCOL: Final = 4  # fixed, because a snapshot's size determines the number of messages


class Replica:
    """One server's state machine. `snapshot_index` is the index of the last snapshot that it wrote or read.

    The library takes snapshots at its own applied index, so this class keeps a copy of raftsim's state machine.
    """

    def __init__(self, node: Node, disk: DurableState) -> None:
        self.snapshot_index = 0
        self._node = node
        self._disk = disk
        self._store = KeyValueStore()
        self._applied = 0

    def apply(self, index: int, command: Any) -> None:
        self.apply_no_ops(index - 1)
        self._applied = index
        self._store.apply(index, command)
        self._node.apply(index, command)

    def apply_no_ops(self, last_index: int) -> None:
        """Report the entries up to `last_index` that the library applied without calling the state machine."""
        while self._applied < last_index:
            self._applied += 1
            self._node.apply(self._applied, None)

    def write_snapshot(self, path: str, library_data: tuple[Any, ...]) -> None:
        last_entry, previous_entry, members = library_data
        self.snapshot_index = last_entry[1] - INDEX_SHIFT
        content = last_entry, previous_entry, sorted(member.id for member in members), json.dumps(self._store.state())
        self._disk.files.write(path, pickle.dumps(content, PICKLE_PROTOCOL))

    def read_snapshot(self, path: str) -> tuple[Any, ...]:
        last_entry, previous_entry, member_ids, state = pickle.loads(self._disk.files.read(path))
        self._applied = self.snapshot_index = last_entry[1] - INDEX_SHIFT
        self._store = KeyValueStore(json.loads(state))
        self._disk.replace_log_with_snapshot(self._applied)
        self._node.restore(self._applied, self._store.state())
        return last_entry, previous_entry, {*map(load_library().node.Node, member_ids)}


@cache
def replicated_class() -> Any:
    """Return a subclass of `SyncObj` whose `execute` method passes a command in JSON to `on_apply` on every server."""
    library = load_library()

    class Replicated(library.SyncObj):  # type: ignore[name-defined,misc]
        on_apply: Callable[[int, Any], None]

        @library.replicated  # type: ignore[untyped-decorator]
        def execute(self, command: str) -> None:
            self.on_apply(self.raftLastApplied + 1 - INDEX_SHIFT, json.loads(command))

    return Replicated
