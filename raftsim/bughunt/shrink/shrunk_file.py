"""The result of shrinking: a scenario or plan file with a header comment that describes the failing run."""

from dataclasses import dataclass
from textwrap import wrap
from typing import Any, Final

from raftsim.agent.import_state_machine import relative_to
from raftsim.bughunt.plans.plan_file import plan_text
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.shrink.shrinker import Shrinker
from raftsim.bughunt.sweep import seed_result
from raftsim.bughunt.sweep.subjects import Swarm
from raftsim.check.violation import violation_message
from raftsim.scenario.language.read_scenario import scenario_directory
from raftsim.scenario.language.yaml_output import write
from raftsim.scenario.library import shell_quote
from raftsim.scenario.run_options import mutant_flag

SEEDS: Final = 20  # how many seeds the result is tested with
OUTPUT_LINES: Final = 24  # the maximum number of output lines in the header comment
_WIDTH: Final = 118


@dataclass(frozen=True, slots=True)
class Result:
    """A shrunk scenario or plan. `text` is the content of the file.

    `failing` is how many of the first SEEDS seeds fail the same way, or None if that wasn't measured.
    """

    file: str
    text: str
    failed_check: str
    reason: str
    seed: int
    original_steps: int
    steps: int
    failing: int | None
    mutant: str  # empty if there's no mutant

    @property
    def replay(self) -> str:
        return _replay(self.file, self.seed, self.mutant)

    def plain(self) -> dict[str, Any]:
        """Return the result as JSON data for `-json`."""
        return {
            "schema": "raftsim.shrink/1",
            "file": self.file,
            "failed_check": self.failed_check,
            "reason": self.reason,
            "seed": self.seed,
            "mutant": self.mutant,
            "steps": self.steps,
            "seeds": SEEDS,
            "seeds_failing": self.failing,
            "scenario": self.text,
        }


def result_of(shrinker: Shrinker, file: str, failing: int | None) -> Result:
    """Return the smallest failure that was found, formatted to be saved as `file`."""
    best, mutant = shrinker.best, shrinker.mutant
    result, document = best.result, best.document
    output = result.output
    if len(output) > OUTPUT_LINES:
        output = (*output[: OUTPUT_LINES // 2], f"{'…':>9}", *output[-OUTPUT_LINES // 2 + 1 :])
    detail = result.reason.removeprefix(violation_message(result.failed_check, ""))  # avoid repeating the check's name
    comment = [
        *_heading(result.failed_check, detail, mutant),
        *output,
        "",
        *_footer(file, result.seed, mutant, failing),
    ]
    if "machine" in document:  # make the path relative to the output file instead of the working directory
        document = {**document, "machine": relative_to(scenario_directory(file), document["machine"])}
    text = write(document, comment)
    return Result(
        file=file,
        text=text,
        failed_check=result.failed_check,
        reason=result.reason,
        seed=result.seed,
        original_steps=len(shrinker.start["steps"]),
        steps=len(document["steps"]),
        failing=failing,
        mutant=mutant,
    )


def plan_result(
    swarm: Swarm, plan: RunPlan, failure: seed_result.Result, file: str, *, original_steps: int, failing: int | None
) -> Result:
    """Return a shrunk plan, formatted to be saved as `file`."""
    mutant = swarm.mutant
    comment = [*_heading(failure.failed_check, failure.text, mutant), *_footer(file, plan.seed, mutant, failing)]
    return Result(
        file=file,
        text=plan_text(plan, file, swarm.machine, comment),
        failed_check=failure.failed_check,
        reason=violation_message(failure.failed_check, failure.text),
        seed=plan.seed,
        original_steps=original_steps,
        steps=len(plan.steps),
        failing=failing,
        mutant=mutant,
    )


def _heading(failed_check: str, detail: str, mutant: str) -> list[str]:
    with_mutant = f" with the mutant {mutant}" if mutant else ""
    separator = " " if detail.startswith("at ") else ": "
    return [*wrap(f"Fails the {failed_check!r} check{with_mutant}{separator}{detail}", _WIDTH), ""]


def _footer(file: str, seed: int, mutant: str, failing: int | None) -> list[str]:
    replay = f"Replay: {_replay(file, seed, mutant)}"
    if failing is None:
        return [replay]
    return [f"{failing} of {SEEDS} seeds fail the same way (tested seeds 0 to {SEEDS - 1}).", replay]


def _replay(file: str, seed: int, mutant: str) -> str:
    return f"raftsim run {shell_quote(file)} -seed={seed}{mutant_flag(mutant)}"
