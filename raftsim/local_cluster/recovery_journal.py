"""Read and write `recovery.json`, which exists while a forced recovery is unfinished.

peers.json erases the old membership, so the journal remembers it. It doesn't record progress, because anything may
happen to the servers before the recovery continues.
"""

import json
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from raftsim.agent.formats.document import MAX_FILE_BYTES
from raftsim.agent.server_files import write_durably
from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import read_file
from raftsim.base.quoting import quoted
from raftsim.local_cluster.errors import ClusterError
from raftsim.server.storage.file_system import OS_FILES

_FILE: Final = "recovery.json"


@dataclass(frozen=True, slots=True)
class Journal:
    survivor: str
    recoveries: int  # the old history's count. The recovery has taken effect once a log has a higher one.
    members: Mapping[str, bool]  # whether each server is to be a voter, by name


def is_unfinished(directory: Path) -> bool:
    return (directory / _FILE).exists()


def save_journal(directory: Path, journal: Journal) -> None:
    write_durably(directory / _FILE, json.dumps(asdict(journal)) + "\n", OS_FILES)


def delete_journal(directory: Path) -> None:
    (directory / _FILE).unlink(missing_ok=True)


def load_journal(directory: Path, names: Collection[str]) -> Journal | None:
    """Return the journal of the cluster whose servers are `names`, if it has one. Raises ClusterError or OSError."""
    path = directory / _FILE
    if not is_unfinished(directory):
        return None
    import msgspec  # noqa: PLC0415 - `cluster status` imports this module, and must start quickly

    advice = "Delete it, try again, and then add any missing members yourself"
    try:
        journal = msgspec.convert(load_json(read_file(path, MAX_FILE_BYTES)), Journal)
    except ValueError as error:
        raise ClusterError(f"{path}: corrupt file: {error}. {advice}") from None
    if unknown := {journal.survivor, *journal.members} - set(names):
        raise ClusterError(f"{path}: corrupt file: unknown server {quoted(min(unknown))}. {advice}")
    return journal
