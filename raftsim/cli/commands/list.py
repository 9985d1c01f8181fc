"""`raftsim list`: lists the available scenarios."""

import json
from itertools import chain
from shlex import quote
from typing import Any

from raftsim.base.data_files import bundled_directory
from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.scenario_arguments import product_option
from raftsim.cli.printing.fitted_table import described_list
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, styled
from raftsim.scenario.library import DIRECTORY, groups, is_user_scenario, names
from raftsim.scenario.live.on_product import product_of
from raftsim.scenario.load_by_name import skip_reasons
from raftsim.scenario.titles import TITLES, checksum, summarize


@command(
    "list",
    ("List the available scenarios", "raftsim list"),
    ("See which of them can run on real etcd servers", "raftsim list -on=etcd"),
    ("List them in a script", "raftsim list -json"),
    usage_code=BAD_INPUT,
)
@option("json", dest="as_json", help="Output a JSON list with one object per scenario.")
@product_option("Show which scenarios can run on")
def list_(*, as_json: bool, on: str) -> None:
    """List the scenarios that you can run by name.

    Scenarios in ./scenarios come first, followed by the bundled scenarios and their groups. To run any other file, pass
    its path to 'raftsim run'.

    Listing a file runs none of its code, so only 'raftsim check' finds an error in its 'machine'.
    """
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
    if on:
        reasons = skip_reasons([row["name"] for row in scenarios], on)
        for row in scenarios:
            # An invalid file has no reason, but its title has the error.
            row["skipped"] = reasons.get(row["name"], "" if row["live"] else row["title"])
    if as_json:
        show_json(scenarios)
        return
    if on:
        _list_for_product(scenarios, on)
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


def _list_for_product(scenarios: list[dict[str, Any]], on: str) -> None:
    runnable = [(row["name"], row["title"]) for row in scenarios if not row["skipped"]]
    skipped = [(row["name"], row["skipped"]) for row in scenarios if row["skipped"]]
    for heading, rows in (f"Can run on {product_of(on).name}", runnable), ("Skipped", skipped):
        print(styled(f"{heading} ({len(rows)} of {len(scenarios)}):", Style.BOLD))
        print(described_list(rows))
        print()
    print(suggestion("To run one", f"raftsim run NAME -live -on={quote(on)}"))
