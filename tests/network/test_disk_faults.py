"""Injected faults on real files."""

import time
from contextlib import closing
from pathlib import Path
from threading import Condition, Event, Thread
from unittest.mock import ANY, Mock

import pytest

from raftsim.network import disk_faults
from raftsim.network.faults import Faults
from raftsim.server.storage.files import OsDirectory


@pytest.mark.parametrize(
    ("operation", "action", "names"),
    [
        ("create", lambda directory: directory.create("b", 1).close(), ["a", "b"]),
        ("write", lambda directory: directory.create("b", 1).close(), ["a", "b"]),
        ("open", lambda directory: directory.open("a", writable=True).close(), ["a"]),
        ("rename", lambda directory: directory.rename("a", "b"), ["b"]),
        ("remove", lambda directory: directory.remove("a"), []),
        ("sync", lambda directory: directory.sync(), ["a"]),
    ],
)
async def test_directory_operation_fails_until_the_fault_is_cleared(tmp_path: Path, operation, action, names) -> None:
    (tmp_path / "a").write_bytes(b"data")
    faults = Faults()
    directory = faults.disk.wrap(OsDirectory(tmp_path))
    faults.change({"disk": {"failing": {operation: "EIO"}}})
    with pytest.raises(OSError, match="Input/output error"):
        action(directory)
    with closing(directory.open("a")) as file:
        assert file.read() == b"data"
    faults.change({"disk": {}})
    action(directory)
    assert sorted(directory.names()) == names
    assert faults.report()["disk"] == {"fail": 1}


async def test_free_space_can_be_used_exactly(tmp_path: Path) -> None:
    faults = Faults()
    faults.change({"disk": {"room": 3000}})
    with closing(faults.disk.wrap(OsDirectory(tmp_path)).create("a", 1000)) as file:
        file.pwrite(bytes(2000), 0)
        assert faults.report()["disk"] == {}
        with pytest.raises(OSError, match="No space left"):
            file.pwrite(b"x", 0)


@pytest.mark.parametrize(("took_s", "delay_s"), [(0.25, 0.5), (2, 0)])
@pytest.mark.parametrize(("fields", "effects"), [({}, {}), ({"slow": 0.5}, {"slow": 1})])
async def test_sync_is_stretched_to_its_minimum_duration(monkeypatch, took_s, delay_s, fields, effects) -> None:
    clock = Mock(monotonic=lambda: 100.0)
    directory = Mock()
    directory.open().sync = lambda: clock.configure_mock(monotonic=lambda: 100.0 + took_s)
    monkeypatch.setattr(disk_faults, "time", clock)
    faults = Faults()
    faults.change({"disk": {"sync": {"uniform": [0.75, 0.75]}, **fields}})
    file, wait_for = faults.disk.wrap(directory).open("a"), Mock()
    monkeypatch.setattr(Condition, "wait_for", wait_for)
    file.sync()
    wait_for.assert_called_once_with(ANY, delay_s)
    assert faults.report()["disk"] == effects


async def test_stall_lasts_until_its_deadline() -> None:
    faults = Faults()
    deadline = time.monotonic() + 0.02
    faults.change({"disk": {"stalled_until": deadline}})
    faults.disk.begin("write", "a")
    assert time.monotonic() >= deadline


@pytest.mark.parametrize("key", ["sync", "save"])
async def test_clearing_a_delay_ends_the_operation_that_is_waiting(key) -> None:
    faults, has_begun = Faults(), Event()
    setattr(faults.disk, key, Mock(draw=lambda _: has_begun.set() or 3600))
    operation = {"sync": lambda: faults.disk.sync_took(0), "save": faults.disk.delay_save}[key]
    thread = Thread(target=operation, daemon=True)
    thread.start()
    assert has_begun.wait(60)
    faults.change({"disk": {}})
    thread.join(60)
    assert not thread.is_alive()
