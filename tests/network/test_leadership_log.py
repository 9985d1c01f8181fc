"""A live leader's log stays true when its process stops running without any event."""

import os
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from raftsim.network import leadership_log
from raftsim.network.leadership_log import LeadershipLog, read_leadership_log
from raftsim.raft.output import Committed, RoleChanged
from raftsim.trace.events import COMMIT, ROLE
from tests.polling import eventually


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=10.0)
    monkeypatch.setattr(leadership_log, "time", SimpleNamespace(monotonic=lambda: clock.now))
    return clock


def elected(path):
    log = LeadershipLog(path)
    log.observe(ROLE, RoleChanged("leader", 1, "a"))
    log.observe(COMMIT, Committed(1, "leader", 1))
    return log


async def test_starved_process_cannot_commit(clock, tmp_path):
    log = elected(tmp_path / "log")
    clock.now = 10.4
    log.observe(COMMIT, Committed(2, "leader", 1))
    (before, after), elections = read_leadership_log(tmp_path / "log", "n1", clock.now)
    log.close()
    assert (before.end.earliest_s, before.is_open) == (10.0, False)
    assert (after.start.latest_s, after.is_open) == (10.4, True)
    assert elections == [10.0]


@pytest.mark.parametrize(("running_at", "is_open"), [(10.05, True), (10.5, False), (None, False)])
@pytest.mark.usefixtures("clock")
async def test_period_is_only_open_while_its_record_is_fresh(running_at, is_open, tmp_path):
    log = elected(tmp_path / "log")
    [period], _ = read_leadership_log(tmp_path / "log", "n1", running_at)
    log.close()
    assert period.is_open == is_open


async def test_restarted_server_appends_to_the_log(clock, tmp_path):
    elected(tmp_path / "log").close()
    clock.now = 11.0
    elected(tmp_path / "log").close()
    periods, elections = read_leadership_log(tmp_path / "log", "n1", None)
    assert [period.start.latest_s for period in periods] == elections == [10.0, 11.0]


@pytest.mark.usefixtures("clock")
async def test_full_log_stops_growing_and_is_not_used(monkeypatch, tmp_path):
    monkeypatch.setattr(leadership_log, "MAX_RECORDS", 5)
    sizes = []
    for _ in range(4):
        elected(tmp_path / "log").close()
        sizes.append((tmp_path / "log").stat().st_size)
    assert sizes[1] < sizes[2] == sizes[3]
    with pytest.raises(OSError, match="full"):
        read_leadership_log(tmp_path / "log", "n1", None)


async def test_record_is_written_after_a_failed_write(clock, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(os, "write", Mock(side_effect=OSError))
        log = elected(tmp_path / "log")
    assert not (tmp_path / "log").read_bytes()
    await eventually((tmp_path / "log").read_bytes)
    [period], _ = read_leadership_log(tmp_path / "log", "n1", clock.now)
    log.close()
    assert period.is_open
