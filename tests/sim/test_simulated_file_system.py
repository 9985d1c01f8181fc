"""What survives a kill or power loss. tests/server/storage/test_file_system.py covers the operations themselves."""

import errno
import os
from pathlib import Path
from random import Random

import pytest

from raftsim.server.storage.errors import StorageError
from raftsim.sim.simulated_file_system import SimFileSystem

A, B, C = Path("/a"), Path("/b"), Path("/c")


def populated() -> SimFileSystem:
    """Return three durable directories, with the file sub/file in the first."""
    files = SimFileSystem()
    for path in (A / "sub", B, C):
        files.directory(path)
    files.write(A / "sub" / "file", b"data")
    files.directory(A / "sub").sync()
    assert files.disk.clean
    return files


def test_unsynced_data_survives_a_kill_but_not_power_loss() -> None:
    files = populated()
    files.directory(A / "sub").open("file", writable=True).pwrite(b"DATA", 0)
    files.disk.restarted()
    assert files.read(A / "sub" / "file") == b"DATA"
    assert not files.disk.clean
    files.disk.lose_unsynced()
    assert files.read(A / "sub" / "file") == b"data"


def test_unsynced_directory_is_lost_with_its_synced_contents() -> None:
    files = SimFileSystem()
    files.make_directory(A)
    files.directory(A / "sub")
    files.disk.restarted()
    assert files.exists(A / "sub")
    files.disk.lose_unsynced()
    assert not files.exists(A)


@pytest.mark.parametrize(("synced", "possible"), [(Path("/"), {A, B, C}), (A, {B, C}), (B, {C}), (C, {C})])
def test_moved_directory_is_in_exactly_one_place_after_power_loss(synced: Path, possible: set[Path]) -> None:
    places = set()
    for seed in range(30):
        files = populated()
        files.rename(A / "sub", B / "sub")
        files.write(B / "other", b"")
        files.rename(B / "sub", C / "sub")
        files.directory(synced).sync()
        files.disk.crash(Random(seed))
        (place,) = (path for path in (A, B, C) if files.exists(path / "sub"))
        assert files.read(place / "sub" / "file") == b"data"
        assert files.disk.clean
        places.add(place)
    assert places == possible


@pytest.mark.parametrize(("failure", "place"), [("keep_all", B), ("lose_unsynced", A)])
def test_move_survives_the_best_case_but_not_the_worst(failure: str, place: Path) -> None:
    files = populated()
    files.rename(A / "sub", B / "sub")
    getattr(files.disk, failure)()
    assert [path for path in (A, B) if files.exists(path / "sub")] == [place]


def test_rename_cannot_cross_a_mount_point() -> None:
    files = populated()
    files.mount(B)
    with pytest.raises(OSError, match=os.strerror(errno.EXDEV)):
        files.rename(A / "sub", B / "sub")


def test_killed_process_cannot_release_the_lock_of_its_successor() -> None:
    files = populated()
    stale = files.lock(A / "LOCK")
    files.disk.restarted()
    files.lock(A / "LOCK")
    stale.release()
    with pytest.raises(StorageError, match="in use"):
        files.lock(A / "LOCK")


def test_faults_reach_subdirectories() -> None:
    files = populated()
    files.disk.rot("/a/sub/file", 0)
    assert files.read(A / "sub" / "file") == b"eata"
    files.disk.fill(0)
    with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
        files.write(B / "file", b"more")
    files.remove_tree(A)
    files.write(B / "file", b"more")
