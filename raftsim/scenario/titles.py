"""Scenario titles, and the stored summaries that let `raftsim list` skip parsing the bundled scenarios."""

from __future__ import annotations

from hashlib import file_digest
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftsim.scenario.load_by_name import load_one

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario
# Has the results of `described` for the bundled scenarios, by `checksum`. To read them all takes more than a second.
TITLES: Final = "titles.json"


def title(scenario: Scenario) -> str:
    """The first sentence of the description, without its full stop."""
    return scenario.about.partition(". ")[0].removesuffix(".")


def checksum(path: Path) -> str:
    """Identifies the content of a file; "" if it cannot be read."""
    try:
        with path.open("rb") as file:
            return file_digest(file, "sha256").hexdigest()[:16]
    except OSError:
        return ""


def described(name: str) -> dict[str, Any]:
    """Read a scenario. Returns its title, its section of the paper, and whether it runs on real servers."""
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.language.simulated_only import only_simulated

    try:
        scenario = load_one(name)
    except BadScenario as bad:
        return {"title": f"(bad: {bad.lines()[0]})", "paper": "", "live": False}
    return {"title": title(scenario), "paper": scenario.paper, "live": not only_simulated(scenario)}
