"""Shrinks a property test's saved scenario further, if Hypothesis has left it long.

Hypothesis keeps one seed, so it can't delete a step that only sets the timing. `raftsim shrink` also tries other seeds.
"""

from __future__ import annotations

import json
import shlex
import subprocess
from pathlib import Path
from typing import Final

from raftsim.base.system import PYTHON
from raftsim.scenario.language.read_scenario import MACHINE_KEYS
from raftsim.scenario.language.yaml_output import read, write
from raftsim.scenario.run_options import mutant_flag

MAX_UNSHRUNK_STEPS: Final = 10  # A short scenario is left alone, because it matches the steps that Hypothesis prints.
SHRINK_RUNS: Final = 500
SHRINK_TIMEOUT_S: Final = 300


def replay_hint(path: Path, seed: int, mutant: str) -> str:
    return f"To replay: raftsim run {shlex.quote(str(path))} -seed={seed}{mutant_flag(mutant)}"


def failed_check_of(error: BaseException | None) -> str:
    """Return the name of the check that raised an exception, or an empty string if the test's own code raised it."""
    # A mutant has its own copies of InvariantBroken and Ended, so isinstance wouldn't recognize them.
    return getattr(getattr(error, "violation", None), "invariant", "") or getattr(error, "failed_check", "")


def shrink_in_place(path: Path, seed: int, mutant: str, failed_check: str) -> int | None:
    """Replace a long scenario with a shorter one that fails the same check, and return the new seed.

    Returns None and leaves the file alone if there's no such scenario.
    """
    original = read(path.read_text(encoding="utf-8"))
    if len(original["steps"]) <= MAX_UNSHRUNK_STEPS:
        return None
    # In another process, the runs can't disturb the test, and the result is known to fail without the test's code.
    flags = [f"-seed={seed}", *mutant_flag(mutant).split(), f"-budget={SHRINK_RUNS}", "-json"]
    command = [*PYTHON, "-m", "raftsim", "shrink", *flags, str(path.absolute())]
    try:
        process = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, timeout=SHRINK_TIMEOUT_S, check=True
        )
        result = json.loads(process.stdout.strip().rpartition(b"\n")[2])  # A state machine may print something first.
    except (subprocess.SubprocessError, OSError, ValueError):
        return None
    if result["failed_check"] != failed_check or result["steps"] >= len(original["steps"]):
        return None
    shrunk = read(result["scenario"])
    # The result's paths are relative to the working directory, but this file's must be relative to itself.
    shrunk |= {key: original[key] for key in ("name", *MACHINE_KEYS) if key in shrunk}
    new_seed: int = result["seed"]
    path.write_text(write(shrunk, [replay_hint(path, new_seed, mutant)]), encoding="utf-8")
    return new_seed
