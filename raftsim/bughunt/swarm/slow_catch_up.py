"""Checks that a follower catches up over a slow link, without an election and without wasting bandwidth."""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm import client_requests
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, SERVICE, converge, require
from raftsim.faults.kinds.links import ChangeLinks, LinkChange
from raftsim.faults.kinds.processes import Crash, Outage, Stop
from raftsim.raft.log import size_of
from raftsim.server.faults import link_model
from raftsim.server.faults.delays import Uniform
from raftsim.server.requests import OK
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, has_quorum, leading, members
from raftsim.storm.run_setup import LARGE_VALUE_BYTES, Setup
from raftsim.trace.events import SEND, Event

# (values, bytes per value). The largest values take longer than an election timeout to cross the slower links.
STATES: Final = ((40, 2_000), (12, 20_000), (3, LARGE_VALUE_BYTES), (10, LARGE_VALUE_BYTES))
# The slowest link spends a tenth of its bandwidth on ordinary and urgent heartbeats.
BYTES_PER_HEARTBEAT: Final = (1_300, 5_000, 20_000)
DELAYS: Final = (0.002, 0.1)  # one-way delays, as fractions of the minimum election timeout
TRAFFIC_FACTOR: Final = 1.2


def catch_up_on_slow_link(world: World, setup: Setup, rng: Random, broken: Collection[str]) -> bool:
    """Let a follower fall behind, and restart it behind a slow link. Raises InvariantViolated.

    Returns False if the cluster can't spare a follower. The `broken` servers are left alone.
    """
    converge(world, broken)
    raft = leading(world)
    leader = world.name_of(raft.id)
    others = [name for name in members(world) if name != leader and name not in broken]
    if not others:
        return False
    follower = others.pop(rng.randrange(len(others)))
    if not has_quorum(raft.config, [world.ids[name] for name in (leader, *others)]):
        return False

    stopped = [] if setup.pre_vote else _stop_removed_servers(world, broken)
    last_index = raft.log.last_index
    world.faults.inject(Stop(follower))
    count, size = rng.choice(STATES)
    _write_values(world, leader, count, size)
    settings = setup.settings
    # Let compactions finish, because they change what's missing.
    world.run(4 * settings.election_timeout_max_s + 2 * setup.disk.save_max_s)
    missing_bytes = _missing_bytes(world, leader, last_index)

    bytes_per_s = rng.choice(BYTES_PER_HEARTBEAT) / settings.heartbeat_interval_s
    delay_s = rng.choice(DELAYS) * settings.election_timeout_min_s
    properties = {"bytes_per_s": bytes_per_s, "delay": Uniform(delay_s, delay_s), "fifo": True}
    world.faults.inject(ChangeLinks(frozenset({(leader, follower), (follower, leader)}), properties))
    world.faults.repair(Outage, follower)
    crashed = _crash_spare_servers(world, [leader, follower], others) if rng.random() < 0.5 else []

    # Some runs allow only one entry in flight, so that each value needs a round trip.
    trips_s = count * (2 * delay_s + setup.disk.sync_max_s)
    limit_s = 2 * missing_bytes / bytes_per_s + trips_s + 10 * settings.election_timeout_max_s
    _check_catch_up(world, follower, missing_bytes, limit_s, [*broken, *crashed])

    world.faults.repair(LinkChange)
    for name in crashed:
        world.faults.repair(Outage, name)
    _write_values(world, leader, count, 1)  # keeps the rest of the run cheap
    for name in stopped:
        world.faults.repair(Outage, name)
    converge(world, broken)
    return True


def _stop_removed_servers(world: World, broken: Collection[str]) -> list[str]:
    """Stop the servers that aren't members, and return them.

    Without pre-vote, a server that's unaware of its removal keeps raising its term. A follower that has just restarted
    has no leader to stick to, so it adopts that term and causes an election, however fast its link is.
    """
    kept = {*members(world), *broken}
    removed = [name for name in world.alive if name not in kept]
    for name in removed:
        world.faults.inject(Stop(name))
    return removed


def _write_values(world: World, leader: str, count: int, size: int) -> None:
    for number in range(count):
        outcome = world.request(leader, client_requests.put(f"large/{number}", "x" * size))
        require(world, outcome.kind == OK, SERVICE, f"a {size}-byte write failed ({outcome.kind}: {outcome.reason})")


def _missing_bytes(world: World, leader: str, last_index: int) -> int:
    """Return how many bytes the leader must send to a follower whose log ends at `last_index`."""
    raft = leading(world)
    if raft.snapshot is None or last_index >= raft.log.base_index:
        return size_of(raft.log.slice(last_index, raft.log.last_index))
    snapshot_bytes = sum(len(block) for block in world.hosts[leader].disk.load_snapshot(raft.snapshot))
    return snapshot_bytes + size_of(raft.log.slice(raft.snapshot.index, raft.log.last_index))


def _crash_spare_servers(world: World, needed: list[str], others: list[str]) -> list[str]:
    """Crash as many of `others` as the quorum allows, and return them."""
    config = leading(world).config
    crashed: list[str] = []
    for name in others:
        remaining = [other for other in (*needed, *others) if other != name and other not in crashed]
        if has_quorum(config, [world.ids[other] for other in remaining]):
            world.faults.inject(Crash(name))
            crashed.append(name)
    return crashed


def _check_catch_up(world: World, follower: str, missing_bytes: int, limit_s: float, down: list[str]) -> None:
    raft = leading(world)
    term = raft.term
    payloads: list[int] = []

    def record_payload(event: Event) -> None:
        if event.subject.dst == world.ids[follower]:
            payloads.append(link_model.size_of(event.subject) - link_model.HEADER_BYTES)

    def is_deposed() -> bool:
        return not raft.ready or raft.term != term

    world.listeners[SEND].append(record_payload)
    finished = world.run_until(lambda: is_deposed() or converged(world, down), limit_s)
    world.listeners[SEND].remove(record_payload)
    transfer = f"{follower} needed {missing_bytes} bytes over a slow link"
    require(world, not is_deposed(), CONVERGENCE, f"{transfer}, and the leader stepped down during the transfer")
    sent_bytes = sum(payloads)
    is_efficient = sent_bytes <= TRAFFIC_FACTOR * missing_bytes
    require(world, is_efficient, CONVERGENCE, f"{transfer}, but the leader sent {sent_bytes}")
    require(world, finished, CONVERGENCE, f"{transfer}, and hadn't caught up after {limit_s:.0f} s")
