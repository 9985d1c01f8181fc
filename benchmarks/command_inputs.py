"""The files that `benchmarks.commands` runs."""

from typing import Final

_WRITES: Final = """name: writes
cluster: {nodes: 5}
steps:
- until: {leader: one}
- put: {count: 1000, clients: 10}
- put: {count: 1000, clients: 10}
- put: {count: 1000, clients: 10}
- until: {converged: true}
"""
_NINE: Final = "name: nine\ncluster: {nodes: 9}\nsteps:\n- until: {leader: one}\n"
_FAILOVER: Final = """name: failover
steps:
  - put: 10
  - crash: leader
    as: old
  - until: {leader: one, not: [old]}
    within: 5s
  - remove: old
expect: {voters: 2, acked: present}
"""
_PROPERTY_TEST: Final = """from raftsim.testing import ClusterSettings, ClusterStateMachine

class LossyCluster(ClusterStateMachine):
    cluster_settings = ClusterSettings(loss="1%")

TestLossyCluster = LossyCluster.TestCase
"""
_FIXTURE_TESTS: Final = """from urllib.request import Request, urlopen

import pytest

@pytest.mark.parametrize("number", range(6))
def test_failover(raftsim_cluster, number):
    urlopen(Request(f"{raftsim_cluster.address}/v1/var/a", b'{"Items": {"a": "b"}}', method="PUT")).close()
    killed = raftsim_cluster.kill("leader")
    raftsim_cluster.wait_for_leader(other_than=killed)
    raftsim_cluster.restart(killed)
"""
FILES: Final = {
    "writes.yaml": _WRITES,
    "nine.yaml": _NINE,
    "failover.yaml": _FAILOVER,
    "test_cluster.py": _PROPERTY_TEST,
    "test_fixture.py": _FIXTURE_TESTS,
}
