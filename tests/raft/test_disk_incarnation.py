"""Tests for a server that loses its disk, rejoins under the same name, and regains its vote by catching up (B44)."""

from dataclasses import replace
from functools import partial
from math import inf
from random import Random
from typing import Any

import pytest

from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.ops.why import status_reasons
from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import CONFIG, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.messages import Append, IncarnationCheck
from raftsim.raft.output import DiskLost
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.faults.message_match import Match
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import LAGGING, NOT_A_VOTER, OK, REFUSED, TIMED_OUT, UNKNOWN, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, members
from raftsim.trace.events import MEMORY, Event
from tests.ops.why.simulated import diagnosed
from tests.raft.harness import Host, Time, command, log_of
from tests.sim.scenes import change, changes, follower


def raft(world: World, name: str) -> Raft:
    node = world.hosts[name].node
    assert node is not None
    return node.raft


def voters(world: World) -> list[str]:
    return sorted(world.name_of(id) for id in leading(world).config.voters)


def has_regained_vote(world: World, name: str) -> bool:
    """Return whether this server's new incarnation has the vote, and every server knows it."""
    if world.leader() is None or name not in world.alive:
        return False
    given = leading(world).config.has_vote(world.ids[name], raft(world, name).bootstrap.incarnation)
    return given and converged(world)


def test_default_cluster_lists_its_disks() -> None:
    world = World(3, seed=1)
    elected(world)
    disks = {world.ids[name]: raft(world, name).bootstrap.incarnation for name in world.names}
    assert {server.id: server.incarnation for server in leading(world).config.servers} == disks
    assert len(set(disks.values()) - {0}) == 3


@pytest.mark.parametrize("nodes", [1, 2, 3, 5])
def test_fresh_cluster_bootstraps_automatically(nodes: int) -> None:
    world = World(nodes, seed=nodes, founded=False)
    elected(world)
    assert all(raft(world, name).bootstrap.founder for name in world.names)
    heal_and_verify(world)


def test_fresh_cluster_waits_for_all_initial_servers() -> None:
    world = World(3, seed=1, founded=False)
    world.crash("n3")
    world.run(5)
    assert world.leader() is None
    world.restart("n3")
    elected(world)


def test_fresh_cluster_bootstraps_on_an_unreliable_network() -> None:
    for seed in range(20):
        world = World(3, seed=seed, founded=False, network=NetworkModel(loss=0.3, duplicate=0.3))
        world.run(0.05)
        world.crash("n1")
        world.restart("n1")
        elected(world)
        heal_and_verify(world)
        assert voters(world) == ["n1", "n2", "n3"]


def replaced_founder() -> Raft:
    """Set up server c with incarnation 7. It reached a peer too late, so leader a has revoked its vote."""
    first = of("a", "b", "c")
    server = Raft("c", Restored(HardState(), [Entry(0, CONFIG, first)], incarnation=7), Settings(), Random(1), 0.0)
    demotion = simple(first, [Change(LEARNER, "c", returning=True)])
    server.receive(Append(1, "a", "c", 1, 0, [Entry(1, CONFIG, demotion)]), 0.1)
    return server


def test_initial_server_that_lost_its_vote_keeps_its_incarnation() -> None:
    """The leader gives the vote to the incarnation that it has seen."""
    server = replaced_founder()
    for other in "ab":
        server.receive(IncarnationCheck(1, other, "c", 0, knows=7, begun=True, answer=True), 0.2)
    assert server.bootstrap.incarnation == 7


def test_a_wiped_server_does_not_adopt_the_rising_terms_of_a_removed_server() -> None:
    """Each new term would depose the leader and restart the snapshot that the wiped server is receiving."""
    first = Entry(0, CONFIG, of("a", "b", "c"))
    server = Raft("c", Restored(HardState(), [first], incarnation=7), Settings(), Random(1), 0.0)
    server.receive(IncarnationCheck(3, "b", "c", 0, knows=0, begun=True, answer=True), 0.1)
    assert server.term == 3  # so that it rejects new incarnations
    server.receive(Append(4, "a", "c", 0, 0), 0.2)
    server.receive(IncarnationCheck(5, "b", "c", 0, knows=0, begun=True, answer=True), 0.3)
    assert (server.term, server.leader) == (4, "a")


def test_late_reply_does_not_depose_the_leader() -> None:
    """The server has lost its vote and follows a leader, which a higher term would depose."""
    server = replaced_founder()
    server.receive(IncarnationCheck(5, "b", "c", 0, knows=0, begun=True, answer=True), 0.2)
    assert (server.term, server.leader) == (1, "a")


@pytest.mark.parametrize("threshold", [2, 1000])
@pytest.mark.parametrize("victim", ["leader", "follower"])
def test_wiped_server_regains_its_vote(victim: str, threshold: int) -> None:
    settings = NodeSettings(snapshot_threshold_entries=threshold, trailing_entries=0)
    world = World(3, seed=7, node_settings=settings)
    leader = elected(world)
    for number in range(10):
        assert world.request(leader, put("key", str(number))).kind == OK
    name = leader if victim == "leader" else follower(world)
    world.wipe(name)
    world.restart(name)
    assert world.run_until(lambda: has_regained_vote(world, name), 10)
    assert voters(world) == ["n1", "n2", "n3"]
    heal_and_verify(world)
    assert raft(world, name).bootstrap.incarnation > 0
    other = next(other for other in world.names if other != name)
    world.crash(other)  # now its vote is needed
    assert world.run_until(lambda: world.leader() not in {None, other}, 10)
    heal_and_verify(world)


def test_servers_can_be_wiped_one_at_a_time() -> None:
    world = World(3, seed=8)
    elected(world)
    for name in (*world.names, *world.names):
        world.request(world.leader() or "", put("key", name))
        world.wipe(name)
        world.run(1)
        world.restart(name)
        assert world.run_until(partial(has_regained_vote, world, name), 10), name
    heal_and_verify(world)


def test_a_non_voter_that_lost_its_disk_catches_up_without_new_writes() -> None:
    world = World(3, seed=12)
    elected(world)
    name = follower(world)
    assert change(world, **{name: LEARNER}).kind == OK
    world.run(1)
    world.wipe(name)
    world.restart(name)
    world.run(5)
    assert change(world, **{name: VOTER}).kind == OK


@pytest.mark.parametrize(("nodes", "founded"), [(3, True), (3, False), (1, True), (1, False)])
def test_wiped_initial_server_has_no_vote_until_it_has_caught_up(nodes: int, founded: bool) -> None:
    world = World(nodes, seed=9, founded=founded)
    elected(world)
    for name in ("n2", "n3")[nodes - 1 :]:
        world.add(name)
        assert change(world, **{name: LEARNER}).kind == OK
        world.run(1)
        assert change(world, **{name: VOTER}).kind == OK
    world.wipe("n1")
    entries = world.hold(Match({"append"}, dst={world.ids["n1"]}))  # Heartbeats still arrive.
    world.restart("n1")
    world.run(10)
    new_disk = raft(world, "n1").bootstrap.incarnation
    assert raft(world, "n1").leader is not None
    assert leading(world).config.returning == (world.ids["n1"],)
    entries.drop()
    assert world.run_until(lambda: has_regained_vote(world, "n1"), 10)
    assert leading(world).config.incarnation(world.ids["n1"]) == new_disk != 0


@pytest.mark.parametrize("founded", [True, False])
def test_a_wiped_server_does_not_vote_while_the_others_have_no_quorum(founded: bool) -> None:
    world = World(3, seed=9, founded=founded)
    leader = elected(world)
    wiped, other = (name for name in world.names if name != leader)
    assert world.request(leader, put("key", "1")).kind == OK
    world.crash(leader)
    world.wipe(wiped)
    world.restart(wiped)
    world.run(10)
    assert world.leader() is None
    assert world.ids[wiped] in raft(world, other).refusals
    heal_and_verify(world)


@pytest.mark.parametrize("founded", [True, False])
def test_no_leader_after_majority_is_wiped(founded: bool) -> None:
    world = World(3, seed=10, founded=founded)
    leader = elected(world)
    assert world.request(leader, put("key", "1")).kind == OK
    for name in ("n1", "n2"):
        world.wipe(name)
        world.restart(name)
    world.run(20)
    assert world.leader() is None
    # Rejected servers also know that the cluster exists, so losing the last disk doesn't create a new cluster.
    world.wipe("n3")
    world.run(1)
    world.restart("n3")
    world.run(20)
    assert world.leader() is None
    assert raft(world, "n3").bootstrap.refused == (set() if founded else {world.ids["n1"], world.ids["n2"]})


def test_leader_without_check_quorum_survives_the_loss_of_a_majority() -> None:
    """No membership change can be committed, so the leader doesn't attempt one and waits for an operator."""
    world = World(3, seed=10, settings=Settings(check_quorum=False))
    leader = elected(world)
    assert world.request(leader, put("key", "1")).kind == OK
    for name in world.names:
        if name != leader:
            world.wipe(name)
            world.restart(name)
    world.run(10)
    assert world.leader() == leader
    assert leading(world).config.voters == tuple(sorted(world.ids.values()))


def test_change_is_rolled_back_only_once_if_the_old_voters_also_need_a_lost_disk() -> None:
    """A leader that stays in office without a quorum must not append a configuration on every heartbeat."""
    world = World(3, seed=10, settings=Settings(check_quorum=False))
    leader = elected(world)
    world.run(1)
    wiped = [name for name in world.names if name != leader]
    before = raft(world, leader).log.last_index
    demotion = start_change(world, leader, changes(world, **{wiped[0]: LEARNER}))
    for name in wiped:
        world.wipe(name)
    world.run(0.02)
    for name in wiped:
        world.restart(name)
    world.run(20)
    assert raft(world, leader).log.last_index == before + 2
    assert demotion.outcome.kind == UNKNOWN


@pytest.mark.parametrize("founded", [True, False])
@pytest.mark.parametrize("groups", [[("n1", "n2", "n3")], [("n1",), ("n2",), ("n3",)]])
def test_wiping_every_server_creates_a_new_cluster(founded: bool, groups: list[tuple[str, ...]]) -> None:
    world = World(3, seed=11, founded=founded, checkers=False)  # the checkers would take the two clusters for one
    elected(world)
    for name in world.names:
        world.crash(name)
    world.run(1)  # messages that were on their way are lost
    for group in groups:
        for name in group:
            world.wipe(name)
        for name in group:
            world.restart(name)
    world.run(5)
    assert world.leader() is not None


def test_a_wiped_server_that_was_removed_can_be_added_again() -> None:
    world = World(4, seed=12)
    elected(world)
    name = follower(world)
    assert change(world, **{name: REMOVE}).kind == OK
    world.wipe(name)
    world.restart(name)
    world.run(3)
    assert name not in members(world)
    assert change(world, **{name: LEARNER}).kind == OK
    world.run(1)
    assert change(world, **{name: VOTER}).kind == OK
    assert has_regained_vote(world, name) or world.run_until(lambda: has_regained_vote(world, name), 5)
    heal_and_verify(world)


def test_change_that_needs_the_lost_vote_is_rejected() -> None:
    world = World(3, seed=14, settings=Settings(election_timeout_min_s=5, election_timeout_max_s=10))  # to be in time
    assert world.run_until(lambda: world.leader() is not None, 60)
    world.run(1)
    leader = world.leader() or ""
    wiped, other = (name for name in world.names if name != leader)
    world.wipe(wiped)
    world.restart(wiped)
    world.run(0.5)
    refused = change(world, **{other: REMOVE})
    assert refused.reason == LAGGING
    assert world.ids[wiped] in refused.detail
    assert "lost data" in refused.detail
    assert world.run_until(lambda: has_regained_vote(world, wiped), 60)
    assert change(world, **{other: REMOVE}).kind == OK


@pytest.mark.parametrize("lost", [True, False])
def test_disk_loss_during_demotion_does_not_block_the_cluster(lost: bool) -> None:
    """The new configuration needs the lost server's vote, so the leader rolls the change back."""
    world = World(3, seed=17)
    leader = elected(world)
    unlucky, healthy = (name for name in world.names if name != leader)
    world.run(1)
    demotion = start_change(world, leader, changes(world, **{healthy: LEARNER}))
    world.crash(unlucky)
    if lost:
        world.wipe(unlucky)
    world.run(0.02)
    if lost:
        world.restart(unlucky)
    world.run(5)
    assert demotion.outcome is not None
    assert (demotion.outcome.kind, demotion.outcome.reason) == (UNKNOWN, TIMED_OUT)
    assert world.leader() == leader
    assert world.request(leader, put("key", "1")).kind == OK
    heal_and_verify(world)
    assert voters(world) == ["n1", "n2", "n3"]


@pytest.mark.parametrize("lost", [True, False])
def test_new_leader_defers_change_until_required_voter_replies(lost: bool) -> None:
    """The leader can't know yet whether that server still has its disk."""
    world = World(3, seed=17)
    first = elected(world)
    unlucky, leader = (name for name in world.names if name != first)
    world.run(1)
    world.crash(unlucky)
    if lost:
        world.wipe(unlucky)
    assert world.request(first, TransferLeadership(id=world.ids[leader])).kind == OK
    assert world.run_until(lambda: raft(world, leader).ready, 1)
    demotion = world.submit(leader, changes(world, **{first: LEARNER}))
    world.run(0.2)
    assert demotion.outcome is None
    assert voters(world) == ["n1", "n2", "n3"]
    world.restart(unlucky)
    assert world.run_until(lambda: demotion.outcome is not None, 5)
    assert (demotion.outcome.kind, demotion.outcome.reason) == ((REFUSED, LAGGING) if lost else (OK, ""))


@pytest.mark.parametrize(("away_s", "ends"), [(3, (OK, "")), (8, (REFUSED, LAGGING))])
def test_change_waits_as_long_for_an_unresponsive_server_as_for_a_leader(away_s: float, ends: tuple[str, str]) -> None:
    world = World(3, seed=17)
    leader = elected(world)
    away, healthy = (name for name in world.names if name != leader)
    world.crash(away)
    world.run(2)
    demotion = world.submit(leader, changes(world, **{healthy: LEARNER}))
    assert world.request(leader, put("key", "1")).kind == OK
    world.run(away_s)
    world.restart(away)
    assert world.run_until(lambda: demotion.outcome is not None, 5)
    assert (demotion.outcome.kind, demotion.outcome.reason) == ends


def test_change_that_needs_a_lost_disk_is_rolled_back_while_the_third_server_is_unavailable() -> None:
    """The leader steps down, but doesn't leave behind a configuration in which no server can be elected."""
    world = World(3, seed=17)
    leader = elected(world)
    unlucky, away = (name for name in world.names if name != leader)
    world.crash(away)
    world.run(2)
    start_change(world, leader, changes(world, **{away: LEARNER}))
    world.wipe(unlucky)
    world.run(0.02)
    world.restart(unlucky)
    world.run(3)
    assert world.leader() is None
    heal_and_verify(world)
    assert voters(world) == ["n1", "n2", "n3"]


def test_only_peers_json_recovers_if_the_leader_also_crashes() -> None:
    """Both servers that still have data know the new configuration, and neither can know whether it's committed."""
    world = World(3, seed=17)
    leader = elected(world)
    unlucky, healthy = (name for name in world.names if name != leader)
    world.run(1)
    start_change(world, leader, changes(world, **{healthy: LEARNER}))
    world.crash(unlucky)
    world.wipe(unlucky)
    world.run(0.02)
    world.crash(leader)
    world.restart(unlucky)
    world.restart(leader)
    world.run(10)
    assert world.leader() is None
    status = world.status(leader)
    assert status is not None
    assert "peers.json" in status_reasons.leader(status)[-1]
    assert (
        diagnosed(world, leader, "given", rounds=1).findings[0].steps[-1].command
        == "raftsim guide recover-from-quorum-loss"
    )
    for name in world.names:
        world.stop(name)
    world.write_peers_json(leader, {leader: True})
    world.restart(leader)
    assert world.run_until(lambda: world.leader() == leader, 5)


def test_leadership_is_not_transferred_to_a_wiped_server() -> None:
    world = World(3, seed=15)
    leader = elected(world)
    name = follower(world)
    world.wipe(name)
    world.restart(name)
    world.run(0.3)
    refused = world.request(leader, TransferLeadership(id=world.ids[name]))
    assert (refused.kind, refused.reason) == (REFUSED, NOT_A_VOTER)
    assert world.leader() == leader


@pytest.mark.parametrize("founded", [True, False])
def test_the_status_explains_a_lost_disk(founded: bool) -> None:
    events: list[Event] = []
    world = World(3, seed=16, founded=founded, observers=[events.append])
    leader = elected(world)
    name = follower(world)
    world.wipe(name)
    world.restart(name)
    world.run(0.5)
    mine, leaders = world.status(name), world.status(leader)
    assert mine is not None
    assert leaders is not None
    assert mine["why"]["memory"]["lost_since_met_by"] == sorted(set(world.ids.values()) - {world.ids[name]})
    assert world.ids[name] in leaders["why"]["cannot_lead"]
    assert [event.node for event in events if event.kind == MEMORY] == ([] if founded else [name])


def test_an_operator_may_remove_a_wiped_server() -> None:
    world = World(3, seed=13)
    elected(world)
    world.wipe(name := follower(world))
    world.restart(name)
    elected(world)
    assert world.run_until(lambda: bool(leading(world).config.returning), 10)
    world.run_until(lambda: leading(world).open_to_change, 5)
    assert change(world, **{name: REMOVE}).kind == OK
    world.run(5)
    assert name not in members(world)


def test_wiped_sole_initial_server_does_not_regain_its_vote_on_restart() -> None:
    restored = Restored(HardState(term=3), [Entry(0, CONFIG, of("a"))], incarnation=7)
    server = Raft("a", restored, Settings(), Random(0), 0.0)
    for now in range(10):
        server.tick(float(now))
    assert not server.bootstrap.founder
    assert server.term == 3


# the confirmation handshake, one message at a time


def unconfirmed() -> Host:
    """Set up initial server c, which starts at time 10 with incarnation 7."""
    host = Host("c", log_of(of("a", "b", "c")), time=Time(10.0))
    host.raft = Raft("c", replace(host.disk.restored(), incarnation=7), host.settings, Random(1), host.time.now)
    return host


@pytest.mark.parametrize(("changes", "campaigns"), [(1, True), (2, False)], ids=["demoted", "replaced"])
def test_old_disk_campaigns_only_until_another_disk_has_its_vote(changes: int, campaigns: bool) -> None:
    """After a restart, it doesn't know that the changes are committed. As the leader, it would count as the voter."""
    initial = of("a", "b", "c")
    demoted = simple(initial, [Change(LEARNER, "c")])
    replaced = simple(demoted, [Change(VOTER, "c", incarnation=7)])
    entries = [Entry(1, CONFIG, config) for config in (demoted, replaced)[:changes]]
    host = Host("c", [*log_of(initial), *entries], hard=HardState(1))
    host.time_out()
    assert [vote.dst for vote in host.take()] == (["a", "b"] if campaigns else [])


def confirmation(src: str, *, knows: int = 7, term: int = 0) -> IncarnationCheck:
    return IncarnationCheck(term, src, "c", 5, knows=knows, begun=term > 0, answer=True)


def test_confirmation_is_requested_until_every_peer_has_replied() -> None:
    host = unconfirmed()
    host.wake()
    assert host.take() == [IncarnationCheck(0, "c", peer, 7, knows=0, begun=False) for peer in "ab"]
    host.receive(confirmation("a"), confirmation("b", knows=6), confirmation("b", knows=8))
    assert (host.take(), host.disk.hard.founder) == ([], False)
    host.time_out()
    assert (host.time.now, host.only(IncarnationCheck).dst) == (pytest.approx(10.1), "b")
    host.receive(confirmation("b"))
    assert (host.disk.hard.founder, host.raft.bootstrap.incarnation) == (True, 0)
    assert host.raft.deadline >= host.time.now + host.settings.election_timeout_min_s


@pytest.mark.parametrize(("peer", "term", "knows"), [("a", 0, 5), ("a", 1, 0), ("a", 2, 0), ("stranger", 0, 0)])
def test_only_voters_are_confirmed_and_only_before_the_first_term(peer: str, term: int, knows: int) -> None:
    host = Host("c", log_of(of("a", "b", "c")), hard=HardState(term))
    host.receive(IncarnationCheck(0, peer, "c", 5, knows=0, begun=False))
    assert host.take() == [IncarnationCheck(term, "c", peer, 0, knows=knows, begun=term > 0, answer=True)]


def test_rejection_is_reported_once_and_slows_retries() -> None:
    host = unconfirmed()
    host.receive(confirmation("a", knows=0, term=1), confirmation("b", knows=0, term=2))
    host.wake()
    assert [event for event in host.events if isinstance(event, DiskLost)] == [DiskLost("a")]
    assert (host.raft.term, host.raft.bootstrap.deadline) == (1, 11.0)


@pytest.mark.parametrize("peer", ["a", "stranger"])
def test_rejection_is_ignored_after_confirmation_or_from_non_member(peer: str) -> None:
    host = unconfirmed()
    host.receive(confirmation("a"), confirmation(peer, knows=0, term=1))
    assert (host.raft.term, host.raft.bootstrap.refused) == (0, set())


def test_server_becomes_founder_if_its_demotion_is_truncated() -> None:
    server = replaced_founder()
    for peer in "ab":
        server.receive(confirmation(peer), 0.2)
    server.tick(0.25)
    assert (server.bootstrap.founder, server.bootstrap.deadline) == (False, 1.25)
    server.receive(Append(2, "b", "c", 1, 0, [command(2, 2)]), 1.0)
    server.tick(1.25)
    assert server.hard.founder


def test_promoted_incarnation_stops_the_handshake() -> None:
    server = replaced_founder()
    promotion = simple(server.config, [Change(VOTER, "c", incarnation=7)])
    server.receive(Append(1, "a", "c", 2, 1, [Entry(1, CONFIG, promotion)]), 0.2)
    server.receive(confirmation("b", knows=0, term=1), 0.2)
    server.tick(0.25)
    assert (server.bootstrap.deadline, server.bootstrap.refused) == (inf, set())


STARTS: list[tuple[dict[str, Any], bool]] = [  # differences from a new initial server's disk -> a handshake
    ({}, True),
    ({"hard": HardState(3)}, True),
    ({"entries": log_of(of("a", "b"), 1)}, True),
    ({"incarnation": 0}, False),
    ({"hard": HardState(founder=True)}, False),
    ({"entries": log_of(of("b", "c"))}, False),
    ({"entries": []}, False),
    ({"base_index": 1, "snapshot": SnapshotMeta(1, 0, of("b"), 1)}, False),
]


@pytest.mark.parametrize(("differences", "handshake"), STARTS)
def test_only_unconfirmed_initial_server_starts_the_handshake(differences: dict[str, Any], handshake: bool) -> None:
    restored = replace(Restored(entries=log_of(of("a", "b")), incarnation=1), **differences)
    assert (Raft("a", restored, Settings(), Random(0), 10.0).deadline == 10.0) is handshake
