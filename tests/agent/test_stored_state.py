"""A log is discarded only if it has never held data, and in an order that survives a crash."""

import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from raftsim.agent import stored_state
from raftsim.agent.reserved_incarnation import reserve_incarnation
from raftsim.agent.startup import StoredState
from raftsim.agent.stored_state import discard_unused_log, prepare_server_dir, read_stored_state
from raftsim.raft.config import of
from raftsim.raft.log import INCARNATIONS, SnapshotMeta, bootstrapped
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.files import OsDirectory
from raftsim.sim.simulated_file_system import SimFileSystem

PLAN = of("a", "b")


def open_data(path):
    return closing(DataDir.open(path, cluster_id="c", server_id="a"))


@pytest.fixture
def planned(tmp_path):
    """Provide a server directory whose log holds only the initial configuration."""
    with open_data(tmp_path) as data:
        data.bootstrap(bootstrapped(PLAN))
    return tmp_path


def test_empty_log_has_no_plan_and_no_data(tmp_path):
    with open_data(tmp_path):
        assert read_stored_state(tmp_path, OS_FILES) == StoredState("c")


def test_snapshot_sets_has_data(planned):
    with open_data(planned) as data:
        data.save_snapshot(SnapshotMeta(1, 0, PLAN, 1), [b"state"])
    assert read_stored_state(planned, OS_FILES).has_data


def test_second_segment_sets_has_data_even_without_an_identity(planned, monkeypatch):
    (planned / "raft" / "identity.json").unlink()
    monkeypatch.setattr(stored_state, "segment_numbers", lambda _: [1, 2])
    assert read_stored_state(planned, OS_FILES).has_data


def test_unreadable_log_sets_has_data(planned, monkeypatch):
    def deny(_):
        raise PermissionError

    monkeypatch.setattr(stored_state, "segment_numbers", deny)
    assert read_stored_state(planned, OS_FILES).has_data


def test_log_never_looks_lost_while_it_is_discarded(planned, monkeypatch):
    wal = planned / "raft" / "wal"
    (wal / "next.tmp").touch()
    files = len(list(wal.iterdir()))
    steps = []

    def sync(_):
        steps.append((read_stored_state(planned, OS_FILES).has_data, any(wal.glob("*.wal"))))

    monkeypatch.setattr(OsDirectory, "sync", sync)
    discard_unused_log(planned, OS_FILES)
    assert steps == [(False, True)] * files + [(False, False)]


def test_discarded_log_keeps_its_incarnation(tmp_path):
    DataDir.open(tmp_path, cluster_id="c", server_id="a", incarnation=7).close()
    discard_unused_log(tmp_path, OS_FILES)
    assert reserve_incarnation(OsDirectory(tmp_path / "raft")) == 7


@pytest.mark.parametrize("content", [b"", b"\xff", b"-1", b"9" * 30])
def test_corrupt_reserved_incarnation_is_replaced(tmp_path, content):
    (tmp_path / "incarnation").write_bytes(content)
    first, second = (reserve_incarnation(OsDirectory(tmp_path)) for _ in range(2))
    assert 0 < first == second <= INCARNATIONS


def test_interrupted_discard_can_be_repeated(planned):
    (planned / "raft" / "identity.json").unlink()
    for _ in range(2):
        discard_unused_log(planned, OS_FILES)
        assert read_stored_state(planned, OS_FILES) == StoredState()


@pytest.mark.parametrize("unsynced", ["/a", "/a/data/server", "/a/data/server/raft/wal"])
def test_prepared_directory_survives_power_loss(unsynced):
    files = SimFileSystem()
    files.make_directory(Path(unsynced))
    prepare_server_dir(Path("/a/data/server"), files)
    files.disk.lose_unsynced()
    assert files.is_dir(Path("/a/data/server"))
    assert files.is_dir(Path(unsynced))


@pytest.mark.parametrize("number", [errno.EACCES, errno.EINVAL, errno.EROFS])
def test_parent_that_cannot_be_synced_is_skipped(number):
    files = SimFileSystem()
    files.directory(Path("/data"))
    files.disk.failing_once["sync"] = number
    prepare_server_dir(Path("/data/server"), files)
    assert files.disk.clean


@pytest.mark.parametrize("number", [errno.EIO, errno.ENOSPC])
def test_disk_error_while_syncing_a_parent_is_raised(number):
    files = SimFileSystem()
    files.disk.failing_once["sync"] = number
    with pytest.raises(OSError, match=os.strerror(number)):
        prepare_server_dir(Path("/data/server"), files)
