"""Provide the directory for a sweep's findings."""

import re
import shutil
from pathlib import Path
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.local_cluster.state_dir import state_dir, unwritable

MAX_SWEEPS: Final = 20  # number of recent sweeps whose findings are kept in the state directory
_NAME_LENGTH: Final = 60


def findings_directory(chosen: str, name: str, seeds: range) -> Path:
    """Create and return the directory that the user chose, or else an empty one in the state directory.

    The default depends on the seeds, so that replaying a finding doesn't overwrite the sweep's files. Raises Failure.
    """
    short_name = re.sub(r"[^A-Za-z0-9.]+", "-", name)[-_NAME_LENGTH:].strip("-.")
    suffix = f"seed-{seeds[0]}" if len(seeds) == 1 else f"seeds-{seeds[0]}-{seeds[-1]}"
    directory = Path(chosen).resolve() if chosen else state_dir() / "findings" / f"{short_name}-{suffix}"
    try:
        if not chosen:
            _free_up_space(directory)
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        message = f"-dir: can't create {chosen!r}: {error.strerror}" if chosen else unwritable(directory, error)
        raise Failure(message, code=BAD_INPUT) from None
    return directory


def _free_up_space(directory: Path) -> None:
    """Delete an earlier sweep's files in `directory`, and the oldest directories next to it."""
    shutil.rmtree(directory, ignore_errors=True)
    sweeps = (other for other in directory.parent.glob("*") if re.search(r"-seed(s-\d+)?-\d+$", other.name))
    by_age = sorted(sweeps, key=lambda other: other.stat().st_mtime, reverse=True)
    for old in by_age[MAX_SWEEPS - 1 :]:
        shutil.rmtree(old, ignore_errors=True)
