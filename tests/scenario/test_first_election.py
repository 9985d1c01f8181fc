"""A local cluster elects its first leader right away, but a scenario's steps can come before the first election.

The election timeout is so long that a leader can only come from an early election.
"""

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.agent.processes import raftsim

pytestmark = [pytest.mark.integration, pytest.mark.live]

SCENARIO = """\
name: no-leader-yet
cluster: {election: [28s, 29s]}
steps:
  - run: 1s
  - check: {leader: none}
"""


def test_local_cluster_elects_a_leader_without_a_timeout(tmp_path):
    spec = ClusterSpec(http_port=0, rpc_port=0, election_timeout_min_s=28, election_timeout_max_s=29)
    cluster = LocalCluster.create(tmp_path / "cluster", spec, tied=True)
    try:
        cluster.start()
        assert cluster.await_leader(15)
    finally:
        cluster.kill_all()


@pytest.mark.parametrize("flag", ["-tier=protocol", "-tier=agent", "-live"])
def test_scenario_waits_for_an_election_timeout(flag, tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO)
    result = raftsim("run", str(path), flag)
    assert result.returncode == 0, result.stdout + result.stderr
