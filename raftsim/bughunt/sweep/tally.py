"""Combines the results of many seeds. The outcome doesn't depend on the order in which they arrive."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from math import inf
from typing import Any, Final

from raftsim.bughunt.sweep.distribution import Distribution
from raftsim.bughunt.sweep.seed_result import BLOCKED, FAILED, PASS, Result

MAX_GROUPS: Final = 1_000  # maximum number of distinct failures; additional ones share a single group
OTHERS: Final = "other failures (too many distinct kinds to list)"


@dataclass(slots=True)
class Group:
    """Runs that ended with the same signature. `failed_check` and `text` come from the lowest seed."""

    verdict: str
    failed_check: str
    text: str
    seeds: list[int]

    def add(self, result: Result) -> None:
        if result.seed < min(self.seeds):
            self.failed_check, self.text = result.failed_check, result.text
        self.seeds.append(result.seed)


@dataclass(slots=True)
class Sample:
    """The figures of some of a sweep's runs."""

    seeds: int = 0
    not_passed: int = 0
    figures: dict[str, Distribution] = field(default_factory=dict)

    def add(self, result: Result) -> None:
        self.seeds += 1
        self.not_passed += result.verdict != PASS
        _add_figures(self.figures, result)

    def plain(self) -> list[Any]:
        return [self.seeds, self.not_passed, {name: each.plain() for name, each in self.figures.items()}]

    @staticmethod
    def from_plain(plain: list[Any]) -> Sample:
        seeds, not_passed, figures = plain
        return Sample(int(seeds), int(not_passed), _read_figures(figures))


def _add_figures(figures: dict[str, Distribution], result: Result) -> None:
    for name, figure in result.figures.items():
        distribution = figures.setdefault(name, Distribution())
        distribution.add(result.seed, figure, passed=result.verdict == PASS, cut_short=result.could_grow(name))


def _read_figures(plain: dict[str, Any]) -> dict[str, Distribution]:
    return {name: Distribution.from_plain(saved) for name, saved in plain.items()}


@dataclass(slots=True)
class Tally:
    """The combined results. `seen` maps each rare event to the number of seeds that hit it and the lowest such seed.

    `costs` has each figure by seed, so that two sweeps can be compared seed by seed. Only its figures are recorded.
    """

    done: set[int] = field(default_factory=set)
    passed: int = 0
    groups: dict[str, Group] = field(default_factory=dict)
    seen: dict[str, tuple[int, int]] = field(default_factory=dict)
    events: int = 0
    virtual_s: float = 0.0
    work_s: float = 0.0  # summed across all processes
    figures: dict[str, Distribution] = field(default_factory=dict)
    varied: dict[str, dict[str, Sample]] = field(default_factory=dict)  # by the name in `vary`, and then by its value
    costs: dict[str, dict[int, float]] = field(default_factory=dict)
    caveat: str = ""  # one of the runs' caveats

    def add(self, result: Result) -> None:
        """Count a result, unless its seed has already been counted."""
        if result.seed in self.done:
            return
        self.done.add(result.seed)
        self.events += result.events
        self.virtual_s += result.virtual_s
        self.work_s += result.wall_s
        for fact, times in result.facts.items():
            if times:
                count, first = self.seen.get(fact, (0, result.seed))
                self.seen[fact] = count + 1, min(first, result.seed)
        _add_figures(self.figures, result)
        self.caveat = max(self.caveat, result.caveat)
        for name, value in result.varied.items():
            self.varied.setdefault(name, {}).setdefault(value, Sample()).add(result)
        for name, by_seed in self.costs.items():
            if (cost_s := result.cost_s(name)) is not None:
                by_seed[result.seed] = cost_s
        if result.verdict == PASS:
            self.passed += 1
        else:
            self._group(result)

    def _group(self, result: Result) -> None:
        name = result.signature
        if name not in self.groups and len(self.groups) >= MAX_GROUPS and result.verdict != BLOCKED:
            name = OTHERS
        if name in self.groups:
            self.groups[name].add(result)
        else:
            self.groups[name] = Group(result.verdict, result.failed_check, result.text, [result.seed])

    def count(self, verdict: str) -> int:
        """Return how many runs ended with `verdict`, which can be anything but `pass`."""
        return sum(len(group.seeds) for group in self.groups.values() if group.verdict == verdict)

    def blocked_seeds(self) -> list[int]:
        """Return the seeds that ended in an unavoidable block, in order."""
        return sorted(seed for group in self.groups.values() if group.verdict == BLOCKED for seed in group.seeds)

    def ordered(self) -> list[tuple[str, Group]]:
        """Return the groups of failed and vacuous runs, with violations first and then by descending frequency."""
        return sorted(
            ((name, group) for name, group in self.groups.items() if group.verdict != BLOCKED),
            key=lambda item: (item[1].verdict != FAILED, -len(item[1].seeds), min(item[1].seeds)),
        )

    def plain(self) -> dict[str, Any]:
        """Return the tally as JSON data that `from_plain` can read."""
        groups = {
            name: [group.verdict, group.failed_check, group.text, group.seeds] for name, group in self.groups.items()
        }
        numbers = {"passed": self.passed, "events": self.events, "virtual_s": self.virtual_s, "work_s": self.work_s}
        figures = {name: distribution.plain() for name, distribution in self.figures.items()}
        varied = {
            name: {value: each.plain() for value, each in samples.items()} for name, samples in self.varied.items()
        }
        costs = {  # JSON has no infinity.
            name: {seed: None if cost_s == inf else cost_s for seed, cost_s in by_seed.items()}
            for name, by_seed in self.costs.items()
        }
        measured = {"figures": figures, "varied": varied, "costs": costs, "caveat": self.caveat}
        return {"done": ranges(self.done), **numbers, "groups": groups, "seen": self.seen, **measured}

    @staticmethod
    def from_plain(plain: dict[str, Any]) -> Tally:
        """Rebuild a tally from JSON data. Raises KeyError, TypeError, or ValueError if the data is invalid."""
        tally = Tally({seed for first, last in plain["done"] for seed in range(first, last + 1)})
        tally.passed = int(plain["passed"])
        tally.events = int(plain["events"])
        tally.virtual_s = float(plain["virtual_s"])
        tally.work_s = float(plain["work_s"])
        tally.groups = {
            name: Group(verdict, failed_check, text, list(seeds))
            for name, (verdict, failed_check, text, seeds) in plain["groups"].items()
        }
        tally.seen = {fact: (int(count), int(first)) for fact, (count, first) in plain["seen"].items()}
        figures = plain.get("figures", {})  # The seeds that earlier releases ran count as unmeasured.
        tally.figures = _read_figures(figures)
        tally.caveat = str(plain.get("caveat", ""))
        for name, samples in plain.get("varied", {}).items():
            tally.varied[name] = {value: Sample.from_plain(saved) for value, saved in samples.items()}
        for name, by_seed in plain.get("costs", {}).items():
            tally.costs[name] = {int(seed): inf if cost is None else float(cost) for seed, cost in by_seed.items()}
        return tally


def ranges(seeds: Iterable[int]) -> list[tuple[int, int]]:
    """Compress the seeds into contiguous (first, last) ranges."""
    ranges: list[tuple[int, int]] = []
    for seed in sorted(seeds):
        if ranges and ranges[-1][1] == seed - 1:
            ranges[-1] = ranges[-1][0], seed
        else:
            ranges.append((seed, seed))
    return ranges
