"""A server that hasn't caught up since it started doesn't pass its partial state off as its data."""

from typing import Any

import pytest

from raftsim.raft.config import of
from raftsim.raft.log import COMMAND, NOOP, Entry, SnapshotMeta
from raftsim.raft.messages import Append, Install
from raftsim.server.requests import (
    BUSY,
    NOT_CAUGHT_UP,
    OK,
    REFUSED,
    Outcome,
    Query,
    ReadState,
    Relay,
    RelayReply,
    Request,
)
from tests.server.harness import Station, confirm_read_index, depose, follower_of_b, heartbeat, leader_of_three

SAVE = ReadState(stale=True)
READ = Query(("all",), stale=True)
TOKEN = Query(("acl", ""), stale=True)
BEHIND = Outcome(REFUSED, reason=NOT_CAUGHT_UP, detail={"empty": False})
WRITES = [Entry(1, COMMAND, b"%d" % number) for number in range(8)]
LAST = 1 + len(WRITES)  # the index of the last write
WHOLE = b"0|1|2|3|4|5|6|7"


def outcome_of(station: Station, request: Request) -> Outcome:
    outcomes = station.ask(request)
    station.wait(station.node_settings.leader_wait_s + 1)
    (outcome,) = outcomes
    return outcome


def saved(station: Station) -> bytes:
    outcome = outcome_of(station, SAVE)
    assert outcome.kind == OK
    return b"".join(outcome.value.parts)


def restart(station: Station) -> None:
    station.node.stop()
    station.start()


def restarted(*, with_snapshot: bool = False, **node_settings: Any) -> Station:
    """Return a follower that applied all of WRITES and then restarted. Its snapshot has the first four."""
    station = follower_of_b(snapshot_threshold_entries=5 if with_snapshot else 100, **node_settings)
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    station.work()
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    station.sync()
    assert station.node.applied_index == LAST
    restart(station)
    assert station.node.applied_index == (5 if with_snapshot else 0)
    return station


@pytest.mark.parametrize("with_snapshot", [False, True])
@pytest.mark.parametrize("stale_request", [SAVE, READ, TOKEN])
def test_restarted_server_refuses_stale_reads_without_leader(stale_request: Request, with_snapshot: bool) -> None:
    assert outcome_of(restarted(with_snapshot=with_snapshot), stale_request) == BEHIND


def test_server_that_never_joined_has_nothing_to_serve() -> None:
    station = Station("a", of("a", "b", "c"))
    for request in (SAVE, READ):
        assert outcome_of(station, request) == Outcome(REFUSED, reason=NOT_CAUGHT_UP, detail={"empty": True})


def test_caught_up_server_serves_stale_reads_without_leader() -> None:
    station = restarted(with_snapshot=True)
    station.receive(heartbeat(station, term=1, leader="b", commit=LAST))
    confirm_read_index(station, LAST)
    station.wait(60)
    assert station.node.raft.leader is None
    assert saved(station) == WHOLE


def test_requests_wait_for_the_whole_replay() -> None:
    station = restarted(apply_batch_entries=1)
    outcomes = station.ask(SAVE, READ)
    assert outcomes == []
    station.receive(heartbeat(station, term=1, leader="b", commit=LAST))
    confirm_read_index(station, LAST)
    state, commands = (outcome.value for outcome in outcomes)
    assert (state.meta.index, b"".join(state.parts), b"|".join(commands)) == (LAST, WHOLE, WHOLE)


def test_stale_commit_index_from_new_leader_does_not_complete_catch_up() -> None:
    station = restarted()
    station.receive(heartbeat(station, term=2, leader="c", commit=4))
    assert station.node.applied_index == 4
    assert outcome_of(station, SAVE) == outcome_of(station, READ) == BEHIND
    station.receive(Append(2, "c", "a", LAST, 1, [Entry(2, NOOP)], LAST + 1, 0))
    station.sync()
    assert saved(station) == WHOLE


def test_message_from_before_restart_does_not_complete_catch_up() -> None:
    station = restarted()
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    assert outcome_of(station, SAVE) == BEHIND


def test_deposed_leader_does_not_set_catch_up_target() -> None:
    station = restarted()
    depose(station)
    restart(station)
    station.receive(heartbeat(station, term=1, leader="b", commit=0))
    assert station.node.catch_up.target is None


def test_catch_up_includes_applied_but_unsynced_entries() -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    station.sync()
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    assert station.node.applied_index == LAST
    station.disk.unsynced.clear()
    restart(station)
    station.receive(heartbeat(station, term=1, leader="b", commit=LAST))
    confirm_read_index(station, LAST)
    assert station.node.applied_index == 5
    assert outcome_of(station, SAVE) == BEHIND


def test_message_from_before_restart_does_not_hide_unsynced_entries() -> None:
    station = follower_of_b()
    delayed = Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0)
    station.receive(delayed)
    station.sync()
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    station.disk.unsynced.clear()
    restart(station)
    station.receive(delayed)
    assert outcome_of(station, SAVE) == BEHIND
    confirm_read_index(station, LAST)
    assert outcome_of(station, SAVE) == BEHIND
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    assert saved(station) == WHOLE


def test_read_index_from_before_restart_sets_no_target() -> None:
    station = restarted()
    station.receive(heartbeat(station, term=1, leader="b", commit=LAST))
    (earlier,) = station.took(Relay)
    restart(station)
    station.receive(heartbeat(station, term=1, leader="b", commit=LAST))
    station.receive(RelayReply("b", "a", earlier.id, Outcome(OK, LAST)))
    assert outcome_of(station, SAVE) == BEHIND


def test_request_for_read_index_is_repeated_once_per_heartbeat_interval() -> None:
    station = restarted()
    append = heartbeat(station, term=1, leader="b", commit=LAST)
    station.receive(append, append)
    (refused,) = station.took(Relay)
    station.receive(RelayReply("b", "a", refused.id, Outcome(REFUSED, reason=BUSY)))
    assert station.node.catch_up.target is None
    station.wait(station.settings.heartbeat_interval_s)
    station.receive(append)
    confirm_read_index(station, LAST)
    station.wait(station.settings.heartbeat_interval_s)
    station.receive(append)
    assert (station.took(Relay), saved(station)) == ([], WHOLE)


def test_wiped_server_refuses_until_it_reaches_the_leaders_commit_index() -> None:
    station = Station("a", of("a", "b", "c"))
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:2], LAST, 0))
    assert outcome_of(station, SAVE) == outcome_of(station, READ) == BEHIND
    meta = SnapshotMeta(5, 1, of("a", "b", "c"), 1)
    station.receive(Install(1, "b", "a", meta, 0, b"0|1|2|3", last=True, round=0))
    station.sync()
    assert station.node.applied_index == 5
    assert outcome_of(station, SAVE) == outcome_of(station, READ) == BEHIND
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    assert saved(station) == b"|".join(outcome_of(station, READ).value) == WHOLE


@pytest.mark.parametrize("ready", [False, True])
def test_leader_has_caught_up_once_it_applies_an_entry_of_its_term(ready: bool) -> None:
    station = leader_of_three(ready=ready)
    depose(station)
    assert outcome_of(station, SAVE).kind == (OK if ready else REFUSED)


@pytest.mark.parametrize("stale_request", [SAVE, READ, TOKEN])
def test_log_without_writes_proves_nothing_after_a_crash(stale_request: Request) -> None:
    station = follower_of_b(snapshot_threshold_entries=5)
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    station.work()
    station.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    assert station.node.applied_index == LAST
    restart(station)
    assert station.node.applied_index == station.node.raft.log.last_index == 5
    assert outcome_of(station, stale_request) == BEHIND


@pytest.mark.parametrize("with_snapshot", [False, True])
def test_stored_commit_index_is_replayed_before_anything_is_served(with_snapshot: bool) -> None:
    station = restarted(with_snapshot=with_snapshot, apply_batch_entries=1)
    station.start(turn=False, commit=LAST - 1)
    assert station.node.catch_up.commit_to_store() == (1, LAST - 1)
    state, commands = (outcome.value for outcome in station.ask(SAVE, READ))
    assert b"".join(state.parts) == b"|".join(commands) == WHOLE.removesuffix(b"|7")


def test_no_commit_index_is_stored_until_it_covers_the_run_before_a_crash() -> None:
    station = restarted()
    assert station.node.catch_up.commit_to_store() is None
    station.receive(heartbeat(station, term=2, leader="c", commit=4))
    assert station.node.catch_up.commit_to_store() is None
    station.receive(Append(2, "c", "a", LAST, 1, [Entry(2, NOOP)], LAST + 1, 0))
    assert station.node.catch_up.commit_to_store() == (2, LAST + 1)


def test_stored_commit_index_omits_entries_from_after_the_last_turn() -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    station.node.receive(Append(1, "b", "a", 5, 1, WRITES[4:], LAST, 0))
    assert (station.node.raft.commit, station.node.catch_up.commit_to_store()) == (LAST, (1, 5))


def test_overwritten_writes_do_not_block_stale_reads() -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, WRITES, 1, 0))
    station.sync()
    restart(station)
    station.receive(Append(2, "c", "a", 1, 0, [Entry(2, NOOP)], 2, 0))
    station.sync()
    assert outcome_of(station, READ) == Outcome(OK, ())


@pytest.mark.parametrize(("writes", "is_readable"), [(2, False), (3, True)])
def test_old_state_is_readable_during_a_snapshot_restore_only_if_caught_up(writes: int, is_readable: bool) -> None:
    station = Station("a", of("a", "b", "c"))
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:writes], 4, 0))
    station.sync()
    station.receive(Install(1, "b", "a", SnapshotMeta(LAST, 1, of("a", "b", "c"), 1), 0, WHOLE, last=True, round=0))
    while station.disk.unsynced:
        station.node.synced(station.disk.keep_write())
    assert station.node.raft.log.base_index == LAST
    outcomes: list[Outcome] = []
    station.node.request(READ, outcomes.append)
    assert bool(outcomes) == is_readable


@pytest.mark.parametrize("urgent", [False, True])
def test_heartbeat_without_a_commit_index_sets_no_target(urgent: bool) -> None:
    station = restarted()
    station.receive(Append(2, "c", "a", 0, 0, urgent=urgent))
    station.receive(Append(2, "c", "a", LAST, 1, [Entry(2, NOOP)], LAST + 5))
    station.sync()
    assert outcome_of(station, SAVE) == BEHIND


@pytest.mark.parametrize("is_synced", [False, True])
def test_deposed_leader_cannot_rewind_a_server_that_crashed_in_a_new_term(is_synced: bool) -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, WRITES[:4], 5, 0))
    station.sync()
    station.receive(Append(2, "c", "a", 5, 1, [*WRITES[4:], Entry(2, NOOP)], LAST + 1, 0))
    if is_synced:
        station.sync()
        assert station.node.applied_index == LAST + 1
    (before,) = station.ask(READ)
    station.disk.unsynced.clear()
    restart(station)
    station.receive(heartbeat(station, term=1, leader="b", commit=5))
    if not is_synced:
        confirm_read_index(station, 5)
    assert outcome_of(station, READ) == (BEHIND if is_synced else before)
