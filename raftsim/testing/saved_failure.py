"""Shrinks a property test's saved scenario further, if Hypothesis has left it long.

Hypothesis keeps one seed, so it can't delete a step that only sets the timing. `raftsim shrink` also tries other seeds.
"""

import json
import shlex
import subprocess
from pathlib import Path
from typing import Final

from raftsim.base.derived_files import FileKind
from raftsim.base.system import RUN_MODULE
from raftsim.scenario.language.read_scenario import MACHINE_KEYS
from raftsim.scenario.language.yaml_output import read, write
from raftsim.scenario.run_options import mutant_flag

MAX_UNSHRUNK_STEPS: Final = 10  # A short scenario is left alone, because it matches the steps that Hypothesis prints.
SHRINK_RUNS: Final = 500
SHRINK_TIMEOUT_S: Final = 120
# A scenario that a user saved with `save_scenario` has the placeholder instead of its path.
SAVED_FAILURE: Final = FileKind("saved failure", rb"# To replay: raftsim run (?!FILE )")


def replay_hint(path: Path, seed: int, mutant: str) -> str:
    return f"To replay: raftsim run {shlex.quote(str(path))} -seed={seed}{mutant_flag(mutant)}"


def violated_invariant(error: BaseException | None) -> str:
    """Return the invariant whose violation raised an exception, or an empty string.

    A test's own condition isn't worth shrinking, because it can also fail without the steps that made it valid.
    """
    # A mutant has its own copy of InvariantBroken, so isinstance wouldn't recognize it.
    return getattr(getattr(error, "violation", None), "invariant", "")


def shrink_in_place(path: Path, seed: int, mutant: str, invariant: str) -> int | None:
    """Replace a long scenario with a shorter one that violates the same invariant, and return the new seed.

    Returns None and leaves the file alone if there's no such scenario.
    """
    original = read(path.read_text(encoding="utf-8"))
    if len(original["steps"]) <= MAX_UNSHRUNK_STEPS:
        return None
    # In another process, the runs can't disturb the test, and the result is known to fail without the test's code.
    flags = [f"-seed={seed}", *mutant_flag(mutant).split(), f"-budget={SHRINK_RUNS}", "-json"]
    command = [*RUN_MODULE, "raftsim", "shrink", *flags, str(path.absolute())]
    try:
        process = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, timeout=SHRINK_TIMEOUT_S, check=True
        )
        result = json.loads(process.stdout.strip().rpartition(b"\n")[2])  # A state machine may print something first.
    except subprocess.SubprocessError, OSError, ValueError:
        return None
    if result["failed_check"] != invariant or result["steps"] >= len(original["steps"]):
        return None
    shrunk = read(result["scenario"])
    # The result's paths are relative to the working directory, but this file's must be relative to itself.
    shrunk |= {key: original[key] for key in ("name", *MACHINE_KEYS) if key in shrunk}
    new_seed: int = result["seed"]
    path.write_text(write(shrunk, [replay_hint(path, new_seed, mutant)]), encoding="utf-8")
    return new_seed
