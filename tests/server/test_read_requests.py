"""Tests of linearizable reads on a follower, reads of the entire state, and blocking queries."""

from itertools import pairwise

import pytest

from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.acl_commands import put_policy_command
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.machine.base import run_to_completion
from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import COMMAND, CONFIG, Entry, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.roles import LEARNER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.read_requests import MAX_WAKEUPS_PER_TURN
from raftsim.server.requests import (
    BUSY,
    INVALID,
    NO_LEADER,
    NOT_CAUGHT_UP,
    OK,
    REFUSED,
    Command,
    Outcome,
    Query,
    ReadIndex,
    ReadState,
    Relay,
    RelayReply,
)
from raftsim.sim.world import World
from tests.server.harness import (
    ALL,
    Station,
    acknowledge,
    confirm_read_index,
    do,
    follower_of_b,
    heartbeat,
    leader_of_three,
)
from tests.server.test_operator_restore import alone, ask

# Dissertation 6.4: a follower gets a read index from the leader and serves the read locally.


def answer(station: Station, relay: Relay, index: int) -> None:
    station.receive(RelayReply(relay.dst, relay.src, relay.id, Outcome(OK, index)))


def feed(station: Station, commit: int) -> None:
    """Have the leader b send another command and its commit index."""
    log = station.node.raft.log
    entry = Entry(1, COMMAND, b"%d" % (log.last_index + 1))
    station.receive(Append(1, "b", "a", log.last_index, log.last_term, [entry], commit, 0))
    station.sync()


def test_response_waits_until_the_read_index_is_applied() -> None:
    station = follower_of_b()
    outcomes = station.ask(ALL)
    (relay,) = station.took(Relay)
    answer(station, relay, index=3)
    feed(station, commit=2)
    assert outcomes == []
    feed(station, commit=3)
    assert outcomes == [Outcome(OK, (b"2", b"3"))]


def test_queries_in_one_turn_share_a_read_index_and_later_ones_request_another() -> None:
    """A query must not be served at an index that was confirmed before the query arrived."""
    station = follower_of_b()
    first = station.ask(ALL, ALL, ALL)
    (relay,) = station.took(Relay)
    later = station.ask(ALL)
    (again,) = station.took(Relay)
    answer(station, relay, index=0)
    assert (first, later) == ([Outcome(OK, ())] * 3, [])
    answer(station, again, index=0)
    assert later == [Outcome(OK, ())]


def test_invalid_query_is_refused_by_the_server_that_received_it() -> None:
    station = follower_of_b()
    outcomes = station.ask(Query(("bad",)))
    (relay,) = station.took(Relay)
    answer(station, relay, index=0)
    assert outcomes == [Outcome(REFUSED, reason=INVALID, detail="a bad query")]


def test_batched_reads_are_retried_together_after_leader_change() -> None:
    station = follower_of_b(max_query_wait_s=1.0)
    outcomes = station.ask(ALL, ALL)
    station.receive(Append(2, "c", "a", 1, 0, [], 0, 0))  # another leader: both ask again
    one, two = station.took(Relay)
    assert (one.dst, two.dst) == ("b", "c")
    answer(station, one, index=0)
    assert outcomes == []
    answer(station, two, index=0)
    assert len(outcomes) == 2


def test_read_that_timed_out_never_reaches_the_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise, a blocking query that has already timed out would start waiting without a client."""
    station = follower_of_b()
    outcomes = station.ask(ALL)
    (relay,) = station.took(Relay)
    answer(station, relay, index=3)
    station.wait(station.node_settings.request_timeout_s + 1)
    assert [outcome.kind for outcome in outcomes] == [REFUSED]
    asked: list[object] = []
    monkeypatch.setattr(station.machine, "query", asked.append)
    feed(station, commit=2)
    feed(station, commit=3)
    assert station.node.applied_index == 3
    assert asked == []


def test_confirmed_read_survives_leader_change() -> None:
    station = follower_of_b()
    outcomes = station.ask(ALL)
    (relay,) = station.took(Relay)
    answer(station, relay, index=2)
    station.receive(Append(2, "c", "a", 1, 0, [Entry(2, COMMAND, b"x")], 2, 0))
    station.sync()
    assert outcomes == [Outcome(OK, (b"x",))]
    assert station.took(Relay) == []


def test_leader_returns_an_index_once_a_quorum_has_confirmed_it() -> None:
    station = leader_of_three()
    (put,) = (station.ask(Command(b"x")),)
    station.receive(Relay("b", "a", 70, ReadIndex()))
    assert station.took(RelayReply) == []
    station.sync()
    acknowledge(station)
    assert put[0].kind == OK
    (reply,) = station.took(RelayReply)
    assert reply.outcome == Outcome(OK, 2)  # the commit index at the time of the request


# Reads of the whole state, with its index and the right time to read it.

STALE = ReadState(stale=True)


def taken(outcome: Outcome) -> tuple[SnapshotMeta, bytes]:
    assert outcome.kind == OK
    return outcome.value.meta, b"".join(outcome.value.parts)


def test_leader_returns_its_state_with_index_and_term() -> None:
    station = alone()
    ask(station, Command(b"one"), Command(set_command(AutopilotConfig(min_quorum=3), None)))
    [outcome] = station.ask(ReadState())
    applied = station.node.applied_index
    meta, state = taken(outcome)
    assert (meta.index, meta.term, meta.config) == (applied, station.node.view.term, of("a"))
    other = alone()
    run_to_completion(other.node.compaction._machine.restore(iter([state])))
    assert other.machine.commands == [b"one"]
    assert other.node.autopilot._machine.config.min_quorum == 3


def test_entries_applied_later_are_not_in_the_state() -> None:
    station = alone()
    ask(station, Command(b"one"))
    [outcome] = station.ask(STALE)
    ask(station, Command(b"two"))
    assert b"two" not in taken(outcome)[1]


def test_follower_without_a_leader_returns_only_a_stale_state() -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, COMMAND, b"x")], 2, 0))
    station.node.link_lost("b")
    stale, _ = taken(station.ask(STALE)[0])
    assert stale.index == station.node.applied_index
    lonely = Station("a", of("a", "b", "c"))
    outcomes: list[Outcome] = []
    lonely.node.request(ReadState(), outcomes.append)
    lonely.wait(lonely.node_settings.leader_wait_s + 1)
    assert outcomes == [Outcome(REFUSED, reason=NO_LEADER)]


def test_server_that_has_just_started_waits_for_its_own_snapshot() -> None:
    station = alone(snapshot_threshold_entries=5, trailing_entries=0)
    ask(station, Command(b"one"), Command(b"two"), Command(b"three"))
    saved = station.save()
    station.node.stop()
    station.start(turn=False)
    outcomes: list[Outcome] = []
    station.node.request(STALE, outcomes.append)
    station.turn()
    while station.unsynced:
        station.sync()
    meta, state = taken(outcomes[0])
    assert meta.index >= saved.index
    assert state == b"one|two|three"


def test_lagging_server_waits_for_the_configuration_of_its_state() -> None:
    """A saved state whose configuration is later than its index would be unreadable."""
    station = follower_of_b(apply_batch_entries=1)
    config = simple(of("a", "b", "c"), [Change(LEARNER, "d", "host:4")])
    entries = [Entry(1, COMMAND, b"x"), Entry(1, CONFIG, config), Entry(1, COMMAND, b"y")]
    station.node.receive(Append(1, "b", "a", 1, 0, entries, 4, 1))
    station.node.turn()
    assert station.node.applied_index < 3
    [outcome] = station.ask(STALE)
    meta, _ = taken(outcome)
    assert meta.index >= 3
    assert (meta.config, meta.config_index) == (config, 3)


# Blocking queries that wake together are answered in several turns, so that their responses leave time for others.


def test_no_blocking_query_starves_while_every_turn_applies_an_entry() -> None:
    """The first queries are waiting for something else, and are reevaluated repeatedly."""
    station = leader_of_three()
    count = 2 * MAX_WAKEUPS_PER_TURN + 10
    others = station.ask(*[Query(("acl-tokens",), stale=True, after=1, wait_s=60.0)] * count)
    outcomes = station.ask(*[Query(("acl-policies",), stale=True, after=1, wait_s=60.0)] * count)
    raft = station.node.raft
    first = raft.log.last_index + 1
    station.ask(*(Command(put_policy_command(f"p{number}", "", "", read_rules(""))) for number in range(6)))
    station.sync()
    answered = [0]
    for index in range(first, first + 6):
        station.node.receive(AppendReply(raft.term, "b", "a", ok=True, index=index, round=raft.round))
        station.node.turn()
        answered.append(len(outcomes))
    assert max(after - before for before, after in pairwise(answered)) <= MAX_WAKEUPS_PER_TURN
    assert answered[-1] > MAX_WAKEUPS_PER_TURN
    station.turn()
    assert (len(others), len(outcomes)) == (0, count)


# Blocking queries, and clients that disconnect while they wait.

WAITS = Query(("list", "default", ""), after=1, wait_s=300.0)


class Client:
    """Sends WAITS to a server."""

    def __init__(self, world: World, name: str) -> None:
        self.outcomes: list[Outcome] = []
        node = world.hosts[name].node
        assert node is not None
        self._node = node
        node.request(WAITS, self.record)

    def record(self, outcome: Outcome) -> None:
        self.outcomes.append(outcome)

    def disconnect(self) -> None:
        self._node.clients_gone([self.record])


@pytest.mark.parametrize("leads", [True, False])
def test_disconnected_client_frees_its_slot_immediately(leads: bool) -> None:
    world = World(3, seed=1, node_settings=NodeSettings(max_blocking_queries=1))
    leader = elected(world)
    name = leader if leads else next(name for name in world.names if name != leader)
    first = Client(world, name)
    world.run(1)
    second = Client(world, name)
    world.run(1)
    assert first.outcomes == []
    assert [(outcome.kind, outcome.reason) for outcome in second.outcomes] == [(REFUSED, BUSY)]
    first.disconnect()
    third = Client(world, name)
    third.disconnect()  # before its query starts waiting
    world.run(1)
    fourth = Client(world, name)
    world.run(1)
    assert [outcome.kind for client in (first, third) for outcome in client.outcomes] == [OK, OK]
    assert fourth.outcomes == []


def policies_after(index: int, wait_s: float = 60.0) -> Query:
    return Query(("acl-policies",), stale=True, after=index, wait_s=wait_s)


def test_blocking_query_returns_once_its_index_is_exceeded() -> None:
    station = leader_of_three()
    outcomes = station.ask(policies_after(4))
    for name in ("p3", "p4", "p5"):
        assert outcomes == []
        do(station, put_policy_command(name, "", "", read_rules("")))
    assert [outcome.value["index"] for outcome in outcomes] == [5]


@pytest.mark.parametrize(("wait_s", "deadline"), [(2.0, 5.0), (60.0, 10.0)])
@pytest.mark.parametrize("timer_delay", [0.0, 0.5])
def test_blocking_query_returns_the_unchanged_result_after_its_wait(
    wait_s: float, deadline: float, timer_delay: float
) -> None:
    station = follower_of_b(max_query_wait_s=7.0)
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, COMMAND, b"2")], 2, 0))
    station.sync()
    station.wait(3.0)
    outcomes = station.ask(policies_after(1, wait_s))
    for now in (deadline - 0.1, deadline + timer_delay):
        assert outcomes == []
        station.clock.time = now
        station.node.turn()
    assert [outcome.value["index"] for outcome in outcomes] == [1]


def test_unrelated_write_does_not_extend_or_refuse_a_blocking_query() -> None:
    station = alone(max_blocking_queries=1)
    outcomes = station.ask(policies_after(1, wait_s=2.0))
    station.wait(1.5)
    ask(station, Command(b"x"))
    assert outcomes == []
    station.wait(0.6)
    assert [outcome.kind for outcome in outcomes] == [OK]


@pytest.mark.parametrize("result", [(), {}, {"index": "1"}])
def test_query_without_an_index_cannot_block(result: object, monkeypatch: pytest.MonkeyPatch) -> None:
    station = follower_of_b()
    monkeypatch.setattr(station.machine, "query", lambda _: result)
    (outcome,) = station.ask(Query(("all",), stale=True, after=1, wait_s=5.0))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)


def test_blocking_query_is_reevaluated_only_after_an_apply(monkeypatch: pytest.MonkeyPatch) -> None:
    station = alone()
    queries: list[object] = []

    def query(arguments: object) -> dict[str, int]:
        queries.append(arguments)
        return {"index": 1}

    monkeypatch.setattr(station.machine, "query", query)
    station.ask(Query(("all",), stale=True, after=1, wait_s=60.0))
    queries.clear()
    station.wait(1.0)
    assert queries == []
    ask(station, Command(b"x"))
    assert queries == [("all",)]


def test_reads_are_served_in_order_of_their_read_indexes() -> None:
    station = follower_of_b()
    first, second = station.ask(ALL), station.ask(ALL)
    for relay, index in zip(station.took(Relay), (3, 2), strict=True):
        answer(station, relay, index)
    feed(station, commit=2)
    assert (first, second) == ([], [Outcome(OK, (b"2",))])


def test_saved_state_index_includes_the_offset() -> None:
    station = alone()
    station.node.continuity.offset = 102
    meta, _ = taken(station.ask(ReadState())[0])
    assert meta.index == 104


def test_saved_state_omits_an_uncommitted_configuration() -> None:
    station = follower_of_b()
    config = simple(of("a", "b", "c"), [Change(LEARNER, "d", "host:4")])
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, COMMAND, b"x"), Entry(1, CONFIG, config)], 2, 1))
    assert taken(station.ask(STALE)[0]) == (SnapshotMeta(2, 1, of("a", "b", "c"), 1), b"x")


# Stale reads after a restart.


def test_expired_stale_read_does_not_hold_up_later_ones() -> None:
    station = follower_of_b()
    feed(station, commit=2)
    station.start()
    expired = station.ask(Query(("all",), stale=True))
    station.wait(3.0)
    later = station.ask(Query(("all",), stale=True))
    station.wait(3.0)
    station.receive(heartbeat(station, term=1, leader="b", commit=2))
    confirm_read_index(station, 2)
    assert expired == [Outcome(REFUSED, reason=NOT_CAUGHT_UP, detail={"empty": False})]
    assert later == [Outcome(OK, (b"2",))]


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_blocking_query_is_served_from_a_snapshot_but_not_from_the_empty_state(has_snapshot: bool) -> None:
    station = follower_of_b(snapshot_threshold_entries=2)
    feed(station, commit=2)
    if has_snapshot:
        station.save()
    feed(station, commit=3)
    station.start(turn=False)
    outcomes: list[Outcome] = []
    station.node.request(policies_after(0), outcomes.append)
    assert outcomes == []
    station.turn()
    assert [outcome.kind for outcome in outcomes] == ([OK] if has_snapshot else [])
