"""The parts of the PySyncObj adapter that work without the library."""

from random import Random
from types import SimpleNamespace

from raftsim.grader.libraries.pysyncobj_adapter.adapter import Raft
from raftsim.grader.libraries.pysyncobj_adapter.durable_state import JOURNAL_FILE, DurableState
from raftsim.grader.libraries.pysyncobj_adapter.figure_2 import describe
from raftsim.grader.loading.contract import Node, unpacked
from raftsim.grader.loading.feature_declaration import CONNECTIONS, declaration_of


def test_declaration_is_valid() -> None:
    assert CONNECTIONS in declaration_of(Raft).features


def test_crash_after_a_truncation_loses_the_entries() -> None:
    node = Node("n1", ("n2",), Random(0))
    disk = DurableState(node, None)
    journal = SimpleNamespace(add=None, deleteEntriesFrom=None, clear=lambda: disk.files.write(JOURNAL_FILE, b""))
    disk.watch(journal)
    disk.files.write(JOURNAL_FILE, b"entry")
    disk.save(1, [(1, None)], ["n1", "n2"])
    journal.clear()
    before, after = (unpacked(output.value) for output in node.take_outputs())
    assert (before["term"], before["vote"]) == (0, None)  # there's no metadata file
    assert DurableState(node, before).files.read(JOURNAL_FILE) == b"entry"
    assert DurableState(node, after).files.read(JOURNAL_FILE) == b""


def test_chunks_are_named_and_use_the_same_indexes_as_the_report() -> None:
    header = {"type": "append_entries", "term": 2, "commit_index": 7}
    snapshot = describe(header | {"serialized": (b"state", True, False)}, 2)
    entry = describe(header | {"transmission": "finish", "data": b"end", "prevLogIdx": 4}, 2)
    assert (snapshot["type"], snapshot["leaderCommit"]) == ("SnapshotChunk", 6)
    assert (entry["type"], entry["index"]) == ("EntryChunk", 4)
