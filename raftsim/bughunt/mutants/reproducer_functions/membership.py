"""Reproducers for the membership change mutants."""

from typing import Final

from raftsim.bughunt.swarm.change_faults import remove_peer, start_change
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, converge, elected, require
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.faults.message_match import Match
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, ChangeMembership, RemovePeer, TransferLeadership
from raftsim.sim.network import Hold
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading

RECOVERY_DEADLINE_S: Final = 20.0


def only_learners_replicate(seed: int) -> None:
    """Replicate an entry only to the non-voters n4 and n5. The leader must not commit it."""
    world, leader, old = with_two_learners(seed)
    unsent = hold_appends(world, leader, old)
    pending = world.submit(leader, put("key", "value"))
    world.run(0.1)
    assert unsent.caught
    assert pending.outcome is None
    unsent.deliver()
    converge(world)


def concurrent_removals(seed: int) -> None:
    """Request two removals simultaneously. The second must wait until the first is committed."""
    world = World(5, seed=seed)
    leader = elected(world)
    converge(world)
    removed = others(world, leader)[:2]
    requests = [submit(world, leader, **{name: REMOVE}) for name in removed]
    world.run(2)
    assert [pending.outcome and pending.outcome.kind for pending in requests] == [OK, OK]
    converge(world)


def only_new_voters_replicate(seed: int) -> None:
    """Replace the leader's followers with n4 and n5, and withhold that entry from the old followers."""
    world, leader, old = with_two_learners(seed)
    unsent = hold_appends(world, leader, old)
    replace_followers(world, leader, old)
    world.run(0.1)
    assert unsent.caught
    assert leading(world).config.joint
    unsent.deliver()
    world.run(1)
    converge(world)


def only_new_voters_reachable(seed: int) -> None:
    """Replace the leader's followers with n4 and n5 while the old followers are isolated, then kill the leader.

    n4 and n5 are a majority of the new configuration, but they aren't voters in the old one.
    """
    world, leader, old = with_two_learners(seed)
    replace_followers(world, leader, old)
    world.partition([[leader, "n4", "n5"], *([name] for name in old)])
    world.run(0.1)
    assert leading(world).config.joint
    world.crash(leader)
    world.run(5)
    world.heal()
    world.restart(leader)
    world.run(1)
    converge(world)


def one_of_two_removes_itself(seed: int) -> None:
    """Remove the leader of a two-server cluster, and kill it before the other server gets the entry.

    Only the removed server can be elected, because its log is longer. It must replicate the entry to the other server
    and then leave.
    """
    world = World(2, seed=seed)
    leader = elected(world)
    converge(world)
    (other,) = others(world, leader)
    unsent = hold_appends(world, leader, [other])
    submit(world, leader, **{leader: REMOVE})
    world.run(0.05)
    assert unsent.caught
    world.crash(leader)
    unsent.drop()
    world.restart(leader)
    took_over = world.run_until(lambda: world.leader() == other, RECOVERY_DEADLINE_S)
    require(world, took_over, LIVENESS, f"{other} wasn't elected within {RECOVERY_DEADLINE_S:.0f} s")


def change_overwritten(seed: int) -> None:
    """Start a change on an isolated leader, then heal the network so that the new leader overwrites the entry."""
    world, old = start_change_while_isolated(World(3, seed=seed))
    world.heal()
    world.run(1)
    converge(world)
    assert old in world.alive


def change_replaced_by_snapshot(seed: int) -> None:
    """Start a change on an isolated leader, then heal the network so that a snapshot replaces its log.

    The snapshot is needed because the new leader has compacted the entries that the old leader is missing.
    """
    node_settings = NodeSettings(snapshot_threshold_entries=5, trailing_entries=0)
    world, old = start_change_while_isolated(World(3, seed=seed, node_settings=node_settings))
    for number in range(20):
        assert world.request(elected(world), put("key", str(number))).kind == OK
    world.run(0.2)
    assert leading(world).log.base_index > 5
    world.heal()
    world.run(1)
    converge(world)
    assert old in world.alive


def snapshot_before_change(seed: int) -> None:
    """Trigger a snapshot at entry 4, while the leader has a later membership change that no other server has."""
    node_settings = NodeSettings(snapshot_threshold_entries=4)
    world = World(3, seed=seed, settings=Settings(max_append_entries=1), node_settings=node_settings)
    leader = elected(world)
    assert world.request(leader, put("key", "third")).kind == OK
    change = world.hold(Match(kinds={"append"}, src={world.ids[leader]}, index=lambda index: index > 4))
    world.disk(leader).stall(0.05)  # so that entry 4 isn't committed until the change has started
    world.submit(leader, put("key", "fourth"))
    start(world, leader, **{others(world, leader)[0]: REMOVE})
    world.run(0.1)
    assert change.caught
    assert leading(world).snapshot is not None
    change.deliver()
    converge(world)


def removal_waits_through_a_partition(seed: int) -> None:
    """Queue a removal that depends on a dead follower, then isolate the leader and restart it.

    If the leader starts the change while it's isolated, it's killed as soon as the entry is durable.
    """
    world = World(3, seed=seed, settings=Settings(check_quorum=False))
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.crash(dead)
    world.run(3)
    config_index = leading(world).config_index
    world.submit(leader, RemovePeer(id=world.ids[healthy]))
    world.isolate(leader)
    if world.run_until(lambda: leading(world).config_index > config_index, 3):
        world.run(0.02)  # wait for the entry to become durable
    world.crash(leader)
    world.heal()
    world.restart(leader)
    has_leader = world.run_until(lambda: world.leader() is not None, RECOVERY_DEADLINE_S)
    require(world, has_leader, CONVERGENCE, f"{leader} and {healthy} can't elect a leader without {dead}")


def removal_after_unnoticed_failure(seed: int) -> None:
    """Kill one follower, request the other's removal before the leader has noticed, and then restart the leader."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.crash(dead)
    world.submit(leader, RemovePeer(id=world.ids[healthy]))
    world.run(0.2)
    world.crash(leader)
    world.restart(leader)
    has_leader = world.run_until(lambda: world.leader() is not None, RECOVERY_DEADLINE_S)
    require(world, has_leader, CONVERGENCE, f"{leader} and {healthy} can't elect a leader without {dead}")


def transfer_during_a_removal(seed: int) -> None:
    """Have the leader start removing itself, then immediately kill a follower and request a leadership transfer."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    start(world, leader, **{leader: REMOVE})
    world.crash(dead)
    world.submit(leader, TransferLeadership(id=world.ids[healthy]))
    world.run(RECOVERY_DEADLINE_S)
    require(
        world, world.leader() is not None, CONVERGENCE, f"{leader} and {healthy} can't elect a leader without {dead}"
    )


def stall_during_a_removal(seed: int) -> None:
    """Stall the leader's disk briefly, have it start removing one follower, and kill the other."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.disk(leader).stall(1.5)
    world.submit(leader, put("key", "value"))
    world.run(0.5)
    start(world, leader, **{healthy: REMOVE})
    world.crash(dead)
    world.run(RECOVERY_DEADLINE_S)
    require(
        world, world.leader() is not None, CONVERGENCE, f"{leader} and {healthy} can't elect a leader without {dead}"
    )


def removal_repeated(seed: int) -> None:
    """Start removing one follower, kill the other, and repeat the request before the change is rolled back."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    start(world, leader, **{healthy: REMOVE})
    world.crash(dead)
    world.run(0.25)
    remove_peer(world, leader, healthy)
    world.run(10)


def with_two_learners(seed: int) -> tuple[World, str, list[str]]:
    """Start a cluster with three voters and the non-voters n4 and n5.

    Returns the simulation, the leader, and the leader's voting followers.
    """
    world = World(3, seed=seed)
    leader = elected(world)
    old = others(world, leader)
    for name in ("n4", "n5"):
        world.add(name)
        pending = submit(world, leader, **{name: LEARNER})
        assert world.run_until(lambda pending=pending: pending.outcome is not None, 5)  # type: ignore[misc]
    world.run(2)  # let the non-voters catch up
    converge(world)
    return world, leader, old


def start_change_while_isolated(world: World) -> tuple[World, str]:
    """Isolate the leader as soon as it starts removing a server, and wait for a new leader to be elected.

    Returns the simulation and the old leader.
    """
    old = elected(world)
    converge(world)
    start(world, old, **{others(world, old)[0]: REMOVE})
    world.isolate(old)
    assert world.run_until(lambda: world.leader() not in {None, old}, 10)
    return world, old


def replace_followers(world: World, leader: str, old: list[str]) -> None:
    """Start replacing the followers in `old` with n4 and n5, which requires joint consensus."""
    start(world, leader, **dict.fromkeys(old, REMOVE), n4=VOTER, n5=VOTER)


def submit(world: World, leader: str, **ops: str) -> PendingOutcome:
    """Request a single membership change, where `ops` maps server names to operations."""
    return world.submit(leader, _request(world, ops))


def start(world: World, leader: str, **ops: str) -> None:
    """Request a change like `submit`, and run until the leader has appended it."""
    assert start_change(world, leader, _request(world, ops)).outcome is None


def _request(world: World, ops: dict[str, str]) -> ChangeMembership:
    return ChangeMembership(tuple((op, world.ids[name], world.hosts[name].info.address) for name, op in ops.items()))


def hold_appends(world: World, leader: str, followers: list[str]) -> Hold:
    """Hold every Append that carries entries from the leader to these followers."""
    ids = {world.ids[name] for name in followers}
    return world.hold(Match(kinds={"append"}, src={world.ids[leader]}, dst=ids))


def others(world: World, leader: str) -> list[str]:
    return [name for name in world.names if name != leader]
