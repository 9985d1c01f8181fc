"""Measures how many seeds and how much CPU time the swarm needs to find a mutant.

Every seed is equally likely to find the bug, so the number of seeds between detections is geometrically distributed. A
hunt ends when it reaches a target number of detections or runs out of seeds. The confidence interval is exact in both
cases. Clopper and Pearson (1934) count successes in a fixed number of trials, and a fixed number of successes is the
inverse problem.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from math import exp, inf, lgamma, log, log1p
from time import process_time
from typing import Any, Final

from raftsim.base.tiers import PROTOCOL, Tier
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage
from raftsim.bughunt.single_run.plan_runner import SWARM_MODULES

TAIL: Final = 0.025  # the probability in each tail of a 95% confidence interval
_HALVINGS: Final = 60  # bisection steps, enough to exceed the precision of a float


@dataclass(frozen=True, slots=True)
class Hunt:
    """The result of a hunt.

    Of the `seeds` that were run, `finds` detected the mutant, starting with the seed `first`. `wanted` is the number of
    detections that ends the hunt. `failed_checks` counts the detections by each check, and `cpu_s` is the total CPU
    time of the runs with the mutant.
    """

    mutant: str
    seeds: int
    finds: int
    wanted: int
    first: int | None
    failed_checks: dict[str, int] = field(default_factory=dict)
    cpu_s: float = 0.0

    @property
    def mean_seeds(self) -> float:
        """The mean number of seeds per detection, or infinity if there were none."""
        return self.seeds / self.finds if self.finds else inf

    @property
    def mean_cpu_s(self) -> float:
        return self.cpu_s / self.finds if self.finds else inf

    @property
    def interval(self) -> tuple[float, float]:
        """The 95% confidence interval for the true mean."""
        reached_target = self.finds == self.wanted  # if true, the last seed was a detection
        finds, seeds = (self.finds - 1, self.seeds - 1) if reached_target else (self.finds, self.seeds)
        max_probability = _find_crossing(lambda probability: at_most(finds, seeds, probability), TAIL)
        if not self.finds:
            return 1 / max_probability, inf
        return 1 / max_probability, 1 / _find_crossing(
            lambda probability: at_most(self.finds - 1, self.seeds, probability), 1 - TAIL
        )


def hunt(mutant: str, seeds: Iterable[int], wanted: int, storm_s: float, tier: Tier = PROTOCOL) -> Hunt:
    """Run a tier's swarm with a mutant on each of `seeds` until it has been detected `wanted` times.

    Each storm lasts `storm_s` seconds. A seed only detects the mutant if it passes without it. If `mutant` is empty, no
    bug is injected, so every detection is a false positive.
    """
    package = MutatedPackage(mutant)
    run = _swarm(package, tier)
    run_unmutated = _swarm(MutatedPackage(""), tier)
    failed_checks: Counter[str] = Counter()
    seeds_run = 0
    first = None
    cpu_s = 0.0
    for seed in seeds:
        seeds_run += 1
        cpu_start = process_time()
        failed_check = _failed_check(run, seed, storm_s)
        cpu_s += process_time() - cpu_start
        if failed_check and not (mutant and _failed_check(run_unmutated, seed, storm_s)):
            if first is None:
                first = seed
            failed_checks[failed_check] += 1
        if failed_checks.total() == wanted:
            break
    package.close()
    return Hunt(
        mutant,
        seeds=seeds_run,
        finds=failed_checks.total(),
        wanted=wanted,
        first=first,
        failed_checks=dict(failed_checks.most_common()),
        cpu_s=cpu_s,
    )


def _swarm(package: MutatedPackage, tier: Tier) -> Callable[[int, float], Any]:
    """Return a function that runs a seed with a storm of the given length."""
    swarm = package.module(SWARM_MODULES[tier])
    return lambda seed, storm_s: swarm.execute(swarm.generate(seed, storm_s))


def _failed_check(run: Callable[[int, float], Any], seed: int, storm_s: float) -> str:
    """Return the check that found a violation with this seed, or an empty string if none did."""
    try:
        run_result = run(seed, storm_s)
    except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a finding
        return f"exception {type(error).__name__}"
    return str(run_result.failed_check) if run_result.verdict == "violated" else ""


def at_most(finds: int, seeds: int, probability: float) -> float:
    """Return the probability of at most `finds` detections in `seeds` runs."""
    if not 0 < probability < 1:
        return float(probability == 0 or finds >= seeds)
    log_factorial = lgamma(seeds + 1)
    log_terms = (
        log_factorial - lgamma(k + 1) - lgamma(seeds - k + 1) + k * log(probability) + (seeds - k) * log1p(-probability)
        for k in range(min(finds, seeds) + 1)
    )
    return min(1.0, sum(map(exp, log_terms)))


def _find_crossing(function: Callable[[float], float], level: float) -> float:
    """Return the point in [0, 1] at which a decreasing function drops below `level`, or 1 if it never does."""
    low, high = 0.0, 1.0
    for _ in range(_HALVINGS):
        middle = (low + high) / 2
        if function(middle) > level:
            low = middle
        else:
            high = middle
    return high
