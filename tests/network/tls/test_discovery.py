"""Tests of discovery requests over TLS to servers with and without a cluster."""

import asyncio

import pytest

from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.discovery_request import request_discovery
from raftsim.network.tls import TlsError
from raftsim.network.tls import ports as tls_ports
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import LED, Decision, DiscoveryView
from raftsim.server.history import History
from raftsim.server.regions import RegionServer
from tests.network.helpers import discovering, info_of, vote
from tests.network.peers import Peers
from tests.network.test_identity_claims import Process
from tests.network.tls.pki import Pki
from tests.polling import eventually


def dialer_tls(pki: Pki, kind: str = "server") -> TlsPorts:
    return TlsPorts(pki.settings(kind, verify_server_hostname=False), "global")


async def refused(address: str, tls: TlsPorts | None) -> str:
    with pytest.raises((ProtocolViolation, TlsError)) as caught:
        await request_discovery(address, DiscoveryRequest(DiscoveryView(info_of("n9", 1))), tls)
    return str(caught.value)


async def test_server_only_responds_to_other_servers(pki: Pki, peers: Peers, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tls_ports, "_test_handshake", lambda *_, **__: "")
    await peers.start("n1", tls=TlsPorts(pki.settings(), "global"))
    address, request = peers.addresses["n1"], DiscoveryRequest(DiscoveryView(info_of("n9", 1)))
    assert await request_discovery(address, request, dialer_tls(pki)) == Answer(request.view, "fake refusal")
    assert "client.global.nomad" in await refused(address, dialer_tls(pki, "client"))
    assert "certificate" in await refused(address, dialer_tls(pki, "expired"))
    assert "TLS is required" in await refused(address, None)


async def test_server_without_a_cluster_only_responds_to_other_servers(
    pki: Pki, ports: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tls_ports, "_test_handshake", lambda *_, **__: "")
    discovery = Discovery(info_of("n1", ports[0]), 2, [])
    port = DiscoveryPort(discovery, 60, lambda _: None, TlsPorts(pki.settings(), "global"))
    deciding = await discovering(port, ports[0])
    address = f"127.0.0.1:{ports[0]}"
    assert "client.global.nomad" in await refused(address, dialer_tls(pki, "client"))
    assert "TLS is required" in await refused(address, None)
    assert not deciding.done()
    answer = await request_discovery(
        address, DiscoveryRequest(DiscoveryView(info_of("n2", ports[1]), "c", stage=LED)), dialer_tls(pki)
    )
    assert answer.view.cluster_id == ""
    assert await asyncio.wait_for(deciding, 20) == Decision("c", History("c"), None)


# Certificates of servers of different regions: each is good for its own region only.


def server(region: str) -> RegionServer:
    return RegionServer(region, "127.0.0.1:1", "https://127.0.0.1")


async def test_server_can_only_claim_the_region_in_its_certificate(pki: Pki, ports: list[int]) -> None:
    discovery = Discovery(info_of("n1", ports[0]), 0, [], (server("global"),))
    port = DiscoveryPort(discovery, 60, lambda _: None, TlsPorts(pki.settings("server"), "global"))
    waiting = await discovering(port, ports[0])
    other_region = TlsPorts(pki.settings("eu"), "eu")

    async def ask(region: str) -> str:
        view = DiscoveryView(info_of("n2", ports[1]), "c", regional=(server(region),))
        answer = await request_discovery(f"127.0.0.1:{ports[0]}", DiscoveryRequest(view), other_region)
        return answer.view.region

    assert await ask("eu") == "global"
    with pytest.raises(ProtocolViolation, match=r"server\.eu\.nomad.*another region"):
        await ask("global")
    assert discovery.decision is None
    waiting.cancel()
    await asyncio.wait({waiting})


# A restarted server with TLS: its former process is asked before the new one is accepted.


async def test_restarted_server_is_accepted_with_tls_and_cluster_key(ports: list[int], pki: Pki) -> None:
    """The new process's connection waits while the previous process is queried over TLS."""
    key = ClusterKey(b"k" * 32)
    first = Process("n1", ports[0], tls=dialer_tls(pki), key=key)
    await first.start(n2=ports[1])
    for _ in range(2):
        second = Process("n2", ports[1], tls=dialer_tls(pki), key=key)
        await second.start(n1=ports[0])
        await eventually(lambda: second.network.send(vote("n2", "n1")))  # noqa: B023 - called immediately
        await eventually(lambda: first.received)
        assert second.taken == []
        await second.network.stop()
        first.received.clear()
    await first.network.stop()
