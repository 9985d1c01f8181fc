"""Predicts the write downtime of a leader change by simulating it many times with the product's election rules.

A plan's own runs are too few for a percentile, and too slow to repeat. A failover only depends on the settings, the
network, which voters are up, and which of them have just started, so it's simulated on its own.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import lru_cache
from math import ceil, inf
from random import Random
from statistics import median
from typing import Final, NamedTuple

from raftsim.ops.plan.plan import ELECTIONS
from raftsim.ops.plan.rehearsal import RETRY_DELAY_S
from raftsim.scenario.language.load import parse, resolve_vary
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.scenario.model.variable_requests import WriteVariable, request_of
from raftsim.server.faults.link_model import zoned
from raftsim.server.requests import OK, RemovePeer, TransferLeadership
from raftsim.sim.world import World

SAMPLES: Final = 60


class Cause(Enum):
    """The reason that the leader changes."""

    CRASH = auto()
    SILENCE = auto()  # the other servers can only detect this with a timeout
    TRANSFER = auto()
    REMOVAL = auto()


class Downtime(NamedTuple):
    median_s: float
    p95_s: float

    @staticmethod
    def of(samples_s: Sequence[float]) -> Downtime:
        return Downtime(median(samples_s), sorted(samples_s)[ceil(0.95 * len(samples_s)) - 1])


@dataclass(frozen=True, slots=True)
class Failover:
    """A leader change, and the state of the cluster just before it."""

    scenario: str  # the text of a scenario with the cluster's settings
    cause: Cause
    voters: int
    zones_up: tuple[str, ...]  # the zone of each voter that's up, or "" if it has none
    uptimes_s: tuple[float, ...] = ()  # of the followers that may still have their initial timeouts, longest first


@lru_cache
def predict_downtime(failover: Failover) -> Downtime | None:
    """Return the downtime, or None if writes too often don't resume."""
    scenario = parse(failover.scenario, "")
    downtime = Downtime.of([_sample_s(resolve_vary(scenario, seed), failover, seed) for seed in range(SAMPLES)])
    return downtime if downtime.p95_s < inf else None


def _sample_s(scenario: Scenario, failover: Failover, seed: int) -> float:
    """Simulate one failover, and return the time until a write is acknowledged, or infinity."""
    world = _new_cluster(scenario, failover, seed)
    timeout_s = scenario.cluster.settings.election_timeout_min_s
    limit_s = ELECTIONS * timeout_s
    world.run_until(lambda: world.leader() is not None, limit_s)
    world.run(Random(seed).uniform(1, 2) * timeout_s)  # An election restarts all timers together.
    leader = world.leader()
    if leader is None:
        return inf
    _restart_followers(world, leader, failover.uptimes_s)
    started_s = world.now
    match failover.cause:
        case Cause.CRASH:
            world.crash(leader)
        case Cause.SILENCE:
            world.power_off(leader)
        case Cause.TRANSFER:
            world.submit(leader, TransferLeadership())
        case Cause.REMOVAL:
            world.submit(leader, RemovePeer(world.ids[leader]))
    return world.now - started_s if _successor_writes(world, leader, started_s + limit_s) else inf


def _new_cluster(scenario: Scenario, failover: Failover, seed: int) -> World:
    names = ScenarioCluster.numbered(failover.voters)
    zone_of = {name: zone for name, zone in zip(names, failover.zones_up, strict=False) if zone}
    return World(
        names,
        seed=seed,
        down=names[len(failover.zones_up) :],
        settings=scenario.cluster.settings,
        node_settings=replace(scenario.cluster.node_settings, autopilot=False),
        network=scenario.network.model,
        links=zoned(zone_of, scenario.network.zones),
        disk=scenario.disks.model,
        checkers=False,
    )


def _restart_followers(world: World, leader: str, uptimes_s: Sequence[float]) -> None:
    """Restart followers one by one, and return when they have these uptimes and have heard from the leader."""
    followers = [name for name in world.alive if name != leader]
    end_s = world.now + max(uptimes_s, default=0.0)
    for name, uptime_s in zip(followers, uptimes_s, strict=False):
        world.run(max(0.0, end_s - uptime_s - world.now))
        world.crash(name)
        world.start(name)
        node = world.hosts[name].node
        assert node is not None
        raft = node.raft
        world.run_until(lambda raft=raft: raft.leader is not None, raft.timeout_s)  # type: ignore[misc]
    if end_s > world.now:
        world.run(end_s - world.now)


def _successor_writes(world: World, old_leader: str, end_s: float) -> bool:
    """Run until another leader acknowledges a write, and return whether that happened before `end_s`."""
    write = request_of(WriteVariable("maintenance", "-"), 0, None)
    while world.now < end_s and world.run_until(lambda: world.leader() not in (None, old_leader), end_s - world.now):
        successor = world.leader()
        assert successor is not None
        pending = world.submit(successor, write)
        world.run_until(lambda pending=pending: pending.outcome is not None, end_s - world.now)  # type: ignore[misc]
        if pending.outcome is not None and pending.outcome.kind == OK:
            return True
        world.run(RETRY_DELAY_S)
    return False
