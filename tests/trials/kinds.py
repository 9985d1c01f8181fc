"""The kinds of trial, and what the runner needs from each."""

import importlib
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol, cast

from tests.trials.cluster import Json

KINDS = ("outages", "partial", "maintenance", "logs")
RECORDED_BY = {"logs": "outages"}  # The kinds that grade another kind's trials instead of running their own.


@dataclass(frozen=True)
class Trial:
    seed: int
    product: str | None  # Overrides the product that the seed chooses.
    scratch: Path  # For the cluster. It's deleted afterward, except for its *.log files.
    output: Path  # For files to keep next to the record.


class Kind(Protocol):
    """The functions of the module or package `tests.trials.KIND`. Only `run_trial` may need servers."""

    def run_trial(self, trial: Trial) -> Json:
        """Run one trial inside its namespaces, and return its record. Raises SetupError if it can't be built."""

    def describe(self, record: Json) -> str:
        """Return a short description of the trial's case."""

    def violations(self, record: Json) -> list[str]:
        """Grade a record, and return one message for each violation."""

    def summarize(self, records: list[Json]) -> tuple[list[str], bool]:
        """Return the summary's lines, and whether the records meet every target."""


def load_kind(name: str) -> Kind:
    return cast("Kind", importlib.import_module(f"tests.trials.{name}"))
