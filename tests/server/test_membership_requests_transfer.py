"""Transfer of leadership by an operator: possible targets, outcomes, and concurrent client requests."""

from typing import Any

import pytest

from raftsim.raft.config import Change, Config, Server, initial, of, simple
from raftsim.raft.messages import TimeoutNow, Vote
from raftsim.raft.roles import FOLLOWER, LEADER, LEARNER
from raftsim.raft.settings import Settings
from raftsim.server.requests import (
    NOT_A_VOTER,
    NOT_FOUND,
    NOT_TAKEN,
    OK,
    REFUSED,
    STOPPED,
    TRANSFERRING,
    UNKNOWN,
    ChangeMembership,
    Command,
    Outcome,
    Relay,
    RelayReply,
    RemovePeer,
    TransferLeadership,
)
from tests.server.harness import ALL, Station, World, acknowledge, confirm, follower_of_b, heartbeat, leader_of_three


def transferred_to(target: str) -> Outcome:
    own, other = ({"id": id, "address": id} for id in ("a", target))
    return Outcome(OK, {"noop": target == "a", "from": own, "to": other})


def taken_by(station: Station, target: str) -> None:
    """The target requests the vote and gets it."""
    log = station.node.raft.log
    station.receive(Vote(station.node.raft.term + 1, target, "a", log.last_index, log.last_term, force=True))
    station.sync()


def silent(station: Station, seconds: float) -> None:
    """The target does not start an election, and the other follower continues to reply."""
    end = station.clock.time + seconds
    while station.clock.time < end:
        station.wait(0.1)
        acknowledge(station, by="c")


# targets


NAMED = [TransferLeadership(id="b"), TransferLeadership(address="b"), TransferLeadership()]


@pytest.mark.parametrize("request_", NAMED)
def test_transfer_succeeds_when_leader_steps_down(request_: TransferLeadership) -> None:
    station = leader_of_three()
    acknowledge(station, by="c")
    station.wait(0.1)
    acknowledge(station, by="b")  # the latest contact, so the best target
    station.took(object)
    outcomes = station.ask(request_)
    assert [message.dst for message in station.took(TimeoutNow)] == ["b"]
    assert outcomes == []
    taken_by(station, "b")
    assert outcomes == [transferred_to("b")]
    assert station.node.raft.role == FOLLOWER


@pytest.mark.parametrize("request_", [TransferLeadership(id="a"), TransferLeadership(address="a")])
def test_transfer_to_self_is_noop(request_: TransferLeadership) -> None:
    station = leader_of_three()
    assert station.ask(request_) == [transferred_to("a")]
    assert (station.took(TimeoutNow), station.node.raft.transfer_target) == ([], None)


NON_MEMBERS = [
    (TransferLeadership(id="z"), {"id": "z"}),
    (TransferLeadership(address="host:9"), {"address": "host:9"}),
]


@pytest.mark.parametrize(("request_", "wanted"), NON_MEMBERS)
def test_transfer_to_non_member_is_refused(request_: TransferLeadership, wanted: dict[str, str]) -> None:
    assert leader_of_three().ask(request_) == [Outcome(REFUSED, reason=NOT_FOUND, detail=wanted)]


def leader_of(config: Config) -> Station:
    station = Station("a", config)
    station.wait(station.deadline)
    for _ in range(3):
        station.sync()
    assert station.node.raft.role == LEADER
    return station


def test_transfer_to_non_voter_is_refused() -> None:
    station = leader_of(simple(of("a"), [Change(LEARNER, "d", "host:4")]))
    assert station.ask(TransferLeadership(id="d")) == [Outcome(REFUSED, reason=NOT_A_VOTER, detail="d")]
    assert station.ask(TransferLeadership(address="host:4")) == [Outcome(REFUSED, reason=NOT_A_VOTER, detail="d")]


def test_single_server_cannot_transfer_leadership() -> None:
    station = leader_of(of("a"))
    assert station.ask(TransferLeadership()) == [
        Outcome(REFUSED, reason=NOT_A_VOTER, detail="there are no other voters")
    ]


def test_transfer_result_includes_ids_and_addresses() -> None:
    config = initial([Server("one", "host:1"), Server("a", "host:2")])
    station = Station("a", config)
    station.node.raft.lead(0.0)
    (outcome,) = station.ask(TransferLeadership(address="host:2"))
    assert outcome.value["from"] == outcome.value["to"] == {"id": "a", "address": "host:2"}


# outcomes


def test_concurrent_transfer_is_refused() -> None:
    station = leader_of_three()
    first = station.ask(TransferLeadership(id="b"))
    for request in (TransferLeadership(id="b"), TransferLeadership(id="c"), TransferLeadership()):
        assert station.ask(request) == [Outcome(REFUSED, reason=TRANSFERRING, detail="to b")]
    taken_by(station, "b")
    assert first == [transferred_to("b")]


def test_transfer_times_out_and_can_be_retried() -> None:
    station = leader_of_three()
    outcomes = station.ask(TransferLeadership(id="b"))
    silent(station, 0.9)
    assert outcomes == []
    silent(station, 0.4)
    assert outcomes == [Outcome(UNKNOWN, reason=NOT_TAKEN, detail="b")]  # b may get the TimeoutNow now
    again = station.ask(TransferLeadership(id="c"))
    taken_by(station, "c")
    assert again == [transferred_to("c")]
    assert len(outcomes) == 1


def test_transfer_to_lagging_server_is_refused() -> None:
    """It gets no TimeoutNow, so it cannot take over later."""
    station = leader_of_three()
    station.ask(Command(b"b lacks this"))
    outcomes = station.ask(TransferLeadership(id="b"))
    silent(station, 1.3)
    assert station.took(TimeoutNow) == []
    assert outcomes == [Outcome(REFUSED, reason=NOT_TAKEN, detail="b")]


@pytest.mark.parametrize(("told", "kind"), [(True, UNKNOWN), (False, REFUSED)])
def test_quorum_loss_during_transfer_is_not_success(told: bool, kind: str) -> None:
    """Without a quorum it resigns in its own term, and there may be no other leader at all."""
    station = leader_of_three()
    if not told:
        station.ask(Command(b"b lacks this"))
    outcomes = station.ask(TransferLeadership(id="b"))
    station.wait(2.0)
    assert station.node.raft.role != LEADER
    assert outcomes == [Outcome(kind, reason=NOT_TAKEN, detail="b")]


@pytest.mark.parametrize("how", ["stopped", "out of time"])
def test_interrupted_transfer_is_unknown(how: str) -> None:
    """After `refused`, an operator would rely on the old leader, although the target may have taken over."""
    station = leader_of_three(request_timeout_s=0.5)
    outcomes = station.ask(TransferLeadership(id="b"))
    if how == "stopped":
        station.node.stop()
    else:
        silent(station, 0.6)
    assert [outcome.kind for outcome in outcomes] == [UNKNOWN]
    taken_by(station, "b")
    assert len(outcomes) == 1


def test_follower_forwards_transfer() -> None:
    station = follower_of_b()
    outcomes = station.ask(TransferLeadership(id="c"))
    (relay,) = station.took(Relay)
    assert (relay.dst, relay.request, outcomes) == ("b", TransferLeadership(id="c"), [])
    value: dict[str, Any] = {"noop": False, "from": {}, "to": {}}
    station.receive(RelayReply("b", "a", relay.id, Outcome(OK, value)))
    assert outcomes == [Outcome(OK, value, forwarded=True)]


# Requests of clients during a change of leader: by transfer, or by the death of its process.

# followers


def test_queued_commands_are_forwarded_after_transfer() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(Command(b"x"), Command(b"y"))
    assert (outcomes, station.node.raft.log.last_index) == ([], 2)
    taken_by(station, "b")
    assert (outcomes, station.took(Relay)) == ([], [])
    station.receive(heartbeat(station, term=2, leader="b"))
    station.sync()
    relays = station.took(Relay)
    assert [(relay.dst, relay.request) for relay in relays] == [("b", Command(b"x")), ("b", Command(b"y"))]
    for relay in relays:
        station.receive(RelayReply("b", "a", relay.id, Outcome(OK, 7)))
    assert outcomes == [Outcome(OK, 7, forwarded=True)] * 2


def test_queued_commands_run_locally_after_failed_transfer() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(Command(b"x"))
    silent(station, 1.3)
    station.sync()
    acknowledge(station, by="c")
    assert [outcome.kind for outcome in outcomes] == [OK]
    assert station.machine.commands == [b"x"]


def test_forwarded_command_that_waits_is_returned_to_the_follower() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    station.receive(Relay("c", "a", 9, Command(b"x")))
    assert station.took(RelayReply) == []
    taken_by(station, "b")
    station.receive(heartbeat(station, term=2, leader="b"))
    (reply,) = station.took(RelayReply)
    assert (reply.dst, reply.id, reply.outcome.reason) == ("c", 9, "not leader")


def test_reads_continue_during_transfer() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(ALL)
    acknowledge(station, by="c")
    assert outcomes == [Outcome(OK, ())]


def test_membership_change_waits_for_transfer() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False))
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(RemovePeer(id="b"), ChangeMembership(((LEARNER, "d", "host:4"),)))
    silent(station, 1.3)
    confirm(station, by="c")
    for _ in range(2):
        station.sync()
        acknowledge(station, by="c")
    assert outcomes == [Outcome(OK), Outcome(OK)]
    assert station.node.raft.config.members() == ("a", "c", "d")


def test_stop_refuses_commands_queued_behind_transfer() -> None:
    station = leader_of_three()
    station.ask(TransferLeadership(id="b"))
    outcomes = station.ask(Command(b"x"))
    station.node.stop()
    assert outcomes == [Outcome(REFUSED, reason=STOPPED)]


# servers together


def test_commands_apply_exactly_once_across_transfers() -> None:
    world = World("a", "b", "c")
    leader = world.leader()
    outcomes: list[Outcome] = []
    for number in range(6):
        for id in "abc":
            world[id].node.request(Command(b"%d%s" % (number, id.encode())), outcomes.append)
        if number % 2:
            asked = world["abc"[number % 3]]
            asked.node.request(TransferLeadership(), outcomes.append)
        world.run(0.3)
    last = world.leader()
    assert [outcome.kind for outcome in outcomes] == [OK] * 21
    assert len(last.machine.commands) == len(set(last.machine.commands)) == 18
    assert (last.node.raft.term, leader.node.raft.term) == (4, 4)


# a link that is refused


def test_refused_connection_to_leader_triggers_fast_failover() -> None:
    station = follower_of_b()
    far = station.deadline
    station.node.link_refused("c")
    station.turn()
    assert (station.node.raft.leader, station.deadline) == ("b", far)
    station.node.link_refused("b")
    assert station.turn_wanted
    station.turn()
    assert (station.node.raft.leader, station.node.view.status()["leader"]) == (None, None)
    assert station.deadline <= station.clock.time + station.settings.failover_delay_max_s


def test_leader_exit_does_not_refuse_in_flight_requests() -> None:
    """The command may have taken effect; the read is sent again."""
    station = follower_of_b()
    command, query = station.ask(Command(b"x")), station.ask(ALL)
    station.node.link_lost("b")
    station.node.link_refused("b")
    station.turn()
    assert ([outcome.kind for outcome in command], query) == ([UNKNOWN], [])
    station.took(object)
    station.receive(heartbeat(station, term=2, leader="c"))
    assert [relay.dst for relay in station.took(Relay)] == ["c"]
