"""Saves a sweep's progress so that it can be resumed, along with selected per-seed results."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

from raftsim import __version__
from raftsim.base.derived_files import FileKind, json_start
from raftsim.base.input import LimitExceeded
from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import read_file
from raftsim.bughunt.sweep.seed_result import Result
from raftsim.bughunt.sweep.subjects import Subject
from raftsim.bughunt.sweep.tally import Tally

STATE_SCHEMA: Final = "raftsim.sweep-state/1"
FILE: Final = "state.json"
MAX_BYTES: Final = 64 << 20  # maximum size of a state file
STATE: Final = FileKind("sweep state", json_start("sweep-state"))
_RESULT_INDENT: Final = 2
SEED_RESULT: Final = FileKind("seed result", json_start("seed", indent=_RESULT_INDENT))
_TEMPORARY: Final = f"{FILE}.new"


class BadState(Exception):
    """There's no usable state to resume from. The message gives the reason in one line."""


class SweepDirectory:
    """The directory that holds the files for a sweep of `subject` over `seeds`. Its methods can raise OSError.

    If the sweep is part of a comparison, `compared` has the settings of all its designs.
    """

    def __init__(self, path: Path, subject: Subject, seeds: range, compared: Sequence[Sequence[str]] = ()) -> None:
        self.path = path
        self._seeds = seeds
        identity = {"version": __version__, "seeds": [seeds.start, seeds.stop - 1], **subject.identity()}
        self._identity: dict[str, Any] = identity | ({"set": list(map(list, compared))} if compared else {})

    def endangered_files(self, paths: Iterable[Path], *, keeps_results: bool) -> Iterator[tuple[Path, FileKind]]:
        """Yield the state files and the `paths` that the sweep could write, each with the kind that it would write."""
        if self.path.is_dir():
            yield from ((self.path / name, STATE) for name in (FILE, _TEMPORARY))
        for seed, path in _seed_results(paths):
            if keeps_results and seed in self._seeds:
                yield path, SEED_RESULT

    def results(self) -> list[Path]:
        """Return the result files that a sweep has written."""
        return [path for _, path in _seed_results(self.path.glob("seed-*.json")) if SEED_RESULT.is_at(path)]

    def begin(self) -> None:
        """Create the directory, and delete any results from an earlier sweep."""
        self.path.mkdir(parents=True, exist_ok=True)
        for old in self.results():
            old.unlink()

    def save(self, tally: Tally) -> None:
        """Replace the state file atomically."""
        temporary = self.path / _TEMPORARY
        STATE.write(temporary, json.dumps({"schema": STATE_SCHEMA, "sweep": self._identity, "tally": tally.plain()}))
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
        text = json.dumps(result.plain(), indent=_RESULT_INDENT) + "\n"
        SEED_RESULT.write(self.path / f"seed-{result.seed}.json", text)


def _seed_results(paths: Iterable[Path]) -> list[tuple[int, Path]]:
    """Return the files that are named like a seed's result, in order of their seeds."""
    matches = ((re.fullmatch(r"seed-(0|[1-9][0-9]*)\.json", path.name), path) for path in paths)
    return sorted((int(match[1]), path) for match, path in matches if match)
