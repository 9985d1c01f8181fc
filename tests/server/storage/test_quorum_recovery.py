"""Tests of the file operations in a forced recovery. tests/agent/test_peers_json.py covers the procedure."""

from __future__ import annotations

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
