"""Saves a sweep's progress so that it can be resumed, along with selected per-seed results."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

from raftsim import __version__
from raftsim.base.input import LimitExceeded
from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import read_file
from raftsim.bughunt.sweep.seed_result import Result
from raftsim.bughunt.sweep.subjects import Subject
from raftsim.bughunt.sweep.tally import Tally

STATE_SCHEMA: Final = "raftsim.sweep-state/1"
FILE: Final = "state.json"
MAX_BYTES: Final = 64 << 20  # maximum size of a state file


class BadState(Exception):
    """There's no usable state to resume from. The message gives the reason in one line."""


class SweepDirectory:
    """The directory that holds the files for a sweep of `subject` over `seeds`. Its methods can raise OSError."""

    def __init__(self, path: Path, subject: Subject, seeds: range) -> None:
        self.path = path
        identity = {"version": __version__, "seeds": [seeds.start, seeds.stop - 1], **subject.identity()}
        self._identity: dict[str, Any] = identity

    def begin(self) -> None:
        """Create the directory, and delete any results from an earlier sweep."""
        self.path.mkdir(parents=True, exist_ok=True)
        for old in self.path.glob("seed-*.json"):
            old.unlink()

    def save(self, tally: Tally) -> None:
        """Replace the state file atomically."""
        temporary = self.path / f"{FILE}.new"
        temporary.write_text(
            json.dumps({"schema": STATE_SCHEMA, "sweep": self._identity, "tally": tally.plain()}), "utf-8"
        )
        temporary.replace(self.path / FILE)

    def load(self) -> Tally:
        """Load the saved state. Raises BadState if it's missing, corrupt, or from a different sweep."""
        file = self.path / FILE
        try:
            saved = load_json(read_file(file, MAX_BYTES))
            sweep, schema = dict(saved["sweep"]), saved["schema"]
            tally = Tally.from_plain(saved["tally"])
        except FileNotFoundError:
            raise BadState(f"nothing to resume: {file} doesn't exist") from None
        except LimitExceeded as error:
            raise BadState(f"can't resume: {file}: {error}") from None
        except ValueError, KeyError, TypeError, AttributeError:
            raise BadState(f"can't resume: {file} isn't a valid sweep state file") from None
        if schema != STATE_SCHEMA:
            raise BadState(f"can't resume: {file} was written by a different version of raftsim")
        differing = sorted(key for key in {*sweep, *self._identity} if sweep.get(key) != self._identity.get(key))
        if differing:
            raise BadState(
                f"can't resume: {file} is from a different sweep (mismatched fields: {', '.join(differing)})"
            )
        return tally

    def keep(self, result: Result) -> None:
        """Write a result to its own file."""
        (self.path / f"seed-{result.seed}.json").write_text(json.dumps(result.plain(), indent=2) + "\n", "utf-8")
