"""The end of every run: all faults are cleared, and the cluster must recover.

A cluster that does not recover raises InvariantViolated, as a violation of safety does.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from raftsim.bughunt.swarm.client_requests import get, index_of, put, read, write
from raftsim.bughunt.swarm.cluster_queries import converged, leading, members, settled
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import OK, REFUSED, Command, Outcome, Query
from raftsim.sim.world import World

# Scripts import `get`, `put`, `leading`, and `members` from here, along with `elected`.
__all__ = ["elected", "get", "leading", "members", "put"]

CALM_S: Final = 6.0  # requests that waited for a leader (up to 5 s) are done or given up, removals too
AGREE_S: Final = 20.0
LOOKS: Final = 5  # at the logs, while there is no lasting leader
CONVERGE_S: Final = 600.0  # a log is long where Appends hold one entry each, and so is a snapshot in tiny chunks
STUCK_S: Final = 60.0  # a cluster must make progress towards convergence in this time
ELECT_S: Final = 10.0

CONVERGENCE: Final = "convergence"
SERVICE: Final = "service"
DURABILITY: Final = "durability"


def settle(world: World, *, retire: bool = False, dead: Collection[str] = (), corrupt: Collection[str] = ()) -> None:
    """Clear all faults, then demand one leader, equal logs, a fresh write and read, and every acknowledged write.

    See `repair` and `recover` for the arguments.
    """
    repair(world, dead, corrupt)
    recover(world, retire=retire, dead=dead)


def repair(world: World, dead: Collection[str], corrupt: Collection[str]) -> None:
    """Clear all faults and let pending requests end. `dead` servers stay down, and `corrupt` ones get empty disks."""
    mend(world, dead)
    for name in world.names:
        if name in corrupt and name not in dead and name not in world.alive:
            world.wipe(name)
            world.restart(name)
    world.run(CALM_S)


def recover(world: World, *, retire: bool, dead: Collection[str]) -> None:
    """Demand that a repaired cluster converges and serves requests without its `dead` servers.

    With `retire`, servers that aren't members are stopped first, as an operator would. Without pre-vote and similar
    protection, a server that doesn't know of its removal disturbs the others indefinitely.
    """
    if retire:
        demand(world, _agree(world, dead), CONVERGENCE, "there are no agreed members")
        _keep_only(world, members(world), dead)
        world.run(1)  # its last messages are still on their way
    converge(world, dead)
    serve(world, dead)


def _agree(world: World, dead: Collection[str]) -> bool:
    """Whether a leader becomes ready. While there is none, servers that the longest log does not name are shut down.

    They may be the reason why there is no leader. The next look at the logs may find that they are needed.
    """
    for _ in range(LOOKS):
        if world.run_until(lambda: settled(world), AGREE_S):
            return True
        rafts = [host.node.raft for host in world.hosts.values() if host.node is not None]
        newest = max(rafts, key=lambda raft: (raft.log.last_term, raft.log.last_index))
        _keep_only(world, [world.name_of(id) for id in newest.config.members()], dead)
    return False


def _keep_only(world: World, names: Collection[str], dead: Collection[str]) -> None:
    """Stop all other servers, and start these unless they are `dead`."""
    for name in world.names:
        if name in world.alive and name not in names:
            world.stop(name)
        elif name in names and name not in world.alive and name not in dead:
            world.restart(name)


def mend(world: World, broken: Collection[str] = ()) -> None:
    """Make the network calm and let every server run, except the `broken` ones."""
    world.network.model = NetworkModel()
    world.heal()
    for name in world.names:
        if name in broken:
            continue
        world.disk(name).mend()
        if world.hosts[name].paused:
            world.resume(name)
        if name not in world.alive:
            world.restart(name)


def converge(world: World, broken: Collection[str] = ()) -> None:
    """Wait for one leader, and for all members except the `broken` ones to have applied the whole log."""
    began = world.now
    reached = _comes_together(world, broken)
    demand(world, reached, CONVERGENCE, f"the cluster has not converged after {world.now - began:.0f} s of calm")


def _comes_together(world: World, broken: Collection[str]) -> bool:
    """Wait until the cluster has converged. Returns False if it makes no progress within STUCK_S."""
    end = world.now + CONVERGE_S
    before = _distance(world)
    while world.now < end:
        if world.run_until(lambda: converged(world, broken), min(STUCK_S, end - world.now)):
            return True
        distance = _distance(world)
        if distance >= before:
            return False
        before = distance
    return False


def _distance(world: World) -> tuple[int, int]:
    """The distance from convergence: the number of missing entries, then the received bytes of snapshots (negative)."""
    nodes = [host.node for host in world.hosts.values() if host.node is not None]
    last = max((node.raft.log.last_index for node in nodes), default=0)
    received = sum(node.raft.incoming[1] for node in nodes if node.raft.incoming is not None)
    return sum(last - node.applied_index for node in nodes), -received


def serve(world: World, broken: Collection[str] = ()) -> None:
    """Demand that a fresh write and a read succeed and reach every member, and that no acknowledged write is lost."""
    name = next(name for name in members(world) if name not in broken)
    written = _answer(world, name, write(world, "fresh", str(world.now)), broken)
    answer = _answer(world, name, read(world, "fresh"), broken)
    same = world.samples is not None or index_of(answer) == index_of(written)
    demand(world, same, SERVICE, f"{name} answered a read with an older state than its last write made")
    demand(world, _comes_together(world, broken), SERVICE, "a fresh write does not reach every member")
    assert world.judges is not None
    for name in members(world):
        lost = [] if name in broken else world.judges.durability.lost(name)
        demand(world, not lost, DURABILITY, f"{name} lost {len(lost)} acknowledged writes, of them {lost[:1]}")


def demand(world: World, holds: bool, judge: str, sentence: str) -> None:
    """Raise InvariantViolated unless `holds` is true."""
    if not holds:
        raise InvariantViolated(Violation(judge, world.now, "", sentence))


def elected(world: World) -> str:
    """Wait for a leader. Returns its name."""
    demand(world, world.run_until(lambda: world.leader() is not None, ELECT_S), CONVERGENCE, "there is no leader")
    leader = world.leader()
    assert leader is not None
    return leader


def _answer(world: World, name: str, request: Command | Query, broken: Collection[str]) -> Outcome:
    """The server's answer. The request must succeed.

    A server may refuse it while it receives a snapshot: in tiny chunks, that takes longer than a request waits.
    """
    outcome = world.ask(name, request)
    node = world.hosts[name].node
    if outcome.kind == REFUSED and node is not None and node.raft.incoming is not None:
        _comes_together(world, broken)
        outcome = world.ask(name, request)
    what = "write" if isinstance(request, Command) else "read"
    demand(world, outcome.kind == OK, SERVICE, f"{name} did not answer a {what}: {outcome.kind}, {outcome.reason}")
    return outcome
