"""Large concurrent list requests must not block the leader for longer than an election timeout."""

import asyncio
import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import pytest

from raftsim.client import Client
from raftsim.local_cluster.cluster import LocalCluster

VARIABLES = 20_000
CLIENTS = 20
ROUNDS = 3

pytestmark = [pytest.mark.integration, pytest.mark.live]


async def fill(addresses: list[str]) -> None:
    async with Client(addresses) as client:
        for first in range(0, VARIABLES, 500):
            await asyncio.gather(*(client.put(f"many/{number}", {"k": "v"}) for number in range(first, first + 500)))


def call(port: int, method: str, target: str, body: object = None) -> bytes:
    connection = HTTPConnection("127.0.0.1", port, timeout=120)
    try:
        connection.request(method, target, json.dumps(body) if body else None)
        response = connection.getresponse()
        assert response.status == 200
        return response.read()
    finally:
        connection.close()


def test_large_list_requests_do_not_trigger_election(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster(3)
    asyncio.run(fill([node.plan.rpc_address for node in cluster.nodes.values()]))
    port = cluster.select("leader").plan.http_port
    term = json.loads(call(port, "GET", "/v1/raftsim/status"))["term"]
    with ThreadPoolExecutor(CLIENTS) as pool:
        lists = [pool.submit(call, port, "GET", "/v1/vars") for _ in range(CLIENTS * ROUNDS)]
        while not all(each.done() for each in lists):
            call(port, "PUT", "/v1/var/many/0", {"Items": {"k": "changed"}})
        assert {len(json.loads(each.result())) for each in lists[:3]} == {VARIABLES}
    assert json.loads(call(port, "GET", "/v1/raftsim/status"))["term"] == term
