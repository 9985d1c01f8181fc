"""Each interface behaves as the table in docs/reference/interfaces.md says."""

import pytest

from raftsim.faults.kinds.links import Cut
from raftsim.scenario import Cluster, Ended
from raftsim.testing import ClusterError
from tests.conformance.scripted import PythonCluster
from tests.docs.tables import REFERENCE

SERVERS = {"n1", "n2", "n3"}
COLUMNS = {
    "yaml": 1,
    "simulated": 2,
    "agent": 2,
    "live": 2,
    "raftsim_cluster": 3,
    "virtual_cluster": 4,
    "cli": 5,
    "dashboard": 6,
}


def documented(interface):
    """Return the interface's cell in each row that applies to it."""
    section = (REFERENCE / "interfaces.md").read_text(encoding="utf-8").partition("## Differences")[2]
    rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("| ")][1:]
    return {row[0]: row[COLUMNS[interface]] for row in rows if row[COLUMNS[interface]] != "n/a"}


def acceptance(cluster, method, argument):
    try:
        method(argument)
    except cluster.errors:
        return "error"
    return "vacuous" if isinstance(cluster, PythonCluster) and cluster.take_vacuous_faults() else "allowed"


def observe_durations(cluster):
    cluster.use_duration("1m30s")
    with pytest.raises(cluster.errors):
        cluster.use_duration("soon")
    yield "A duration in election timeouts, such as `200x`", acceptance(cluster, cluster.use_duration, "200x")
    yield "A duration that's a number of seconds", acceptance(cluster, cluster.use_duration, 30)


def can_write(cluster, expected):
    """Return whether a write succeeds. Success can take a while, so only an expected success is awaited."""
    if expected:
        cluster.until(lambda: cluster.write("x") == "ok")
    return expected or cluster.write("x", within="1s") == "ok"


def observe_faults(cluster, table):
    if getattr(cluster, "partition", None):
        yield "`partition` with one group of all servers", acceptance(cluster, cluster.partition, sorted(SERVERS))

    first, second = sorted(SERVERS - {cluster.leader()})
    cluster.isolate(first)
    restart = acceptance(cluster, cluster.restart, first)
    yield "Restarting a running server", restart
    if restart == "error":
        cluster.kill(first)
        cluster.restart(first)
    cluster.kill(second)
    yield "Killing a server that's down", acceptance(cluster, cluster.kill, second)
    row = "Isolation after a restart"
    yield row, "ends" if can_write(cluster, table[row] == "ends") else "stays"

    for name in sorted(SERVERS - {second}):
        cluster.kill(name)
    yield "A write when every server is down", write_result(cluster)


def write_result(cluster):
    try:
        return str(cluster.write("x"))
    except cluster.errors:
        return "error"


def test_table_of_differences(run, interface):
    table = documented(interface)

    def body(cluster):
        cluster.leader()
        observed = {} if interface == "dashboard" else dict(observe_durations(cluster))
        observed.update(observe_faults(cluster, table))
        assert observed == table

    run(body)


@pytest.mark.parametrize(
    "interface", ["virtual_cluster", pytest.param("raftsim_cluster", marks=[pytest.mark.live, pytest.mark.integration])]
)
def test_fixtures_accept_the_same_calls_and_return_the_server(run):
    def body(adapter):
        cluster = adapter.cluster
        name = cluster.isolate("follower")
        for method in ("resume", "pause", "pause", "resume", "clock", "stop", "restart", "kill"):
            assert getattr(cluster, method)(name) == name
        for method in ("pause", "resume", "stop"):
            with pytest.raises(ClusterError, match=f"{name} is not running"):
                getattr(cluster, method)(name)
        assert cluster.disk(name, rot=2) == name
        with pytest.raises(ClusterError, match=f"{name} failed to start"):
            cluster.restart(name)
        assert cluster.wipe(name) == name
        cluster.partition(["n1", "n2"], ["n2", "n3"])
        assert [row.fault.targets for row in cluster._table.of(Cut)] == [{("n1", "n3"), ("n3", "n1")}]

    run(body)


def test_cluster_isolates_the_servers_that_a_partition_omits():
    cluster = Cluster.simulated(cluster={"nodes": 5})
    cluster.partition([["n1"], ["n2"]])
    with pytest.raises(Ended):
        cluster.wait_for_leader()


@pytest.mark.virtual(servers=5)
async def test_fixture_groups_the_servers_that_a_partition_omits(virtual_cluster):
    virtual_cluster.partition(["n1"], ["n2"])
    assert await virtual_cluster.wait_for_leader() in ("n3", "n4", "n5")


def test_cluster_chooses_servers_randomly():
    cluster = Cluster.simulated()
    assert cluster.leader is None
    cluster.wait_for_leader()
    cluster.until({"converged": True})
    assert len({cluster.pick("follower", as_=f"pick-{number}") for number in range(20)}) == 2
    cluster.isolate("follower")
    assert {cluster.write("a", "b").kind == "ok" for _ in range(20)} == {True, False}


async def test_fixture_chooses_the_first_suitable_server(virtual_cluster):
    assert virtual_cluster.isolate("follower") == min(SERVERS - {virtual_cluster.leader})
    assert {(await virtual_cluster.write("a", "b")).kind for _ in range(20)} == {"ok"}
    virtual_cluster.kill("leader")
    with pytest.raises(ClusterError, match="no leader"):
        _ = virtual_cluster.leader
    virtual_cluster.after("8s", virtual_cluster.heal)  # By then, the first read has failed.
    assert await virtual_cluster.value("a") == "b"
