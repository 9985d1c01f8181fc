"""Scenario titles, and the cached summaries that let `raftsim list` skip parsing the bundled scenarios."""

from hashlib import file_digest
from pathlib import Path
from typing import Any, Final

from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.load_by_name import load_one
from raftsim.scenario.model.scenario_model import Scenario

# Caches the results of `summarize` for the bundled scenarios, keyed by `checksum`. Parsing them all would take more
# than a second.
TITLES: Final = "titles.json"


def title(scenario: Scenario) -> str:
    """Return the first sentence of the description, without the final period."""
    return scenario.about.partition(". ")[0].removesuffix(".")


def checksum(path: Path) -> str:
    """Return a short hash of a file's contents, or "" if it can't be read."""
    try:
        with path.open("rb") as file:
            return file_digest(file, "sha256").hexdigest()[:16]
    except OSError:
        return ""


def summarize(name: str) -> dict[str, Any]:
    """Load a scenario, and return its title, its section of the paper, and whether it can run on live servers."""
    try:
        scenario = load_one(name, imports_machine=False)
    except BadScenario as error:
        return {"title": f"(invalid: {error.lines()[0]})", "paper": "", "live": False}
    return {"title": title(scenario), "paper": scenario.paper, "live": not only_simulated(scenario)}
