"""Tests of the data directory: lock, identity, log, and the order in which they are created."""

import errno
import json
import os
import resource
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from raftsim.base import system
from raftsim.raft.config import of
from raftsim.raft.log import HardState, Restored, bootstrapped
from raftsim.raft.output import Write
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import LogRefused, StorageError
from raftsim.server.storage.files import OsFile
from tests.server.storage.helpers import forget_last_sync, model, open_dir, put, vote


def test_new_directory_is_created_and_reopened(tmp_path: Path) -> None:
    path = tmp_path / "a" / "b"
    data = open_dir(path)
    assert (data.restored, data.notes) == (Restored(), [])
    data.append([vote(1, "n1"), put(1, "x")])
    data.close()
    assert json.loads((path / "raft" / "identity.json").read_text()) == {
        "format": 1,
        "cluster_id": "c1",
        "server_id": "n1",
    }
    data = open_dir(path)
    assert data.restored == model([vote(1, "n1"), put(1, "x")])
    data.close()


def test_torn_tail_is_reported(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([put(1, "x")])
    data.close()
    forget_last_sync(tmp_path / "raft" / "wal")
    segment = tmp_path / "raft" / "wal" / "0000000001.wal"
    content = segment.read_bytes()
    segment.write_bytes(content.rstrip(b"\0")[:-1].ljust(len(content), b"\0"))
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == Restored()
    assert len(data.notes) == 1
    assert str(segment) in data.notes[0]


def test_incarnation_from_the_first_start_is_kept(tmp_path: Path) -> None:
    for number in (7, 8):
        data = DataDir.open(tmp_path, cluster_id="c1", server_id="n1", incarnation=number)
        assert data.restored.incarnation == 7
        data.bootstrap(bootstrapped(of("n1")))
        assert data.restored == Restored(HardState(), bootstrapped(of("n1")).entries, incarnation=7)
        data.close()
    shutil.rmtree(tmp_path / "raft")
    data = DataDir.open(tmp_path, cluster_id="c1", server_id="n1", incarnation=9)
    assert data.restored == Restored(incarnation=9)
    data.close()


@pytest.mark.parametrize("number", ["7", -1, 1 << 49, True])
def test_invalid_incarnation_is_rejected(tmp_path: Path, number: object) -> None:
    open_dir(tmp_path).close()
    path = tmp_path / "raft" / "identity.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"incarnation": number}))
    with pytest.raises(StorageError, match="invalid identity file"):
        open_dir(tmp_path)


def test_founder_flag_is_persisted(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([Write(1, HardState(0, None, founder=True))])
    data.close()
    data = open_dir(tmp_path)
    assert data.restored.hard == HardState(0, None, founder=True)
    data.close()


def test_bootstrap_happens_once(tmp_path: Path) -> None:
    first, second = bootstrapped(of("n1", "n2", "n3")), bootstrapped(of("n9"))
    data = open_dir(tmp_path)
    data.bootstrap(first)
    data.bootstrap(second)
    assert data.restored == first
    data.close()
    data = open_dir(tmp_path)
    data.bootstrap(second)
    data.append([put(2, "x")])
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == Restored(first.hard, first.entries + put(2, "x").entries)


def test_bootstrap_never_forgets_a_vote(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([vote(5, "n2")])
    data.close()
    data = open_dir(tmp_path)
    data.bootstrap(bootstrapped(of("n1")))
    data.close()
    assert data.restored == Restored(HardState(5, "n2"))


@pytest.mark.parametrize(
    ("ids", "message"),
    [
        ({"cluster_id": "c2"}, "cluster 'c1'.*cluster 'c2'"),
        ({"cluster_id": "c0"}, "cluster 'c1'.*cluster 'c0'"),
        ({"server_id": "n0"}, "server 'n1'.*server 'n0'"),
        ({"server_id": "n2"}, "server 'n1'.*server 'n2'"),
    ],
)
def test_identity_mismatch_is_rejected(tmp_path: Path, ids: dict[str, str], message: str) -> None:
    open_dir(tmp_path).close()
    with pytest.raises(StorageError, match=message):
        open_dir(tmp_path, **ids)
    open_dir(tmp_path).close()  # the failed open released the lock


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("{", "identity.json: invalid JSON"),
        pytest.param("[" * 200_000, "identity.json: invalid JSON", id="deep"),
        ("[]", "identity.json: invalid identity file"),
        ('{"format": 1, "cluster_id": "c1"}', "identity.json: invalid identity file"),
        (
            '{"format": 3, "cluster_id": "c1", "server_id": "n1"}',
            "identity.json: unsupported format 3",
        ),
        ('{"format": 2, "cluster_id": "c1", "server_id": "n1"}', "invalid identity file: expected a history"),
        ('{"format": 1, "cluster_id": "c1", "server_id": "n1", "started": 7}', "expected server IDs"),
    ],
)
def test_corrupt_identity_is_rejected(tmp_path: Path, content: str, message: str) -> None:
    open_dir(tmp_path).close()
    (tmp_path / "raft" / "identity.json").write_text(content)
    with pytest.raises(StorageError, match=message):
        open_dir(tmp_path)


def test_identity_without_log_is_rejected(tmp_path: Path) -> None:
    open_dir(tmp_path).close()
    (tmp_path / "raft" / "wal" / "0000000001.wal").unlink()
    with pytest.raises(StorageError, match="raft/wal: the log is missing"):
        open_dir(tmp_path)


def test_nonempty_log_without_identity_is_rejected(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    (tmp_path / "raft" / "identity.json").unlink()
    data.close()
    data = open_dir(tmp_path)  # the state after a crash between the two files
    data.append([vote(1, "n1")])
    data.close()
    (tmp_path / "raft" / "identity.json").unlink()
    with pytest.raises(StorageError, match=r"identity\.json: missing"):
        open_dir(tmp_path)


def test_lock_error_reports_holder_pid(tmp_path: Path) -> None:
    program = (
        "import sys; from pathlib import Path; from raftsim.server.storage.data_dir import DataDir\n"
        "data = DataDir.open(Path(sys.argv[1]), cluster_id='c1', server_id='n1')\n"
        "print('open', flush=True); sys.stdin.read()"
    )
    command = [sys.executable, "-c", program, str(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == "open\n"
        with pytest.raises(StorageError, match=rf"{tmp_path}/raft/LOCK: in use by process {holder.pid}$"):
            open_dir(tmp_path)
        holder.kill()
    open_dir(tmp_path).close()  # the lock ended with its process


def test_error_includes_a_path_that_cannot_be_a_directory(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(StorageError, match=r"file.*: Not a directory"):
        open_dir(tmp_path / "file" / "data")


@pytest.mark.parametrize(("call", "number"), [("pwrite", errno.ENOSPC), ("sync", errno.EIO)])
def test_disk_error_includes_the_filename(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, call: str, number: int
) -> None:
    def fail(*_: object, **__: object) -> int:
        raise OSError(number, os.strerror(number))

    data = open_dir(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr(system, call, fail)
        with pytest.raises(StorageError, match=rf"wal/0000000001\.wal: {os.strerror(number)}"):
            data.append([put(1, "x")])
    with pytest.raises(StorageError, match=os.strerror(number)):
        data.append([put(1, "x")])
    data.close()


@pytest.mark.linux
def test_disk_full_error_includes_the_filename(tmp_path: Path) -> None:
    """The error comes from the operating system, using a device that is always full."""
    data = open_dir(tmp_path)
    segment = data._wal._segment
    segment._file.close()
    segment._file = OsFile(Path("/dev/full"), os.O_RDWR)
    for _ in range(2):
        with pytest.raises(StorageError, match=r"^/dev/full: No space left on device"):
            data.append([put(1, "x")])
    data.close()
    open_dir(tmp_path).close()


def test_partial_write_before_an_error_is_truncated(tmp_path: Path) -> None:
    """The operating system writes some bytes and fails on the rest."""
    data = open_dir(tmp_path)
    data.append([put(1, "x")])
    offset = data._wal._segment._offset
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (offset + 20, hard))
    try:
        with pytest.raises(StorageError, match=r"wal/0000000001\.wal: File too large"):
            data.append([put(2, "y" * 50)])
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == model([put(1, "x")])
    (note,) = data.notes
    assert note.startswith(f"{tmp_path}/raft/wal/0000000001.wal: truncated")
    assert note.endswith(f"offset {offset}")


def test_read_only_disk_fails_at_startup(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Startup makes the log durable. A server that can't write must not acknowledge anything."""
    data = open_dir(tmp_path)
    data.append([put(1, "x")])
    data.close()
    opened = os.open

    def read_only(path: Path, flags: int, mode: int = 0o777) -> int:
        if flags & os.O_RDWR and Path(path).name != "LOCK":
            raise OSError(errno.EROFS, os.strerror(errno.EROFS), str(path))
        return opened(path, flags, mode)

    with monkeypatch.context() as patch:
        patch.setattr(os, "open", read_only)
        with pytest.raises(StorageError, match=r"wal/0000000001\.wal: Read-only file system$"):
            open_dir(tmp_path)
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == model([put(1, "x")])


def test_short_write_is_completed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The operating system may write fewer bytes than requested."""
    whole = os.pwrite
    data = open_dir(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr(system, "pwrite", lambda fd, content, offset: whole(fd, content[:7], offset))
        data.append([put(1, "x" * 50)])
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == model([put(1, "x" * 50)])


def test_started_servers_are_recorded_once_and_persisted(tmp_path: Path) -> None:
    with closing(open_dir(tmp_path)) as data:
        for server_id, incarnation in (("n2", 1), ("n3", 2), ("n2", 3)):
            data.record_started(server_id, incarnation)
        assert data.identity.started == (("n2", 3), ("n3", 2))
    with closing(open_dir(tmp_path)) as data:
        assert data.identity.started == (("n2", 3), ("n3", 2))


def test_refused_directory_cannot_be_reopened(tmp_path: Path) -> None:
    with closing(open_dir(tmp_path)) as data:
        assert isinstance(data.refuse("diverged"), LogRefused)
    with pytest.raises(LogRefused, match="diverged"):
        open_dir(tmp_path)
