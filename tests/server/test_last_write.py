"""The last write that a server reports, before and after a compaction."""

from raftsim.machine.continuity import recovery_command
from raftsim.raft.log import COMMAND, NOOP, Entry, Log
from raftsim.server.last_write import WriteMemory


def log_of(*kinds: int) -> Log:
    return Log([Entry(term, kind, b"x" if kind == COMMAND else b"") for term, kind in enumerate(kinds, 1)], 0, 0)


def compact(memory: WriteMemory, log: Log, index: int) -> None:
    memory.remember(log, index)
    log.compact(index)


def test_write_is_remembered_across_compactions() -> None:
    memory, log = WriteMemory(), log_of(NOOP, COMMAND, NOOP, NOOP)
    for index in (3, 4):
        compact(memory, log, index)
        assert memory.last_write(log, 4) == {"term": 2, "index": 2, "compacted": False}


def test_recovery_is_not_a_write() -> None:
    log = Log([Entry(1, COMMAND, b"x"), Entry(2, NOOP, b""), Entry(2, COMMAND, recovery_command(1, 5))], 0, 0)
    assert WriteMemory().last_write(log, 3)["index"] == 1


def test_write_after_the_snapshot_is_not_remembered() -> None:
    memory, log = WriteMemory(), log_of(COMMAND, NOOP, COMMAND)
    compact(memory, log, 2)
    assert memory.last_write(log, 3)["index"] == 3
    assert memory.last_write(log, 2)["index"] == 1


def test_snapshot_from_elsewhere_may_hide_a_write() -> None:
    memory, log = WriteMemory(), log_of(COMMAND, NOOP, NOOP, NOOP)
    compact(memory, log, 2)
    log.compact(3)
    assert memory.last_write(log, 4) == {"term": 3, "index": 3, "compacted": True}
    compact(memory, log, 4)
    assert memory.last_write(log, 4) == {"term": 3, "index": 3, "compacted": True}
