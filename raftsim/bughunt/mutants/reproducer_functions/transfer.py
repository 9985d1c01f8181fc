"""Reproducers for the leadership transfer mutants."""

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected, require
from raftsim.raft.roles import LEARNER
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.faults.message_match import Match
from raftsim.server.requests import OK, ChangeMembership, RemovePeer, TransferLeadership
from raftsim.sim.world import World


def transfer_to_learner(seed: int) -> None:
    """Request a transfer to a fourth server that's a non-voter. The leader must reject it."""
    world, leader, *_ = _start_cluster(seed)
    world.add("n4")
    learner = world.ids["n4"]
    added = world.request(leader, ChangeMembership(((LEARNER, learner, world.hosts["n4"].info.address),)))
    assert added.kind == OK
    world.run(1)
    world.request(leader, TransferLeadership(id=learner))


def write_during_transfer(seed: int) -> None:
    """Submit a write while the TimeoutNow is in flight. The write must wait until the transfer ends."""
    world, leader, target, _ = _start_cluster(seed)
    world.hold(Match({"timeout-now"}))
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.05)
    world.submit(leader, put("key", "meanwhile"))
    world.run(5)


def transfer_to_lagging_server(seed: int) -> None:
    """Request a transfer to a target that's missing an entry.

    The leader must not send the TimeoutNow until the target has the entry.
    """
    world, leader, target, _ = _start_cluster(seed)
    held_appends = world.hold(Match({"append"}, dst={world.ids[target]}))
    assert world.request(leader, put("key", "new")).kind == OK
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.2)
    held_appends.deliver()
    require(world, world.run_until(lambda: world.leader() == target, 5), LIVENESS, f"{target} didn't become leader")


def transfer_to_dead_server(seed: int) -> None:
    """Request a transfer to a target that's down. The leader must abort it and accept writes again."""
    world, leader, target, _ = _start_cluster(seed)
    world.crash(target)
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.05)
    outcome = world.request(leader, put("key", "later"))
    require(world, outcome.kind == OK, LIVENESS, f"a write failed ({outcome.kind}): {outcome.reason}")


def remove_leader_with_lagging_voter(seed: int) -> None:
    """Remove the leader of five servers while one voter gets heartbeats but no entries. It must not take over."""
    world = World(5, seed=seed)
    leader = elected(world)
    world.run(1)
    lagging = max(world.ids[name] for name in world.names if name != leader)  # the highest ID wins a tie
    world.hold(Match({"append"}, dst={lagging}))
    assert world.request(leader, RemovePeer(id=world.ids[leader])).kind == OK
    world.run(0.2)


def read_after_transfer(seed: int) -> None:
    """Read from a lease-holding leader after it has transferred leadership and the new leader has accepted a write.

    The old leader receives no messages once the transfer starts.
    """
    world, old, new, _ = _start_cluster(seed, Settings(lease_reads=True, fast_failover=False))
    world.hold(Match(dst={world.ids[old]}))
    world.submit(old, TransferLeadership(id=world.ids[new]))
    assert world.run_until(lambda: world.leader() == new, 0.1)
    pending_write = world.submit(new, put("key", "after"))
    assert world.run_until(lambda: pending_write.outcome is not None, 0.1)
    world.submit(old, get("key"))
    world.run(0.1)


def _start_cluster(seed: int, settings: Settings | None = None) -> tuple[World, str, str, str]:
    """Start three servers, elect a leader, and commit one write.

    Returns the simulation, the leader, and the two followers.
    """
    world = World(3, seed=seed, settings=settings)
    leader = elected(world)
    assert world.request(leader, put("key", "before")).kind == OK
    world.run(1)
    first, second = (name for name in world.names if name != leader)
    return world, leader, first, second
