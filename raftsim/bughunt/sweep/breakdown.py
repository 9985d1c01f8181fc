"""Compares a sweep's runs by the values in `-set` or `vary`, and tests which of their differences are real."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from itertools import combinations

from raftsim.bughunt.sweep.distribution import Distribution
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Subject
from raftsim.bughunt.sweep.tally import Sample, Tally
from raftsim.report.inference import ALPHA, holm_adjusted, median_test, signed_rank_test
from raftsim.report.sweep_result import FAILURES, FIGURES, Breakdown, Difference, FigureDistribution, Row

type _Test = Callable[[str, int, int], tuple[float, bool]]  # takes a figure and the indexes of two rows


def by_design(subjects: Sequence[ScenarioSubject], tallies: Sequence[Tally]) -> Breakdown:
    """Compare sweeps of the same seeds, whose subjects set the same keys. The tallies must have `costs`."""
    settings = [dict(setting.split("=", 1) for setting in subject.settings) for subject in subjects]
    keys = [key for key in settings[0] if len({each[key] for each in settings}) > 1]
    rows = [
        _row(
            [values[key] for key in keys],
            subject,
            Sample(len(tally.done), len(tally.done) - tally.passed, tally.figures),
        )
        for values, subject, tally in zip(settings, subjects, tallies, strict=True)
    ]
    costs = [{**tally.costs, FAILURES: _failures_by_seed(tally)} for tally in tallies]

    def test(figure: str, first: int, second: int) -> tuple[float, bool]:
        one, other = costs[first].get(figure, {}), costs[second].get(figure, {})
        return signed_rank_test((one[seed], other[seed]) for seed in one.keys() & other.keys())

    caveat = max(tally.caveat for tally in tallies)
    return {"keys": keys, "paired": True, "rows": rows, "differences": _differences(rows, test), "caveat": caveat}


def by_vary(subject: Subject, tally: Tally) -> list[Breakdown]:
    """Compare the seeds that drew different values, for each name in the scenario's `vary`."""
    choices = subject.choices if isinstance(subject, ScenarioSubject) else {}
    breakdowns = []
    for name, choice in choices.items():
        drawn = tally.varied.get(name, {})
        samples = {value: drawn[value] for value in choice.groups if value in drawn}
        # A sweep that an earlier release began has seeds in no group, and they could be the worst ones.
        if len(samples) > 1 and sum(sample.seeds for sample in samples.values()) == len(tally.done):
            breakdowns.append(_by_value(name, subject, samples, tally.caveat))
    return breakdowns


def summaries(
    subject: Subject, figures: Mapping[str, Distribution], seeds: int
) -> dict[str, FigureDistribution | None]:
    """Return the statistics of each figure, or None if no seed measured it."""
    return {name: figures.get(name, Distribution()).summary(seeds, subject.replay) for name in FIGURES}


def _by_value(name: str, subject: Subject, samples: Mapping[str, Sample], caveat: str) -> Breakdown:
    rows = [_row([value], subject, sample) for value, sample in samples.items()]
    costs = [
        {figure: sample.figures.get(figure, Distribution()).costs() for figure in FIGURES}
        | {FAILURES: Counter({0.0: sample.seeds - sample.not_passed, 1.0: sample.not_passed})}
        for sample in samples.values()
    ]
    differences = _differences(rows, lambda figure, one, other: median_test(costs[one][figure], costs[other][figure]))
    return {"keys": [name], "paired": False, "rows": rows, "differences": differences, "caveat": caveat}


def _row(values: list[str], subject: Subject, sample: Sample) -> Row:
    figures = summaries(subject, sample.figures, sample.seeds)
    return {"values": values, "seeds": sample.seeds, "not_passed": sample.not_passed, "figures": figures}


def _failures_by_seed(tally: Tally) -> dict[int, float]:
    return dict.fromkeys(tally.done, 0.0) | {seed: 1.0 for group in tally.groups.values() for seed in group.seeds}


def _differences(rows: Sequence[Row], test: _Test) -> list[Difference]:
    """Test each pair of rows in each figure that some row has."""
    figures = [name for name in FIGURES if any(row["figures"][name] for row in rows)]
    if any(row["not_passed"] for row in rows):
        figures.append(FAILURES)
    cases = [(figure, *pair) for figure in figures for pair in combinations(range(len(rows)), 2)]
    outcomes = [test(figure, first, second) for figure, first, second in cases]
    p_values = holm_adjusted([p_value for p_value, _ in outcomes])
    return [
        {
            "figure": figure,
            "rows": [first, second],
            "p_value": float(f"{p_value:.3g}"),
            "better": None if p_value > ALPHA else first if first_is_lower else second,
        }
        for (figure, first, second), (_, first_is_lower), p_value in zip(cases, outcomes, p_values, strict=True)
    ]
