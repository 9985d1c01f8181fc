"""Measures how many seeds and how much CPU time the swarm needs to find a mutant.

Every seed finds the bug with the same probability, so the number of seeds from one find to the next is geometric. A
hunt ends with a given number of finds or with the last of its seeds. The confidence interval is exact in both cases
(Clopper and Pearson 1934 count finds in a given number of seeds; a given number of finds is the reverse).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from math import exp, inf, lgamma, log, log1p
from time import process_time
from typing import Any, Final

from raftsim.bughunt.mutants.run_with_mutant import Planted

TAIL: Final = 0.025  # on either side of a 95 % interval
_HALVINGS: Final = 60  # of an interval: more than a float can tell apart


@dataclass(frozen=True, slots=True)
class Hunt:
    """`seeds` were played, `finds` of them found the mutant, `first` was the first of these.

    `wanted`: the number of finds that ends the hunt. `judges`: how often each judge found the mutant. `cpu_s`: of all
    runs together.
    """

    mutant: str
    seeds: int
    finds: int
    wanted: int
    first: int | None
    judges: dict[str, int] = field(default_factory=dict)
    cpu_s: float = 0.0

    @property
    def mean_seeds(self) -> float:
        """The mean number of seeds to a find, infinite without any."""
        return self.seeds / self.finds if self.finds else inf

    @property
    def mean_cpu_s(self) -> float:
        return self.cpu_s / self.finds if self.finds else inf

    @property
    def interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the true mean."""
        counted = self.finds == self.wanted  # the last seed was a find, because nothing else ends a hunt
        finds, seeds = (self.finds - 1, self.seeds - 1) if counted else (self.finds, self.seeds)
        most = _falls(lambda chance: at_most(finds, seeds, chance), TAIL)
        if not self.finds:
            return 1 / most, inf
        return 1 / most, 1 / _falls(lambda chance: at_most(self.finds - 1, self.seeds, chance), 1 - TAIL)


def hunt(mutant: str, seeds: Iterable[int], wanted: int, storm_s: float) -> Hunt:
    """Play `seeds` of the swarm with this mutant until it was found `wanted` times. Each storm lasts `storm_s`.

    An empty `mutant` plants no bug: every find is a false alarm.
    """
    package = Planted(mutant)
    play = package.module("bughunt.swarm.swarm_run").play
    judges: Counter[str] = Counter()
    played = 0
    first = None
    began = process_time()
    for seed in seeds:
        played += 1
        if judge := _judge(play, seed, storm_s):
            if first is None:
                first = seed
            judges[judge] += 1
        if judges.total() == wanted:
            break
    spent_s = process_time() - began
    package.close()
    return Hunt(
        mutant,
        seeds=played,
        finds=judges.total(),
        wanted=wanted,
        first=first,
        judges=dict(judges.most_common()),
        cpu_s=spent_s,
    )


def _judge(play: Callable[[int, float], Any], seed: int, storm_s: float) -> str:
    """The judge that found a violation in the run of that seed; empty if there was none."""
    try:
        ending = play(seed, storm_s)
    except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a finding
        return f"exception {type(error).__name__}"
    return str(ending.judge) if ending.verdict == "violated" else ""


def at_most(finds: int, seeds: int, chance: float) -> float:
    """The probability of that many finds or fewer."""
    if not 0 < chance < 1:
        return float(chance == 0 or finds >= seeds)
    whole = lgamma(seeds + 1)
    logs = (
        whole - lgamma(k + 1) - lgamma(seeds - k + 1) + k * log(chance) + (seeds - k) * log1p(-chance)
        for k in range(min(finds, seeds) + 1)
    )
    return min(1.0, sum(map(exp, logs)))


def _falls(falling: Callable[[float], float], level: float) -> float:
    """The point in [0, 1] where a falling function goes below `level`; 1 if it never does."""
    low, high = 0.0, 1.0
    for _ in range(_HALVINGS):
        middle = (low + high) / 2
        if falling(middle) > level:
            low = middle
        else:
            high = middle
    return high
