"""Requests that are forwarded to the leader, and their outcomes when it does not answer."""

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.roles import LEARNER
from raftsim.server.requests import (
    INVALID,
    LEADERSHIP_LOST,
    LINK_LOST,
    NOT_LEADER,
    OK,
    REFUSED,
    STOPPED,
    TIMED_OUT,
    UNKNOWN,
    UNREACHABLE,
    ChangeMembership,
    Command,
    Outcome,
    Query,
    ReadIndex,
    ReadMembership,
    ReadState,
    ReadStatus,
    Relay,
    RelayReply,
    RemovePeer,
    Request,
    TransferLeadership,
)
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from tests.server.harness import (
    ALL,
    Station,
    acknowledge,
    confirm,
    confirm_read_index,
    depose,
    follower_of_b,
    heartbeat,
    leader_of_three,
)

X = Command(b"x")


def relayed(station: Station, request: Request) -> tuple[list[Outcome], Relay]:
    outcomes = station.ask(request)
    (relay,) = station.took(Relay)
    sent = ReadIndex() if isinstance(request, Query) else request
    assert (relay.src, relay.dst, relay.request, outcomes) == ("a", "b", sent, [])
    return outcomes, relay


def reply(relay: Relay, outcome: Outcome) -> RelayReply:
    return RelayReply(relay.dst, relay.src, relay.id, outcome)


def keep_following(station: Station, seconds: float, *, term: int = 1, leader: str = "b") -> None:
    end = station.clock.time + seconds
    while station.clock.time < end:
        station.receive(heartbeat(station, term=term, leader=leader))
        station.wait(0.1)


# the follower


@pytest.mark.parametrize(
    "outcome",
    [
        Outcome(OK, 7),
        Outcome(REFUSED, reason=INVALID, detail="why"),
        Outcome(UNKNOWN, reason=LEADERSHIP_LOST),
    ],
)
def test_forwarded_outcome_is_returned_unchanged(outcome: Outcome) -> None:
    station = follower_of_b()
    outcomes, relay = relayed(station, X)
    station.receive(reply(relay, outcome))
    assert outcomes == [Outcome(outcome.kind, outcome.value, outcome.reason, outcome.detail, forwarded=True)]
    station.receive(reply(relay, Outcome(OK, "again")))
    assert len(outcomes) == 1


def test_not_leader_reply_stops_forwarding_until_next_term() -> None:
    """Otherwise, a follower and a deposed leader would pass the request back and forth indefinitely."""
    station = follower_of_b()
    outcomes, relay = relayed(station, X)
    station.receive(reply(relay, Outcome(REFUSED, reason=NOT_LEADER)))
    keep_following(station, 1.0)
    assert station.took(Relay) == []
    station.receive(heartbeat(station, term=2, leader="c"))
    (again,) = station.took(Relay)
    assert again.dst == "c"
    station.receive(RelayReply("c", "a", again.id, Outcome(OK, 7)))
    assert outcomes == [Outcome(OK, 7, forwarded=True)]


def test_request_is_refused_if_no_leader_follows_not_leader_reply() -> None:
    station = follower_of_b()
    outcomes, relay = relayed(station, X)
    station.receive(reply(relay, Outcome(REFUSED, reason=NOT_LEADER)))
    keep_following(station, 5.1)
    assert outcomes == [Outcome(REFUSED, reason=UNREACHABLE, detail="b")]


@pytest.mark.parametrize("request_", [X, RemovePeer(id="c")])
def test_link_loss_makes_forwarded_change_unknown(request_: Request) -> None:
    station = follower_of_b()
    outcomes, relay = relayed(station, request_)
    station.node.link_lost("c")
    assert outcomes == []
    station.node.link_lost("b")
    assert outcomes == [Outcome(UNKNOWN, reason=LINK_LOST, forwarded=True)]
    station.receive(reply(relay, Outcome(OK, 7)))
    assert len(outcomes) == 1


def test_forwarded_read_is_retried_after_link_loss() -> None:
    station = follower_of_b()
    outcomes, _ = relayed(station, ALL)
    station.linked.remove("b")
    station.node.link_lost("b")
    station.turn()
    assert (outcomes, station.took(Relay)) == ([], [])
    station.linked.add("b")
    station.node.peer_seen(station.node.info)
    station.turn()
    (again,) = station.took(Relay)
    station.receive(reply(again, Outcome(OK, 0)))
    assert outcomes == [Outcome(OK, ())]


def test_request_is_refused_if_leader_is_unreachable() -> None:
    station = follower_of_b()
    station.linked.clear()
    outcomes = station.ask(X)
    keep_following(station, 4.8)
    assert outcomes == []
    keep_following(station, 0.4)
    assert outcomes == [Outcome(REFUSED, reason=UNREACHABLE, detail="b")]


def test_waiting_request_is_forwarded_once_link_is_up() -> None:
    station = follower_of_b()
    station.linked.clear()
    station.ask(X)
    keep_following(station, 2.0)
    station.linked.add("b")
    keep_following(station, 0.2)
    assert len(station.took(Relay)) == 1


def test_forwarding_timeout_makes_change_unknown_and_refuses_read() -> None:
    station = follower_of_b()
    change, _ = relayed(station, X)
    read, _ = relayed(station, ALL)
    keep_following(station, 14.8)
    assert (change, read) == ([], [])
    keep_following(station, 0.4)
    assert change == [Outcome(UNKNOWN, reason=TIMED_OUT)]
    assert read == [Outcome(REFUSED, reason=TIMED_OUT)]


def test_previous_leader_can_reply_within_grace_period() -> None:
    station = follower_of_b()
    change, relay = relayed(station, X)
    read, _ = relayed(station, ALL)
    station.receive(heartbeat(station, term=2, leader="c"))
    (again,) = station.took(Relay)  # the read; the change may have been proposed
    assert (again.dst, again.request) == ("c", ReadIndex())
    station.receive(RelayReply("c", "a", again.id, Outcome(OK, 0)))
    assert len(read) == 1
    station.receive(reply(relay, Outcome(OK, 2)))
    assert change == [Outcome(OK, 2, forwarded=True)]
    forgotten = station.ask(X)
    station.receive(heartbeat(station, term=3, leader="b"))
    keep_following(station, 5.2, term=3)
    assert forgotten == [Outcome(UNKNOWN, reason=TIMED_OUT)]


def test_unresponsive_previous_leader_gets_no_grace_period() -> None:
    """The old leader is probably paused, so its followers don't wait for its reply."""
    station = follower_of_b()
    change, _ = relayed(station, X)
    station.wait(station.settings.election_timeout_min_s)
    assert change == []
    station.receive(heartbeat(station, term=2, leader="c"))
    assert change == [Outcome(UNKNOWN, reason=TIMED_OUT)]


def test_reply_delayed_by_injected_fault_is_accepted() -> None:
    station = follower_of_b()
    change, relay = relayed(station, X)
    station.silenced.add("b")
    station.wait(station.settings.election_timeout_min_s)
    station.receive(heartbeat(station, term=2, leader="c"))
    station.silenced.clear()
    station.receive(heartbeat(station, term=3, leader="c"))
    assert change == []
    station.receive(reply(relay, Outcome(OK, 7)))
    assert change == [Outcome(OK, 7, forwarded=True)]


def test_reply_with_wrong_sender_or_id_is_ignored() -> None:
    station = follower_of_b()
    outcomes, relay = relayed(station, X)
    station.receive(RelayReply("c", "a", relay.id, Outcome(OK, "stranger")))
    station.receive(RelayReply("b", "a", relay.id + 1, Outcome(OK, "other")))
    assert outcomes == []


def test_replies_from_before_restart_are_ignored() -> None:
    """If request IDs started at 0 after each restart, a new request could get an old request's reply."""
    station = follower_of_b()
    before = [relayed(station, X)[1] for _ in range(20)]
    station.start()
    station.receive(heartbeat(station, term=1, leader="b"))
    confirm_read_index(station, 1)
    asked = [relayed(station, X) for _ in range(20)]
    for relay in before:
        station.receive(reply(relay, Outcome(OK, "old")))
    assert [outcomes for outcomes, _ in asked] == [[]] * 20


def test_stale_not_leader_reply_does_not_affect_current_request() -> None:
    """The same server was deposed and elected again, so its old refusal says nothing about the new request."""
    station = follower_of_b()
    outcomes, first = relayed(station, ALL)
    station.receive(heartbeat(station, term=2, leader="c"))
    station.receive(heartbeat(station, term=3, leader="b"))
    second = station.took(Relay)[-1]
    assert second.dst == "b"
    station.receive(reply(first, Outcome(REFUSED, reason=NOT_LEADER)))
    station.receive(reply(second, Outcome(OK, 0)))
    assert outcomes == [Outcome(OK, ())]


def test_stop_makes_forwarded_change_unknown_and_refuses_read() -> None:
    station = follower_of_b()
    change, _ = relayed(station, X)
    read, _ = relayed(station, ALL)
    station.node.stop()
    assert change == [Outcome(UNKNOWN, reason=STOPPED)]
    assert read == [Outcome(REFUSED, reason=STOPPED)]


def test_refused_read_waits_for_the_next_term_while_new_reads_are_forwarded() -> None:
    station = follower_of_b()
    refused, first = relayed(station, ALL)
    station.node.receive(reply(first, Outcome(REFUSED, reason=NOT_LEADER)))
    fresh, second = relayed(station, ALL)
    station.receive(reply(second, Outcome(OK, 0)))
    assert (refused, fresh, station.took(Relay)) == ([], [Outcome(OK, ())], [])
    station.receive(heartbeat(station, term=2, leader="c"))
    (third,) = station.took(Relay)
    station.receive(reply(third, Outcome(OK, 0)))
    assert refused == fresh


@pytest.mark.parametrize(("silenced", "grace_s"), [(set(), 0.5), ({"b"}, 5.0)])
def test_previous_leaders_grace_period_is_bounded(silenced: set[str], grace_s: float) -> None:
    station = follower_of_b()
    keep_following(station, 2.0)
    station.receive(heartbeat(station, term=1, leader="b"))
    change, _ = relayed(station, X)
    station.silenced = silenced
    keep_following(station, grace_s - 0.15, term=2, leader="c")
    assert change == []
    station.wait(0.2)
    assert change == [Outcome(UNKNOWN, reason=TIMED_OUT)]


def test_previous_leader_cannot_reply_for_its_successor() -> None:
    station = follower_of_b()
    station.receive(heartbeat(station, term=2, leader="c"))
    outcomes = station.ask(X)
    (relay,) = station.took(Relay)
    station.receive(RelayReply("b", "a", relay.id, Outcome(OK)))
    assert outcomes == []


# the leader


def test_leader_replies_to_the_forwarding_server() -> None:
    station = leader_of_three()
    station.receive(Relay("b", "a", 70, X), Relay("c", "a", 70, Command(b"bad")))
    station.sync()
    acknowledge(station)
    assert station.took(RelayReply) == [
        RelayReply("a", "c", 70, Outcome(REFUSED, reason=INVALID, detail="a bad command")),
        RelayReply("a", "b", 70, Outcome(OK, (3, b"x"))),
    ]


def test_request_is_forwarded_at_most_one_hop() -> None:
    station = follower_of_b()
    station.receive(Relay("c", "a", 70, X))
    assert station.took(object) == [RelayReply("a", "c", 70, Outcome(REFUSED, reason=NOT_LEADER))]


def test_forwarded_requests_at_a_deposed_leader_are_unknown_or_returned() -> None:
    station = leader_of_three()
    station.receive(Relay("b", "a", 70, RemovePeer(id="c")))
    confirm(station)  # the first removal is proposed
    station.receive(Relay("b", "a", 71, RemovePeer(id="b")))  # waits for the first
    station.receive(Relay("b", "a", 72, ALL))
    depose(station)
    answers = {answer.id: answer.outcome for answer in station.took(RelayReply)}
    assert answers == {
        70: Outcome(UNKNOWN, reason=LEADERSHIP_LOST),
        71: Outcome(REFUSED, reason=NOT_LEADER),
        72: Outcome(REFUSED, reason=NOT_LEADER),
    }
    assert station.node.view.status()["pending_requests"] == 0


# A paused leader keeps its connections open but doesn't respond, so a new leader is elected.
#
# Followers had forwarded requests to the paused leader. Each one gets its outcome as soon as the new leader is known.

CHANGES = {
    "write": put("asked", "1"),
    "membership": ChangeMembership(((LEARNER, "n9", "n9:4647"),)),
    "removal": RemovePeer(id="nobody"),
    "transfer": TransferLeadership(),
}
READS = {
    "variable": get("before"),
    "members": ReadMembership(),
    "snapshot": ReadState(),
    "status of the leader": ReadStatus(leader=True),
}
SOON_S = 0.3  # the new leader's first heartbeat, and one round trip for a read


def cluster_with_paused_leader(seed: int) -> tuple[World, str, list[str]]:
    """A cluster whose leader was just paused, its name, and its followers."""
    world = World(3, seed=seed)
    leader = elected(world)
    assert world.request(leader, put("before", "1")).kind == OK
    world.run(0.5)
    world.pause(leader)
    return world, leader, [name for name in world.names if name != leader]


def next_leader(world: World, old: str) -> None:
    assert world.run_until(lambda: world.leader() != old, 10)
    world.run(SOON_S)


def kinds(asked: list[PendingOutcome]) -> list[str | None]:
    return [pending.outcome and pending.outcome.kind for pending in asked]


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("kind", [*CHANGES, *READS])
def test_requests_forwarded_to_paused_leader_complete_after_election(kind: str, seed: int) -> None:
    """Reads are retried. The paused leader may have proposed a change, so its outcome is unknown."""
    world, leader, followers = cluster_with_paused_leader(seed)
    asked = [world.submit(name, (CHANGES | READS)[kind]) for name in followers]
    world.run(0.3)
    assert kinds(asked) == [None, None]
    next_leader(world, leader)
    assert kinds(asked) == [UNKNOWN if kind in CHANGES else OK] * 2


def test_restore_continues_under_next_leader() -> None:
    """Restore steps are idempotent, so they are retried without waiting for the paused leader."""
    world, leader, followers = cluster_with_paused_leader(1)
    saved = world.request(followers[0], ReadState(stale=True)).value
    restore = world.restore(followers[0], saved.parts)
    next_leader(world, leader)
    assert restore.outcome is not None
    assert restore.outcome.kind == OK


def test_late_reply_from_resumed_leader_is_ignored() -> None:
    """It finds the forwarded write in its buffers, and answers a request that has its outcome already."""
    world, leader, followers = cluster_with_paused_leader(2)
    outcomes: list[Outcome] = []
    world.submit(followers[0], put("asked", "1"), outcomes.append)
    next_leader(world, leader)
    world.resume(leader)
    world.run(5)
    assert [outcome.kind for outcome in outcomes] == [UNKNOWN]
