"""Tests that every request ends accurately as ok, refused, or unknown. See test_leader_forwarding.py for followers."""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

import pytest

from raftsim.raft.config import of
from raftsim.raft.log import COMMAND, NOOP, Entry
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import (
    BUSY,
    INVALID,
    LEADERSHIP_LOST,
    LINK_LOST,
    NO_LEADER,
    NOT_LEADER,
    NOT_READY,
    OK,
    REFUSED,
    STOPPED,
    TIMED_OUT,
    UNKNOWN,
    Command,
    Join,
    Outcome,
    Query,
    ReadIndex,
    ReadMembership,
    ReadStatus,
    Relay,
    RelayReply,
    RemovePeer,
    Request,
    SetCompaction,
    TransferLeadership,
)
from tests.server.harness import (
    ALL,
    Station,
    World,
    acknowledge,
    depose,
    follower_of_b,
    heartbeat,
    leader_of_three,
    state_of,
    win_election,
)


def is_leadership_lost(outcomes: list[Outcome]) -> bool:
    return outcomes == [Outcome(UNKNOWN, reason=LEADERSHIP_LOST)]


# commands


def test_command_succeeds_once_applied() -> None:
    station = leader_of_three()
    outcomes = station.ask(Command(b"x"))
    station.sync()
    assert (outcomes, station.machine.commands) == ([], [])
    acknowledge(station)
    assert outcomes == [Outcome(OK, (3, b"x"))]
    assert station.machine.commands == [b"x"]


def test_proposed_command_is_unknown_after_leadership_is_lost() -> None:
    station = leader_of_three()
    outcomes = station.ask(Command(b"x"))
    depose(station)
    assert is_leadership_lost(outcomes)


def test_command_whose_entry_was_replaced_is_never_ok() -> None:
    """Comparing only the index would return `ok` even though another command had replaced the entry."""
    station = leader_of_three()
    outcomes = station.ask(Command(b"mine"))
    theirs = Append(2, "b", "a", 2, 1, [Entry(2, COMMAND, b"theirs")], 3, 1)
    station.receive(theirs)  # deposed, replaced and committed, all in one turn
    station.sync()
    assert station.machine.commands == [b"theirs"]
    assert is_leadership_lost(outcomes)


def test_command_that_the_next_leader_commits_in_the_same_turn_is_ok() -> None:
    station = leader_of_three()
    outcomes = station.ask(Command(b"mine"))
    station.sync()
    station.receive(Append(2, "b", "a", 3, 1, [Entry(2, NOOP)], 4, 1))
    assert outcomes == [Outcome(OK, (3, b"mine"))]


def test_reused_index_does_not_complete_older_request() -> None:
    station = leader_of_three()
    first = station.ask(Command(b"mine"))
    station.receive(Append(2, "b", "a", 2, 1, [Entry(2, COMMAND, b"theirs")], 2, 1))
    station.sync()
    assert is_leadership_lost(first)
    station.receive(Append(2, "b", "a", 3, 2, [], 3, 1))
    assert len(first) == 1


def test_command_that_times_out_is_unknown() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False))
    outcomes = station.ask(Command(b"x"))
    station.sync()
    station.wait(14.9)
    assert outcomes == []
    station.wait(0.2)
    assert outcomes == [Outcome(UNKNOWN, reason=TIMED_OUT)]
    acknowledge(station)  # committed after all: applied, without a second outcome
    assert station.machine.commands == [b"x"]
    assert len(outcomes) == 1


# refused immediately


def test_command_unknown_to_the_machine_is_never_proposed() -> None:
    station = leader_of_three()
    assert station.ask(Command(b"bad")) == [Outcome(REFUSED, reason=INVALID, detail="a bad command")]
    assert station.node.raft.log.last_index == 2
    assert station.ask(Query(("bad",), stale=True)) == [Outcome(REFUSED, reason=INVALID, detail="a bad query")]
    outcomes = station.ask(Query(("bad",)))
    acknowledge(station)
    assert outcomes == [Outcome(REFUSED, reason=INVALID, detail="a bad query")]


def test_excess_requests_are_refused_as_busy() -> None:
    """Without a limit, clients could exhaust the memory of a server that can't commit anything."""
    station = leader_of_three(max_pending_requests=2)
    first = station.ask(Command(b"1"), Command(b"2"))
    assert station.ask(Command(b"3"), ALL) == [Outcome(REFUSED, reason=BUSY, detail="max_pending_requests")] * 2
    station.sync()
    acknowledge(station)
    assert [outcome.kind for outcome in first] == [OK, OK]
    station.ask(Command(b"4"))
    assert station.node.raft.log.last_index == 5


def test_full_log_is_refused_as_busy() -> None:
    station = leader_of_three(settings=Settings(max_uncommitted_bytes=4))
    station.ask(Command(b"1234"))
    assert station.ask(Command(b"5")) == [Outcome(REFUSED, reason=BUSY, detail="max_uncommitted_bytes")]


@pytest.mark.parametrize("make", [leader_of_three, follower_of_b])
def test_command_too_large_for_a_message_is_refused(make: Callable[..., Station]) -> None:
    """It would stay uncommitted in the leader's log forever, along with all later entries."""
    station = make(max_command_bytes=4)
    last = station.node.raft.log.last_index
    (outcome,) = station.ask(Command(b"12345"))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)
    assert "5 bytes" in outcome.detail
    assert (station.node.raft.log.last_index, station.took(Relay)) == (last, [])
    assert station.ask(Command(b"1234")) == []


# reads


def test_empty_server_serves_its_membership_immediately_but_not_its_data() -> None:
    station = Station("a", of("a", "b", "c"))
    assert station.ask(Query(("all",), stale=True)) == []
    assert station.ask(ReadMembership(stale=True))[0].value["leader"] == ""


def test_query_waits_for_a_round_and_its_read_index() -> None:
    station = leader_of_three()
    station.ask(Command(b"x"))
    station.sync()
    outcomes = station.ask(ALL)
    raft = station.node.raft
    station.receive(AppendReply(1, "b", "a", ok=True, index=2, round=raft.round - 1))
    assert outcomes == []
    acknowledge(station)
    assert outcomes == [Outcome(OK, (b"x",))]


def test_query_on_a_new_leader_waits_for_the_first_commit_of_its_term() -> None:
    station = leader_of_three(ready=False)
    outcomes = station.ask(ALL)
    raft = station.node.raft
    station.receive(AppendReply(1, "b", "a", ok=False, index=1, round=raft.round))
    assert outcomes == []  # the round is confirmed, its index is not applied
    acknowledge(station)
    assert outcomes == [Outcome(OK, ())]


def test_read_continues_under_the_next_leader() -> None:
    """Reads change nothing, so a waiting read is sent to the next leader instead of being dropped."""
    station = leader_of_three(ready=False)
    outcomes = station.ask(ALL)
    depose(station)
    assert (outcomes, station.took(Relay)) == ([], [])
    station.receive(heartbeat(station, term=2, leader="c"))
    (relay,) = station.took(Relay)
    assert (relay.dst, relay.request) == ("c", ReadIndex())


def test_confirmed_read_does_not_need_another_leader() -> None:
    """Its read index stays valid, so the read waits until this server has applied it, under any leader."""
    station = leader_of_three(ready=False)
    outcomes = station.ask(ALL)
    station.receive(AppendReply(1, "b", "a", ok=False, index=1, round=station.node.raft.round))
    depose(station)
    station.receive(heartbeat(station, term=2, leader="c"))
    assert (outcomes, station.took(Relay)) == ([], [])
    station.receive(heartbeat(station, term=2, leader="c", commit=2))
    station.sync()
    assert outcomes == [Outcome(OK, ())]


def test_leader_that_cannot_commit_in_its_term_is_not_ready() -> None:
    station = leader_of_three(ready=False, settings=Settings(check_quorum=False))
    outcomes = station.ask(ALL)
    station.wait(4.9)
    assert outcomes == []
    station.wait(0.2)
    assert outcomes == [Outcome(REFUSED, reason=NOT_READY)]


# without a leader


def test_request_is_refused_after_waiting_for_leader() -> None:
    station = Station("a", of("a", "b", "c"))
    outcomes = station.ask(Command(b"x"), ALL)
    station.wait(4.9)
    assert outcomes == []
    station.wait(0.2)
    assert outcomes == [Outcome(REFUSED, reason=NO_LEADER, detail=None)] * 2
    assert station.node.view.status()["pending_requests"] == 0


def test_waiting_requests_are_handled_when_this_server_becomes_leader() -> None:
    station = Station("a", of("a"))
    outcomes = station.ask(Command(b"x"), ALL)
    station.wait(1.0)
    for _ in range(3):
        station.sync()
    assert outcomes[0].kind == outcomes[1].kind == OK
    assert Outcome(OK, (3, b"x")) in outcomes


# stopping


def test_stopping_gives_every_request_an_accurate_outcome() -> None:
    station = leader_of_three()
    command, query = station.ask(Command(b"x")), station.ask(ALL)
    waiting = Station("a", of("a", "b", "c"))
    unheard = waiting.ask(Command(b"y"), ALL)
    station.node.stop()
    waiting.node.stop()
    assert command == [Outcome(UNKNOWN, reason=STOPPED)]
    assert query == [Outcome(REFUSED, reason=STOPPED)]
    assert unheard == [Outcome(REFUSED, reason=STOPPED)] * 2
    station.sync()
    acknowledge(station)
    assert (len(command), len(query)) == (1, 1)


def test_stopped_server_refuses_new_requests() -> None:
    station = leader_of_three()
    station.node.stop()
    assert station.ask(Command(b"x"), ReadStatus()) == [Outcome(REFUSED, reason=STOPPED)] * 2


# other interruptions


def test_unconfirmed_read_on_a_ready_leader_times_out() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False))
    outcomes = station.ask(ALL)
    station.wait(5.1)
    assert outcomes == [Outcome(REFUSED, reason=TIMED_OUT)]
    acknowledge(station)
    assert len(outcomes) == 1


def test_late_timer_expires_only_overdue_requests() -> None:
    station = Station("a", of("a", "b", "c"))
    overdue = station.ask(Command(b"x"), Command(b"y"))
    station.wait(3.0)
    pending = station.ask(Command(b"z"))
    station.clock.time = 6.0
    station.node.turn()
    assert (overdue, pending) == ([Outcome(REFUSED, reason=NO_LEADER)] * 2, [])
    station.receive(heartbeat(station, term=1, leader="b"))
    assert [relay.request for relay in station.took(Relay)] == [Command(b"z")]


@pytest.mark.parametrize(("leader", "other"), [("b", "c"), ("c", "b")])
def test_only_losing_the_link_to_the_leader_interrupts_a_request(leader: str, other: str) -> None:
    station = Station("a", of("a", "b", "c"))
    station.receive(heartbeat(station, term=1, leader=leader))
    outcomes = station.ask(Command(b"x"))
    station.node.link_lost(other)
    assert outcomes == []
    station.node.link_lost(leader)
    assert outcomes == [Outcome(UNKNOWN, reason=LINK_LOST, forwarded=True)]


def test_refused_read_index_refuses_every_query_that_shares_it() -> None:
    station = follower_of_b()
    outcomes = station.ask(ALL, ALL)
    (relay,) = station.took(Relay)
    station.receive(RelayReply("b", "a", relay.id, Outcome(REFUSED, reason=BUSY)))
    assert outcomes == [Outcome(REFUSED, reason=BUSY, forwarded=True)] * 2


def test_disconnect_ends_only_that_clients_blocking_queries() -> None:
    station = leader_of_three()
    blocking = Query(("acl-policies",), stale=True, after=1, wait_s=60.0)
    unconfirmed = Query(("acl-policies",), after=1, wait_s=60.0)
    gone = station.ask(Command(b"x"), ALL, unconfirmed, blocking)
    connected = station.ask(blocking)
    station.node.clients_gone([gone.append])
    assert [outcome.value["index"] for outcome in gone] == [1]
    station.sync()
    acknowledge(station)
    assert ([outcome.kind for outcome in gone], connected) == ([OK] * 4, [])


def test_pre_candidate_refuses_forwarded_requests() -> None:
    station = Station("a", of("a", "b", "c"))
    station.wait(station.deadline)
    station.receive(Relay("b", "a", 70, ReadStatus()))
    assert station.took(RelayReply) == [RelayReply("a", "b", 70, Outcome(REFUSED, reason=NOT_LEADER))]


# retries


def test_waiting_command_is_written_in_the_turn_that_retries_it() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False), leader_setup_s=2.0)
    station.ask(Command(b"x"))
    station.clock.time += 2.5
    station.node.turn()
    assert [write.entries for write in station.unsynced] == [[Entry(1, COMMAND, b"x")]]


def test_leader_setup_delays_reads_and_writes_but_not_operator_requests() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False), leader_setup_s=2.0)
    delayed = station.ask(Command(b"x"), ALL, ReadIndex())
    membership = station.ask(ReadMembership())
    for seconds, expected in ((1.9, []), (0.2, [OK] * 3)):
        station.wait(seconds)
        station.sync()
        acknowledge(station)
        assert [outcome.kind for outcome in delayed] == expected
        assert [outcome.kind for outcome in membership] == [OK]


def test_queued_change_is_replicated_in_the_turn_that_unblocks_it() -> None:
    station = leader_of_three(ready=False)
    station.ask(Join("d", "host:4"))
    assert not station.unsynced
    acknowledge(station)
    assert [len(write.entries) for write in station.unsynced] == [1]


def test_command_during_a_transfer_goes_to_the_next_leader() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(Command(b"x"))
    station.receive(heartbeat(station, term=2, leader="b"))
    assert (outcomes, [relay.request for relay in station.took(Relay)]) == ([], [Command(b"x")])


# Requests that a server answers alone: its status and the compaction policy.


def test_every_server_reports_its_status() -> None:
    station = follower_of_b()
    (outcome,) = station.ask(ReadStatus())
    assert outcome.kind == OK
    assert outcome.value == station.node.view.status() | {"pending_requests": 1}  # this request itself
    assert station.took(Relay) == []


def test_follower_forwards_a_request_for_the_leaders_status() -> None:
    follower, leader = follower_of_b(), leader_of_three()
    outcomes = follower.ask(ReadStatus(leader=True))
    (relay,) = follower.took(Relay)
    assert relay.request == ReadStatus(leader=True)
    leader.receive(Relay("b", "a", 70, relay.request))
    (reply,) = leader.took(RelayReply)
    assert reply.outcome.value["role"] == "leader"
    follower.receive(RelayReply("b", "a", relay.id, reply.outcome))
    assert outcomes == [Outcome(OK, reply.outcome.value, forwarded=True)]


def test_snapshot_policy_can_change_at_runtime() -> None:
    station = leader_of_three(trailing_entries=7)
    (outcome,) = station.ask(SetCompaction(snapshot_threshold_entries=3))
    policy = {"snapshot_threshold_entries": 3, "snapshot_threshold_bytes": 64 << 20}
    policy |= {"trailing_entries": 7, "trailing_bytes": 64 << 20}
    assert outcome == Outcome(OK, policy)
    assert station.node.view.status()["compaction"] == policy
    station.ask(Command(b"x"))
    station.sync()
    acknowledge(station)
    assert station.save().index == 3


@pytest.mark.parametrize(
    ("request_", "detail"),
    [
        (SetCompaction(snapshot_threshold_entries=0), "snapshot_threshold_entries must be between 1 and"),
        (SetCompaction(snapshot_threshold_bytes=-1), "snapshot_threshold_bytes must be between 1 and"),
        (SetCompaction(trailing_entries=-1), "trailing_entries must be between 0 and"),
        (SetCompaction(trailing_entries=5, snapshot_threshold_entries=1 << 60), "snapshot_threshold_entries must be"),
    ],
)
def test_invalid_policy_changes_nothing(request_: SetCompaction, detail: str) -> None:
    station = leader_of_three()
    before = station.node.view.status()["compaction"]
    (outcome,) = station.ask(request_)
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)
    assert detail in outcome.detail
    assert station.node.view.status()["compaction"] == before


# Random interleavings: every request gets exactly one outcome, and the outcome is true.
#
# The test checks the log that the servers agree on in the end. A command with `ok` is in it once, one with `refused` is
# not in it, and a read sees at least all commands that were `ok` before it was sent.

IDS = ("a", "b", "c")


@dataclass
class SentRequest:
    request: Request
    at: str
    known: frozenset[bytes]  # commands with the outcome `ok` before this request
    outcomes: list[Outcome] = field(default_factory=list)


class Clients:
    def __init__(self, world: World) -> None:
        self.world = world
        self.asked: list[SentRequest] = []

    def ask(self, at: str, request: Request) -> None:
        done = frozenset(
            asked.request.data
            for asked in self.asked
            if isinstance(asked.request, Command) and asked.outcomes and asked.outcomes[0].kind == OK
        )
        asked = SentRequest(request, at, done)
        self.asked.append(asked)
        self.world[at].node.request(request, asked.outcomes.append)

    def check(self, log: list[bytes]) -> Counter[str]:
        times = Counter(log)
        for asked in self.asked:
            (outcome,) = asked.outcomes
            if isinstance(asked.request, Command):
                allowed = {OK: {1}, REFUSED: {0}, UNKNOWN: {0, 1}}[outcome.kind]
                assert times[asked.request.data] in allowed, (asked, times[asked.request.data])
            elif asked.request == ALL and outcome.kind == OK:
                assert outcome.value == tuple(log[: len(outcome.value)]), asked
                assert asked.known <= set(outcome.value), asked
        return Counter(asked.outcomes[0].kind for asked in self.asked)


def random_step(world: World, clients: Clients, rng: Random, *, removals: bool) -> None:
    """Take one random step, which usually makes progress and sometimes injects a fault."""
    station = world[rng.choice(IDS)]
    step = rng.random()
    if step < 0.08:
        number = len(clients.asked)
        clients.ask(station.id, Command(b"%d" % number) if rng.random() < 0.6 else ALL)
    elif step < 0.60:
        busy = [line for line, messages in sorted(world.lines.items()) if messages]
        world.deliver(rng.choice(busy) if busy else ("a", "b"))
    elif step < 0.73:
        station.sync(writes=rng.randint(1, 2))
    elif step < 0.75:
        station.work()
    elif step < 0.80:
        station.turn()
    elif step < 0.96:
        world.tick(rng.choice([0.005, 0.02, 0.05]))
    elif step < 0.975:
        world.cut(*rng.sample(IDS, 2))
    elif step < 0.99:
        world.join(*rng.sample(IDS, 2))
    elif step < 0.995:
        world.crash(station.id)
    elif step < 0.997:
        clients.ask(station.id, TransferLeadership())
    elif removals:
        clients.ask(station.id, RemovePeer(id=rng.choice(IDS)))


def heal(world: World) -> None:
    for one, other in (("a", "b"), ("b", "c"), ("a", "c")):
        world.join(one, other)
    world.run(16.0)


SNAPSHOTS = NodeSettings(snapshot_threshold_entries=4, trailing_entries=1, snapshot_chunk_bytes=7)


@pytest.mark.parametrize("node_settings", [NodeSettings(), SNAPSHOTS], ids=["whole logs", "snapshots"])
@pytest.mark.parametrize("removals", [False, True])
def test_every_request_gets_exactly_one_accurate_outcome(removals: bool, node_settings: NodeSettings) -> None:
    reached: Counter[str] = Counter()
    for seed in range(10):
        reached += check_random_run(seed, node_settings, removals=removals)
    for outcome in ("Command ok", "Command refused", "Command unknown", "Query ok"):
        assert reached[outcome] >= 20
    assert reached["later terms"] >= 5
    assert (reached["RemovePeer ok"] > 0) == removals
    assert (reached["snapshots"] > 0) == (node_settings is SNAPSHOTS)


def check_random_run(seed: int, node_settings: NodeSettings, *, removals: bool) -> Counter[str]:
    """Run and check one seed. Return counts of what it reached before the network healed."""
    rng = Random(seed)
    settings = Settings(pre_vote=seed % 3 != 0, stickiness=seed % 2 == 0)
    world = World(*IDS, seed=seed, settings=settings, node_settings=node_settings)
    clients = Clients(world)
    for _ in range(1500):
        random_step(world, clients, rng, removals=removals)

    reached = Counter(
        f"{type(asked.request).__name__} {outcome.kind}" for asked in clients.asked for outcome in asked.outcomes
    )
    reached["later terms"] = max(world[id].node.raft.term for id in IDS) - 1
    reached["snapshots"] = sum(len(world[id].disk.snapshots) for id in IDS)
    heal(world)
    kinds = clients.check(world.leader().machine.commands)
    assert kinds[OK] > 0, seed
    return reached


def test_decision_is_not_proposed_after_a_reelection():
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = []
    station.node.router.submit_decision(Command(b"x"), outcomes.append)
    depose(station)
    win_election(station)
    acknowledge(station)
    assert [outcome.kind for outcome in outcomes] == [REFUSED]
    assert state_of(station) == ()
