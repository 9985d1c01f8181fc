"""The runs that the guided tour, its decisions, and the bundled lectures can request."""

from __future__ import annotations

from pathlib import Path
from typing import Final

LECTURES: Final = "lectures"  # a group of scenarios
TOUR: Final = Path(__file__).parent / "tour"  # scenarios that only the page plays
WRONG: Final = ("decide-vote/any-log-gets-the-vote", "decide-append/any-append-cuts", "decide-commit/commit-prior-term")
EARLIER: Final = (  # runs of the tour of 0.2.0, to which links may lead
    "delayed-append",
    "delayed-append/any-append-cuts",
    "figure-8",
    "figure-8/commit-prior-term",
    "leader-isolated",
    "lectures/figure-8/any-log-gets-the-vote",
    "lectures/figure-8/commit-prior-term",
    "remove-dead-peer",
    "split-vote",
)
MEANWHILE: Final = "leader-crash"  # plays while a browser loads its cluster


def run_names() -> list[str]:
    """The names of all runs that the page can ask for."""
    from raftsim.scenario.library import groups

    return sorted({MEANWHILE, *WRONG, *EARLIER, *(path.stem for path in TOUR.glob("*.yaml")), *groups()[LECTURES]})


def scenario_and_mutant(name: str) -> tuple[str, str]:
    """Split a run's name into its scenario and its mutant. The mutant is empty if the run has none."""
    if "/" not in name.removeprefix(f"{LECTURES}/"):
        return name, ""
    scenario, _, mutant = name.rpartition("/")
    return scenario, mutant
