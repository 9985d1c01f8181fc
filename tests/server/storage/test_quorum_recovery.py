"""Tests of the file operations in a forced recovery. tests/agent/test_peers_json.py covers the procedure."""

import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from raftsim.base import system
from raftsim.raft.config import of
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.layout import check_links
from raftsim.server.storage.quorum_recovery import Replaced, complete_replacement, replace_members
from tests.server.storage.helpers import chunks, open_dir, put, vote
from tests.server.storage.lives import meta_of


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """Return the data directory of a stopped server."""
    with closing(open_dir(tmp_path)) as data:
        data.append([vote(2, "n1"), put(1, "a", "b", "c", term=2)])
    (tmp_path / "raft" / "peers.json").touch()
    return tmp_path


def recover(path: Path) -> Replaced:
    return replace_members(path, of("n1"), OS_FILES, whose=Identity("c1", "n1"), order="peers.json", aside="backup")


def test_long_log_is_copied_after_snapshot(path: Path) -> None:
    write = put(4, *map(str, range(2500)), term=2)
    with closing(open_dir(path)) as data:
        data.append([write])
        for index in (3, 5):
            data.save_snapshot(meta_of(index, 2), [b"state"])
        data.compact(5)
    assert inspect(path).first_index == 4
    replaced = recover(path)
    assert (replaced.last_index, replaced.last_term) == (2503, 2)
    assert inspect(path).restored.entries == write.entries[2:]


def test_snapshot_without_entries_is_recovered(path: Path) -> None:
    with closing(open_dir(path)) as data:
        data.append(chunks(meta_of(9, 2), b"state"))
    assert recover(path).last_index == 9


@pytest.mark.parametrize("missing", ["identity.json", "wal/0000000001.wal"])
def test_recovery_requires_identity_and_log(path: Path, missing: str) -> None:
    (path / "raft" / missing).unlink()
    with pytest.raises(StorageError, match="no Raft state"):
        recover(path)


def test_every_rename_is_synced_target_first(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rename = os.rename
    unsynced: list[Path] = []
    renamed = set()

    def checked_rename(source: Path, target: Path) -> None:
        assert not unsynced
        rename(source, target)
        if "probe" not in source.name:
            unsynced.extend(dict.fromkeys([target.parent, source.parent]))
            renamed.add(source.name)

    def sync(fd: int, **_: bool) -> None:
        if unsynced and os.path.samestat(os.fstat(fd), unsynced[0].stat()):
            del unsynced[0]

    monkeypatch.setattr(os, "rename", checked_rename)
    monkeypatch.setattr(system, "sync", sync)
    recover(path)
    assert not unsynced
    assert renamed >= {"recovering.tmp", "wal", "snapshots", "identity.json", "peers.json", "recovering"}


@pytest.mark.parametrize("taken", [["backup"], ["backup", "backup-2"]])
def test_backup_gets_next_free_number(path: Path, taken: list[str]) -> None:
    for name in taken:
        (path / name / "raft" / "wal").mkdir(parents=True)
    replaced = recover(path)
    assert replaced.aside == path / f"backup-{len(taken) + 1}"
    assert {file.name for file in path.iterdir()} == {*taken, replaced.aside.name, "raft", "recovered-histories"}
    assert (path / "recovered-histories").read_text() == f"{replaced.history.id}\n"


@pytest.mark.parametrize("number", [errno.EACCES, errno.ENOSPC])
def test_rename_error_is_not_mistaken_for_mount_point(path: Path, monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    rename = os.rename

    def failing_rename(source: Path, target: Path) -> None:
        if "probe" in source.name:
            raise OSError(number, os.strerror(number))
        rename(source, target)

    with monkeypatch.context() as patch:
        patch.setattr(os, "rename", failing_rename)
        with pytest.raises(StorageError, match=os.strerror(number)):
            recover(path)
    assert complete_replacement(path, "peers.json", OS_FILES) == path / "backup"


def test_startup_discards_incomplete_draft(path: Path) -> None:
    draft = path / "raft" / "recovering.tmp"
    (draft / "wal").mkdir(parents=True)
    before = inspect(path)
    assert complete_replacement(path, "peers.json", OS_FILES) is None
    assert not draft.exists()
    assert inspect(path) == before


@pytest.mark.parametrize("step", ["recovering/wal", "snapshots", "recovering/identity.json", "recovering"])
def test_interrupted_swap_continues_in_same_backup(path: Path, monkeypatch: pytest.MonkeyPatch, step: str) -> None:
    before = inspect(path).restored
    rename = os.rename

    def failing_rename(source: Path, target: Path) -> None:
        if source == path / "raft" / step:
            raise OSError(errno.EIO, "disk failed")
        rename(source, target)

    with monkeypatch.context() as patch:
        patch.setattr(os, "rename", failing_rename)
        with pytest.raises(StorageError, match="disk failed"):
            recover(path)
    assert complete_replacement(path, "peers.json", OS_FILES) == path / "backup"
    assert inspect(path / "backup").restored == before


def link_to_other_disk(directory: Path, disk: Path) -> None:
    directory.rename(disk)
    (disk / "lost+found").mkdir()
    directory.symlink_to(os.path.relpath(disk, directory.parent))


@pytest.mark.parametrize("name", ["raft", "raft/wal", "raft/snapshots"])
def test_linked_directory_stays_on_its_disk(path: Path, name: str) -> None:
    link_to_other_disk(path / name, path / "disk")
    with closing(open_dir(path)) as data:
        data.save_snapshot(meta_of(2, 2), [b"state"])
    before = inspect(path).restored
    assert inspect(recover(path).aside).restored == before
    assert (path / name).is_symlink()
    with closing(open_dir(path)) as data:
        assert (before.hard.founder, data.restored.hard.founder) == (False, True)
        assert data.restored.snapshot.config == of("n1")


@pytest.mark.parametrize("name", ["raft", "raft/wal", "raft/snapshots"])
def test_broken_link_is_reported(path: Path, name: str) -> None:
    link_to_other_disk(path / name, path / "disk")
    check_links(path, OS_FILES)
    (path / "disk").rename(path / "unmounted")
    with pytest.raises(StorageError, match=f"{name}: this symbolic link"):
        check_links(path, OS_FILES)


@pytest.mark.parametrize("problem", ["mount point", "Read-only"])
def test_unusable_layout_changes_nothing(path: Path, monkeypatch: pytest.MonkeyPatch, problem: str) -> None:
    open_file = os.open

    def open_unless_read_only(file: Path, flags: int, *args: int, **options: int) -> int:
        if Path(file).parent == path and flags & os.O_CREAT:
            raise OSError(errno.EROFS, "Read-only file system")
        return open_file(file, flags, *args, **options)

    if problem == "Read-only":
        monkeypatch.setattr(os, "open", open_unless_read_only)
    else:
        monkeypatch.setattr(OS_FILES, "is_mount_point", lambda file: file.name == "peers.json")
    before = sorted(path.rglob("*"))
    with pytest.raises(StorageError, match=problem):
        recover(path)
    assert sorted(path.rglob("*")) == before


def test_removing_peers_json_cancels_a_recovery_that_moved_nothing(path: Path) -> None:
    before = inspect(path)
    (path / "backup").touch()
    with pytest.raises(StorageError):
        recover(path)
    (path / "raft" / "peers.json").unlink()
    assert complete_replacement(path, "peers.json", OS_FILES) is None
    assert inspect(path) == before
    assert not (path / "raft" / "recovering").exists()
