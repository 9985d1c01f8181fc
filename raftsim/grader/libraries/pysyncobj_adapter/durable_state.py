"""Save a server's files, and tell the checkers which term, vote, and log are in them."""

import pickle
from collections.abc import Callable, Sequence
from typing import Any, Final

from raftsim.grader.libraries.pysyncobj_adapter.memory_files import MemoryFiles
from raftsim.grader.loading.contract import Node

JOURNAL_FILE: Final = "journal"
METADATA_FILE: Final = f"{JOURNAL_FILE}.meta"
SNAPSHOT_FILE: Final = "snapshot"
JOURNAL_WRITES: Final = ("add", "clear", "deleteEntriesFrom")  # compaction calls the first two


class DurableState:
    """The files of one server.

    The library removes entries and then writes them again, so a server can crash without them. The files are saved at
    those points too, but the checkers keep the previous description. That way, an entry is only reported as lost if a
    server really restarts without it.
    """

    def __init__(self, node: Node, saved: dict[str, Any] | None) -> None:
        self._node = node
        self._saved = saved or {"term": 0, "vote": None, "log": [], "first_index": 1, "files": {}}
        self.files = MemoryFiles(self._saved["files"], self._save_midway)
        self.has_changed = True

    def watch(self, journal: Any) -> None:
        """Notice every write to the library's journal."""
        for name in JOURNAL_WRITES:
            setattr(journal, name, self._watched(getattr(journal, name), removes_entries=name != "add"))

    def save(self, first_index: int, log: list[Any], names: Sequence[str]) -> None:
        """Save the files, whose journal holds `log`. `names` maps member IDs to server names."""
        metadata = pickle.loads(self.files.read(METADATA_FILE)) if self.files.exists(METADATA_FILE) else {}
        vote = metadata.get("votedForNodeId")
        self._saved = {
            "term": metadata.get("currentTerm", 0),
            "vote": None if vote is None else names[vote],
            "log": log,
            "first_index": first_index,
            "files": self.files.contents(),
        }
        self._node.save(self._saved)
        self.has_changed = False

    def replace_log_with_snapshot(self, index: int) -> None:
        """Stop describing the old log, which a restored snapshot replaces."""
        self._saved = {**self._saved, "log": [], "first_index": index + 1}

    def _watched(self, write: Callable[..., None], *, removes_entries: bool) -> Callable[..., None]:
        def watched_write(*arguments: Any) -> None:
            write(*arguments)
            self.has_changed = True
            if removes_entries:
                self._save_midway()

        return watched_write

    def _save_midway(self) -> None:
        self.has_changed = True
        self._node.save({**self._saved, "files": self.files.contents()})
