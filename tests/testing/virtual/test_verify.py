"""`verify` covers the requests that a program sends to simulated servers itself."""

import asyncio
import threading

import pytest
import requests

from raftsim.client import Client
from raftsim.machine.variable_table import VariableTable
from raftsim.scenario import Ended
from raftsim.testing import ClusterError, TestedCluster, simulate
from tests.machine.tickets import Tickets


def addresses(cluster):
    return [cluster.rpc_address(name) for name in cluster.names]


def put_over_http(cluster, path, value):
    requests.put(f"{cluster.address}/v1/var/{path}", json={"Items": {"value": value}}, timeout=30).raise_for_status()


def put_in_a_session(cluster, path, value):
    async def put():
        async with Client(addresses(cluster)) as client:
            await client.put(path, {"value": value})

    cluster._started_program().run(put())


@pytest.fixture
def cluster():
    cluster = TestedCluster.simulated(require_effects=False)
    cluster.wait_for_leader()
    yield cluster
    cluster.close()


@pytest.mark.parametrize("put", [put_over_http, put_in_a_session])
@pytest.mark.parametrize("lost", ["client's", "step's"])
def test_property_test_detects_a_lost_write(cluster, monkeypatch, put, lost):
    store = VariableTable.put
    monkeypatch.setattr(VariableTable, "put", lambda table, new: new.items == {"value": lost} or store(table, new))
    put(cluster, "a", "first")
    cluster.verify()
    put(cluster, "a", "client's")
    assert cluster.write("b", "step's").ok
    with pytest.raises(Ended) as end:
        cluster.verify()
    assert end.value.verdict == "violated"


@pytest.mark.parametrize("put", [put_over_http, put_in_a_session])
def test_property_tests_client_may_undo_a_write(cluster, put):
    for value in ("old", "new"):
        assert cluster.write("a", value).ok
        assert cluster.write("b", value).ok
    put(cluster, "a", "old")
    requests.delete(f"{cluster.address}/v1/var/b", timeout=30).raise_for_status()
    assert (
        requests.put(f"{cluster.address}/v1/var/a?cas=1", json={"Items": {"value": "x"}}, timeout=30).status_code == 409
    )
    cluster.verify()
    cluster.finish()


def test_client_on_a_thread_gets_its_responses(cluster):
    async def put(addresses):
        async with Client(addresses) as client:
            await client.put("a", {"value": "b"})

    thread = threading.Thread(target=asyncio.run, args=[put(addresses(cluster))])
    thread.start()
    thread.join()
    assert cluster.value("a") == "b"
    cluster.verify()


@pytest.mark.parametrize("is_lost", [False, True])
def test_fixture_verifies_the_programs_commands(is_lost):
    async def main(cluster):
        with pytest.raises(ClusterError, match="nothing to verify"):
            await cluster.verify()
        async with Client(addresses(cluster)) as client:
            for _ in range(12):
                await client.command(b"sell")
        await asyncio.sleep(1)
        (cluster.wipe if is_lost else cluster.kill)("all")
        cluster.restart("all")
        await cluster.verify()

    if is_lost:
        with pytest.raises(Ended, match=r"acknowledged command .* was lost"):
            simulate(main, nodes=1, machine=Tickets)
    else:
        simulate(main, machine=Tickets)
