"""Tests of the file port on a real file system."""

import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from raftsim.base import system
from raftsim.server.storage.files import OsDirectory, publish


@pytest.fixture
def syncs(monkeypatch: pytest.MonkeyPatch) -> list[tuple[int, bool]]:
    """Record the inode of every sync, and whether it covers only the data."""
    calls: list[tuple[int, bool]] = []
    monkeypatch.setattr(system, "sync", lambda fd, data_only=False: calls.append((os.fstat(fd).st_ino, data_only)))
    return calls


def test_new_directories_are_private_and_durable(tmp_path: Path, syncs: list[tuple[int, bool]]) -> None:
    path = tmp_path / "a" / "b"
    OsDirectory(path)
    assert [created.stat().st_mode & 0o777 for created in (path.parent, path)] == [0o700, 0o700]
    assert syncs == [(tmp_path.stat().st_ino, False), (path.parent.stat().st_ino, False)]


def test_concurrently_created_directory_is_accepted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "a" / "b"
    monkeypatch.setattr(system, "sync", lambda _: path.mkdir(exist_ok=True))
    assert OsDirectory(path).names() == []


@pytest.mark.parametrize("content", [b"", b"content"])
def test_published_file_is_private_and_durable(tmp_path: Path, syncs: list[tuple[int, bool]], content: bytes) -> None:
    publish(OsDirectory(tmp_path), "file", content)
    (file,) = tmp_path.iterdir()
    assert (file.name, file.read_bytes(), file.stat().st_mode & 0o777) == ("file", content, 0o600)
    assert syncs == [(file.stat().st_ino, True), (tmp_path.stat().st_ino, False)]


@pytest.mark.parametrize("size", [0, 1, 2_500_000])
def test_create_replaces_file_with_zeros(tmp_path: Path, size: int) -> None:
    (tmp_path / "file").write_bytes(b"old content")
    with closing(OsDirectory(tmp_path).create("file", size)) as file:
        assert file.size() == file.read().count(0) == size


def test_files_are_read_only_by_default(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with closing(OsDirectory(tmp_path).open("file")) as file, pytest.raises(OSError, match="Bad file descriptor"):
        file.pwrite(b"x", 0)


def test_short_read_is_completed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_bytes(b"0123456789abcdef")
    monkeypatch.setattr(system, "pread", lambda fd, count, offset: os.pread(fd, min(count, 3), offset))
    with closing(OsDirectory(tmp_path).open("file")) as file:
        assert file.pread(7, 2) == b"2345678"
        assert file.pread(100, 9) == b"9abcdef"


@pytest.mark.parametrize("call", ["pwrite", "pread", "sync"])
def test_error_includes_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, call: str) -> None:
    def fail(*_: object) -> int:
        raise OSError(errno.EIO, "failed")

    def use(directory: OsDirectory) -> None:
        with closing(directory.create("file", 1)) as file:
            file.read()
        directory.sync()

    monkeypatch.setattr(system, call, fail)
    with pytest.raises(OSError, match="failed") as caught:
        use(OsDirectory(tmp_path))
    assert caught.value.filename == str(tmp_path if call == "sync" else tmp_path / "file")
