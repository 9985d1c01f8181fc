"""Tests of the lock file of a data directory."""

import errno
import os
from pathlib import Path

import pytest

from raftsim.base import system
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.errors import StorageError


def test_lock_file_is_private(tmp_path: Path) -> None:
    Lock(tmp_path / "LOCK").release()
    assert (tmp_path / "LOCK").stat().st_mode & 0o777 == 0o600


def test_stale_pid_is_replaced(tmp_path: Path) -> None:
    path = tmp_path / "LOCK"
    path.write_text("9" * 15)
    Lock(path).release()
    assert path.read_text() == str(os.getpid())


@pytest.mark.parametrize(("content", "holder"), [("4194304\n", "4194304"), ("", "unknown")])
def test_conflict_reports_holder(tmp_path: Path, content: str, holder: str) -> None:
    path = tmp_path / "LOCK"
    lock = Lock(path)
    path.write_text(content)
    with pytest.raises(StorageError) as caught:
        Lock(path)
    lock.release()
    assert str(caught.value).endswith(f"process {holder}")


def test_failed_write_releases_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> int:
        raise OSError(errno.ENOSPC, "full")

    with monkeypatch.context() as patch:
        patch.setattr(system, "pwrite", fail)
        with pytest.raises(OSError, match="full"):
            Lock(tmp_path / "LOCK")
    Lock(tmp_path / "LOCK").release()
