"""The names in a server's Raft directory, for code that finds or deletes its files without reading them."""

from pathlib import Path
from typing import Final

from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import FileSystem

IDENTITY_FILE: Final = "identity.json"
INCARNATION_FILE: Final = "incarnation"
WAL: Final = "wal"
SNAPSHOTS: Final = "snapshots"


def check_links(path: Path, files: FileSystem) -> None:
    """Raise StorageError if a broken symbolic link would make the data under `path` look empty. Raises OSError."""
    wal = path / "raft" / WAL
    for location in (*reversed(wal.parents), wal, path / "raft" / SNAPSHOTS):
        if files.is_symlink(location) and not files.is_dir(location):
            raise StorageError(
                f"{location}: this symbolic link doesn't lead to a directory. "
                "Mount the disk that it points to, or create the directory if this server is new"
            )
