"""Blocking queries of variables on real servers: a read waits for a change."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster

pytestmark = pytest.mark.live
PATIENCE_S = 60  # shorter than `wait=5m`, so a query that misses a change fails the test


def call(cluster: LocalCluster, name: str, method: str, target: str, body: object = None) -> tuple[int, int, Any]:
    """Send a request. Returns the status, X-Nomad-Index and the body, decoded if it is JSON."""
    connection = HTTPConnection("127.0.0.1", cluster.nodes[name].plan.http_port, timeout=PATIENCE_S)
    try:
        connection.request(method, target, json.dumps(body) if body is not None else None)
        response = connection.getresponse()
        text = response.read().decode()
        value = json.loads(text) if text[:1] in ("[", "{") else text
        return response.status, int(response.headers["X-Nomad-Index"]), value
    finally:
        connection.close()


def test_query_wakes_on_every_server_only_for_matching_writes(shared_cluster: LocalCluster) -> None:
    leader = shared_cluster.select("leader").plan.name
    _, first, _ = call(shared_cluster, leader, "PUT", "/v1/var/a", {"Items": {"k": "1"}})
    with ThreadPoolExecutor() as pool:
        targets = [f"/v1/var/a?index={first}", f"/v1/vars?prefix=a&index={first + 1}", f"/v1/var/a?stale&index={first}"]
        waiting = [
            pool.submit(call, shared_cluster, name, "GET", f"{target}&wait=5m")
            for name in shared_cluster.nodes
            for target in targets
        ]
        absent = pool.submit(call, shared_cluster, leader, "GET", f"/v1/var/z?index={first + 1}&wait=5m")
        _, unrelated, _ = call(shared_cluster, leader, "PUT", "/v1/var/b", {"Items": {"k": "1"}})
        assert unrelated == first + 1
        _, second, _ = call(shared_cluster, leader, "PUT", "/v1/var/a", {"Items": {"k": "2"}})
        answers = [future.result() for future in waiting]
        assert {(status, index) for status, index, _ in answers} == {(200, second)}
        assert {body["Items"]["k"] for _, _, body in answers if isinstance(body, dict)} == {"2"}
        assert absent.result() == (404, second, "variable not found")


def test_expired_query_returns_current_value(shared_cluster: LocalCluster) -> None:
    follower = next(name for name in shared_cluster.nodes if name != shared_cluster.select("leader").plan.name)
    _, index, written = call(shared_cluster, follower, "PUT", "/v1/var/a", {"Items": {"k": "1"}})
    began = time.monotonic()
    assert call(shared_cluster, follower, "GET", f"/v1/var/a?index={index}&wait=300ms") == (200, index, written)
    assert time.monotonic() - began >= 0.3
    assert call(shared_cluster, follower, "DELETE", "/v1/var/a")[0] == 204
    status, removed, _ = call(shared_cluster, follower, "GET", f"/v1/var/a?index={index}&wait=5m")
    assert (status, removed) == (404, index + 1)
