"""Test that the brute-force log checker finds violations, including in compacted logs."""

from raftsim.raft.log import Entry, HardState, Restored
from raftsim.raft.output import Chunk, Write
from raftsim.trace.events import START, SYNCED, WRITE, Event
from tests.check.slow_invariants import SlowInvariants
from tests.check.story import command, meta


def started(**logs: tuple[int, list[Entry]]) -> SlowInvariants:
    """Servers, each with a base index and the entries after it."""
    slow = SlowInvariants()
    for name, (base, entries) in logs.items():
        slow.observe(Event(0, name, START, Restored(HardState(), entries, base)))
    return slow


def test_mismatch_before_matching_entry_is_a_violation() -> None:
    slow = started(n1=(0, [command(1), command(2)]), n2=(0, [command(1, b"y"), command(2)]))
    assert slow.check() == ["the logs of n1 and n2 differ below index 2"]


def test_divergent_suffixes_are_allowed() -> None:
    slow = started(n1=(0, [command(1), command(2)]), n2=(0, [command(1), command(3)]))
    assert slow.check() == []


def test_compacted_logs_are_compared_where_they_overlap() -> None:
    same = started(n1=(0, [command(1, b"y"), command(2), command(2)]), n2=(1, [command(2), command(2)]))
    assert same.check() == []
    other = started(n1=(0, [command(1), command(1), command(2)]), n2=(1, [command(1, b"y"), command(2)]))
    assert other.check() == ["the logs of n1 and n2 differ below index 3"]


def test_a_log_that_contradicts_an_installed_snapshot_is_dropped() -> None:
    slow = started(n1=(0, [command(1), command(2), command(2)]), n2=(0, [command(1), command(1)]))
    slow.observe(Event(1, "n2", WRITE, Write(1, None, chunk=Chunk(meta(2, 2), 0, b"", last=True))))
    slow.observe(Event(2, "n2", SYNCED, 1))
    slow.observe(Event(3, "n2", WRITE, Write(2, None, 3, [command(2)])))
    assert slow.check() == []
    assert slow.logs["n2"] == {3: command(2)}


def test_a_log_that_contains_an_installed_snapshot_is_kept() -> None:
    slow = started(n2=(0, [command(1), command(2), command(3)]))
    slow.observe(Event(1, "n2", WRITE, Write(1, None, chunk=Chunk(meta(2, 2), 0, b"", last=True))))
    slow.observe(Event(2, "n2", SYNCED, 1))
    assert sorted(slow.logs["n2"]) == [1, 2, 3]
