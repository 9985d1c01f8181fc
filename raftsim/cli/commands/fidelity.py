"""`raftsim fidelity`: compares scenarios in virtual time with the same ones on real processes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.go_style_options import BAD_INPUT, command, failing, number_option, option
from raftsim.cli.printing.tables import Progress, columnize, show_json
from raftsim.cli.runs.scenario_arguments import load_all

if TYPE_CHECKING:
    from raftsim.scenario.fidelity import Comparison

ALIKE: Final = 1.5  # ratio of medians
INCONCLUSIVE: Final = 3
FIGURES: Final = {"outage_s": "Outage", "elections": "Elections", "messages": "Messages per answer"}


@command(
    "fidelity",
    ("See how true to life a simulated failover is", "raftsim fidelity leader-crash"),
    ("Compare several scenarios quickly", "raftsim fidelity leader-crash leader-isolated -runs=3"),
    usage_code=BAD_INPUT,
)
@click.argument("file", nargs=-1, required=True, shell_complete=shell_completion.scenarios)
@number_option("runs", 1, 1000, default=30, help="In each world.")
@number_option("seed", 0, 1 << 32, default=1, help="Of the first run.")
@option("slack", value="X", type=click.FloatRange(1, 100), default=3.0, help="As for 'run -live'. Default: 3.")
@option("json", dest="as_json", help="Output the figures of every run as JSON.")
def fidelity(*, file: tuple[str, ...], runs: int, seed: int, slack: float, as_json: bool) -> int:
    """Run scenarios in virtual time and on real processes, and compare the outages for clients.

    Both get the same network, disks and clients. The command compares the medians of the longest time without a
    response, of the number of elections, and of the Raft messages for each response. Real processes add the delays of
    the machine, so use an idle one.

    The exit code is 0 when no outage differs by more than a factor of 1.5, 1 when one does, 2 for a bad file or option,
    3 when no run passed.
    """
    from raftsim.scenario.fidelity import NotCompared, compare

    comparisons = []
    with Progress() as progress:
        for scenario in load_all(file, live=True):
            with failing(NotCompared, code=INCONCLUSIVE):
                comparisons.append(compare(scenario, range(seed, seed + runs), slack, progress.show))
    if as_json:
        show_json([_plain(one) for one in comparisons])
    else:
        print(columnize([("Scenario", "Runs", *_headings()), *map(_row, comparisons)]))
    return int(any(one.ratio("outage_s") > ALIKE for one in comparisons))


def _headings() -> list[str]:
    return [heading for title in FIGURES.values() for heading in (title, "live", "ratio")]


def _row(comparison: Comparison) -> tuple[str, ...]:
    cells = [comparison.name, f"{len(comparison.simulated)}+{len(comparison.live)}"]
    for figure in FIGURES:
        simulated, live = comparison.medians(figure)
        shown = (f"{value * 1000:.0f} ms" if figure == "outage_s" else f"{value:.3g}" for value in (simulated, live))
        cells += [*shown, f"{comparison.ratio(figure):.2f}"]
    return tuple(cells)


def _plain(comparison: Comparison) -> dict[str, Any]:
    runs = {"simulated": comparison.simulated, "live": comparison.live}
    return {
        "name": comparison.name,
        **{world: [{key: getattr(one, key) for key in FIGURES} for one in figures] for world, figures in runs.items()},
        "ratios": {figure: comparison.ratio(figure) for figure in FIGURES},
        "failures": list(comparison.failures),
    }
