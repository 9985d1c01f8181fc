"""`raftsim list`: lists the scenarios."""

from __future__ import annotations

import json
from hashlib import file_digest
from itertools import chain
from pathlib import Path
from typing import Any, Final

from raftsim.base.data_files import shipped
from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing import run_output
from raftsim.cli.printing.tables import columnize, show_json
from raftsim.cli.runs.scenario_arguments import load_one

# Has the results of `described` for the bundled scenarios, by `checksum`. To read them all takes more than a second.
TITLES: Final = "titles.json"


@command(
    "list",
    ("See what there is", "raftsim list"),
    ("The same for a program", "raftsim list -json"),
    usage_code=BAD_INPUT,
)
@option("json", dest="as_json", help="Output a JSON list, one object for each scenario.")
def list_(*, as_json: bool) -> None:
    """List the scenarios that you can run by name, with their descriptions.

    First those in ./scenarios, then those that come with raftsim, and their groups. Any other file can be run by its
    path.
    """
    from raftsim.scenario.library import FOLDER, groups, is_own, names

    stored = json.loads((shipped(FOLDER) / TITLES).read_bytes())
    grouped = groups()
    listed = [
        {"name": name, "file": str(path), "own": is_own(path), **(stored.get(checksum(path)) or described(name))}
        for name, path in chain(names().items(), *(group.items() for group in grouped.values()))
    ]
    if as_json:
        show_json(listed)
        return
    own = [row for row in listed if row["own"]]
    rest = [row for row in listed if not row["own"]]
    sections = [("In ./scenarios", own), ("Come with raftsim", [row for row in rest if "/" not in str(row["name"])])]
    for group, members in grouped.items():
        sections.append((f"The group '{group}'", [row for row in rest if row["name"] in members]))
    for heading, rows in sections:
        if rows:
            print(f"{heading}:")
            lines = columnize([(str(row["name"]), "live" * bool(row["live"]), str(row["title"])) for row in rows])
            print("\n".join(f"  {line}".rstrip() for line in lines.split("\n")))
            print()
    print("'live': runs on real processes too, with 'raftsim run NAME -live'. 'raftsim show NAME' draws one.")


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
    return {"title": run_output.title(scenario), "paper": scenario.paper, "live": not only_simulated(scenario)}
