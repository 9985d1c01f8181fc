"""Run an experiment's trials and compare the results with the expected values."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import Executor
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from raftsim.measure.published import catch_up, experiment_result, published_data, throughput
from raftsim.measure.published.availsim import AVAILSIM, majority_ms
from raftsim.measure.published.experiment_result import Chart, Curve, Figure, Measured, Part, Report
from raftsim.measure.published.figure16 import FIGURE_16, leaderless_ms
from raftsim.measure.published.split_votes import SPLIT_VOTE_LABELS, SPLIT_VOTES

BATCH: Final = 100  # number of trials that a worker runs at a time
SEEDS: Final = 1_000_000  # offset between the seeds of consecutive series, so that they don't overlap

Progress = Callable[[int, int], None]


@dataclass(frozen=True, slots=True)
class Experiment:
    """An experiment's definition.

    `trials` is the default number of trials per series, and `trial(series, seed)` runs one of them. `labels` maps
    series and metric names to their display text.
    """

    series: tuple[str, ...]
    trials: int
    trial: Callable[[str, int], Any]
    evaluate: Callable[[Report, str, list[Any]], None]
    chart: Chart = experiment_result.DISTRIBUTION
    labels: Mapping[str, str] = field(default_factory=dict)


def run(name: str, trials: int | None, seed: int, executor: Executor, progress: Progress) -> Report:
    """Run all trials of the named experiment. `progress` is called with the number of finished trials and the total."""
    experiment = EXPERIMENTS[name]
    count = trials or experiment.trials
    report = Report(name, count, chart=experiment.chart, labels=experiment.labels)
    finished = 0
    total = count * len(experiment.series)
    batches = [
        (series, executor.map(partial(_batch, name, series), _seeds(seed + position * SEEDS, count)))
        for position, series in enumerate(experiment.series)
    ]
    for series, results in batches:
        outcomes: list[Any] = []
        for result in results:
            outcomes += result
            finished += len(result)
            progress(finished, total)
        experiment.evaluate(report, series, outcomes)
    return report


def _seeds(first: int, count: int) -> Iterator[range]:
    return (range(first + offset, first + min(offset + BATCH, count)) for offset in range(0, count, BATCH))


def _batch(name: str, series: str, seeds: Iterable[int]) -> list[Any]:
    """Run a batch of trials. The arguments are names so that they can be sent to another process."""
    trial = EXPERIMENTS[name].trial
    return [trial(series, seed) for seed in seeds]


def _evaluate_figure16(report: Report, series: str, outcomes: list[float]) -> None:
    simulated_curve, published_curve = _curves(report, series, outcomes)
    pairs = {
        "p10": (simulated_curve.at(0.1), published_curve.at(0.1)),
        "median": (simulated_curve.at(0.5), published_curve.at(0.5)),
        "mean": (simulated_curve.mean_ms, published_curve.mean_ms),
    }
    for name, (simulated, expected) in pairs.items():
        report.figures.append(Figure(series, name, simulated, expected, within=0.1 * expected))
    report.figures.append(Figure(series, "p90", simulated_curve.at(0.9), published_curve.at(0.9), None))


def _evaluate_availsim(report: Report, series: str, outcomes: list[float]) -> None:
    simulated_curve, published_curve = _curves(report, series, outcomes)
    within = None if AVAILSIM[series].unequal else 0.03 * published_curve.mean_ms
    report.figures.append(Figure(series, "mean", simulated_curve.mean_ms, published_curve.mean_ms, within))
    quantiles = {"p10": 0.1, "median": 0.5, "p90": 0.9, "p99": 0.99}
    report.figures += [
        Figure(series, name, simulated_curve.at(quantile), published_curve.at(quantile), None)
        for name, quantile in quantiles.items()
    ]


def _curves(report: Report, series: str, outcomes: list[float]) -> tuple[Curve, Curve]:
    simulated_curve = experiment_result.curve(outcomes)
    published_curve = published_data.published(report.experiment)
    report.published = published_curve
    report.simulated[series] = simulated_curve
    return simulated_curve, published_curve[series]


def _from_parts(table: Mapping[str, Part], trials: int, chart: Chart, labels: Mapping[str, str]) -> Experiment:
    def trial(series: str, seed: int) -> Measured:
        return table[series].trial(seed)

    def evaluate(report: Report, series: str, outcomes: list[Measured]) -> None:
        experiment_result.add_series(report, series, table[series], outcomes)

    return Experiment(tuple(table), trials, trial, evaluate, chart, labels)


EXPERIMENTS: Final = {
    # Time without a leader for various timeout ranges (Figure 16 of the paper)
    "figure16": Experiment(tuple(FIGURE_16), 1000, leaderless_ms, _evaluate_figure16),
    # Elections on a wide area network (AvailSim, dissertation chapter 9)
    "availsim": Experiment(tuple(AVAILSIM), 10_000, majority_ms, _evaluate_availsim),
    # Split vote rates, compared with the closed form (dissertation 9.1)
    "split-votes": _from_parts(SPLIT_VOTES, 2000, experiment_result.DISTRIBUTION, SPLIT_VOTE_LABELS),
    # A new server catching up in rounds (dissertation chapter 4)
    "catch-up": _from_parts(catch_up.SERIES, catch_up.TRIALS, catch_up.CHART, catch_up.LABELS),
    # Leader latency and throughput (LogCabin, dissertation chapter 10)
    "throughput": _from_parts(throughput.SERIES, throughput.TRIALS, throughput.CHART, throughput.LABELS),
}
