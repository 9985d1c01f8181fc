"""Tests for elections on slow disks, where the candidate and the voter sync sequentially."""

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.raft.config import of
from raftsim.raft.messages import Vote
from raftsim.raft.roles import CANDIDATE
from raftsim.raft.settings import Settings
from raftsim.server.requests import OK
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from tests.raft.harness import PLAIN, Host, log_of


def test_a_candidate_waits_a_full_timeout_after_sending_its_requests() -> None:
    host = Host("a", log_of(of("a", "b", "c")), settings=PLAIN, slow_disk=True)
    host.time_out()
    timeout_s = host.raft.deadline - host.time.now
    host.time.now += 0.4
    assert (host.raft.role, host.took(Vote)) == (CANDIDATE, [])
    host.sync()
    assert len(host.took(Vote)) == 2
    assert host.raft.deadline - host.time.now == pytest.approx(timeout_s)


@pytest.mark.parametrize("nodes", [3, 5])
@pytest.mark.parametrize(("sync_s", "multiplier"), [(0.5, 1), (0.95, 2)])
def test_a_cluster_works_with_syncs_of_up_to_half_an_election_timeout(
    nodes: int, sync_s: float, multiplier: int
) -> None:
    disk = DiskModel(sync_min_s=sync_s, sync_max_s=sync_s)
    world = World(nodes, seed=1, disk=disk, settings=Settings().scaled(multiplier))
    assert world.run_until(lambda: world.leader() is not None, 120)
    world.run(10)
    assert [world.request("n1", put("key", str(number))).kind for number in range(5)] == [OK] * 5
