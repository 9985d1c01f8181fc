"""Tests of operator restores, which atomically replace the state using log entries that each carry one part."""

from collections.abc import Callable
from typing import Any

import pytest

from raftsim.machine.continuity import decode_prepare_restore
from raftsim.raft.config import of
from raftsim.raft.log import RESTORE_STEP, Entry
from raftsim.server import operator_restore
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import MAX_RESTORED_INDEX, RestoreBuffer, restore_steps
from raftsim.server.requests import (
    INVALID,
    LEADERSHIP_LOST,
    NO_LEADER,
    OK,
    REFUSED,
    TIMED_OUT,
    TOO_OLD,
    UNKNOWN,
    Command,
    Outcome,
    RestoreStep,
)
from tests.server.harness import ALL, Recorder, Station

BEGIN, END = b"\0", 2
SUPERSEDED = "another restore has started, or this one took too long"


def taken(index: int, refused: str = "") -> Outcome:
    return Outcome(OK, {"index": index, "refused": refused})


def drive(state: list[bytes], answer: Callable[[RestoreStep], Outcome]) -> tuple[Outcome, list[bytes]]:
    """Return the restore's outcome and the steps that the buffer sees."""
    requests = restore_steps(state, saved_index=0)
    sent = [next(requests)]
    while True:
        try:
            last = sent[-1]
            sent.append(requests.send(answer(last) if isinstance(last, RestoreStep) else Outcome(OK)))
        except StopIteration as end:
            return end.value, [step.data for step in sent if isinstance(step, RestoreStep)]


def all_steps(state: list[bytes], restore_index: int) -> list[bytes]:
    """Return the steps of a restore whose first step is at `restore_index`."""
    return drive(state, lambda _: taken(restore_index))[1]


@pytest.fixture
def small_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operator_restore, "PART_BYTES", 3)


# applying the steps


class RestoringMachine:
    """A state machine and its restore buffer. Steps are applied starting at index 11."""

    def __init__(self) -> None:
        self.machine = Recorder()
        self.machine.commands = [b"old"]
        self.staging = RestoreBuffer(self.machine)
        self.index = 10

    def apply(self, data: bytes) -> str:
        self.index += 1
        result = self.staging.apply(self.index, Entry(1, RESTORE_STEP, data))
        assert result["index"] == self.index
        refused: str = result["refused"]
        return refused


@pytest.mark.usefixtures("small_parts")
def test_only_the_last_step_replaces_the_state() -> None:
    servers = RestoringMachine()
    *before, last = all_steps([b"a", b"|bcd|", b"", b"e"], 11)
    assert len(before) == 5
    for step in before:
        assert servers.apply(step) == ""
        assert servers.machine.commands == [b"old"]
        assert servers.staging.in_progress(servers.index)
    assert servers.apply(last) == ""
    assert servers.machine.commands == [b"a", b"bcd", b"e"]
    assert not servers.staging.in_progress(servers.index)
    assert servers.staging.replaced == servers.index


@pytest.mark.usefixtures("small_parts")
def test_duplicate_part_counts_once() -> None:
    servers = RestoringMachine()
    begin, one, two, last = all_steps([b"abcdef"], 11)
    assert [servers.apply(step) for step in (begin, one, one, two, one, two, last)] == [""] * 7
    assert servers.machine.commands == [b"abcdef"]


@pytest.mark.usefixtures("small_parts")
def test_restore_with_missing_part_is_refused() -> None:
    begin, one, two, last = all_steps([b"abcdef"], 11)
    for order in ((begin, two), (begin, one, last), (begin, last)):
        servers = RestoringMachine()
        refusal = [servers.apply(step) for step in order]
        assert refusal == [""] * (len(order) - 1) + ["part of the state is missing"]
        assert servers.machine.commands == [b"old"]
        assert servers.apply(last) != ""


@pytest.mark.usefixtures("small_parts")
def test_later_restore_supersedes_an_unfinished_one() -> None:
    servers = RestoringMachine()
    begin, one, _, last = all_steps([b"abcdef"], 11)
    servers.apply(begin)
    servers.apply(one)
    assert servers.apply(BEGIN) == ""
    assert servers.apply(one) == servers.apply(last) == SUPERSEDED
    _, one, last = all_steps([b"new"], 13)
    assert servers.apply(one) == servers.apply(last) == ""
    assert servers.machine.commands == [b"new"]


def test_step_without_begin_is_refused() -> None:
    assert RestoringMachine().apply(all_steps([b"abc"], 11)[1]) == SUPERSEDED


def test_invalid_state_changes_nothing() -> None:
    servers = RestoringMachine()
    assert [servers.apply(step) for step in all_steps([b"corrupt"], 11)] == [
        "",
        "",
        "invalid state for this state machine: it is corrupt",
    ]
    assert servers.machine.commands == [b"old"]
    assert servers.staging.replaced == 0


@pytest.mark.parametrize("data", [b"", b"\x07", b"\1", b"\1\0\0", b"\2", b"\xff" * 40])
def test_malformed_step_changes_nothing(data: bytes) -> None:
    """A peer can put arbitrary bytes in the log, and they get applied."""
    servers = RestoringMachine()
    assert servers.apply(data) == SUPERSEDED
    servers.apply(BEGIN)
    servers.apply(data)
    assert servers.machine.commands == [b"old"]


def test_restore_size_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operator_restore, "PART_BYTES", 4)
    monkeypatch.setattr(operator_restore, "MAX_BYTES", 8)
    at_limit = RestoringMachine()
    assert [at_limit.apply(step) for step in all_steps([b"12345678"], 11)] == [""] * 4
    servers = RestoringMachine()
    refusal = [servers.apply(step) for step in all_steps([b"12345678", b"9"], 11)]
    assert refusal == ["", "", "", "the state is larger than 8 bytes", SUPERSEDED]
    assert not servers.staging.in_progress(servers.index)


def test_restore_entry_count_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operator_restore, "MAX_ENTRIES", 5)
    begin, one, last = all_steps([b"abc"], 11)
    for end, refusal in ((15, ""), (16, SUPERSEDED)):
        servers = RestoringMachine()
        assert servers.apply(begin) == servers.apply(one) == ""
        servers.index = end - 1
        assert servers.apply(last) == refusal
    assert not servers.staging.in_progress(16)


# making the steps


def test_outcome_reports_the_entry_index() -> None:
    outcome, sent = drive([b"abc"], lambda step: taken(30 if step.data[0] == END else 20))
    assert outcome == Outcome(OK, {"index": 30})
    assert len(sent) == 3


UNKNOWN_ONCE = Outcome(UNKNOWN, reason=LEADERSHIP_LOST)


def test_steps_with_an_unknown_outcome_are_retried_except_the_last() -> None:
    answers = iter([UNKNOWN_ONCE, taken(20), UNKNOWN_ONCE, UNKNOWN_ONCE, taken(21), UNKNOWN_ONCE])
    outcome, sent = drive([b"abc"], lambda _: next(answers))
    assert outcome == UNKNOWN_ONCE
    assert [step[0] for step in sent] == [0, 0, 1, 1, 1, 2]


FAILURES = [  # outcomes of the steps -> outcome of the restore
    ([Outcome(REFUSED, reason=NO_LEADER)], Outcome(REFUSED, reason=NO_LEADER)),
    ([UNKNOWN_ONCE] * 3, Outcome(REFUSED, reason=LEADERSHIP_LOST)),
    ([taken(20), Outcome(REFUSED, reason=TIMED_OUT)], Outcome(REFUSED, reason=TIMED_OUT)),
    ([taken(20), *[UNKNOWN_ONCE] * 3], Outcome(REFUSED, reason=LEADERSHIP_LOST)),
    ([taken(20), taken(21, "too large")], Outcome(REFUSED, reason=INVALID, detail="too large")),
    ([taken(20), taken(21), taken(22, "no state")], Outcome(REFUSED, reason=INVALID, detail="no state")),
    ([taken(20), taken(21), Outcome(REFUSED, reason=NO_LEADER)], Outcome(REFUSED, reason=NO_LEADER)),
]


@pytest.mark.parametrize(("answers", "expected"), FAILURES)
def test_restore_without_its_last_step_has_no_effect(answers: list[Outcome], expected: Outcome) -> None:
    coming = iter(answers)
    outcome, _ = drive([b"abc"], lambda _: next(coming))
    assert outcome == expected
    assert list(coming) == []


# a whole server


def alone(**node_settings: Any) -> Station:
    """Create a single-server cluster. `finish` completes its disk operations."""
    station = Station("a", of("a"), node_settings=NodeSettings(**node_settings))
    station.wait(station.deadline)
    while station.unsynced:
        station.sync()
    return station


def ask(station: Station, *requests: Command | RestoreStep) -> list[Outcome]:
    outcomes = station.ask(*requests)
    station.sync()
    return outcomes


@pytest.mark.usefixtures("small_parts")
def test_server_completes_the_steps_and_then_serves_the_new_state() -> None:
    station = alone()
    ask(station, Command(b"old"))
    outcome, sent = drive([b"a|b|cd"], lambda step: ask(station, step)[0])
    assert outcome == Outcome(OK, {"index": station.node.applied_index})
    assert len(sent) == 4
    assert station.ask(ALL) == [Outcome(OK, (b"a", b"b", b"cd"))]
    ask(station, Command(b"after"))
    assert station.ask(ALL) == [Outcome(OK, (b"a", b"b", b"cd", b"after"))]


@pytest.mark.usefixtures("small_parts")
def test_new_state_loads_one_slice_per_turn_while_the_old_state_is_served() -> None:
    station = alone()
    ask(station, Command(b"old"))
    *before, last = all_steps([b"a|b|cd"], station.node.raft.log.last_index + 1)
    for step in before:
        ask(station, RestoreStep(step))
    outcomes: list[Outcome] = []
    station.node.request(RestoreStep(last), outcomes.append)
    station.node.request(Command(b"after"), outcomes.append)
    station.turn()
    station.node.synced(station.disk.keep_write())
    applied = station.node.applied_index
    turns = 0
    while station.turn_wanted:
        assert station.machine.commands == [b"old"]
        assert station.node.applied_index == applied
        assert outcomes == []
        assert station.node.router._machine.query(("all",)) == (b"old",)
        station.turn_wanted = False
        station.node.turn()
        turns += 1
    assert turns > 2
    assert outcomes == [taken(applied + 1), Outcome(OK, (applied + 2, b"after"))]
    assert station.machine.commands == [b"a", b"b", b"cd", b"after"]


@pytest.mark.usefixtures("small_parts")
def test_snapshots_wait_for_the_restore_and_follow_it_immediately() -> None:
    """A snapshot wouldn't contain the buffered parts.

    The parts are useless after the restore, so the next snapshot removes them from the log despite `trailing_entries`.
    """
    station = alone(snapshot_threshold_entries=4, trailing_entries=1000)
    index = station.node.raft.log.last_index + 1
    *before, last = all_steps([b"abcdefghi"], index)
    for step in before:
        ask(station, RestoreStep(step), Command(b"x"))
        assert station.saving == []
    ask(station, RestoreStep(last))
    replaced = station.node.applied_index
    assert station.save().index == replaced
    assert station.node.raft.log.base_index == replaced
    ask(station, *[Command(b"x")] * 4)
    station.save()
    assert station.node.raft.log.base_index == replaced


@pytest.mark.usefixtures("small_parts")
def test_restore_resumes_from_the_log_after_a_restart() -> None:
    station = alone()
    *before, last = all_steps([b"abcdef"], station.node.raft.log.last_index + 2)
    ask(station, RestoreStep(b"junk"), *map(RestoreStep, before))
    station.node.stop()
    station.start()
    station.wait(station.deadline)
    while station.unsynced:
        station.sync()
    assert station.machine.commands == []
    assert ask(station, RestoreStep(last)) == [taken(station.node.applied_index)]
    assert station.machine.commands == [b"abcdef"]


# the stored format


def test_steps_have_a_fixed_encoding() -> None:
    """Steps are stored in the log, so every release must read and write the same bytes."""
    restore_id = 0x0102030405060708
    steps = [
        bytes.fromhex("00 0000000000000000 00000000"),
        bytes.fromhex("01 0102030405060708 00000000 61"),
        bytes.fromhex("01 0102030405060708 00000001 62"),
        bytes.fromhex("02 0102030405060708 00000002"),
    ]
    assert all_steps([b"a", b"b"], restore_id) == steps
    servers = RestoringMachine()
    servers.index = restore_id - 1
    assert [servers.apply(step) for step in steps] == [""] * 4
    assert servers.machine.commands == [b"ab"]


@pytest.mark.parametrize(
    "step",
    [
        pytest.param("", id="empty"),
        pytest.param("03 000000000000000b 00000001", id="unknown kind"),
        pytest.param("02 000000000000000c 00000001", id="later restore"),
        pytest.param("02 000000000000000b 00000000", id="too few parts"),
        pytest.param("02 000000000000000b 01000001", id="too many parts"),
    ],
)
def test_mismatched_last_step_is_refused(step: str) -> None:
    servers = RestoringMachine()
    begin, part, _ = all_steps([b"new"], 11)
    assert servers.apply(begin) == servers.apply(part) == ""
    assert servers.apply(bytes.fromhex(step))
    assert servers.machine.commands == [b"old"]


def test_restore_with_hundreds_of_parts() -> None:
    servers = RestoringMachine()
    assert {servers.apply(step) for step in all_steps([b"x"] * 300, 11)} == {""}
    assert servers.machine.commands == [b"x" * 300]


@pytest.mark.parametrize(("entries", "in_progress"), [(262_143, True), (262_144, False), (300_000, False)])
def test_abandoned_restore_expires(entries: int, in_progress: bool) -> None:
    servers = RestoringMachine()
    assert not servers.staging.in_progress(10)
    servers.apply(BEGIN)
    assert servers.staging.in_progress(11 + entries) == in_progress


def test_restore_is_in_progress_while_the_last_step_is_applied() -> None:
    servers = RestoringMachine()
    begin, part, last = all_steps([b"new"], 11)
    assert servers.apply(begin) == servers.apply(part) == ""
    assert not servers.staging.advance(13, Entry(1, RESTORE_STEP, last))
    assert servers.staging.in_progress(12)
    servers.staging.forget()
    assert not servers.staging.in_progress(12)
    assert servers.machine.commands == [b"old"]


# announcing the lowest index


@pytest.mark.parametrize(
    ("options", "announced"),
    [
        ({"saved_index": 41}, (42, False)),
        ({"saved_index": 41, "min_index": 7, "same_history": True}, (42, True)),
        ({"saved_index": 41, "min_index": 90}, (90, False)),
        ({"saved_index": MAX_RESTORED_INDEX - 1}, (MAX_RESTORED_INDEX, False)),
    ],
)
def test_lowest_index_is_announced_before_the_last_step(options: dict[str, Any], announced: tuple[int, bool]) -> None:
    steps = restore_steps([], **options)
    next(steps)
    assert decode_prepare_restore(steps.send(taken(20)).data) == announced
    assert steps.send(Outcome(OK)).data[0] == END


def test_restore_stops_if_the_announcement_is_refused() -> None:
    steps = restore_steps([], saved_index=41)
    next(steps)
    steps.send(taken(20))
    refusal = Outcome(REFUSED, reason=TOO_OLD, detail={"needed": 9, "servers": ["b"]})
    with pytest.raises(StopIteration) as end:
        steps.send(refusal)
    assert end.value.value == refusal
