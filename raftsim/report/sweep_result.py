"""The result of a sweep, as `raftsim sweep -json` prints it and its HTML report shows it."""

from typing import Final, TypedDict

NO_LEADER: Final = "no_leader"
WRITE_STALL: Final = "write_stall"
COMMIT_LATENCY: Final = "commit_latency"
FIGURES: Final = (NO_LEADER, WRITE_STALL, COMMIT_LATENCY)
FAILURES: Final = "failures"  # the runs that didn't pass, which are compared like a figure
P99_SEEDS: Final = 100  # with fewer seeds, the 99th percentile would only repeat the worst case


class SweepFailure(TypedDict):
    """The seeds that ended with one signature. `text` and `replay` come from the lowest seed."""

    signature: str
    verdict: str
    failed_check: str
    text: str
    count: int
    first_seed: int
    replay: str


class EventCoverage(TypedDict):
    """The number of seeds that triggered a rare event, and the lowest such seed."""

    seeds: int
    first_seed: int


class Bin(TypedDict):
    """The number of seeds with a value of at least `from_s` and less than `to_s`, or with 0 if both are 0."""

    from_s: float
    to_s: float
    seeds: int


class Interval(TypedDict):
    """A 95% confidence interval. `to_s` is None if too few runs finished to give an upper limit."""

    from_s: float
    to_s: float | None


class FigureDistribution(TypedDict):
    """A figure across the seeds that have it. docs/reference/failover-figures.md describes the keys."""

    measured: int
    unmeasured: int
    not_passed: int
    median_s: float
    median_interval: Interval
    p99_s: float | None
    p99_interval: Interval | None
    worst_s: float
    lower_bounds: list[str]
    worst_seed: int
    replay: str
    ongoing: int
    ongoing_replay: str | None
    runs: int
    unfinished: int
    unfinished_replay: str | None
    histogram: list[Bin]
    percentiles_s: list[float | None]


class Row(TypedDict):
    """The runs with one combination of values."""

    values: list[str]  # one for each of the breakdown's keys
    seeds: int
    not_passed: int
    figures: dict[str, FigureDistribution | None]


class Difference(TypedDict):
    """A test of whether two rows differ in a figure. `better` is None if they can't be told apart."""

    figure: str
    rows: list[int]  # two indexes
    p_value: float
    better: int | None


class Breakdown(TypedDict):
    """A comparison of the runs by the values of `keys`. It's `paired` if every row ran the same seeds."""

    keys: list[str]
    paired: bool
    rows: list[Row]
    differences: list[Difference]
    caveat: str


class SweepResult(TypedDict):
    schema: str
    subject: str
    seeds: list[int]  # the first and the last
    done: int
    passed: int
    failed: int
    vacuous: int
    blocked: int
    blocked_seeds: list[int]
    failures: list[SweepFailure]  # worst first
    figures: dict[str, FigureDistribution | None]
    caveat: str  # why the figures may not mean what the user thinks, or ""
    set: list[str]  # the values of -set
    vary: list[Breakdown]  # one for each name in the scenario's `vary`
    seen: dict[str, EventCoverage]
    never_seen: list[str]
    missed: list[str]  # the events in `never_seen` that the subject could have caused
    events: int
    virtual_s: float
    work_s: float
    wall_s: float


class ComparisonResult(TypedDict):
    """The result of a sweep with several values in -set. Each of `designs` is the sweep of one row of `comparison`."""

    schema: str
    subject: str
    seeds: list[int]
    comparison: Breakdown
    designs: list[SweepResult]
    wall_s: float
