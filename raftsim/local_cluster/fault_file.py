"""Read and write faults.json, which is the only place where a server's faults are stored.

Besides the sections of a request to /v1/raftsim/fault, and any settings for a scenario, the file can have two keys:

- `boot` identifies the boot in which the faults were injected. They end with it, because their times restart.
- `unsent` names the sections that the server's current process may not have received, because it was paused or the
  command was interrupted.
"""

import json
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any, Final

from raftsim.agent.process import PAUSED
from raftsim.base import system
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode, read_object, read_process

type Sections = Mapping[str, Any]

BLOCKED: Final = "blocked"  # the peers of /v1/raftsim/fault/link. Only a process has them, so they're never stored.
NO_LINK_FAULTS: Final[Sections] = {"links": {}, BLOCKED: []}
NO_FAULTS: Final[Sections] = {**NO_LINK_FAULTS, "holds": {}, "disk": {}, "clock": {}, "apply_s": 0}
_BOOT: Final = "boot"
_UNSENT: Final = "unsent"


def faults_file_of(node: ClusterNode) -> dict[str, Any]:
    """Return the contents of the server's file, without any faults from an earlier boot."""
    document = read_object(node.faults_path)
    process = read_process(node.directory / "pid")
    # A file from a user or an earlier release has no boot, so it's taken to be as old as the last process.
    if document.get(_BOOT, process.boot if process else "") in ("", system.boot_id()):
        return document
    return {key: value for key, value in document.items() if key not in (*NO_FAULTS, _UNSENT)}


def unsent_faults(node: ClusterNode) -> dict[str, Any]:
    document = faults_file_of(node)
    return {section: document.get(section, NO_FAULTS[section]) for section in _unsent(document)}


def store_faults(node: ClusterNode, sections: Sections, *, unsent: Collection[str] = ()) -> None:
    """Replace these sections, and note that the server's process has yet to get the `unsent` ones.

    Clearing the last fault needs no free space, unless the server is paused. Raises ClusterError.
    """
    old = faults_file_of(node)
    new = old | {section: value for section, value in sections.items() if section != BLOCKED}
    is_needed = any(value for key, value in new.items() if key not in (_BOOT, _UNSENT)) or node.state() == PAUSED
    if not (is_needed or node.faults_path.exists()):
        return
    try:
        try:
            _write(node, new, {*_unsent(old), *unsent})
        except OSError:
            if is_needed:
                raise
            node.faults_path.unlink()
    except OSError as error:
        raise ClusterError(f"can't store the faults of {node.plan.name}: {error.filename}: {error.strerror}") from None


def replace_fault_file(node: ClusterNode, document: Mapping[str, Any]) -> None:
    """Replace everything that the server's next process starts with. Raises OSError."""
    _write(node, document, _unsent(faults_file_of(node)))


def mark_sent(node: ClusterNode, sections: Collection[str]) -> None:
    document = faults_file_of(node)
    if not _unsent(document).isdisjoint(sections):
        with suppress(OSError):  # Then they're sent again.
            _write(node, document, _unsent(document).difference(sections))


def prepare_fault_file(node: ClusterNode) -> None:
    """Bring the file up to date for a new process, which reads all of it. Raises ClusterError."""
    if faults_file_of(node) != read_object(node.faults_path):
        store_faults(node, {})
    mark_sent(node, NO_FAULTS)


def _unsent(document: Mapping[str, Any]) -> set[str]:
    listed = document.get(_UNSENT)
    return {section for section in NO_FAULTS if isinstance(listed, list) and section in listed}


def _write(node: ClusterNode, document: Mapping[str, Any], unsent: Collection[str]) -> None:
    node.faults_path.parent.mkdir(parents=True, exist_ok=True)
    write_atomically(node.faults_path, json.dumps({**document, _BOOT: system.boot_id(), _UNSENT: sorted(unsent)}))
