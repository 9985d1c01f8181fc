"""Generates a swarm run's plan from its seed, without running anything."""

from random import Random
from typing import Any, Final

from raftsim.base.tiers import PROTOCOL
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.aimed_steps import draw_aimed_steps
from raftsim.bughunt.swarm.closing_phases import CHANGE_FAULTS
from raftsim.bughunt.swarm.lulls import Lulls
from raftsim.raft.roles import LEADER
from raftsim.sim.disk import BYTES
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.rounds import GAPS_S, Rounds
from raftsim.storm.setup_generator import generate_setup

DEATHS: Final = (0, 1, 1, 2)  # how many servers crash permanently in a run with membership changes
SLOW_FAILOVER_SHARE: Final = 0.5
STALE_DATA_SHARE: Final = 0.2
FAILED_SNAPSHOT_SHARE: Final = 0.3
# The numbers of voters that a run with membership changes returns to. Most faults do little to a cluster of one or two.
REGROWN_VOTERS: Final = (0, 3, 3, 4, 5)
REGROW_GAP_S: Final = 0.5
TOGGLE_SHARE: Final = 0.1  # of the times that a run could regrow
REGROW_PERIOD: Final = 0.9  # as a share of the storm, so that the repair still meets clusters of every shape


def generate(seed: int, storm_s: float) -> RunPlan:
    """Return the seed's plan, with `storm_s` seconds of faults."""
    storm_s = float(storm_s)  # The digest has timestamps as text.
    generator = _Generator(seed)
    generator.add_storm(storm_s)
    generator.add_closing_steps(storm_s)
    generator.add_regrowth(storm_s)
    generator.add_aimed_steps(storm_s)
    generator.add_leader_change(storm_s)
    generator.add_failed_snapshots(storm_s)
    generator.add_drills(storm_s)
    steps = sorted(generator.steps, key=lambda step: step.at_s)
    return RunPlan(PROTOCOL, seed, storm_s, generator.setup.changes(), tuple(steps))


class _Generator:
    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._mix = FaultMix.draw(seed)
        self.setup = generate_setup(seed, self._mix)
        self.steps: list[Step] = []
        self._rng = Random(f"{seed}/steps")
        names = [f"n{number + 1}" for number in range(self.setup.servers)]
        self._rounds = Rounds(self._rng, self._mix, self.setup, names)
        self._now = 0.0

    def add_storm(self, storm_s: float) -> None:
        rng = self._rng
        deaths = rng.choice(DEATHS) if self._mix.change else 0
        death_times = sorted(rng.uniform(0, 0.6 * storm_s) for _ in range(deaths))
        lulls = Lulls(self._seed)
        while (now := round(self._now + rng.choice(GAPS_S), 3)) < storm_s:
            self._now = now
            if death_times and now >= death_times[0]:
                del death_times[0]
                self._add("kill_permanently")
            for action, arguments in lulls.apply(now, self._rounds.draw(), len(self._rounds.names)):
                self._add(action, **arguments)

    def add_closing_steps(self, storm_s: float) -> None:
        self._now = storm_s
        max_broken = (self.setup.servers - 1) // 2 if self._mix.partial_repair else 0
        if self._mix.changing:
            for action in CHANGE_FAULTS:
                self._add(action)
        elif self._mix.change and self._chance(0.5):
            self._add("remove_healthy_voters")
        elif self._mix.wipe:
            self._add("lose_disks_in_change")
        if max_broken:
            broken = self._rng.sample(self._rounds.names, self._rng.randint(1, max_broken))
            if self._chance(0.5):  # Losing the leader matters most.
                broken[0] = LEADER
            self._add("stay_broken", servers=broken)
        if self._chance(SLOW_FAILOVER_SHARE):
            self._add("slow_failover")
        if self.setup.allows_large_values:
            self._add("slow_catch_up")
        if not max_broken:
            if self._chance(STALE_DATA_SHARE):
                self._add("stale_data")
            self._add("diverge_logs")
            self._add("reject_appends")
            if not self.setup.check_quorum:
                self._add("lose_majority")

    def add_regrowth(self, storm_s: float) -> None:
        rng = Random(f"{self._seed}/regrowth")
        voters = rng.choice(REGROWN_VOTERS) if self._mix.change else 0
        for number in range(1, int(REGROW_PERIOD * storm_s / REGROW_GAP_S) if voters else 0):
            self._now = number * REGROW_GAP_S
            if rng.random() < TOGGLE_SHARE:
                self._add("toggle_votes")
            else:
                self._add("regrow", voters=voters)

    def add_aimed_steps(self, storm_s: float) -> None:
        for at_s, action, arguments in draw_aimed_steps(self._seed, self._mix, self.setup, self._rounds.names, storm_s):
            self._now = at_s
            self._add(action, **arguments)

    def add_leader_change(self, storm_s: float) -> None:
        self._now = storm_s
        if all(step.action != "stay_broken" for step in self.steps):
            self._add("replace_leader")

    def add_failed_snapshots(self, storm_s: float) -> None:
        rng = Random(f"{self._seed}/failed snapshots")
        if rng.random() < FAILED_SNAPSHOT_SHARE:
            for name in self._rounds.names:
                self._now = round(rng.uniform(0, storm_s / 2), 3)
                self._add("fail_snapshot", server=name)

    def add_drills(self, storm_s: float) -> None:
        self._now = storm_s
        if self.setup.disk_form == BYTES:
            self._add("strain_disks")
        # `raftsim judge` can't check a history with locks, so other seeds stay without them.
        if self._mix.lock and self.setup.timeout_scale == 1:  # Shorter timeouts make the wait expensive.
            self._add("expire_lease")

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _add(self, action: str, **arguments: Any) -> None:
        self.steps.append(Step(len(self.steps) + 1, self._now, action, arguments))
