"""Tests that `inspect` reports the same state as startup would, without changing anything."""

from contextlib import suppress
from pathlib import Path
from threading import Event, Thread

import pytest

from raftsim.raft.log import HardState
from raftsim.server.storage import inspection
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.inspection import inspect
from tests.server.storage.helpers import forget_last_sync, frames_in, open_dir, put, segments_in, vote
from tests.server.storage.lives import meta_of


def everything_in(path: Path) -> dict[str, tuple[int, bytes]]:
    files = [file for file in sorted(path.rglob("*")) if file.is_file()]
    return {str(file): (file.stat().st_mtime_ns, file.read_bytes()) for file in files}


@pytest.mark.parametrize("running", [True, False])
def test_inspect_running_or_stopped_server(tmp_path: Path, *, running: bool) -> None:
    data = open_dir(tmp_path)
    data.append([vote(3, "n2")])
    for index in range(1, 31):
        data.append([put(index, "d" * 500, term=2)])
    for index in (12, 20):
        data.save_snapshot(meta_of(index, 2), [b"state"])
    data.compact(20)
    if not running:
        data.close()
    before = everything_in(tmp_path)
    found = inspect(tmp_path)
    assert everything_in(tmp_path) == before
    if running:
        data.close()
    restarted = open_dir(tmp_path)
    restarted.close()
    assert found.restored == restarted.restored
    assert found.restored.hard == HardState(3, "n2")
    assert (found.first_index, found.last_index) == (found.restored.base_index + 1, 30)
    assert 1 < found.first_index <= 13
    assert found.path == str(tmp_path / "raft" / "wal")
    assert found.segments == len(segments_in(Path(found.path)))
    assert found.snapshots == [(meta_of(12, 2), 5), (meta_of(20, 2), 5)]
    assert (found.identity, found.notes) == (Identity("c1", "n1"), [])


def test_empty_log_has_no_index(tmp_path: Path) -> None:
    open_dir(tmp_path).close()
    found = inspect(tmp_path)
    assert (found.first_index, found.last_index, found.segments, found.snapshots) == (0, 0, 1, [])


def test_inspect_does_not_truncate_torn_tail(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([put(1, "x")])
    data.append([put(2, "y" * 100)])
    data.close()
    forget_last_sync(tmp_path / "raft" / "wal")
    segment = tmp_path / "raft" / "wal" / "0000000001.wal"
    content = segment.read_bytes()
    segment.write_bytes(content.rstrip(b"\0")[:-50].ljust(len(content), b"\0"))
    before = everything_in(tmp_path)
    found = inspect(tmp_path)
    assert everything_in(tmp_path) == before
    assert found.last_index == 1
    assert "unfinished, unacknowledged write" in found.notes[0]


def test_concurrent_writes_and_compaction_are_never_reported_as_corruption(tmp_path: Path) -> None:
    data, stop = open_dir(tmp_path), Event()
    reached = [0]

    def work() -> None:
        while not stop.is_set():
            index = reached[0] + 1
            data.append([put(index, "d" * 900)])
            reached[0] = index
            if index % 20 == 0:
                data.save_snapshot(meta_of(index - 5, 1), [b"state"])
                data.compact(index - 5)

    worker = Thread(target=work)
    worker.start()
    try:
        seen = -1
        for _ in range(40):
            acknowledged = reached[0]
            found = inspect(tmp_path)
            assert found.last_index >= max(seen, acknowledged)
            seen = found.last_index
        while reached[0] < 45:
            assert worker.is_alive()
    finally:
        stop.set()
        worker.join()
        data.close()


def test_directory_without_a_log_is_rejected(tmp_path: Path) -> None:
    for _ in range(2):
        with pytest.raises(StorageError, match="raft/wal: no log found"):
            inspect(tmp_path)
        (tmp_path / "raft").mkdir(exist_ok=True)


def test_corruption_is_reported_as_it_would_be_at_startup(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([put(1, "x")])
    data.append([put(2, "y")])
    data.close()
    segment = tmp_path / "raft" / "wal" / "0000000001.wal"
    content = bytearray(segment.read_bytes())
    content[frames_in(OsDirectory(segment.parent), 1)[1][0]] ^= 1
    segment.write_bytes(content)
    with pytest.raises(StorageError) as inspected:
        inspect(tmp_path)
    with pytest.raises(StorageError) as refused:
        open_dir(tmp_path)
    assert str(inspected.value) == str(refused.value)
    assert "corrupt at offset" in str(inspected.value)


def test_missing_snapshot_directory_is_not_created(tmp_path: Path) -> None:
    open_dir(tmp_path).close()
    (tmp_path / "raft" / "snapshots").rmdir()
    with suppress(StorageError):
        inspect(tmp_path)
    assert not (tmp_path / "raft" / "snapshots").exists()


def test_error_is_reported_only_if_every_attempt_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    open_dir(tmp_path).close()
    names = OsDirectory.names

    def flaky_names(directory: OsDirectory) -> list[str]:
        if failures:
            raise failures.pop()
        return names(directory)

    monkeypatch.setattr(OsDirectory, "names", flaky_names)
    failures = [OSError("transient")] * (inspection.ATTEMPTS - 1)
    assert inspect(tmp_path).segments == 1
    failures = [OSError("persistent")] * inspection.ATTEMPTS
    with pytest.raises(StorageError, match="persistent"):
        inspect(tmp_path)
