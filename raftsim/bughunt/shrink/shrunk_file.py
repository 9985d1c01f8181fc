"""The result of shrinking: a scenario file with a header comment that describes the failing run."""

from __future__ import annotations

from dataclasses import dataclass
from textwrap import wrap
from typing import Any, Final

from raftsim.agent.import_state_machine import relative_to
from raftsim.bughunt.mutants.mutant import flag
from raftsim.bughunt.shrink.shrinker import Shrinker
from raftsim.check.violation import violation_message
from raftsim.scenario.language.read_scenario import scenario_directory
from raftsim.scenario.language.yaml_output import write
from raftsim.scenario.library import shell_quote

SEEDS: Final = 20  # how many seeds the result is tested with
OUTPUT_LINES: Final = 24  # the maximum number of output lines in the header comment
_WIDTH: Final = 118


@dataclass(frozen=True, slots=True)
class Result:
    """A shrunk scenario. `text` is the content of the file.

    `failing` is how many of the first SEEDS seeds fail the same way, or None if that wasn't measured.
    """

    file: str
    text: str
    failed_check: str
    reason: str
    seed: int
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
            "judge": self.failed_check,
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
    with_mutant = f" with the mutant {mutant}" if mutant else ""
    if len(output) > OUTPUT_LINES:
        output = (*output[: OUTPUT_LINES // 2], f"{'…':>9}", *output[-OUTPUT_LINES // 2 + 1 :])
    detail = result.reason.removeprefix(violation_message(result.failed_check, ""))  # avoid repeating the check's name
    separator = " " if detail.startswith("at ") else ": "
    comment = [
        *wrap(f"Fails the {result.failed_check!r} check{with_mutant}{separator}{detail}", _WIDTH),
        "",
        *output,
        "",
    ]
    if failing is not None:
        comment.append(f"{failing} of {SEEDS} seeds fail the same way (tested seeds 0 to {SEEDS - 1}).")
    comment.append(f"Replay: {_replay(file, result.seed, mutant)}")
    if "machine" in document:  # make the path relative to the output file instead of the working directory
        document = {**document, "machine": relative_to(scenario_directory(file), document["machine"])}
    text = write(document, comment)
    return Result(
        file=file,
        text=text,
        failed_check=result.failed_check,
        reason=result.reason,
        seed=result.seed,
        steps=len(document["steps"]),
        failing=failing,
        mutant=mutant,
    )


def _replay(file: str, seed: int, mutant: str) -> str:
    return f"raftsim run {shell_quote(file)} -seed={seed}{flag(mutant)}"
