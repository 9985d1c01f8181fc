"""A live server's work resumes after a failed handshake or reload. The simulators don't have TLS."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import aiohttp
import pytest

from raftsim.http.http_server import HttpServer
from raftsim.network.tls import TlsError
from raftsim.network.tls import ports as tls_ports
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.tls.settings import TlsSettings
from raftsim.raft.messages import TimeoutNow
from tests.http.fakes import FakeAgent, ok
from tests.http.test_region_forwarding import HOST, region, send
from tests.network.peers import Peers, connected, received
from tests.network.tls.pki import Pki
from tests.polling import eventually


@asynccontextmanager
async def serving(tls: TlsPorts) -> AsyncIterator[HttpServer]:
    server = HttpServer(FakeAgent(region="eu", outcome=ok({"leader": ""})), HOST, 0, tls=tls)
    await server.start()
    try:
        yield server
    finally:
        await server.stop()


async def forward_to(server: HttpServer, tls: TlsPorts) -> tuple[int, str]:
    other = replace(region("eu", (f"https://{HOST}:{server.port}",)), tls=tls.client)
    status, text, _ = await send(FakeAgent(regions={"eu": other}), "/v1/status/leader?region=eu&stale")
    assert other.files.open == 0
    return status, text


@pytest.mark.parametrize(("kind", "ca"), [("expired", "ca"), ("foreign", "both-cas"), ("cli", "ca")])
async def test_peers_connect_once_a_rejected_certificate_is_replaced(
    pki: Pki, peers: Peers, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, kind: str, ca: str
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(tls_ports, "_test_handshake", lambda *_, **__: "")  # as if it had been valid at the start
        tls = TlsPorts(pki.settings(kind, ca=ca, verify_server_hostname=False), "global")
    one = await peers.start("n1", knows="n2", tls=TlsPorts(pki.settings(), "global"))
    two = await peers.start("n2", knows="n1", tls=tls)
    await eventually(lambda: "'n1' at" in caplog.text and "'n2' at" in caplog.text, "both dials have failed")
    tls.reload(pki.settings())
    await connected(one, two)
    for sender, receiver, message in ((one, two, TimeoutNow(1, "n1", "n2")), (two, one, TimeoutNow(1, "n2", "n1"))):
        assert sender.network.send(message)
        await received(receiver, message)


async def test_failed_handshakes_release_their_connections(pki: Pki) -> None:
    async def get(port: int, kind: str) -> int:
        context = client_context(ca_file=pki.file("ca"), cert_file=pki.file(kind), key_file=pki.key(kind))
        async with (
            aiohttp.ClientSession() as session,
            session.get(f"https://{HOST}:{port}/v1/regions", ssl=context) as response,
        ):
            return response.status

    tls = TlsPorts(replace(pki.settings(), https_handshake_s=0.05), "global")
    async with serving(tls) as server:
        for first_bytes in (b"", b"\x16\x03", b"\x16\x03\x01\0\1x", b"GET / HTTP/1.1\r\n\r\n"):
            reader, writer = await asyncio.open_connection(HOST, server.port)
            writer.write(first_bytes)
            await reader.read()
            writer.transport.abort()
        tls.reload(pki.settings())
        for kind in ("expired", "foreign"):
            with pytest.raises(aiohttp.ClientError):
                await get(server.port, kind)
        await eventually(lambda: server.connections == 0)
        assert list(server.recount()) == [("transfers", 0, 0)]
        assert await get(server.port, "cli") == 200


@pytest.mark.parametrize("broken", ["ca_file", "cert_file", "key_file"])
async def test_forwarding_keeps_its_certificates_after_a_failed_reload(pki: Pki, tmp_path: Path, broken: str) -> None:
    copy = tmp_path / "copy.pem"
    shutil.copy(getattr(pki.settings(), broken), copy)
    settings = replace(pki.settings(), **{broken: str(copy)})
    tls = TlsPorts(settings, "global")
    copy.write_text("half a fi")
    with pytest.raises(TlsError):
        tls.reload(settings)
    async with serving(TlsPorts(pki.settings("eu"), "eu")) as server:
        assert (await forward_to(server, tls))[0] == 200


async def test_forwarding_resumes_once_the_other_region_is_trusted(pki: Pki) -> None:
    tls = TlsPorts(replace(pki.settings(ca="foreign-ca"), rpc=False), "global")
    async with serving(TlsPorts(pki.settings("eu"), "eu")) as server:
        status, text = await forward_to(server, tls)
        assert (status, "certificate verify failed" in text) == (500, True)
        tls.reload(replace(pki.settings(), rpc=False))
        assert (await forward_to(server, tls))[0] == 200


async def test_server_without_tls_reports_a_missing_ca_file_when_it_forwards(pki: Pki, tmp_path: Path) -> None:
    ca_file = tmp_path / "ca.pem"
    tls = TlsPorts(TlsSettings(ca_file=str(ca_file)), "global")
    async with serving(TlsPorts(pki.settings("eu", verify_https_client=False), "eu")) as server:
        status, text = await forward_to(server, tls)
        assert (status, str(ca_file) in text) == (500, True)
        shutil.copy(pki.file("ca"), ca_file)
        assert (await forward_to(server, tls))[0] == 200
