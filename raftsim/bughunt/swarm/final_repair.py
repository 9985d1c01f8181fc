"""The last phase of every run, in which all faults are cleared and the cluster must recover.

If the cluster doesn't recover, these functions raise InvariantViolated, just as a safety violation would.
"""

from collections.abc import Collection
from typing import Final

from raftsim.bughunt.swarm.client_requests import index_of, read, write
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.faults.kinds.links import Cut
from raftsim.faults.kinds.processes import Outage, Pause, Stop, Wipe
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.pending_requests import WATCHING
from raftsim.server.requests import BUSY, OK, REFUSED, Command, Outcome, Query
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import all_voters_have_their_disks, converged, leading, members, settled
from raftsim.storm.fault_menu import repair_drawn_faults

# Long enough for requests that were waiting for a leader (up to 5 s), including removals, to finish or time out.
QUIET_S: Final = 6.0
_POLL_S: Final = 0.1
AGREE_S: Final = 20.0
INSPECTIONS: Final = 5  # how many times to inspect the logs while there's no stable leader
CONVERGE_S: Final = 600.0  # catching up is slow with one entry per Append, or with tiny snapshot chunks
STUCK_S: Final = 60.0  # maximum time without progress toward convergence
ELECT_S: Final = 10.0

CONVERGENCE: Final = "convergence"
SERVICE: Final = "service"
DURABILITY: Final = "durability"


def heal_and_verify(
    world: World, *, retire: bool = False, dead: Collection[str] = (), corrupt: Collection[str] = ()
) -> None:
    """Clear all faults, then require a single leader, identical logs, a successful write and read, and no lost writes.

    See `repair` and `recover` for the arguments.
    """
    repair(world, dead, corrupt)
    recover(world, retire=retire, dead=dead)


def repair(world: World, dead: Collection[str], corrupt: Collection[str]) -> None:
    """Clear all faults and let pending requests finish. `dead` servers stay down, and `corrupt` ones are wiped."""
    clear_faults(world, dead)
    for name in world.names:
        if name in corrupt and name not in dead and name not in world.alive:
            world.faults.inject(Wipe(name))
            world.faults.repair(Outage, name)
    await_quiet(world, dead)


def await_quiet(world: World, broken: Collection[str]) -> None:
    """Run until nothing is left of the faults for a whole election timeout, or for QUIET_S."""
    deadline, was_quiet = world.now + QUIET_S, False
    while world.now < deadline:
        is_quiet = _is_quiet(world, broken)
        if is_quiet and was_quiet:
            return
        was_quiet = is_quiet
        timeout_s = leading(world).settings.election_timeout_max_s if is_quiet else _POLL_S
        world.advance(min(world.now + timeout_s, deadline), None)


def _is_quiet(world: World, broken: Collection[str]) -> bool:
    """Return whether the cluster has converged, and no election, request, or delayed message can still disturb it."""
    if not converged(world, broken) or world.leader() in broken:
        return False
    if not all_voters_have_their_disks(world, broken):  # The leader will restore the vote of a server that lost one.
        return False
    nodes = [host.node for host in world.hosts.values() if host.node is not None and not host.is_paused()]
    if any(job.stage != WATCHING for node in nodes for job in node.router.jobs.open.values()):
        return False
    arrivals = [*world.network.clogs.values(), *(entry[0] for _, entry in world.network.in_flight())]
    return max(arrivals, default=0.0) < world.now + leading(world).settings.heartbeat_interval_s


def recover(world: World, *, retire: bool, dead: Collection[str]) -> None:
    """Require a repaired cluster to converge and serve requests without its `dead` servers.

    With `retire`, servers that are no longer members are stopped first, as an operator would do. Without pre-vote and
    similar protections, a server that's unaware of its removal disrupts the others indefinitely.
    """
    if retire:
        require(world, _agree(world, dead), CONVERGENCE, "the servers never agreed on the membership")
        _keep_only(world, members(world), dead)
        world.run(1)  # the stopped servers' last messages are still in flight
    converge(world, dead)
    serve(world, dead)


def _agree(world: World, dead: Collection[str]) -> bool:
    """Return whether a leader becomes ready. While waiting, stop servers that aren't members in the newest log.

    Those servers may be preventing an election. They're restarted if a later inspection of the logs shows that they're
    needed.
    """
    for _ in range(INSPECTIONS):
        if world.run_until(lambda: settled(world), AGREE_S):
            return True
        rafts = [host.node.raft for host in world.hosts.values() if host.node is not None]
        newest = max(rafts, key=lambda raft: (raft.log.last_term, raft.log.last_index))
        _keep_only(world, [world.name_of(id) for id in newest.config.members()], dead)
    return False


def _keep_only(world: World, names: Collection[str], dead: Collection[str]) -> None:
    """Stop every server that isn't in `names`, and start the ones that are, unless they're `dead`."""
    for name in world.names:
        if name in world.alive and name not in names:
            world.faults.inject(Stop(name))
        elif name in names and name not in world.alive and name not in dead:
            world.faults.repair(Outage, name)


def clear_faults(world: World, broken: Collection[str] = ()) -> None:
    """Clear all network faults, and get every server that isn't in `broken` running again."""
    world.network.model = NetworkModel()
    world.faults.repair(Cut)
    for name in world.names:
        if name in broken:
            continue
        repair_drawn_faults(world, name)
        world.faults.repair(Pause, name)
        world.faults.repair(Outage, name)


def converge(world: World, broken: Collection[str] = ()) -> None:
    """Wait until there's a single leader and every member that isn't in `broken` has applied the whole log."""
    start = world.now
    if not _wait_for_convergence(world, broken):
        problem = f"the cluster didn't converge after {world.now - start:.0f} s without faults"
        raise InvariantViolated(Violation(CONVERGENCE, world.now, "", f"{problem}: {_obstacle(world, broken)}"))


def _obstacle(world: World, broken: Collection[str]) -> str:
    """Describe the first thing that keeps the cluster from having converged."""
    if world.leader() is None:
        return "there's no leader"
    last_index = leading(world).log.last_index
    for name in members(world):
        node = world.hosts[name].node
        if name not in broken and (node is None or node.applied_index != last_index):
            return (
                f"{name} is down"
                if node is None
                else f"{name} has applied {node.applied_index} of {last_index} entries"
            )
    return f"{world.leader()} can't start a membership change"


def _wait_for_convergence(world: World, broken: Collection[str]) -> bool:
    """Wait for the cluster to converge. Return False if it makes no progress for STUCK_S or runs out of time."""
    deadline = world.now + CONVERGE_S
    previous_distance = _distance(world)
    while world.now < deadline:
        if world.run_until(lambda: converged(world, broken), min(STUCK_S, deadline - world.now)):
            return True
        distance = _distance(world)
        if distance >= previous_distance:
            return False
        previous_distance = distance
    return False


def _distance(world: World) -> tuple[int, int]:
    """Return the distance from convergence, as (unapplied entries, negated snapshot bytes received)."""
    nodes = [host.node for host in world.hosts.values() if host.node is not None]
    last = max((node.raft.log.last_index for node in nodes), default=0)
    received = sum(node.raft.incoming[1] for node in nodes if node.raft.incoming is not None)
    return sum(last - node.applied_index for node in nodes), -received


def serve(world: World, broken: Collection[str] = ()) -> None:
    """Require that a new write and read succeed, the write reaches every member, and no acknowledged write is lost."""
    name = next(name for name in members(world) if name not in broken)
    write_outcome = _require_success(world, name, write(world, "fresh", str(world.now)), broken)
    read_outcome = _require_success(world, name, read(world, "fresh"), broken)
    is_fresh = world.samples is not None or index_of(read_outcome) == index_of(write_outcome)
    require(world, is_fresh, SERVICE, f"{name} served a read that didn't reflect its last write")
    require(world, _wait_for_convergence(world, broken), SERVICE, "a new write didn't reach every member")
    assert world.checkers is not None
    for name in members(world):
        lost = [] if name in broken else world.checkers.durability.lost(name)
        require(world, not lost, DURABILITY, f"{name} lost acknowledged writes (count: {len(lost)}, first: {lost[:1]})")


def require(world: World, holds: bool, failed_check: str, message: str) -> None:
    """Raise InvariantViolated unless `holds` is true."""
    if not holds:
        raise InvariantViolated(Violation(failed_check, world.now, "", message))


def elected(world: World) -> str:
    """Wait for a leader to be elected, and return its name."""
    require(world, world.run_until(lambda: world.leader() is not None, ELECT_S), CONVERGENCE, "no leader was elected")
    leader = world.leader()
    assert leader is not None
    return leader


def _require_success(world: World, name: str, request: Command | Query, broken: Collection[str]) -> Outcome:
    """Send a request that must succeed, and return its outcome.

    The request is retried once if it's rejected while the server is receiving a snapshot. With tiny chunks, the
    transfer can take longer than the request timeout. A write is also retried once if the leader has too many
    uncommitted bytes, because an automatic membership change can start at any time and fill a small limit.
    """
    outcome = world.request(name, request)
    node = world.hosts[name].node
    receiving_snapshot = node is not None and node.raft.incoming is not None
    awaiting_commit = outcome.reason == BUSY and outcome.detail == "max_uncommitted_bytes"
    if outcome.kind == REFUSED and (receiving_snapshot or awaiting_commit):
        converge(world, broken)
        outcome = world.request(name, request)
    operation = "write" if isinstance(request, Command) else "read"
    require(
        world, outcome.kind == OK, SERVICE, f"a {operation} through {name} failed ({outcome.kind}: {outcome.reason})"
    )
    return outcome
