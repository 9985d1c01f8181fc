"""Runs a test's body against each interface."""

import asyncio

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.scenario import Cluster
from raftsim.testing import simulate
from tests.conformance.interactive import Commands, Dashboard
from tests.conformance.scripted import LiveFixture, PythonCluster, ScenarioFile, VirtualFixture

SIMULATED = ("yaml", "simulated", "agent", "virtual_cluster")
LIVE = ("live", "raftsim_cluster", "cli", "dashboard")


@pytest.fixture(
    params=[*SIMULATED, *(pytest.param(name, marks=[pytest.mark.live, pytest.mark.integration]) for name in LIVE)]
)
def interface(request):
    return request.param


@pytest.fixture
def cluster_directory(tmp_path, monkeypatch):
    """Start the default cluster. Commands run in this process, so it has to reap the servers that they start."""
    processes = []
    launch = ClusterNode.launch

    def launch_and_track(node):
        launch(node)
        processes.append(node._child)

    monkeypatch.setattr(ClusterNode, "launch", launch_and_track)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    directory = tmp_path / "clusters" / "default"
    LocalCluster.create(directory, ClusterSpec(http_port=0, rpc_port=0, faults=True)).start()
    yield directory
    for process in processes:
        process.kill()
        process.wait()


@pytest.fixture
def run(interface, request):
    """Return a function that calls its argument with the adapter for a new cluster of three servers."""

    def run_body(body):
        match interface:
            case "yaml":
                body(ScenarioFile())
            case "simulated" | "live":
                with Cluster.launch(on=interface) as cluster:
                    body(PythonCluster(cluster))
            case "agent":
                with Cluster.simulated(tier="agent") as cluster:
                    body(PythonCluster(cluster))
            case "virtual_cluster":
                simulate(lambda cluster: asyncio.to_thread(body, VirtualFixture(cluster)))
            case "raftsim_cluster":
                body(LiveFixture(request.getfixturevalue("raftsim_cluster")))
            case _:
                directory = request.getfixturevalue("cluster_directory")
                body(Commands(directory) if interface == "cli" else Dashboard(directory))

    return run_body
