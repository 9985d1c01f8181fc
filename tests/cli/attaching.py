"""A cluster from `raftsim cluster start`, for tests that attach to it."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.state_dir import cluster_dir
from tests.agent.processes import raftsim
from tests.polling import wait_until

NAME = "kept"
ATTACH = ("ui", "-attach", f"-name={NAME}")
_ROUTE = "/v1/var/precious"


def cluster(subcommand: str, *arguments: str) -> str:
    result = raftsim("cluster", *subcommand.split(), f"-name={NAME}", *arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout


def servers() -> dict[str, dict]:
    return {server["name"]: server for server in json.loads(cluster("status", "-json"))}


@contextmanager
def started(*flags: str) -> Iterator[None]:
    """Start the cluster, and write a value."""
    try:
        cluster("start", "-http-port=0", "-rpc-port=0", *flags)
        wait_until(lambda: _request("PUT", json.dumps({"Items": {"value": "gold"}})))
        yield
    finally:
        raftsim("cluster", "destroy", f"-name={NAME}")


def assert_has_its_data(*running: str) -> None:
    assert {name for name, server in servers().items() if server["process"] == "running"} == set(running)
    wait_until(lambda: b"gold" in _request("GET", None))


def _request(method: str, body: str | None) -> bytes:
    local = LocalCluster.open(cluster_dir(NAME))
    status, content, _ = local.nodes[local.entry_point().name].send(method, _ROUTE, body, local.credentials, 60)
    return content if status == 200 else b""
