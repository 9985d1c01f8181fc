"""The result of a sweep, as `raftsim sweep -json` prints it and its HTML report shows it."""

from __future__ import annotations

from typing import TypedDict


class SweepFailure(TypedDict):
    """The seeds that ended with one signature. `text` and `replay` come from the lowest seed."""

    signature: str
    verdict: str
    failed_check: str
    judge: str  # an alias of `failed_check`
    text: str
    count: int
    first_seed: int
    replay: str


class EventCoverage(TypedDict):
    """The number of seeds that triggered a rare event, and the lowest such seed."""

    seeds: int
    first_seed: int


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
    seen: dict[str, EventCoverage]
    never_seen: list[str]
    missed: list[str]  # the events in `never_seen` that the subject could have caused
    events: int
    virtual_s: float
    work_s: float
    wall_s: float
