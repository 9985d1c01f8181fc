"""Tests of links between servers over TLS: accepted and rejected certificates, and the warnings on both sides."""

import asyncio
import re
import ssl
from collections.abc import Callable

import pytest

from raftsim.client import Client, ClientTls
from raftsim.client.errors import ClientError
from raftsim.network.discovery_request import request_discovery
from raftsim.network.tls import TlsError
from raftsim.network.tls import ports as tls_ports
from raftsim.network.tls.connections import TlsLayer
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.discovery_messages import DiscoveryRequest
from raftsim.raft.messages import TimeoutNow
from raftsim.server.discovery_view import DiscoveryView
from tests.network.helpers import info_of
from tests.network.peers import Member, Peers, connected, received
from tests.network.tls.pki import Pki
from tests.polling import eventually

SERVER = "not server.global.nomad"
BAD = "rejected the certificate or handshake"


class WithoutCertificate(TlsPorts):
    """A server that dials without a certificate."""

    def dial_peer(self, above: asyncio.Protocol, *, refusal: Callable[[str], bytes]) -> TlsLayer:
        context = client_context(ca_file=self._settings.ca_file)
        return TlsLayer(above, context, server_name="server.global.nomad", refusal=refusal)


@pytest.fixture
def lines(caplog: pytest.LogCaptureFixture) -> list[str]:
    caplog.set_level("WARNING", "raftsim.rpc")

    class Lines(list[str]):
        def __iter__(self):  # type: ignore[no-untyped-def]
            return iter([record.getMessage() for record in caplog.records])

    return Lines()


async def start_trusted(pki: Pki, peers: Peers, id: str, knows: str) -> Member:
    return await peers.start(id, knows=knows, tls=TlsPorts(pki.settings(), "global"))


async def wait_for_logs(lines: list[str], *patterns: str) -> None:
    def missing() -> list[str]:
        return [pattern for pattern in patterns if not any(re.search(pattern, line) for line in lines)]

    try:
        await eventually(lambda: not missing())
    except AssertionError:
        raise AssertionError(f"{missing()} is not in {list(lines)}") from None


def assert_not_connected(*members: Member) -> None:
    for member in members:
        assert member.node.seen == []
        assert member.node.received == []


async def test_servers_with_the_same_ca_connect(pki: Pki, peers: Peers) -> None:
    one, two = [await start_trusted(pki, peers, id, knows) for id, knows in (("n1", "n2"), ("n2", "n1"))]
    await connected(one, two)
    messages = [TimeoutNow(term, "n1", "n2") for term in range(1, 500)]
    for message in messages:
        assert one.network.send(message)
    await received(two, *messages)


@pytest.mark.parametrize(
    ("kind", "ca", "certificate_error", "verdict"),
    [
        ("cli", "ca", rf"the certificate is valid for cli\.global\.nomad, localhost, {SERVER}", "Hostname mismatch"),
        (
            "client",
            "ca",
            rf"the certificate is valid for client\.global\.nomad, localhost, {SERVER}",
            "Hostname mismatch",
        ),
        (
            "foreign",
            "both-cas",
            "certificate verification failed: self-signed certificate in",
            "unable to get local issuer",
        ),
        ("expired", "ca", "certificate verification failed: certificate has expired", "certificate has expired"),
    ],
)
async def test_invalid_peer_certificate_is_rejected_in_both_directions(
    pki: Pki,
    peers: Peers,
    lines: list[str],
    monkeypatch: pytest.MonkeyPatch,
    kind: str,
    ca: str,
    certificate_error: str,
    verdict: str,
) -> None:
    monkeypatch.setattr(tls_ports, "_test_handshake", lambda *_, **__: "")  # otherwise the server would refuse to start
    one = await start_trusted(pki, peers, "n1", "n2")
    wrong = TlsPorts(pki.settings(kind, ca=ca, verify_server_hostname=False), "global")
    two = await peers.start("n2", knows="n1", tls=wrong)
    addresses = peers.addresses
    verdict = verdict if kind != "foreign" else "(unable to get local issuer|self-signed certificate)"
    certificate_error = certificate_error if kind != "foreign" else f"certificate verification failed: {verdict}"
    await wait_for_logs(
        lines,
        # n1 dials
        rf"'n2' at {addresses['n2']}: certificate verification failed: {verdict}",
        rf"with 127\.0\.0\.1:\d+: the remote side {BAD}",  # n2 accepts
        rf"with 127\.0\.0\.1:\d+: {certificate_error}",  # n1 accepts
        rf"'n1' at {addresses['n1']}: the remote side rejected",  # n2 dials
    )
    assert_not_connected(one, two)


async def test_server_from_another_region_is_rejected_both_ways(
    pki: Pki, peers: Peers, lines: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its Nomad-style certificate also includes the server name for the "global" region."""
    monkeypatch.setattr(tls_ports, "_test_handshake", lambda *_, **__: "")
    one = await start_trusted(pki, peers, "n1", "n2")
    strange = TlsPorts(pki.settings("eu", verify_server_hostname=False), "global")
    two = await peers.start("n2", knows="n1", tls=strange)
    addresses = peers.addresses
    why = r"the certificate is for server\.eu\.nomad, a server in another region, not server\.global\.nomad"
    await wait_for_logs(
        lines,
        rf"'n2' at {addresses['n2']}: {why}",
        rf"with 127\.0\.0\.1:\d+: the remote side rejected the connection: '{why}'",
        rf"with 127\.0\.0\.1:\d+: {why}",
        rf"'n1' at {addresses['n1']}: the remote side rejected the connection: '{why}'",
    )
    assert_not_connected(one, two)


async def test_cluster_in_another_region_rejects_both_ways(pki: Pki, peers: Peers, lines: list[str]) -> None:
    one = await peers.start("n1", knows="n2", tls=TlsPorts(pki.settings("eu"), "eu"))
    two = await peers.start("n2", knows="n1", tls=TlsPorts(pki.settings(), "global"))
    addresses = peers.addresses
    await wait_for_logs(
        lines,
        rf"'n2' at {addresses['n2']}: certificate verification failed: Hostname mismatch.*'server\.eu\.nomad'",
        rf"with 127\.0\.0\.1:\d+: the remote side {BAD}",
        r"with 127\.0\.0\.1:\d+: the certificate is valid for .*, not server\.eu\.nomad",
        rf"'n1' at {addresses['n1']}: the certificate is for server\.eu\.nomad, a server in another region",
    )
    assert_not_connected(one, two)


async def test_server_without_a_certificate_is_rejected(pki: Pki, peers: Peers, lines: list[str]) -> None:
    one = await start_trusted(pki, peers, "n1", "")
    two = await peers.start("n2", knows="n1", tls=WithoutCertificate(pki.settings(), "global"))
    await wait_for_logs(
        lines,
        r"with 127\.0\.0\.1:\d+: "
        "a certificate is required, but the remote side didn't present one",
        rf"'n1' at {peers.addresses['n1']}: the remote side requires a client certificate",
    )
    assert_not_connected(one, two)


async def test_plaintext_server_is_rejected_both_ways(pki: Pki, peers: Peers, lines: list[str]) -> None:
    one = await start_trusted(pki, peers, "n1", "n2")
    two = await peers.start("n2", knows="n1")
    addresses = peers.addresses
    await wait_for_logs(
        lines,
        rf"'n2' at {addresses['n2']}: "
        "the remote side (closed the connection during the TLS handshake|isn't using TLS)",
        r"with 127\.0\.0\.1:\d+: received an unexpected TLS handshake",
        r"with 127\.0\.0\.1:\d+: TLS is required, but the remote side isn't using it",
        rf"'n1' at {addresses['n1']}: the remote side rejected the connection: 'TLS is required'",
    )
    assert_not_connected(one, two)


async def test_any_signed_certificate_is_accepted_without_hostname_verification(pki: Pki, peers: Peers) -> None:
    both = [
        await peers.start(id, knows=knows, tls=TlsPorts(pki.settings(kind, verify_server_hostname=False), "global"))
        for id, knows, kind in (("n1", "n2", "cli"), ("n2", "n1", "server"))
    ]
    await connected(*both)


async def test_stopped_peer_is_detected_with_tls(pki: Pki, peers: Peers) -> None:
    one, two = [await start_trusted(pki, peers, id, knows) for id, knows in (("n1", "n2"), ("n2", "n1"))]
    await connected(one, two)
    await peers.stop("n2")
    await eventually(lambda: "n2" in one.node.lost and "n2" in one.node.refused)


async def test_unidentified_connections_do_not_lock_out_peers(pki: Pki, peers: Peers) -> None:
    one = await start_trusted(pki, peers, "n1", "")
    writers = [(await asyncio.open_connection("127.0.0.1", one.port))[1] for _ in range(400)]
    for number, writer in enumerate(writers):
        writer.write((b"", b"\x16", b"\x16\x03\x01\x02\x00\x01", b"GET / HTTP/1.1\r\n\r\n")[number % 4])
    two = await start_trusted(pki, peers, "n2", "n1")
    await connected(two)
    for writer in writers:
        writer.close()


async def ask(port: int, tls: ClientTls | None) -> str:
    async with Client([f"127.0.0.1:{port}"], tls=tls, timeout_s=0.1) as client:
        with pytest.raises(ClientError) as caught:
            await client.query(("get", "default", "a"))
    return str(caught.value)


async def test_python_client_can_present_a_certificate_for_any_role(pki: Pki, peers: Peers, lines: list[str]) -> None:
    one = await start_trusted(pki, peers, "n1", "")
    known = ClientTls(ca_file=pki.file("ca"), cert_file=pki.file("cli"), key_file=pki.key("cli"))
    async with Client([f"127.0.0.1:{one.port}"], tls=known) as client:
        await client.query(("get", "default", "a"))
    assert len(one.node.asked) == 1
    assert "TLS is required" in await ask(one.port, None)
    assert "the remote side requires a client certificate" in await ask(one.port, ClientTls(ca_file=pki.file("ca")))
    strange = ClientTls(ca_file=pki.file("foreign-ca"), cert_file=pki.file("cli"), key_file=pki.key("cli"))
    assert "certificate verification failed" in await ask(one.port, strange)
    other = ClientTls(ca_file=pki.file("ca"), cert_file=pki.file("foreign"), key_file=pki.key("foreign"))
    assert "the remote side rejected the certificate" in await ask(one.port, other)
    misnamed = ClientTls(
        ca_file=pki.file("ca"), cert_file=pki.file("cli"), key_file=pki.key("cli"), server_name="server.eu.nomad"
    )
    assert "Hostname mismatch" in await ask(one.port, misnamed)
    assert len(one.node.asked) == 1
    await wait_for_logs(lines, "the remote side didn't present one", "TLS is required, but")


def test_peers_require_at_least_tls_1_2(pki: Pki) -> None:
    context = TlsPorts(pki.settings(), "global")._contexts.accepting
    assert context is not None
    assert context.minimum_version == ssl.TLSVersion.TLSv1_2


async def test_dialing_an_http_port(pki: Pki, ports: list[int]) -> None:
    """An HTTP server responds to a server's TLS handshake in plaintext."""

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(1)
        writer.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
        await reader.read()
        writer.close()

    question = DiscoveryRequest(DiscoveryView(info_of("n9", 1)))
    async with await asyncio.start_server(respond, "127.0.0.1", ports[0]):
        with pytest.raises(TlsError, match="the remote side is an HTTP port"):
            await request_discovery(f"127.0.0.1:{ports[0]}", question, TlsPorts(pki.settings(), "global"))
