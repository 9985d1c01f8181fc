"""What happens to a live cluster between tests."""

import logging
from contextlib import closing

import pytest

from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.fault_file import faults_file_of
from raftsim.pytest_plugin.live_clusters import cluster_for_test
from raftsim.scenario.live.live_target import LiveTarget
from raftsim.testing.cluster_reuse import Pool
from tests.testing.stale_reads import repeat_first_read

pytestmark = [pytest.mark.live, pytest.mark.integration]
HEAD = {"name": "test"}


@pytest.fixture
def pool(tmp_path):
    with closing(Pool(tmp_path)) as pool:
        yield pool


def test_cluster_is_reused_until_its_membership_changes(pool):
    def acquire():
        return pool.acquire(HEAD, in_process=True, reuse=True)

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
    pool.acquire(HEAD, in_process=True)
    pool.close()
    assert (logger.level, logger.handlers, logger.propagate) == (logging.ERROR, [handler], True)


def test_reuse_heals_a_paused_server(pool):
    cluster = pool.acquire(HEAD)
    name = cluster.pause(cluster.isolate("follower"))
    reused = pool.acquire(HEAD, reuse=True)
    local = reused._local
    assert local is cluster._local
    assert local.nodes[name].blocked(local.credentials) == []
    reused.kill(next(other for other in reused.names if other != name))
    reused.wait_for_leader()


def test_teardown_unblocks_peers_that_the_test_blocked_itself(pool):
    cluster = pool.acquire(HEAD, in_process=True)
    local = cluster._local
    local.nodes["n1"].block([cluster.raft_id("n2")], local.credentials)
    pool.finish_test()
    assert local.nodes["n1"].blocked(local.credentials) == []


def test_clock_fault_keeps_the_settings_and_prevents_reuse(pool):
    cluster = pool.acquire(HEAD, in_process=True)
    cluster.clock("n1", jump_s="1ms")
    assert faults_file_of(cluster._local.nodes["n1"])["settings"] == {}
    assert pool.acquire(HEAD, in_process=True, reuse=True)._local is not cluster._local


def test_step_that_the_pool_cannot_undo_prevents_reuse(pool):
    head = {**HEAD, "cluster": {"nodes": 1}}
    cluster = pool.acquire(head, in_process=True)
    cluster.hold({"kind": "vote"}, as_="votes")
    assert pool.acquire(head, in_process=True)._local is not cluster._local


def test_reused_cluster_keeps_its_network(pool):
    head = {**HEAD, "cluster": {"nodes": 2}, "network": {"delay": "20ms"}}
    first = pool.acquire(head, in_process=True, reuse=True)
    first.isolate("n1")
    pool.finish_test()
    cluster = pool.acquire(head, in_process=True, reuse=True)
    assert cluster._local is first._local
    assert list(faults_file_of(cluster._local.nodes["n1"])["links"]["models"]) == [cluster.raft_id("n2")]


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
