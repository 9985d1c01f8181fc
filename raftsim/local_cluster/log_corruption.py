"""Flip bits in a server's log, and remember them in DIRECTORY/flipped-bits.json so that they can be restored.

The server may overwrite or delete a corrupt byte. So a flip only counts while the bytes around it are unchanged.
"""

import hashlib
import json
from pathlib import Path
from typing import Final

from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.local_node import ClusterNode, read_object
from raftsim.server.storage.layout import WAL

_CONTEXT_BYTES: Final = 32


def corrupt_log(node: ClusterNode, offset: int) -> None:
    """Flip a bit in the oldest log file. Raises ValueError if the file has no such byte."""
    oldest = min((node.raft_dir / WAL).glob("*"), default=None)
    if oldest is None or offset >= oldest.stat().st_size:
        raise ValueError(f"the log has no durable byte at offset {offset}")
    _flip(oldest, offset)
    flips = [*_flips(node), (oldest.name, offset, _fingerprint(oldest, offset))]
    write_atomically(_record_path(node), json.dumps({"flips": flips}))


def corrupt_offsets(node: ClusterNode) -> list[int]:
    """Return the offsets of the flipped bits that are still in the log."""
    return [offset for name, offset, found in _flips(node) if _fingerprint(node.raft_dir / WAL / name, offset) == found]


def restore_log(node: ClusterNode) -> None:
    """Restore the flipped bits that are still in the log."""
    for name, offset, fingerprint in reversed(_flips(node)):
        path = node.raft_dir / WAL / name
        if _fingerprint(path, offset) == fingerprint:
            _flip(path, offset)
    _record_path(node).unlink(missing_ok=True)


def _flip(path: Path, offset: int) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


def _fingerprint(path: Path, offset: int) -> str:
    try:
        with path.open("rb") as file:
            file.seek(max(0, offset - _CONTEXT_BYTES))
            return hashlib.sha256(file.read(2 * _CONTEXT_BYTES)).hexdigest()
    except OSError:
        return ""


def _flips(node: ClusterNode) -> list[tuple[str, int, str]]:
    return list(read_object(_record_path(node)).get("flips", ()))


def _record_path(node: ClusterNode) -> Path:
    return node.directory / "flipped-bits.json"
