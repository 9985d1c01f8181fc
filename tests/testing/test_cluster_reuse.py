"""What happens to a live cluster between tests."""

import logging
from contextlib import closing

import pytest

from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import faults_file_of
from raftsim.pytest_plugin.live_clusters import cluster_for_test
from raftsim.scenario.live.live_target import LiveTarget
from raftsim.testing.cluster_reuse import Pool
from tests.testing.stale_reads import repeat_first_read

pytestmark = [pytest.mark.live, pytest.mark.integration]
SPEC = ClusterSpec(http_port=0, rpc_port=0, faults=True)


@pytest.fixture
def pool(tmp_path):
    with closing(Pool(tmp_path)) as pool:
        yield pool


def test_cluster_is_reused_until_its_membership_changes(pool):
    def acquire():
        return pool.acquire(SPEC, in_process=True, reuse=True)

    assert acquire().write("a", "b").kind == "ok"
    cluster = acquire()
    assert cluster.value("a") == "b"
    cluster.add_peer()

    cluster = acquire()
    assert cluster.names == ["n1", "n2", "n3"]
    route = f"/v1/operator/raft/peer?address={cluster.rpc_address('follower')}"
    assert cluster._local.select("leader").send("DELETE", route, None, cluster._local.credentials, 30)[0] == 200
    assert acquire().configuration().voters == ("n1", "n2", "n3")


def test_closing_restores_the_logger(pool, monkeypatch, caplog):
    logger, handler = logging.getLogger("raftsim"), logging.NullHandler()
    caplog.set_level(logging.ERROR, logger.name)
    monkeypatch.setattr(logger, "handlers", [handler])
    pool.acquire(SPEC, in_process=True)
    pool.close()
    assert (logger.level, logger.handlers, logger.propagate) == (logging.ERROR, [handler], True)


def test_reuse_heals_a_paused_server(pool):
    cluster = pool.acquire(SPEC)
    name = cluster.pause(cluster.isolate("follower"))
    reused = pool.acquire(SPEC, reuse=True)
    local = reused._local
    assert local is cluster._local
    assert local.nodes[name].blocked(local.credentials) == []
    reused.kill(next(other for other in reused.names if other != name))
    reused.wait_for_leader()


def test_heal_unblocks_peers_that_the_test_blocked_itself(pool):
    cluster = pool.acquire(SPEC, in_process=True)
    local = cluster._local
    local.isolate("n1")
    cluster.heal()
    assert local.nodes["n1"].blocked(local.credentials) == []


def test_clock_fault_keeps_the_settings_and_prevents_reuse(pool):
    cluster = pool.acquire(SPEC, in_process=True)
    cluster.clock("n1", jump_s="1ms")
    assert faults_file_of(cluster._local.nodes["n1"])["settings"] == {}
    assert pool.acquire(SPEC, in_process=True, reuse=True)._local is not cluster._local


@pytest.mark.raftsim(nodes=1, in_process=True)
def test_stale_read_fails_the_teardown(pool, request, tmp_path, monkeypatch):
    def run_test():
        with cluster_for_test(request, pool, tmp_path) as (cluster, _):
            cluster.value("a")
            cluster.write("a", "b")
            cluster.value("a")

    repeat_first_read(monkeypatch, LiveTarget)
    with pytest.raises(ClusterError, match="stale read"):
        run_test()
