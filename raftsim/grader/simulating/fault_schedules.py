"""Generate a run's faults from its seed.

No schedule aims at one bug. Instead, each run draws its own style, fault kinds, and scale, so that some runs are
extreme in each direction. Burst sizes are log-uniform, because an implementation's thresholds, such as its batch size,
can have any magnitude.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import permutations
from math import exp, log
from random import Random
from typing import Final

from raftsim.grader.simulating import fault_patterns as patterns
from raftsim.grader.simulating.fault_patterns import Pattern
from raftsim.grader.simulating.faults import BASELINE_LATE, FAULT_PHASE, MEDIAN_DELAY, Plan, PlannedFault, Trigger

# A pattern that's listed twice is chosen twice as often.
CUTS: Final = (
    patterns.isolate,
    patterns.isolate,
    patterns.isolate_pair,
    patterns.cut_link,
    patterns.cut_outbound,
    patterns.cut_inbound,
)
NETWORK_FAULTS: Final = (
    *CUTS,
    patterns.clog_link,
    patterns.clog_inbound,
    patterns.delay_outbound,
    patterns.delay_inbound,
)
CRASH_FAULTS: Final = (
    patterns.crash,
    patterns.crash,
    patterns.crash_in_call,
    patterns.crash_in_call,
    patterns.restart_after_send,
)
OTHER_FAULTS: Final = (patterns.pause, patterns.skew_clock, patterns.jump_clock, patterns.time_out, patterns.slow_saves)
DEPOSING_FAULTS: Final = (
    patterns.isolate,
    patterns.isolate_pair,
    patterns.isolate_pair,
    patterns.isolate_pair,
    patterns.cut_outbound,
)
DEPOSING_TRIGGERS: Final[Sequence[Sequence[Trigger | None]]] = (
    (None,),
    (Trigger.ELECTED,),
    (None, Trigger.ELECTED, Trigger.APPLIED),
)

# Ranges of durations, in election timeouts.
BRIEF: Final = (0.05, 1.0)  # usually too short for an election
ONE_ELECTION: Final = (1.0, 3.0)
SEVERAL_ELECTIONS: Final = (4.0, 12.0)
FIRST_FAULT_AT: Final = 1.0
MEAN_GAPS: Final = (0.7, 1.5, 3.0)  # possible mean times between random faults
ROUND_TRIP: Final = 2 * MEDIAN_DELAY
MOMENT: Final = (0.05, 0.4)  # about one heartbeat
SLOW_HEAL: Final = (2.0, 5.0)
SNAPSHOT_TIMES: Final = (0.0, 1.0)
COMMAND_RATE: Final = 8  # commands per election timeout, which is enough for every heartbeat to carry new entries
STALL: Final = 3.0
SLOW_HEAL_SHARE: Final = 0.1  # of all runs
EARLY_MINORITY_SHARE: Final = 0.3  # of the runs in which servers can restart
SLOW_HEAL_BURST: Final = (8, 60)  # the range of burst sizes in those runs
BURST_SIZES: Final = (3, 10, 50, 150)  # possible numbers of commands in a run's largest burst
LAB_BURST_SIZES: Final = (3, 10, 10, 50)  # calls into a lab solution are slower


def draw(rng: Random, names: Sequence[str], *, crashes: bool, is_lab: bool) -> Plan:
    """Generate a random fault plan for one run."""
    schedule = _Schedule(rng, names, crashes, rng.choice(LAB_BURST_SIZES if is_lab else BURST_SIZES))
    common_styles = [schedule.random_faults, schedule.short_terms, schedule.stranded_leaders, schedule.lagging_replies]
    style = rng.choice([*common_styles, *common_styles, schedule.contested_elections])
    plan = Plan(
        _in_order(style()),
        loss=rng.choice([0.0, 0.0, 0.05, 0.2]),
        duplicate=rng.choice([0.0, 0.1]),
        late=rng.choice([BASELINE_LATE, 1.0, 5.0]),
        echo=rng.choice([0.0, 0.2, 0.7]),
        stall=rng.choice([0.0, STALL if is_lab else 0.0]),
        lazy_snapshots=tuple(name for name in names if rng.random() < 0.4),
        snapshot_time=0.0 if is_lab else rng.choice(SNAPSHOT_TIMES),  # the lab's tester writes them at once
    )
    if rng.random() < SLOW_HEAL_SHARE:
        plan = replace(plan, faults=_in_order(schedule.slow_heals()))
    if crashes and rng.random() < EARLY_MINORITY_SHARE:
        plan = replace(plan, early_minority=1 + rng.getrandbits(32))
    return replace(plan, late_minority=1 + rng.getrandbits(32))


def _in_order(faults: Iterable[PlannedFault]) -> tuple[PlannedFault, ...]:
    return tuple(sorted(faults, key=lambda fault: fault.at))


@dataclass(frozen=True, slots=True)
class _Schedule:
    """The styles of fault schedule. Each public method generates the faults for one run."""

    rng: Random
    names: Sequence[str]
    crashes: bool
    largest_burst: int

    def random_faults(self) -> Iterator[PlannedFault]:
        """Generate overlapping faults of a few randomly chosen kinds."""
        rng = self.rng
        menu = (*NETWORK_FAULTS, *(CRASH_FAULTS if self.crashes else ()), *OTHER_FAULTS, patterns.burst)
        chosen = rng.sample(menu, rng.randint(3, len(menu)))
        mean_gap = rng.choice(MEAN_GAPS)
        at = FIRST_FAULT_AT
        while (at := at + rng.expovariate(1 / mean_gap)) < FAULT_PHASE:
            length = rng.uniform(*rng.choice([BRIEF, BRIEF, ONE_ELECTION, ONE_ELECTION, SEVERAL_ELECTIONS]))
            fault = self._fault(rng.choice(chosen), at, length)
            yield replace(fault, at_leader=rng.random() < 0.5, trigger=rng.choice([None, None, None, *Trigger]))

    def short_terms(self) -> Iterator[PlannedFault]:
        """Depose each leader while it has uncommitted commands, as in Figure 8 of the paper."""
        rng = self.rng
        triggers = rng.choice(DEPOSING_TRIGGERS)
        at = FIRST_FAULT_AT
        while at < FAULT_PHASE:
            length = rng.uniform(*ONE_ELECTION)
            yield replace(self._deposal(at, length), trigger=rng.choice(triggers))
            at += length + rng.uniform(-0.5, 0.7)

    def stranded_leaders(self) -> Iterator[PlannedFault]:
        """Cut off a busy leader for so long that its log diverges from the logs of several later leaders."""
        rng = self.rng
        at = FIRST_FAULT_AT
        while at < FAULT_PHASE:
            yield self._fault(patterns.burst, at, 0.0)
            at += rng.uniform(*ONE_ELECTION)
            end = at + rng.uniform(*SEVERAL_ELECTIONS)
            yield self._fault(
                rng.choice([patterns.isolate, patterns.isolate_pair, patterns.isolate_pair]), at, end - at
            )
            while (at := at + rng.uniform(*ONE_ELECTION)) < end:
                length = rng.uniform(*rng.choice([BRIEF, ONE_ELECTION]))
                yield self._deposal(at, length) if rng.random() < 0.6 else self._fault(patterns.burst, at, 0.0)
            at = end + rng.uniform(*ONE_ELECTION)

    def slow_heals(self) -> Iterator[PlannedFault]:
        """Make a former leader replace its long uncommitted tail, a few terms later, over links that reorder."""
        rng = self.rng
        at = FIRST_FAULT_AT
        while (at := at + rng.uniform(*ONE_ELECTION)) < FAULT_PHASE:
            yield replace(self._fault(patterns.burst, at, 0.0), commands=self._log_uniform(*SLOW_HEAL_BURST))
            start = at = at + rng.uniform(*MOMENT)
            for _ in range(rng.randint(1, 3)):
                at += rng.uniform(*ONE_ELECTION) / 2
                yield from (
                    self._fault_on(name, patterns.time_out, at + rng.uniform(*MOMENT), 0.0) for name in self.names
                )
            at += rng.uniform(*ONE_ELECTION) / 2
            yield replace(
                self._fault(patterns.isolate_pair, start, at - start),
                commands=self._log_uniform(*SLOW_HEAL_BURST),
                slow_heal=(slow_heal := rng.uniform(*SLOW_HEAL)),
                comeback=False,
            )
            at += slow_heal

    def contested_elections(self) -> Iterator[PlannedFault]:
        """Time out two servers at once, while others restart between one message and the next."""
        rng = self.rng
        at = FIRST_FAULT_AT
        while at < FAULT_PHASE:
            rivals = rng.sample(self.names, min(2, len(self.names)))
            if rng.random() < 0.7:  # otherwise, the faster one usually ends the contest
                for name, other in permutations(rivals, 2):
                    yield replace(
                        self._fault_on(name, patterns.clog_link, at, rng.uniform(*MOMENT)), other=other, commands=0
                    )
            for name in self.names:
                if name in rivals:
                    yield self._fault_on(name, patterns.time_out, at + rng.uniform(0, ROUND_TRIP / 2), 0.0)
                if self.crashes and rng.random() < (0.15 if name in rivals else 0.8):
                    yield self._fault_on(name, patterns.restart_after_send, at, rng.uniform(*BRIEF))
            at += rng.uniform(*rng.choice([BRIEF, ONE_ELECTION]))

    def lagging_replies(self) -> Iterator[PlannedFault]:
        """Keep the leader behind on what its followers have, so that it sends them things that they no longer need."""
        rng = self.rng
        at = FIRST_FAULT_AT
        while at < FAULT_PHASE:
            length = rng.uniform(*ONE_ELECTION)
            for name in rng.sample(self.names, len(self.names) // 2):
                yield self._fault_on(name, rng.choice([patterns.cut_outbound, patterns.delay_outbound]), at, length)
            if rng.random() < 0.5:
                yield replace(self._fault(patterns.delay_inbound, at, length), commands=round(length * COMMAND_RATE))
            for _ in range(3):
                delay = self._fault(patterns.delay_outbound, at + rng.uniform(0, length), rng.uniform(*MOMENT))
                yield replace(delay, trigger=rng.choice([None, Trigger.SNAPSHOTTED]), commands=rng.randint(1, 6))
            at += length + rng.uniform(*BRIEF)

    def _log_uniform(self, low: float, high: float) -> int:
        return round(exp(self.rng.uniform(log(low), log(high))))

    def _fault_on(self, server: str, pattern: Pattern, at: float, length: float) -> PlannedFault:
        return replace(self._fault(pattern, at, length), server=server, at_leader=False)

    def _deposal(self, at: float, length: float) -> PlannedFault:
        return self._fault(self.rng.choice([*DEPOSING_FAULTS, *([patterns.crash] if self.crashes else [])]), at, length)

    def _fault(self, pattern: Pattern, at: float, length: float) -> PlannedFault:
        """Return a fault that targets the leader."""
        rng = self.rng
        server = rng.choice(self.names)
        other = rng.choice([name for name in self.names if name != server] or [server])
        smallest_burst = self.largest_burst / 4 if pattern is patterns.burst else 0.5
        commands = self._log_uniform(smallest_burst, self.largest_burst)
        has_commands = pattern is patterns.burst or (pattern in NETWORK_FAULTS and rng.random() < 0.8)
        return PlannedFault(
            pattern,
            at,
            length,
            server,
            other,
            at_leader=True,
            fraction=round(rng.random(), 2),
            commands=commands if has_commands else 0,
            comeback=pattern in DEPOSING_FAULTS and rng.random() < 0.5,
        )
