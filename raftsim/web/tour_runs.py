"""The runs that the guided tour, the decision exercises, and the bundled lectures can request."""

from pathlib import Path
from typing import Final

from raftsim.scenario.library import groups

LECTURES: Final = "lectures"  # the name of a scenario group
TOUR: Final = Path(__file__).parent / "tour"  # scenarios that only the web UI uses
WRONG_DECISION_RUNS: Final = (
    "decide-vote/any-log-gets-the-vote",
    "decide-append/any-append-cuts",
    "decide-commit/commit-prior-term",
)
LOADING_RUN: Final = "leader-crash"  # plays while the browser loads the simulator


def run_names() -> list[str]:
    """Return the names of all runs that the web UI can request."""
    return sorted(
        {LOADING_RUN, *WRONG_DECISION_RUNS, *(path.stem for path in TOUR.glob("*.yaml")), *groups()[LECTURES]}
    )


def scenario_and_mutant(name: str) -> tuple[str, str]:
    """Split a run's name into its scenario and its mutant. The mutant is empty if the run has none."""
    if "/" not in name.removeprefix(f"{LECTURES}/"):
        return name, ""
    scenario, _, mutant = name.rpartition("/")
    return scenario, mutant
