"""Draw and inject the faults and requests that only an implementation with optional features gets.

They're ordinary items in the plan, so the search for the shortest run can remove them. They come from their own random
generator, and leave the rest of the plan unchanged.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import Final

from raftsim.grader.loading.client_commands import PROBE_READ
from raftsim.grader.loading.feature_declaration import (
    CONNECTIONS,
    FREEZES,
    MEMBERSHIP,
    READS,
    SLOW_WRITES,
    THREAD_STALLS,
    TRANSFER,
)
from raftsim.grader.simulating.fault_injector import FaultInjector
from raftsim.grader.simulating.fault_schedules import BRIEF, FIRST_FAULT_AT, ONE_ELECTION, SEVERAL_ELECTIONS
from raftsim.grader.simulating.faults import FAULT_PHASE, Fault, Plan, Trigger
from raftsim.grader.simulating.features.configurations import draw_changes, eligible_servers
from raftsim.grader.simulating.features.feature_host import FeatureHost
from raftsim.sim.simulation import notify
from raftsim.trace import events

# Each of these features adds a kind of fault with the same name. These are the possible numbers of them in a run.
COUNTS: Final = {
    MEMBERSHIP: (0, 3, 8, 20),
    TRANSFER: (0, 3, 12),
    READS: (0, 10, 30),
    CONNECTIONS: (0, 3, 10),
    FREEZES: (0, 0, 2, 5),
    THREAD_STALLS: (0, 4, 12),
    SLOW_WRITES: (0, 0, 3, 8),
}
TRIGGERS: Final = (None, None, None, Trigger.ELECTED, Trigger.APPLIED)
REPEAT_CHANCE: Final = 0.25  # how often the next fault of a kind closely follows the previous one
# The following durations are in election timeouts.
REPEAT_GAP: Final = 0.1
LONGEST_STALL: Final = 4.0
SLOWEST_WRITE: Final = 2.0


def with_features(plan: Plan, seed: int, names: Sequence[str], features: Collection[str]) -> Plan:
    """Adapt a plan to the features that a run tests."""
    added = [fault for kind in COUNTS if kind in features for fault in _draw(Random(f"{seed}/{kind}"), kind, names)]
    if added:
        plan = replace(plan, faults=tuple(sorted([*plan.faults, *added], key=lambda fault: fault.at)))
    return replace(plan, duplicate=0.0, echo=0.0) if CONNECTIONS in features else plan


def _draw(rng: Random, kind: str, names: Sequence[str]) -> Iterator[Fault]:
    at = FIRST_FAULT_AT
    for _ in range(rng.choice(COUNTS[kind])):
        is_repeat = rng.random() < REPEAT_CHANCE
        at = at + rng.uniform(0, REPEAT_GAP) if is_repeat else rng.uniform(FIRST_FAULT_AT, FAULT_PHASE)
        yield Fault(
            kind,
            at,
            length=rng.uniform(*rng.choice([BRIEF, ONE_ELECTION, ONE_ELECTION, SEVERAL_ELECTIONS])),
            server=rng.choice(names),
            other=rng.choice(names),
            at_leader=rng.random() < 0.8,
            fraction=round(rng.random(), 2),
            trigger=rng.choice(TRIGGERS),
        )


class FeatureInjector(FaultInjector):
    """Also injects the faults that `with_features` adds."""

    def end(self) -> None:
        for host in self._world.hosts.values():
            host.stall_threads(0.0)
            host.slow_writes(0.0)
        super().end()

    def _inject(self, fault: Fault, server: str) -> None:
        host = self._world.hosts[server]
        if fault.kind not in COUNTS:
            super()._inject(fault, server)
        elif fault.kind == FREEZES:
            super()._inject(replace(fault, kind="isolate"), server)
            super()._inject(replace(fault, kind="pause"), server)
        elif fault.kind == THREAD_STALLS:
            host.stall_threads(self._seconds(fault.fraction * LONGEST_STALL))
            self._later(fault.length, partial(host.stall_threads, 0.0))
        elif fault.kind == SLOW_WRITES:
            host.slow_writes(self._seconds(fault.fraction**2 * SLOWEST_WRITE))
            self._later(fault.length, partial(host.slow_writes, 0.0))
        elif fault.kind == READS:
            self._read_everywhere()
        else:
            assert isinstance(host, FeatureHost)
            self._operate(fault, host)

    def _operate(self, fault: Fault, host: FeatureHost) -> None:
        names = self._world.names
        rng = Random(fault.at)  # makes the same choices after other faults are removed from the plan
        peers = [name for name in rng.sample(names, len(names)) if name != host.name]
        if fault.kind == MEMBERSHIP:
            eligible = partial(eligible_servers, self._cluster)
            host.change_membership(lambda config: draw_changes(rng, config, eligible(config), self._cluster.user.facts))
        elif fault.kind == TRANSFER:
            host.transfer_leadership(peers)
        elif peers and host.node is not None:
            host.stall_connection(peers[0], self._seconds(fault.length), self._seconds(fault.length * fault.fraction))

    def _read_everywhere(self) -> None:
        """Send a read to every server, since the ones that clients have left are the most likely to be stale."""
        notify(self._world.listeners[events.FAULT], self._world.now, "", events.FAULT, ("reads",))
        for name in self._world.names:
            self._world.submit(name, PROBE_READ)
