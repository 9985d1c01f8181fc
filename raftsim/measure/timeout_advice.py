"""Compare election timeout ranges by failover time, split vote rate, and the longest pause they tolerate.

The rule of thumb (dissertation 9.3) is a range of 10 to 20 times the latency. Short timeouts replace a failed leader
quickly, but they cause more split votes and make a brief server or network pause look like a failure. Long timeouts
have the opposite tradeoff.
"""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from functools import partial
from math import inf, sqrt
from random import Random
from statistics import fmean, pstdev
from typing import Final

from raftsim.measure.advice_inputs import NoAdvice, Requirements
from raftsim.measure.published.election_formula import Timing
from raftsim.measure.published.election_trial import Election, elect
from raftsim.measure.published.experiment_result import curve

MAX_SPLIT_RATE: Final = 0.2  # the highest acceptable split vote rate
LATENCY_FACTOR: Final = 10
HEARTBEATS: Final = 5  # number of heartbeats per minimum election timeout
# The shortest timeout to simulate, as a multiple of the time it takes to hear from a candidate. With anything shorter,
# elections may split indefinitely.
MIN_WINDOWS: Final = 3
ROWS_BEFORE: Final = 4  # number of rows to show before the recommended one
ROWS_AFTER: Final = 2  # number of rows to show after the recommended one
TOLERANCE: Final = 0.1  # allowed relative difference from the closed form, on top of sampling error
SIGMAS: Final = 3.5
STEPS_S: Final = tuple(step * 10.0**power for power in range(-3, 4) for step in (1, 1.5, 2, 3, 5, 7))
BATCH: Final = 50


@dataclass(frozen=True, slots=True)
class Row:
    """The results for election timeouts ranging from `timeout_s` to twice that.

    Failover time is measured from the leader's crash until all the other servers have heard from the new leader.
    `simulated_s`, `p99_s`, and `simulated_split` come from simulated failovers.
    """

    timeout_s: float
    split: float
    simulated_split: float
    failover_s: float
    simulated_s: float
    p99_s: float
    pause_s: float  # the longest pause that doesn't cost the leader its leadership
    sampling_error: float  # allowed sampling error, as a fraction of the simulated mean

    @property
    def heartbeat_s(self) -> float:
        return self.timeout_s / HEARTBEATS

    @property
    def agrees(self) -> bool:
        """Whether the simulated failover time agrees with the closed form."""
        return abs(self.simulated_s / self.failover_s - 1) <= TOLERANCE + self.sampling_error


def timing(requirements: Requirements, timeout_s: float) -> Timing:
    return Timing(
        servers=requirements.servers,
        failed=requirements.failed,
        timeout_min_s=timeout_s,
        timeout_max_s=2 * timeout_s,
        latency_s=requirements.latency.mean_s,
        write_s=fmean(requirements.write_s),
        pre_vote=True,
    )


def pause_s(requirements: Requirements, timeout_s: float) -> float:
    """Return the longest leader pause that doesn't trigger an election.

    In the worst case, the pause starts a full interval after the last heartbeat, and the next heartbeat is slow to
    arrive.
    """
    spread_s = requirements.latency.slow_s - requirements.latency.fast_s
    return max(0.0, timeout_s - timeout_s / HEARTBEATS - spread_s)


def objection(requirements: Requirements, timeout_s: float, split: float) -> str:
    """Explain why these timeouts are too short, or return "" if they're long enough."""
    tolerated_s = pause_s(requirements, timeout_s)
    if timeout_s < LATENCY_FACTOR * requirements.latency.mean_s:
        return f"the range is less than {LATENCY_FACTOR} times the latency"
    if split > MAX_SPLIT_RATE:
        return f"{split:.0%} of elections end in a split vote"
    if tolerated_s < requirements.pause_s:
        return f"a leader can only pause for {1000 * tolerated_s:.3g} ms"
    return ""


def elections_s(requirements: Requirements, timeout_s: float, seeds: Sequence[int]) -> list[tuple[float, bool]]:
    """Simulate one failover per seed. For each, return the time since the leader crashed and whether a vote split."""
    election = Election(
        servers=requirements.servers,
        failed=requirements.failed,
        unequal=False,
        timeout_min_s=timeout_s,
        timeout_max_s=2 * timeout_s,
        delay=requirements.latency.delay,
        write_min_s=requirements.write_s[0],
        write_max_s=requirements.write_s[1],
        synchronized=True,
        heard=True,
        pre_vote=True,
    )
    elections = []
    for seed in seeds:
        elected = elect(election, seed)
        crash_s = Random(f"{seed}/crash").uniform(0, timeout_s / HEARTBEATS)
        elections.append((elected.after_s - crash_s, elected.terms > 1))
    return elections


def row(requirements: Requirements, timeout_s: float, trials: int, seed: int, executor: Executor) -> Row:
    batches = [range(first, min(first + BATCH, seed + trials)) for first in range(seed, seed + trials, BATCH)]
    results = executor.map(partial(elections_s, requirements, timeout_s), batches)
    outcomes = [outcome for result in results for outcome in result]
    times_s = [duration_s for duration_s, _ in outcomes]
    theory = timing(requirements, timeout_s)
    travel_s = 2 * requirements.latency.mean_s  # the old leader's last heartbeat plus the new leader's first one
    mean_s = fmean(times_s)
    return Row(
        timeout_s=timeout_s,
        split=theory.split,
        simulated_split=fmean(split for _, split in outcomes),
        failover_s=theory.election_s + travel_s - timeout_s / HEARTBEATS / 2,
        simulated_s=mean_s,
        p99_s=curve(times_s).at(0.99),
        pause_s=pause_s(requirements, timeout_s),
        sampling_error=SIGMAS * pstdev(times_s) / sqrt(trials) / mean_s,
    )


@dataclass(frozen=True, slots=True)
class Advice:
    """A recommendation. `rows` are sorted by timeout, and `best` is the shortest one that meets every requirement."""

    wanted: Requirements
    trials: int
    rows: tuple[Row, ...]
    best: Row

    @property
    def reason(self) -> str:
        """An explanation of why `best` is recommended."""
        text = f"these are the shortest timeouts that span at least {LATENCY_FACTOR} times the latency"
        text += f" and keep the split vote rate at or below {MAX_SPLIT_RATE:.0%}"
        if self.wanted.pause_s:
            text += f", while letting a leader pause for {1000 * self.wanted.pause_s:.3g} ms"
        position = self.rows.index(self.best)
        if position == 0:
            return text
        shorter = self.rows[position - 1]
        problem = objection(self.wanted, shorter.timeout_s, max(shorter.split, shorter.simulated_split))
        return f"{text}. With the next shorter timeouts, {problem}"


def advise(
    requirements: Requirements, trials: int, seed: int, executor: Executor, progress: Callable[[float], None]
) -> Advice:
    """Recommend timeouts, simulating `trials` failovers for each row.

    `progress` is called with each row's minimum timeout before that row is simulated. Raises NoAdvice if no timeouts
    are long enough.
    """

    def simulated(step_s: float) -> Row:
        progress(step_s)
        return row(requirements, step_s, trials, seed, executor)

    min_timeout_s = MIN_WINDOWS * timing(requirements, inf).window_s
    first = next(
        (
            position
            for position, step_s in enumerate(STEPS_S)
            if not objection(requirements, step_s, timing(requirements, step_s).split)
        ),
        len(STEPS_S),
    )
    rows = [
        simulated(step_s) for step_s in STEPS_S[max(bisect_left(STEPS_S, min_timeout_s), first - ROWS_BEFORE) : first]
    ]
    best: Row | None = None
    for step_s in STEPS_S[first:]:
        rows.append(simulated(step_s))
        if best is None and not objection(requirements, step_s, max(rows[-1].split, rows[-1].simulated_split)):
            best = rows[-1]
        if best is not None and len(rows) > rows.index(best) + ROWS_AFTER:
            break
    if best is None:
        raise NoAdvice("no election timeouts are long enough to meet these requirements")
    return Advice(requirements, trials, tuple(rows), best)
