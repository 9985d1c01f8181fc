"""The real and the simulated file system behave alike. Only the real one has permissions and pipes."""

import os
import stat
from collections.abc import Callable
from pathlib import Path

import pytest

from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES, FileSystem
from raftsim.sim.simulated_file_system import SimFileSystem

PATHS = ("file", "empty", "full", "full/sub", "full/sub/file", "missing", "missing/a", "file/a")
OPERATIONS: dict[str, Callable[[FileSystem, Path], object]] = {
    "kind": lambda files, path: (files.exists(path), files.is_dir(path), files.is_file(path)),
    "list": lambda files, path: files.directory(path, make=False).names(),
    "directory": lambda files, path: files.directory(path).names(),
    "make_directory": lambda files, path: files.make_directory(path),
    "read": lambda files, path: (files.read(path), files.read(path, 2)),
    "write": lambda files, path: files.write(path, b"x"),
    "remove_tree": lambda files, path: files.remove_tree(path),
}


def contents(files: FileSystem, path: Path) -> object:
    if files.is_file(path):
        return files.read(path)
    return {name: contents(files, path / name) for name in files.directory(path).names()}


def outcome(files: FileSystem, root: Path, operation: Callable[..., object], *names: str) -> object:
    for directory in ("empty", "full/sub"):
        files.make_directory(root / directory)
    for file in ("file", "full/sub/file"):
        files.write(root / file, file.encode())
    try:
        result = operation(files, *(root / name for name in names))
    except OSError as error:
        result = error.errno
    return result, contents(files, root)


@pytest.mark.parametrize("name", PATHS)
@pytest.mark.parametrize("operation", OPERATIONS)
def test_operation_has_the_same_outcome(tmp_path: Path, operation: str, name: str) -> None:
    arguments = (tmp_path, OPERATIONS[operation], name)
    assert outcome(SimFileSystem(), *arguments) == outcome(OS_FILES, *arguments)


@pytest.mark.parametrize("source", ["file", "full", "missing"])
@pytest.mark.parametrize("target", ["new", "empty", "empty/new", "full/sub", "full/sub/file", "absent/new"])
def test_rename_has_the_same_outcome(tmp_path: Path, source: str, target: str) -> None:
    arguments = (tmp_path, lambda files, *paths: files.rename(*paths), source, target)
    assert outcome(SimFileSystem(), *arguments) == outcome(OS_FILES, *arguments)


@pytest.mark.parametrize("files", [OS_FILES, SimFileSystem()], ids=["real", "simulated"])
def test_lock_moves_with_its_directory(files: FileSystem, tmp_path: Path) -> None:
    files.make_directory(tmp_path / "a")
    lock = files.lock(tmp_path / "a" / "LOCK")
    files.rename(tmp_path / "a", tmp_path / "b")
    with pytest.raises(StorageError, match="b/LOCK: in use by process"):
        files.lock(tmp_path / "b" / "LOCK")
    lock.release()
    files.lock(tmp_path / "b" / "LOCK").release()


def test_permissions(tmp_path: Path) -> None:
    umask = os.umask(0o022)
    try:
        OS_FILES.make_directory(tmp_path / "data" / "server")
        OS_FILES.directory(tmp_path / "raft" / "wal")
        OS_FILES.write(tmp_path / "node-id", b"")
    finally:
        os.umask(umask)
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in tmp_path.rglob("*")}
    assert modes == {"data": 0o755, "server": 0o700, "raft": 0o700, "wal": 0o700, "node-id": 0o644}


def test_pipe_can_be_read() -> None:
    reader, writer = os.pipe()
    os.write(writer, b"configuration")
    os.close(writer)
    assert OS_FILES.read(Path(f"/dev/fd/{reader}"), 100) == b"configuration"
    os.close(reader)
