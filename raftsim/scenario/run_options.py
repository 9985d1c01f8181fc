"""The options that all runs of one command share, such as the seed, and the command that replays a run."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from secrets import randbelow
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.steps.run_report import Report


MAX_SEED: Final = (1 << 63) - 1
LECTURE_SEED: Final = 5  # a class can tell the timers of the bundled lectures apart


def is_lecture(scenario: Scenario) -> bool:
    from raftsim.scenario.steps.basic_actions import Caption

    return any(isinstance(step.action, Caption) for step in scenario.steps)


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The options that all runs of one command share.

    `seed`: None draws a new one for each run, but the page of a lecture is always the same.
    `flags` are the options that a replay line repeats.
    """

    seed: int | None = None
    live: bool = False
    slack: float = 1.0
    until_s: float = inf
    mutant: str = ""
    trace: str | None = None
    report: str | None = None
    flags: str = ""
    digested: bool = True  # False: the digest is not shown, so only a trace computes it

    def draw_seed(self, scenario: Scenario) -> int:
        if self.seed is not None:
            return self.seed
        return LECTURE_SEED if self.report and is_lecture(scenario) else randbelow(1 << 32)

    def replay(self, report: Report) -> str:
        """The command line that repeats a run."""
        from raftsim.scenario.library import shell_word

        return f"raftsim run {shell_word(report.file)} -seed={report.seed}{self.flags}"
