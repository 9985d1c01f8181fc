"""Options that apply to every run in a command, such as the seed, and the command line that replays a run."""

import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from math import inf
from random import SystemRandom
from typing import Final

from raftsim.scenario.library import shell_quote
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.basic_actions import Caption
from raftsim.scenario.steps.run_report import Report

MAX_SEED: Final = (1 << 63) - 1
LECTURE_SEED: Final = 5  # This seed gives the servers in the bundled lectures visibly different election timeouts.


def is_lecture(scenario: Scenario) -> bool:
    return any(isinstance(step.action, Caption) for step in scenario.steps)


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The options that apply to every run in a command.

    If `seed` is None, each run gets a new random seed, except that a lecture's report always uses the same one. `flags`
    holds the options to include in the replay command.
    """

    seed: int | None = None
    live: bool = False
    slack: float = 1.0
    until_s: float = inf
    until_timeouts: float = inf  # the same limit, as a multiple of each run's minimum election timeout
    mutant: str = ""
    trace: str | None = None
    report: str | None = None
    flags: str = ""
    digested: bool = True  # False if the digest isn't shown, in which case it's only computed for traces

    def draw_seed(self, scenario: Scenario) -> int:
        if self.seed is not None:
            return self.seed
        return LECTURE_SEED if self.report and is_lecture(scenario) else SystemRandom().randrange(1 << 32)

    def replay(self, report: Report) -> str:
        """Return the command line that reproduces a run."""
        return f"raftsim run {shell_quote(report.file)} -seed={report.seed}{self.flags}"


def mutant_flag(id: str) -> str:
    """Return the command-line flag that injects the mutant, or "" if `id` is empty."""
    return f" -mutant={id}" if id else ""


def override_flags(machine: str, settings: Iterable[str] = ()) -> str:
    """Return the command-line flags that select a custom state machine and apply `settings`, each after a space."""
    flags = [f" -machine={shlex.quote(machine)}"] if machine else []
    return "".join([*flags, *(f" -set={shlex.quote(setting)}" for setting in settings)])
