"""Requests of operators: the list of members, the removal of one, and other changes of the membership."""

import pytest

from raftsim.raft.config import Change, Server, initial, of, simple
from raftsim.raft.log import CONFIG, Entry
from raftsim.raft.messages import Append
from raftsim.raft.roles import FOLLOWER, LEARNER, MOVE, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.member_records import MemberRecord
from raftsim.server.membership_planner import REPLACED, REQUESTED, plan_join
from raftsim.server.peer_messages import PeerInfo, Ping, Probe
from raftsim.server.request_planner import membership_changes, removal
from raftsim.server.requests import (
    INVALID,
    LAGGING,
    LAST_VOTER,
    LEADERSHIP_LOST,
    NO_LEADER,
    NOT_A_VOTER,
    NOT_FOUND,
    NOT_READY,
    OK,
    REFUSED,
    TIMED_OUT,
    UNKNOWN,
    ChangeMembership,
    Command,
    Join,
    Outcome,
    ReadMembership,
    Relay,
    RelayReply,
    RemovePeer,
    TransferLeadership,
)
from tests.server.harness import (
    Station,
    World,
    acknowledge,
    begin_change,
    confirm,
    depose,
    follower_of_b,
    heartbeat,
    leader_of_three,
)

DONE = [Outcome(OK, None)]


def test_membership_lists_latest_configuration_with_names_and_protocols() -> None:
    station = follower_of_b()
    four = simple(of("a", "b", "c"), [Change(LEARNER, "d", "host:4")])
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, CONFIG, four)], 1, 1))
    station.node.peer_seen(PeerInfo("b", "b.global", "b", 2))
    (outcome,) = station.ask(ReadMembership(stale=True))
    assert {key: outcome.value[key] for key in ("index", "committed", "leader")} == {
        "index": 2,
        "committed": False,
        "leader": "b",
    }
    servers = [tuple(server.values()) for server in outcome.value["servers"]]
    assert servers == [
        ("a", "a", "a.global", 3, False, True, False),
        ("b", "b", "b.global", 2, True, True, False),
        ("c", "c", None, None, False, True, False),
        ("d", "host:4", None, None, False, False, False),
    ]
    assert list(outcome.value["servers"][0]) == [
        "id",
        "address",
        "name",
        "raft_protocol",
        "leader",
        "voter",
        "returning",
    ]


def test_linearizable_membership_read_waits_for_quorum() -> None:
    station = leader_of_three()
    outcomes = station.ask(ReadMembership())
    assert outcomes == []
    acknowledge(station)
    assert (outcomes[0].kind, outcomes[0].value["leader"]) == (OK, "a")


def test_removal_succeeds_once_committed() -> None:
    station = leader_of_three()
    outcomes = begin_change(station, RemovePeer(id="c"))
    station.sync()
    assert outcomes == []
    acknowledge(station)
    assert outcomes == DONE
    assert station.node.raft.config.voters == ("a", "b")


def test_member_at_the_leaders_address_is_not_listed_as_a_leader() -> None:
    station = leader_of_three()
    station.ask(ChangeMembership(((LEARNER, "mistyped", "a"),)))
    (outcome,) = station.ask(ReadMembership(stale=True))
    assert [server["id"] for server in outcome.value["servers"] if server["leader"]] == ["a"]


def test_remove_peer_by_address_or_id() -> None:
    config = initial([Server("one", "host:1"), Server("two", "host:2")])
    assert (
        removal(config, RemovePeer(address="host:2"))
        == removal(config, RemovePeer(id="two"))
        == Change("remove", "two", cause=REQUESTED)
    )
    for request, wanted in (
        (RemovePeer(id="host:2"), {"id": "host:2"}),
        (RemovePeer(address="two"), {"address": "two"}),
    ):
        assert removal(config, request) == Outcome(REFUSED, reason=NOT_FOUND, detail=wanted)


def test_last_voter_cannot_be_removed() -> None:
    alone = simple(of("a"), [Change(LEARNER, "b", "host:2")])
    assert removal(alone, RemovePeer(id="a")) == Outcome(REFUSED, reason=LAST_VOTER, detail=[["b", "host:2"]])
    assert removal(alone, RemovePeer(id="b")) == Change("remove", "b", cause=REQUESTED)


def test_non_member_cannot_be_removed() -> None:
    station = leader_of_three()
    outcomes = station.ask(RemovePeer(address="z"))
    acknowledge(station)
    assert outcomes == [Outcome(REFUSED, reason=NOT_FOUND, detail={"address": "z"})]
    assert station.node.raft.log.last_index == 2


@pytest.mark.parametrize("request_", [RemovePeer(id="z"), Join("b", "b")])
def test_deposed_leader_does_not_respond_from_stale_configuration(request_: RemovePeer | Join) -> None:
    """The next leader may have added z, or removed b."""
    station = leader_of_three()
    outcomes = station.ask(request_)
    depose(station)
    assert outcomes == []
    station.wait(5.1)
    assert outcomes == [Outcome(REFUSED, reason=NO_LEADER)]


def test_peer_is_not_reported_missing_while_its_removal_is_uncommitted() -> None:
    station = leader_of_three()
    begin_change(station, RemovePeer(id="c"))
    repeated = station.ask(RemovePeer(id="c"))
    station.sync()
    acknowledge(station, by="c")
    assert repeated == []
    (transfer,) = station.ask(TransferLeadership(id="c"))
    assert transfer.reason == NOT_A_VOTER


def test_duplicate_join_waits_for_commit() -> None:
    station = leader_of_three()
    station.ask(Join("d", "host:4"))
    repeated = station.ask(Join("d", "host:4"))
    station.sync()
    assert repeated == []
    acknowledge(station)
    acknowledge(station)
    assert repeated == DONE


def test_second_change_waits_for_the_first() -> None:
    """Refusing it would force the second operator to retry manually."""
    station = leader_of_three()
    first, second = begin_change(station, RemovePeer(id="b"), confirmed_by="c"), station.ask(RemovePeer(id="c"))
    station.sync()
    assert (first, second, station.node.raft.config_index) == ([], [], 3)
    acknowledge(station, by="c")
    assert first == DONE
    assert (second, station.node.raft.config.voters) == ([], ("a",))
    station.sync()
    assert second == DONE


def test_waiting_removal_is_checked_against_the_later_configuration() -> None:
    station = leader_of_three()
    first, again = begin_change(station, RemovePeer(id="c")), station.ask(RemovePeer(id="c"))
    station.sync()
    acknowledge(station)
    assert first == DONE
    acknowledge(station)
    assert again == [Outcome(REFUSED, reason=NOT_FOUND, detail={"id": "c"})]


def test_change_waits_for_the_first_commit_of_the_term() -> None:
    station = leader_of_three(ready=False)
    outcomes = station.ask(RemovePeer(id="c"))
    assert station.node.raft.config_index == 1
    acknowledge(station)
    confirm(station)
    assert station.node.raft.config_index == 3
    station.sync()
    acknowledge(station)
    assert outcomes == DONE


def test_change_is_refused_if_leader_never_becomes_ready() -> None:
    station = leader_of_three(ready=False, settings=Settings(check_quorum=False))
    outcomes = station.ask(RemovePeer(id="c"))
    station.wait(5.1)
    assert outcomes == [Outcome(REFUSED, reason=NOT_READY)]


def begin_own_removal(station, request):
    """Request the leader's removal, show it that b and c can reach each other, and let them confirm the change."""
    raft = station.node.raft
    outcomes = station.ask(request)
    station.receive(Ping("b", "a", Probe("a", "c", raft.term, raft.round, station.now(), answered=True)))
    confirm(station, by="bc")
    assert "a" not in raft.config.voters
    return outcomes


def test_leader_acknowledges_own_removal_before_stepping_down() -> None:
    station = leader_of_three()
    outcomes = begin_own_removal(station, RemovePeer(id="a"))
    station.sync()
    acknowledge(station, by="b")
    assert outcomes == []
    acknowledge(station, by="c")
    assert outcomes == DONE
    assert station.node.raft.role == FOLLOWER


def test_leadership_loss_makes_proposed_change_unknown_and_keeps_queued_change() -> None:
    station = leader_of_three()
    under_way, waiting = begin_change(station, RemovePeer(id="b"), confirmed_by="c"), station.ask(RemovePeer(id="c"))
    depose(station)
    assert under_way == [Outcome(UNKNOWN, reason=LEADERSHIP_LOST)]
    assert waiting == []


# Outcomes of membership changes by an operator.

ADD_NON_VOTER = ChangeMembership(((LEARNER, "d", "host:4"),))
PROMOTE = ChangeMembership(((VOTER, "d", ""),))


def leader_with_non_voter() -> Station:
    """A leader with the non-voter d, which has caught up."""
    station = leader_of_three()
    assert station.ask(ADD_NON_VOTER) == []
    station.sync()
    acknowledge(station)
    station.linked.add("d")
    acknowledge(station, by="d")
    return station


def test_add_and_promote_non_voter() -> None:
    station = leader_of_three()
    outcomes = station.ask(ADD_NON_VOTER)
    assert station.peers == {"b": "b", "c": "c", "d": "host:4"}
    station.sync()
    assert outcomes == []
    acknowledge(station)
    assert outcomes == DONE
    acknowledge(station, by="d")
    outcomes = begin_change(station, PROMOTE, confirmed_by="bd")
    station.sync()
    acknowledge(station)
    assert outcomes == []  # two of four
    acknowledge(station, by="d")
    assert outcomes == DONE
    assert station.node.raft.config.voters == ("a", "b", "c", "d")


def test_oversized_member_id_is_refused() -> None:
    """A configuration that fits into no message could never be committed."""
    station = leader_of_three()
    (outcome,) = station.ask(ChangeMembership(((LEARNER, "d" * (1 << 20), "host:4"),)))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)
    assert "member IDs and addresses would take up 3145" in outcome.detail


def test_lagging_server_is_not_promoted() -> None:
    station = leader_of_three()
    (outcome,) = station.ask(ChangeMembership(((VOTER, "d", "host:4"),)))
    assert (outcome.kind, outcome.reason) == (REFUSED, LAGGING)
    assert "non-voter first" in outcome.detail
    station.ask(ADD_NON_VOTER)
    station.sync()
    acknowledge(station)
    (outcome,) = station.ask(PROMOTE)
    assert (outcome.kind, outcome.reason) == (REFUSED, LAGGING)
    assert "3 entries behind" in outcome.detail


BAD = [
    (((LEARNER, "d", ""),), "no address"),
    ((("raise", "b", ""),), "'raise'"),
    (((REMOVE, "a", ""), (REMOVE, "b", ""), (REMOVE, "c", "")), "no voters"),
    (((REMOVE, "z", ""),), "no effect"),
    ((), "no effect"),
]


@pytest.mark.parametrize(("changes", "why"), BAD)
def test_change_to_an_invalid_configuration_is_refused(changes: tuple[tuple[str, str, str], ...], why: str) -> None:
    station = leader_of_three()
    (outcome,) = station.ask(ChangeMembership(changes))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)
    assert why in outcome.detail
    assert station.node.raft.log.last_index == 2


def test_queued_changes_run_in_order() -> None:
    station = leader_with_non_voter()
    first = begin_change(station, RemovePeer(id="c"))
    second, third = station.ask(PROMOTE), station.ask(RemovePeer(id="z"))
    station.sync()
    assert station.node.raft.config.voters == ("a", "b")
    acknowledge(station)
    assert (first, second) == (DONE, [])
    confirm(station)
    station.sync()
    acknowledge(station)
    assert second == DONE
    assert station.node.raft.config.members() == ("a", "b", "d")
    acknowledge(station)
    acknowledge(station, by="d")
    assert third[0].reason == NOT_FOUND


def test_change_that_waits_too_long_is_refused() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False), request_timeout_s=0.5)
    first, second = begin_change(station, RemovePeer(id="c")), station.ask(ADD_NON_VOTER)
    station.wait(0.6)
    assert (first, second) == ([Outcome(UNKNOWN, reason=TIMED_OUT)], [Outcome(REFUSED, reason=TIMED_OUT)])
    station.sync()
    acknowledge(station)
    assert station.node.raft.config.members() == ("a", "b")


THREE_HOSTS = initial([Server("a", "host:1"), Server("b", "host:2"), Server("c", "host:3")])


@pytest.mark.parametrize(
    ("address", "result"),
    [
        ("host:2", [Change(REMOVE, "b", "host:2", cause=REQUESTED)]),
        ("host:0", Outcome(REFUSED, reason=NOT_FOUND, detail={"address": "host:0"})),
    ],
)
def test_change_can_identify_a_server_by_address(address: str, result: list[Change] | Outcome) -> None:
    records = {id: MemberRecord(id) for id in "abc"}
    assert membership_changes(THREE_HOSTS, records, ChangeMembership(((REMOVE, "", address),))) == result


@pytest.mark.parametrize(
    ("join", "moved", "changes"),
    [
        (Join("b", "host:2"), False, []),
        (Join("b", "host:1"), False, [Change(MOVE, "b", "host:1")]),
        (Join("b", "host:4"), False, [Change(MOVE, "b", "host:4")]),
        (Join("d", "host:2"), False, [Change(REMOVE, "b", cause=REPLACED), Change(LEARNER, "d", "host:2")]),
        (Join("d", "host:2"), True, [Change(LEARNER, "d", "host:2")]),
    ],
)
def test_join_adds_moves_or_replaces_a_member(join: Join, moved: bool, changes: list[Change]) -> None:
    records = {id: MemberRecord(id, moved_to="host:9" if moved else None) for id in "abc"}
    assert plan_join(THREE_HOSTS, records, join) == changes


@pytest.mark.parametrize("later_writes", [0, 1])
def test_membership_is_reported_as_committed_from_its_own_index(later_writes: int) -> None:
    station = leader_of_three()
    station.ask(ADD_NON_VOTER, *[Command(b"x")] * later_writes)
    station.sync()
    acknowledge(station)
    (outcome,) = station.ask(ReadMembership(stale=True))
    assert (outcome.value["index"], outcome.value["committed"]) == (3, True)


# joint changes


REPLACE = ChangeMembership(((VOTER, "d", ""), (REMOVE, "c", "")))


def test_joint_change_succeeds_after_leaving_joint_consensus() -> None:
    """After an earlier response, the operator could stop servers that the joint configuration still needs."""
    station = leader_with_non_voter()
    outcomes = begin_change(station, REPLACE)
    assert station.node.raft.config.joint
    station.sync()
    for by in "bd":
        acknowledge(station, by=by)
    raft = station.node.raft
    assert (raft.config.joint, raft.config_index, raft.commit, outcomes) == (False, 5, 4, [])
    station.sync()
    acknowledge(station, by="d")
    assert (raft.commit, outcomes) == (5, DONE)
    assert raft.config.voters == ("a", "b", "d")


def test_uncommitted_joint_change_is_unknown_when_leadership_is_lost() -> None:
    station = leader_with_non_voter()
    outcomes = begin_change(station, REPLACE)
    station.sync()
    depose(station)
    assert outcomes == [Outcome(UNKNOWN, reason=LEADERSHIP_LOST)]
    station.receive(Append(station.node.raft.term, "b", "a", 4, 1, [], 5, 1))
    assert len(outcomes) == 1


@pytest.mark.parametrize("has_next_leader", [False, True])
def test_committed_joint_change_waits_for_the_next_leader_to_finish_it(has_next_leader: bool) -> None:
    station = leader_with_non_voter()
    outcomes = begin_change(station, REPLACE)
    station.sync()
    for by in "bd":
        acknowledge(station, by=by)
    depose(station)
    assert outcomes == []
    raft = station.node.raft
    if has_next_leader:
        station.receive(Append(raft.term, "b", "a", 4, 1, [Entry(raft.term, CONFIG, raft.config)], 5, 1))
    station.wait(station.node_settings.leader_wait_s)
    assert [outcome.kind for outcome in outcomes] == [OK if has_next_leader else UNKNOWN]


def test_joint_change_completes_after_failed_transfer() -> None:
    """The joint configuration is left after the transfer, by this leader, because the transfer failed."""
    station = leader_with_non_voter()
    outcomes = begin_change(station, REPLACE)
    station.sync()
    station.ask(TransferLeadership(id="b"))
    acknowledge(station, by="d")
    acknowledge(station, by="c")
    acknowledge(station, by="b")
    raft = station.node.raft
    assert (raft.commit, raft.config.joint, outcomes) == (4, True, [])
    for _ in range(13):
        station.wait(0.1)
        acknowledge(station, by="b")
        acknowledge(station, by="d")
    station.sync()
    assert (raft.commit, outcomes) == (5, DONE)


def test_leader_acknowledges_own_replacement_before_stepping_down() -> None:
    station = leader_with_non_voter()
    acknowledge(station, by="c")
    outcomes = begin_own_removal(station, ChangeMembership(((VOTER, "d", ""), (REMOVE, "a", ""))))
    for by in "bcd":
        station.sync()
        acknowledge(station, by=by)
    assert outcomes == []
    for by in "bc":
        acknowledge(station, by=by)
    assert outcomes == DONE
    assert (station.node.raft.role, station.node.raft.config.voters) == (FOLLOWER, ("b", "c", "d"))


def test_queued_change_waits_until_joint_consensus_ends() -> None:
    station = leader_with_non_voter()
    first, second = begin_change(station, REPLACE), station.ask(RemovePeer(id="b"))
    station.sync()
    for by in "bd":
        acknowledge(station, by=by)
    assert (first, second) == ([], [])
    station.sync()
    acknowledge(station, by="d")
    assert (first, second) == (DONE, [])
    confirm(station, by="d")
    assert station.node.raft.config.voters == ("a", "d")


# elsewhere


def test_follower_forwards_membership_change() -> None:
    station = follower_of_b()
    outcomes = station.ask(ADD_NON_VOTER)
    (relay,) = station.took(Relay)
    assert (relay.dst, relay.request) == ("b", ADD_NON_VOTER)
    refusal = Outcome(REFUSED, reason=LAGGING, detail="it lags")
    station.receive(RelayReply("b", "a", relay.id, refusal))
    assert [(outcome.kind, outcome.reason, outcome.forwarded) for outcome in outcomes] == [(REFUSED, LAGGING, True)]


def test_waiting_change_continues_under_the_next_leader() -> None:
    station = leader_of_three()
    begin_change(station, RemovePeer(id="b"), confirmed_by="c")
    waiting = station.ask(ADD_NON_VOTER)
    depose(station)
    station.receive(heartbeat(station, term=2, leader="c"))
    assert (waiting, [relay.request for relay in station.took(Relay)]) == ([], [ADD_NON_VOTER])


def test_all_followers_are_replaced_under_load() -> None:
    first = of("a", "b", "c")
    world = World("a", "b", "c", "d", "e", config=simple(first, [Change(LEARNER, "d", "d"), Change(LEARNER, "e", "e")]))
    leader = world.leader()
    outcomes: list[Outcome] = []
    gone = [id for id in "abc" if id != leader.id]
    changes = ((VOTER, "d", ""), (VOTER, "e", ""), *((REMOVE, id, "") for id in gone))
    world[gone[0]].node.request(ChangeMembership(changes), outcomes.append)
    for number in range(10):
        world["de"[number % 2]].node.request(Command(b"%d" % number), outcomes.append)
        world.run(0.1)
    world.run(1.0)
    assert [outcome.kind for outcome in outcomes] == [OK] * 11
    for id in ("d", "e", leader.id):
        raft = world[id].node.raft
        assert (raft.config.voters, raft.config.joint) == (tuple(sorted(("d", "e", leader.id))), False)
        assert len(world[id].machine.commands) == 10
    assert not any(entry.kind == CONFIG for entry in leader.node.raft.log.slice(raft.config_index, raft.log.last_index))


def test_members_with_one_address_keep_their_own_names():
    station = Station("a", initial([Server("a", "a"), Server("b", "host:3"), Server("c", "host:3")]))
    for id in "cb":
        station.node.peer_seen(PeerInfo(id, f"{id}.global", "host:3", 3))
    (outcome,) = station.ask(ReadMembership(stale=True))
    for servers in (outcome.value["servers"], station.node.view.status()["configuration"]["servers"]):
        assert [server["name"] for server in servers] == ["a.global", "b.global", "c.global"]
