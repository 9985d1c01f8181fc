"""Discovery requests to servers with and without a cluster."""

import asyncio
import socket
from contextlib import closing
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from raftsim.network import discovery_request, peer_streams
from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.discovery_request import addresses_of, request_discovery
from raftsim.network.resolver import Resolver
from raftsim.network.wire.discovery_messages import (
    Answer,
    DiscoveryRequest,
    decode_answer,
    encode_discovery,
)
from raftsim.network.wire.frames import FrameDecoder, frame
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import LED, Decision, DiscoveryView
from raftsim.server.history import History
from raftsim.server.regions import MAX_SERVERS, RegionServer
from tests.network.helpers import discovering, info_of, stop_listening, vote
from tests.network.peers import Peers, connected, received


def view_of(id: str, port: int) -> DiscoveryView:
    return DiscoveryView(info_of(id, port))


async def test_server_responds_to_discovery_and_closes(peers: Peers) -> None:
    await peers.start("n1")
    request = DiscoveryRequest(view_of("n9", 1))
    assert await request_discovery(peers.addresses["n1"], request, None) == Answer(request.view, "fake refusal")
    reader, writer = await asyncio.open_connection("127.0.0.1", peers.ports[0])
    writer.write(encode_discovery(request))
    (payload,) = FrameDecoder().feed(await reader.read())
    assert decode_answer(payload).refusal
    writer.close()


async def test_request_can_list_all_servers_from_other_regions(peers: Peers) -> None:
    """The request must fit within a cluster member's frame limit, or large regions would never find each other."""
    await peers.start("n1")
    host = "nomad-server-12.europe-west-1.example.com"
    regional = tuple(
        RegionServer("europe-west-1", f"{host}:{port}", f"https://{host}:4646") for port in range(1, MAX_SERVERS + 2)
    )
    view = replace(view_of("n9", 1), regional=regional)
    assert (await request_discovery(peers.addresses["n1"], DiscoveryRequest(view), None)).refusal == "fake refusal"


async def test_discovery_does_not_disturb_links(peers: Peers) -> None:
    a = await peers.start("n1", knows="n2")
    b = await peers.start("n2", knows="n1")
    await connected(a, b)
    for _ in range(3):
        await request_discovery(peers.addresses["n1"], DiscoveryRequest(view_of("n2", peers.ports[1])), None)
    assert b.network.send(vote("n2", "n1", 1))
    await received(a, vote("n2", "n1", 1))
    assert a.node.lost == b.node.lost == []


async def test_unreachable_and_unresponsive_servers(ports: list[int]) -> None:
    address = f"127.0.0.1:{ports[0]}"
    with pytest.raises(ConnectionRefusedError):
        await request_discovery(address, DiscoveryRequest(view_of("n9", 1)), None)

    async def send_garbage(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(frame(b"what?"))
        writer.close()

    server = await asyncio.start_server(send_garbage, "127.0.0.1", ports[0])
    with pytest.raises(ProtocolViolation):
        await request_discovery(address, DiscoveryRequest(view_of("n9", 1)), None)
    stop_listening(server)
    await server.wait_closed()


async def test_default_gossip_port_falls_back_to_the_rpc_port(
    peers: Peers, ports: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    await peers.start("n1")
    monkeypatch.setattr(discovery_request, "RPC_PORT", peers.ports[0])
    request = DiscoveryRequest(view_of("n9", 1))
    with pytest.raises(ConnectionRefusedError):
        await request_discovery(f"127.0.0.1:{ports[1]}", request, None)
    monkeypatch.setattr(discovery_request, "GOSSIP_PORT", ports[1])
    assert (await request_discovery(f"127.0.0.1:{ports[1]}", request, None)).refusal == "fake refusal"


async def test_server_without_a_cluster_rejects_invalid_connections(ports: list[int]) -> None:
    discovery = Discovery(info_of("n1", ports[0]), 2, [])
    deciding = await discovering(DiscoveryPort(discovery, 60, lambda _: None), ports[0])
    for garbage in (frame(b"\xc1"), b"GET / HTTP/1.1\r\n\r\n", b""):
        reader, writer = await asyncio.open_connection("127.0.0.1", ports[0])
        writer.write(garbage)
        writer.write_eof()
        assert (await reader.read()).startswith(b"HTTP/1.1 400 ") == garbage.startswith(b"GET")
        writer.close()
    answer = await request_discovery(
        f"127.0.0.1:{ports[0]}", DiscoveryRequest(DiscoveryView(info_of("n2", ports[1]), "c", stage=LED)), None
    )
    assert answer.view.cluster_id == ""
    assert await asyncio.wait_for(deciding, 30) == Decision("c", History("c"), None)


async def test_server_queries_a_cluster_that_dials_it(ports: list[int]) -> None:
    member = info_of("n1", ports[0])

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            await reader.read(1)
            writer.write(encode_discovery(Answer(DiscoveryView(member, "c", stage=LED))))
            await writer.drain()

    server = await asyncio.start_server(respond, "127.0.0.1", ports[0])
    discovery = Discovery(info_of("n2", ports[1]), 2, [])
    deciding = await discovering(DiscoveryPort(discovery, 60, lambda _: None), ports[1])
    _, writer = await asyncio.open_connection("127.0.0.1", ports[1])
    writer.write(encode_hello(Hello("c", member)))
    assert await asyncio.wait_for(deciding, 30) == Decision("c", History("c"), None)
    writer.close()
    stop_listening(server)
    await server.wait_closed()


@pytest.mark.parametrize(("dropped", "is_reported"), [(1, False), (2, True)])
async def test_dropped_query_is_only_reported_if_it_recurs(ports, caplog, dropped, is_reported) -> None:
    responses = [b""] * dropped + [encode_discovery(Answer(DiscoveryView(info_of("n1", ports[0]), "c", stage=LED)))]

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            await reader.read(1)
            writer.write(responses.pop(0))
            await writer.drain()

    server = await asyncio.start_server(respond, "127.0.0.1", ports[0])
    discovery = Discovery(info_of("n2", ports[1]), 2, [f"127.0.0.1:{ports[0]}"])
    decision = await asyncio.wait_for(await discovering(DiscoveryPort(discovery, 0.01, lambda _: None), ports[1]), 30)
    stop_listening(server)
    await server.wait_closed()
    assert decision == Decision("c", History("c"), None)
    assert ("without responding" in caplog.text) == is_reported


@pytest.mark.parametrize(("port", "dialed"), [(4646, [4646]), (4648, [4648, 4647]), (4649, [4649])])
async def test_only_the_gossip_port_has_a_fallback(monkeypatch, port: int, dialed: list[int]) -> None:
    dial = AsyncMock(side_effect=ConnectionRefusedError)
    monkeypatch.setattr(peer_streams, "dial", dial)
    with pytest.raises(ConnectionRefusedError):
        await request_discovery(f"127.0.0.1:{port}", DiscoveryRequest(view_of("n9", 1)), None)
    assert [call.args[1] for call in dial.call_args_list] == dialed


async def test_resolved_addresses_are_sorted_deduplicated_and_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    ipv4 = [(socket.AF_INET, 0, 0, "", (f"127.0.0.{number}", 80)) for number in range(1, 100)]
    ipv6 = (socket.AF_INET6, 0, 0, "", ("::1", 80, 0, 0))
    monkeypatch.setattr(socket, "getaddrinfo", Mock(side_effect=[[ipv6, ipv4[1], ipv4[0], ipv4[0]], ipv4]))
    assert await addresses_of("127.0.0.9:80", Resolver()) == ["127.0.0.9:80"]
    assert await addresses_of("few.test:80", Resolver()) == ["127.0.0.1:80", "127.0.0.2:80", "[::1]:80"]
    assert len(await addresses_of("many.test:80", Resolver())) == 50  # 25 servers with two address families
