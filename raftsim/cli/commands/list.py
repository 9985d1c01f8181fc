"""`raftsim list`: lists the available scenarios."""

from __future__ import annotations

import json
from itertools import chain

from raftsim.base.data_files import bundled_directory
from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.fitted_table import described_list
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, styled
from raftsim.scenario.titles import TITLES, checksum, summarize


@command(
    "list",
    ("List the available scenarios", "raftsim list"),
    ("List them in a script", "raftsim list -json"),
    usage_code=BAD_INPUT,
)
@option("json", dest="as_json", help="Output a JSON list with one object per scenario.")
def list_(*, as_json: bool) -> None:
    """List the scenarios that you can run by name.

    Scenarios in ./scenarios come first, followed by the bundled scenarios and their groups. To run any other file, pass
    its path to 'raftsim run'.
    """
    from raftsim.scenario.library import DIRECTORY, groups, is_user_scenario, names

    stored = json.loads((bundled_directory(DIRECTORY) / TITLES).read_bytes())
    grouped = groups()
    scenarios = [
        {
            "name": name,
            "file": str(path),
            "own": is_user_scenario(path),
            **(stored.get(checksum(path)) or summarize(name)),
        }
        for name, path in chain(names().items(), *(group.items() for group in grouped.values()))
    ]
    if as_json:
        show_json(scenarios)
        return
    local = [row for row in scenarios if row["own"]]
    bundled = [row for row in scenarios if not row["own"]]
    sections = [
        ("In ./scenarios", local),
        ("Bundled with raftsim", [row for row in bundled if "/" not in str(row["name"])]),
    ]
    for group, members in grouped.items():
        sections.append((f"Group '{group}'", [row for row in bundled if row["name"] in members]))
    for heading, rows in sections:
        if rows:
            print(styled(f"{heading}:", Style.BOLD))
            print(described_list([(row["name"], "live" if row["live"] else "", row["title"]) for row in rows]))
            print()
    print(suggestion("To run a scenario that's marked 'live' on real processes", "raftsim run NAME -live"))
    print(suggestion("To see a scenario's timeline", "raftsim show NAME"))
