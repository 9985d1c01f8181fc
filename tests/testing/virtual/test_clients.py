"""Client libraries run unmodified in virtual time."""

import asyncio
import json
import ssl
import time
from pathlib import Path

import aiohttp
import httpx
import nomad
import pytest
import requests
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from raftsim.client import Client
from raftsim.testing import VirtualCluster, simulate
from tests.network.tls.pki import Pki

ITEMS = {"user": "alice"}


def test_raftsim_client_survives_failover() -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with Client([cluster.rpc_address(name) for name in cluster.names]) as client:
            await client.put("app/db", ITEMS)
            cluster.kill("leader")
            await client.put("app/db", ITEMS | {"again": "yes"})
            variable = await client.get("app/db")
            assert variable is not None
            assert variable.items == ITEMS | {"again": "yes"}

    simulate(main)


def test_httpx_reuses_connection() -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with httpx.AsyncClient() as client:
            url = f"{cluster.address}/v1/var/app/db"
            assert (await client.put(url, json={"Items": ITEMS})).status_code == 200
            streams = []
            for _ in range(2):
                async with client.stream("GET", url) as response:
                    assert (await response.aread()).startswith(b'{"CreateIndex"')
                    streams.append(response.extensions["network_stream"].get_extra_info("client_addr"))
            assert streams[0] == streams[1]

    simulate(main)


def test_blocking_clients_in_threads() -> None:
    async def main(cluster: VirtualCluster) -> None:
        def write(name: str) -> float:
            client = nomad.Nomad(address=cluster.http_address("leader"), timeout=30)
            client.variable.create_variable(name, {"Items": ITEMS})
            time.sleep(2)
            assert client.variable.get_variable(name)["Items"] == ITEMS
            with requests.Session() as session:
                assert session.get(f"{cluster.address}/v1/status/peers").json()
            return time.monotonic()

        began = time.monotonic()
        ends = await asyncio.gather(*(asyncio.to_thread(write, f"app/{number}") for number in range(3)))
        assert all(2 < end - began < 2.2 for end in ends)  # the threads slept concurrently

    simulate(main)


def test_blocking_client_sees_timeout_and_connection_refused() -> None:
    async def main(cluster: VirtualCluster) -> None:
        def ask() -> None:
            with pytest.raises(requests.ReadTimeout):
                requests.get(f"{address}/v1/status/leader", timeout=3)
            cluster.kill(paused)
            with pytest.raises(requests.ConnectionError, match="refused"):
                requests.get(f"{address}/v1/status/leader", timeout=3)

        paused = cluster.pause("leader")
        address = cluster.http_address(paused)
        await asyncio.to_thread(ask)

    simulate(main)


def test_program_can_run_aiohttp_server() -> None:
    """An aiohttp server that keeps its data in the cluster, and its client."""

    async def main(cluster: VirtualCluster) -> None:
        async with aiohttp.ClientSession() as session:

            async def put(request: web.Request) -> web.Response:
                async with session.put(f"{cluster.address}/v1/var/app/db", data=await request.read()) as response:
                    return web.json_response(await response.json())

            app = web.Application()
            app.router.add_put("/db", put)
            async with TestClient(TestServer(app)) as client, client.put("/db", json={"Items": ITEMS}) as response:
                assert (await response.json())["Items"] == ITEMS
                url = client.make_url("/db")
            with pytest.raises(aiohttp.ClientConnectionError):
                await session.put(url)

    simulate(main)


def test_large_response_arrives_intact() -> None:
    async def main(cluster: VirtualCluster) -> None:
        items = {f"key{number}": "x" * 5000 for number in range(12)}
        async with aiohttp.ClientSession() as session:
            url = f"{cluster.address}/v1/var/app/large"
            async with session.put(url, json={"Items": items}) as response:
                assert response.status == 200
            async with session.get(url) as response:
                assert (await response.json())["Items"] == items

    simulate(main)


def test_tls_echo(tmp_path: Path) -> None:
    pki = Pki(tmp_path)

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(await reader.readexactly(100_000))
        writer.close()

    async def main(_: VirtualCluster) -> bytes:
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(pki.directory / "server.pem", pki.directory / "server-key.pem")
        async with await asyncio.start_server(echo, "localhost", 8443, ssl=context):
            trust = ssl.create_default_context(cafile=pki.directory / "ca.pem")
            reader, writer = await asyncio.open_connection("localhost", 8443, ssl=trust)
            writer.write(b"x" * 100_000)
            received = await reader.read()
            writer.close()
            await writer.wait_closed()
            return received

    assert simulate(main) == b"x" * 100_000


def test_servers_run_while_event_loop_is_blocked() -> None:
    async def main(cluster: VirtualCluster) -> str:
        host, port = cluster.address.removeprefix("http://").split(":")
        _, writer = await asyncio.open_connection(host, int(port))
        body = json.dumps({"Items": ITEMS}).encode()
        writer.write(b"PUT /v1/var/app/db HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
        time.sleep(3)  # noqa: ASYNC251
        cluster.kill("leader")  # the write has already been committed
        writer.close()
        await cluster.wait_for_leader()
        response = await asyncio.to_thread(requests.get, f"{cluster.address}/v1/var/app/db", timeout=3)
        return str(response.json()["Items"]["user"])

    assert simulate(main) == "alice"


def test_reads_split_and_coalesce_writes() -> None:
    """A read can return several writes or part of one, so some seeds expose framing bugs."""

    async def main(_: VirtualCluster) -> tuple[bytes, ...]:
        async def send(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            for word in (b"one ", b"two ", b"three"):
                writer.write(word)
            writer.close()

        async with await asyncio.start_server(send, "localhost", 8000):
            reader, writer = await asyncio.open_connection("localhost", 8000)
            parts = []
            while part := await reader.read(100):
                parts.append(part)
            writer.close()
            return tuple(parts)

    runs = [simulate(main, seed) for seed in range(60)]
    assert {b"".join(parts) for parts in runs} == {b"one two three"}
    assert runs.count((b"one two three",)) > 30
    assert {(b"one ", b"two three"), (b"one two ", b"three")} & set(runs)
    assert any(not {b"one ", b"one two ", b"one two three"} & {parts[0]} for parts in runs)
