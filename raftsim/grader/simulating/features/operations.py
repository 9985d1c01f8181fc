"""Draw and inject the faults and requests that only an implementation with optional features gets.

They're ordinary items in the plan, so the search for the shortest run can remove them. They come from their own random
generator, and leave the rest of the plan unchanged.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Final

from raftsim.faults.fault import AnyFault, InstantFault
from raftsim.faults.kinds.processes import Crash
from raftsim.grader.loading.client_commands import PROBE_READ
from raftsim.grader.loading.feature_declaration import (
    CONNECTIONS,
    FAILED_WRITES,
    FREEZES,
    MEMBERSHIP,
    PAUSED_APPLY,
    READS,
    SLOW_WRITES,
    THREAD_STALLS,
    TRANSFER,
)
from raftsim.grader.simulating.fault_patterns import Aim, Pattern, isolate, pause
from raftsim.grader.simulating.fault_schedules import BRIEF, FIRST_FAULT_AT, ONE_ELECTION, SEVERAL_ELECTIONS
from raftsim.grader.simulating.faults import FAULT_PHASE, Plan, PlannedFault, Trigger
from raftsim.grader.simulating.features.configurations import draw_changes, eligible_servers
from raftsim.grader.simulating.features.feature_host import FeatureHost
from raftsim.grader.simulating.host_faults import FailWrites, PauseApply, SlowWrites, StallThreads, UserWorld
from raftsim.grader.simulating.timed_faults import TimedFaults
from raftsim.sim.simulation import notify
from raftsim.trace import events

TRIGGERS: Final = (None, None, None, Trigger.ELECTED, Trigger.APPLIED)
FOLLOWER_FAULTS: Final = (FAILED_WRITES, PAUSED_APPLY)  # the others mostly target the leader
REPEAT_CHANCE: Final = 0.25  # how often the next fault of a kind closely follows the previous one
APPLY_PAUSE_FACTOR: Final = 2  # lengthens these pauses, so that they often span several operations
# The following durations are in election timeouts.
REPEAT_GAP: Final = 0.1
LONGEST_STALL: Final = 4.0
SLOWEST_WRITE: Final = 2.0


def with_features(plan: Plan, seed: int, names: Sequence[str], features: Collection[str]) -> Plan:
    """Adapt a plan to the features that a run tests."""
    added = [fault for kind in PATTERNS if kind in features for fault in _draw(Random(f"{seed}/{kind}"), kind, names)]
    if added:
        plan = replace(plan, faults=tuple(sorted([*plan.faults, *added], key=lambda fault: fault.at)))
    return replace(plan, duplicate=0.0, echo=0.0) if CONNECTIONS in features else plan


def _draw(rng: Random, kind: str, names: Sequence[str]) -> Iterator[PlannedFault]:
    at = FIRST_FAULT_AT
    pattern, counts = PATTERNS[kind]
    for _ in range(rng.choice(counts)):
        is_repeat = rng.random() < REPEAT_CHANCE
        at = at + rng.uniform(0, REPEAT_GAP) if is_repeat else rng.uniform(FIRST_FAULT_AT, FAULT_PHASE)
        yield PlannedFault(
            pattern,
            at,
            length=rng.uniform(*rng.choice([BRIEF, ONE_ELECTION, ONE_ELECTION, SEVERAL_ELECTIONS])),
            server=rng.choice(names),
            other=rng.choice(names),
            at_leader=rng.random() < (0.3 if kind in FOLLOWER_FAULTS else 0.8),
            fraction=round(rng.random(), 2),
            trigger=rng.choice(TRIGGERS),
            choices=rng.getrandbits(32),
        )


def _freeze(faults: TimedFaults, aim: Aim) -> None:
    isolate(faults, aim)
    pause(faults, aim)


def _stall_threads(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(StallThreads(aim.server, faults.seconds(aim.fraction * LONGEST_STALL)), aim.length)


def _slow_writes(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(SlowWrites(aim.server, faults.seconds(aim.fraction**2 * SLOWEST_WRITE)), aim.length)


def _fail_writes(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(FailWrites(aim.server), aim.length)


def _pause_apply(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(PauseApply(aim.server), APPLY_PAUSE_FACTOR * aim.length)


def _stall_connection(faults: TimedFaults, aim: Aim) -> None:
    if peers := _shuffled_peers(faults, aim):
        patience_s = faults.seconds(aim.length * aim.fraction)
        faults.table.try_inject(StallConnection(aim.server, peers[0], faults.seconds(aim.length), patience_s))


def _change_membership(faults: TimedFaults, aim: Aim) -> None:
    rng = Random(aim.choices)
    cluster = faults.cluster
    _host(faults.world, aim.server).change_membership(
        lambda config: draw_changes(rng, config, eligible_servers(cluster, config), cluster.user.facts)
    )


def _transfer_leadership(faults: TimedFaults, aim: Aim) -> None:
    _host(faults.world, aim.server).transfer_leadership(_shuffled_peers(faults, aim))


def _read_everywhere(faults: TimedFaults, _aim: Aim) -> None:
    """Send a read to every server, since the ones that clients have left are the most likely to be stale."""
    world = faults.world
    notify(world.listeners[events.FAULT], world.now, "", events.FAULT, ("reads",))
    for name in world.names:
        world.submit(name, PROBE_READ)


@dataclass(frozen=True)
class StallConnection(InstantFault[UserWorld]):
    """Stall a server's connection to a peer. The server opens a new one after `patience_s`."""

    peer: str
    for_s: float
    patience_s: float

    def unmet_precondition(self, world: UserWorld, /) -> str:
        return Crash(self.server).unmet_precondition(world)

    def inject(self, world: UserWorld, _earlier: Sequence[AnyFault], /) -> None:
        _host(world, self.server).stall_connection(self.peer, self.for_s, self.patience_s)


def _host(world: UserWorld, name: str) -> FeatureHost:
    host = world.hosts[name]
    assert isinstance(host, FeatureHost)
    return host


def _shuffled_peers(faults: TimedFaults, aim: Aim) -> list[str]:
    names = faults.world.names
    return [name for name in Random(aim.choices).sample(names, len(names)) if name != aim.server]


# Each of these features adds a pattern, which occurs one of these numbers of times in a run.
PATTERNS: Final[dict[str, tuple[Pattern, tuple[int, ...]]]] = {
    MEMBERSHIP: (_change_membership, (0, 3, 8, 20)),
    TRANSFER: (_transfer_leadership, (0, 3, 12)),
    READS: (_read_everywhere, (0, 10, 30)),
    CONNECTIONS: (_stall_connection, (0, 3, 10)),
    FREEZES: (_freeze, (0, 0, 2, 5)),
    THREAD_STALLS: (_stall_threads, (0, 4, 12)),
    SLOW_WRITES: (_slow_writes, (0, 0, 3, 8)),
    FAILED_WRITES: (_fail_writes, (0, 0, 0, 8)),
    PAUSED_APPLY: (_pause_apply, (0, 3, 8)),
}
