"""`raftsim show`: draws a scenario as a timeline of servers and steps."""

import shutil
from pathlib import Path
from textwrap import fill
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.base.manual import guide_to
from raftsim.base.quoting import escaped
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, number_option
from raftsim.cli.printing import run_output, terminal, text_timeline
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import Style, styled
from raftsim.scenario import verdicts
from raftsim.scenario.library import shell_quote
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.run_options import MAX_SEED
from raftsim.scenario.runner import run_simulated

_WIDTH: Final = (60, 120)


@command(
    "show",
    ("Show a scenario's timeline", "raftsim show leader-crash"),
    ("Use a different seed", "raftsim show bridge -seed=7"),
    usage_code=BAD_INPUT,
)
@click.argument("scenario", shell_complete=scenario_completion.scenarios)
@number_option("seed", 0, MAX_SEED, default=1, help="The seed of the run to show.")
def show(*, scenario: str, seed: int) -> int:
    """Show a scenario as a timeline of server roles and steps.

    raftsim runs the scenario in virtual time to produce the timeline. The exit code is the same as for 'raftsim run'.
    """
    (loaded,) = load_all([scenario], live=False)
    columns = max(_WIDTH[0], min(shutil.get_terminal_size().columns, _WIDTH[1]))
    timeline = text_timeline.TextTimeline(loaded)
    report = run_simulated(loaded, seed, lambda _: None, (), timeline.look)
    terminal.show(f"{styled(loaded.name, Style.BOLD)}  ({escaped(loaded.file)}, seed {seed})")
    if loaded.about:
        print("\n" + fill(loaded.about, columns, break_long_words=False, break_on_hyphens=False))
    if loaded.paper:
        print(fill(loaded.paper, columns, break_long_words=False, break_on_hyphens=False))
    print("\n" + "\n".join(timeline.lines(columns)) + f"\n\n{text_timeline.legend()}\n")
    print("\n".join(run_output.verdict_lines(report, f"raftsim run {shell_quote(loaded.file)} -seed={seed}")))
    if topic := guide_to(Path(loaded.file).stem):
        print(suggestion("Read more", f"raftsim guide {topic}"))
    return verdicts.EXIT_CODES[report.verdict]
