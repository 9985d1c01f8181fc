"""Files appear complete and durable, and a new file never replaces an existing one."""

import errno
import os
import stat

import pytest

from raftsim.base import durable_files, system
from raftsim.base.durable_files import new_file, replacement


@pytest.mark.parametrize("open_file", [new_file, replacement])
def test_contents_are_synced_before_the_name(tmp_path, monkeypatch, open_file):
    path = tmp_path / ("a" * 255)
    if open_file is replacement:
        path.touch()
    synced = []

    def sync(fd):
        status = os.fstat(fd)
        subject = "directory" if os.path.samestat(status, tmp_path.stat()) else f"{status.st_size} bytes"
        synced.append((subject, path.read_bytes() if path.exists() else b""))

    monkeypatch.setattr(system, "sync", sync)
    with open_file(path) as file:
        file.write(b"new")
    assert set(synced[:-1]) == {("3 bytes", b"")}
    assert synced[-1] == ("directory", b"new")


@pytest.mark.parametrize("open_file", [new_file, replacement])
def test_file_is_synced_with_a_link_before_it_is_published(tmp_path, monkeypatch, open_file):
    path = tmp_path / "file"
    if open_file is replacement:
        path.touch()
    synced = []

    def sync(fd):
        status = os.fstat(fd)
        is_published = path.exists() and os.path.samestat(status, path.stat())
        if status.st_nlink and not is_published:
            synced.append((status.st_ino, status.st_size))

    monkeypatch.setattr(system, "sync", sync)
    with open_file(path) as file:
        file.write(b"new")
    assert (path.stat().st_ino, 3) in synced


def test_unwritable_directory_fails_before_tempfile_can_retry(tmp_path, monkeypatch):
    def deny(name, *_):
        raise PermissionError(errno.EACCES, "Permission denied", str(name))

    path = tmp_path / "file"
    with monkeypatch.context() as patch:
        patch.setattr(os, "open", deny)
        patch.delattr(durable_files, "TemporaryFile")
        with pytest.raises(PermissionError) as raised, new_file(path):
            pass
    assert raised.value.filename == str(path)


@pytest.mark.parametrize("has_hard_links", [True, False])
def test_first_of_two_concurrent_writers_wins(tmp_path, monkeypatch, has_hard_links):
    def unsupported(*_, **__):
        raise OSError(errno.EPERM, "Operation not permitted")

    if not has_hard_links:
        monkeypatch.setattr(os, "link", unsupported)
    path = tmp_path / "file"
    with pytest.raises(FileExistsError), new_file(path), new_file(path) as faster:
        faster.write(b"first")
    assert path.read_bytes() == b"first"
    assert list(tmp_path.iterdir()) == [path]


def test_interrupted_write_leaves_nothing(tmp_path):
    with pytest.raises(KeyboardInterrupt), new_file(tmp_path / "file"):
        raise KeyboardInterrupt
    assert list(tmp_path.iterdir()) == []


def test_replacement_follows_a_link_and_keeps_permissions(tmp_path):
    target = tmp_path / "target"
    target.touch()
    target.chmod(0o640)
    link = tmp_path / "link"
    link.symlink_to("target")
    with replacement(link) as file:
        file.write(b"new")
    assert link.is_symlink()
    assert (target.read_bytes(), stat.S_IMODE(target.stat().st_mode)) == (b"new", 0o640)


@pytest.mark.parametrize("open_file", [new_file, replacement])
def test_partial_file_has_no_name_that_could_survive_a_kill(tmp_path, open_file):
    path = tmp_path / "file"
    if open_file is replacement:
        path.touch(0o600)
    before = list(tmp_path.iterdir())
    with open_file(path) as file:
        file.write(b"new")
        assert list(tmp_path.iterdir()) == before
    assert (path.read_bytes(), stat.S_IMODE(path.stat().st_mode)) == (b"new", 0o600)
