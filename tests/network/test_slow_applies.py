"""How long a `slow` fault may block a live server."""

from types import SimpleNamespace

import pytest

from raftsim.network import slow_applies
from raftsim.network.slow_applies import SlowApplies
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.polling import eventually


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    clock.sleep = lambda seconds: setattr(clock, "now", clock.now + seconds)
    monkeypatch.setattr(slow_applies, "time", clock)
    return clock


def slow_node(apply_s, election_timeout_max_s=1.0, role=LEADER):
    settings = Settings(election_timeout_max_s=election_timeout_max_s)
    node = SimpleNamespace(apply_batch=1000, raft=SimpleNamespace(settings=settings, role=role))
    applies = SlowApplies()
    applies.set_delay(apply_s)  # as faults.json does, before there's a node
    applies.attach(node)
    return node, applies


@pytest.mark.parametrize(
    ("apply_s", "election_timeout_max_s", "batch"),
    [(0.0, 1.0, 1000), (1e-320, 1.0, 1000), (0.25, 0.5, 8), (0.25, 4.0, 32), (10.0, 1.0, 1)],
)
def test_batch_fits_in_the_longest_block(apply_s, election_timeout_max_s, batch):
    node, _ = slow_node(apply_s, election_timeout_max_s)
    assert node.apply_batch == batch


def test_only_a_leader_blocks_longer_with_long_election_timeouts():
    node, _ = slow_node(0.25, 4.0, FOLLOWER)
    assert node.apply_batch == 8


async def test_server_without_a_backlog_takes_no_break(clock):
    node, applies = slow_node(0.25)
    for _ in range(100):
        applies.applied(None)
        clock.sleep(0.25)
    assert node.apply_batch == 7


async def test_server_resumes_after_a_break():
    node, applies = slow_node(1.0)
    applies.applied(None)
    assert node.apply_batch == 1
    applies.applied(None)
    assert node.apply_batch == 0
    await eventually(lambda: node.apply_batch == 2, "the break ends")


async def test_clearing_the_fault_ends_a_break():
    node, applies = slow_node(10.0)
    applies.applied(None)
    assert node.apply_batch == 0
    applies.set_delay(0.0)
    assert node.apply_batch == 1000
