"""`raftsim check`: checks scenario files for errors."""

from __future__ import annotations

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.printing.results import INDENT
from raftsim.cli.printing.terminal import Style, show, styled
from raftsim.scenario.load_by_name import bad_input, load_one


@command("check", ("Check that a file is a valid scenario", "raftsim check my.yaml"), usage_code=BAD_INPUT)
@click.argument("file", nargs=-1, required=True, shell_complete=shell_completion.scenarios)
def check(*, file: tuple[str, ...]) -> None:
    """Check scenario files for errors without running them.

    Each error is reported with its line and column.

    The exit code is 0 if every file is valid and 2 otherwise.
    """
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.language.simulated_only import only_simulated

    problems = []
    for name in file:
        try:
            scenario = load_one(name)
        except BadScenario as error:
            problems += error.lines()
            continue
        keys = only_simulated(scenario)
        modes = f"runs only in virtual time (uses {', '.join(keys)})" if keys else "runs in virtual time or with -live"
        count = len(scenario.steps)
        noun = "step" if count == 1 else "steps"
        contents = f"{count} {noun}" if scenario.program is None else "Python program"
        show(f"{scenario.file}: {styled('ok', Style.GOOD)}, {contents}, {modes}", hanging=INDENT)
    if problems:
        raise bad_input(problems, "see 'raftsim guide scenario-language' for the syntax")
