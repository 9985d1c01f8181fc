"""The log lines about followers that are catching up."""

import logging

import pytest

from raftsim.agent.raft_event_log import RAFT
from raftsim.bughunt.swarm.client_requests import put
from raftsim.server.requests import TransferLeadership
from tests.server.transfers import MeteredCluster, transferring


@pytest.fixture(autouse=True)
def capture_info(caplog):
    caplog.set_level(logging.INFO, RAFT)


@pytest.mark.parametrize("kind", ["snapshot", "log"])
def test_start_progress_and_end_are_logged(caplog, kind):
    transferring(snapshot=kind == "snapshot").world.run(30)
    start, *progress, end = caplog.messages
    assert f" is catching up: {kind}, " in start
    assert len(progress) == 2
    assert all("is still catching up" in line and "kB/s, about" in line for line in progress)
    assert " caught up after about 2" in end


@pytest.mark.parametrize("snapshot", [True, False])
def test_down_and_busy_followers_are_not_logged(caplog, snapshot):
    cluster = MeteredCluster(snapshot=snapshot)
    cluster.repeat(0.05, lambda number: put("busy", f"{number:50000}"))
    cluster.world.run(5)
    cluster.limit(1000)
    assert cluster.catches_up(2)
    cluster.world.run(4.5)
    cluster.world.crash(cluster.follower)
    cluster.world.run(5)
    assert caplog.messages == []


def test_crash_interrupts_a_transfer(caplog):
    cluster = transferring(snapshot=True)
    cluster.world.crash(cluster.follower)
    cluster.world.run(30)
    _, end = caplog.messages
    assert "was interrupted: it stopped responding" in end


def test_lost_leadership_interrupts_a_transfer(caplog):
    cluster = transferring(snapshot=True)
    cluster.world.request(cluster.leader, TransferLeadership(id=cluster.world.ids[cluster.other]))
    cluster.world.run(5)
    assert caplog.messages[-1].endswith("this server lost leadership")


def test_stall_is_a_warning(caplog):
    cluster = transferring(snapshot=False)
    cluster.world.disk(cluster.follower).stall()
    cluster.world.run(20)
    assert caplog.records[-1].levelno == logging.WARNING
    assert "has stalled: log, " in caplog.messages[-1]
