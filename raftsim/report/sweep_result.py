"""The result of a sweep, as `raftsim sweep -json` prints it and its HTML report shows it."""

from typing import Final, TypedDict

NO_LEADER: Final = "no_leader"
WRITE_STALL: Final = "write_stall"
FIGURES: Final = (NO_LEADER, WRITE_STALL)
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


class FigureDistribution(TypedDict):
    """A figure across the seeds that have it. docs/how-to/sweep-and-shrink.md describes the keys."""

    measured: int
    unmeasured: int
    not_passed: int
    median_s: float
    p99_s: float | None
    worst_s: float
    lower_bounds: list[str]
    worst_seed: int
    replay: str
    ongoing: int
    ongoing_replay: str | None
    histogram: list[Bin]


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
    seen: dict[str, EventCoverage]
    never_seen: list[str]
    missed: list[str]  # the events in `never_seen` that the subject could have caused
    events: int
    virtual_s: float
    work_s: float
    wall_s: float
