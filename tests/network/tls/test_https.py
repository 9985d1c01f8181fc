"""Tests of the operator API and CLI over HTTPS: accepted and rejected certificates, and the error messages."""

import asyncio
import contextlib
import logging
import re
import shutil
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.http.http_server import HttpServer
from raftsim.network.limits import HttpLimits
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.tls.settings import TlsSettings
from tests.cli.terminal import run, run_on_terminal
from tests.http.fakes import FakeAgent, ok
from tests.network.tls.pki import Pki
from tests.polling import wait_until

PLAIN = b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"
Command = Callable[..., tuple[int, str, str]]


@contextmanager
def serving(
    settings: TlsSettings | None, agent: FakeAgent | None = None, limits: HttpLimits | None = None
) -> Iterator[int]:
    """Run an HTTP server in a thread and yield its port."""
    started: list[int] = []
    ready = threading.Event()
    stop: list[Callable[[], object]] = []

    async def live() -> None:
        tls = TlsPorts(settings, "global") if settings is not None else None
        server = HttpServer(agent or FakeAgent(outcome=ok([])), "127.0.0.1", 0, limits, tls=tls)
        await server.start()
        over = asyncio.Event()
        loop = asyncio.get_running_loop()
        stop.append(lambda: loop.call_soon_threadsafe(over.set))
        started.append(server.port)
        ready.set()
        await over.wait()
        await server.stop()

    thread = threading.Thread(target=lambda: asyncio.run(live()))
    thread.start()
    assert ready.wait(30)
    try:
        yield started[0]
    finally:
        stop[0]()
        thread.join()


@pytest.fixture(scope="module")
def mutual(pki: Pki) -> Iterator[int]:
    with serving(pki.settings()) as port:
        yield port


@pytest.fixture(scope="module")
def one_sided(pki: Pki) -> Iterator[int]:
    with serving(pki.settings(verify_https_client=False)) as port:
        yield port


@pytest.fixture
def command(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Command:
    """Run `raftsim server members` with these options."""

    def run(*options: str, **variables: str) -> tuple[int, str, str]:
        with monkeypatch.context() as context:
            for name, value in variables.items():
                context.setenv(name, value)
            code = main(["server", "members", "-json", *options])
        captured = capsys.readouterr()
        return code, captured.out, captured.err

    return run


def refusal(port: int, why: str) -> tuple[int, str, str]:
    return 1, "", f"Error querying servers: can't reach https://127.0.0.1:{port}: {why}\n"


def test_tls_options_and_environment_variables_work(mutual: int, pki: Pki, command: Command) -> None:
    address = f"https://127.0.0.1:{mutual}"
    options = (f"-ca-cert={pki.file('ca')}", f"-client-cert={pki.file('cli')}", f"-client-key={pki.key('cli')}")
    code, out, err = command(f"-address={address}", *options)
    assert (code, err) == (0, "")
    assert "n1.global" in out
    variables = {
        "NOMAD_ADDR": address,
        "NOMAD_CACERT": pki.file("ca"),
        "NOMAD_CLIENT_CERT": pki.file("cli"),
        "NOMAD_CLIENT_KEY": pki.key("cli"),
    }
    assert command(**variables) == (0, out, "")
    assert command(f"-ca-cert={pki.file('foreign-ca')}", **variables)[0] == 1  # the option takes precedence
    assert command("-tls-server-name=server.global.nomad", **variables) == (0, out, "")


def test_https_through_a_proxy(mutual: int, pki: Pki, command: Command) -> None:
    """The server's name doesn't resolve, so both of the command's requests must go through the proxy."""

    def forward(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def serve() -> None:
        for _ in range(2):
            connect()

    def connect() -> None:
        with listening.accept()[0] as client, socket.create_connection(("127.0.0.1", mutual)) as server:
            asked.append(client.recv(1 << 16))
            client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            back = threading.Thread(target=forward, args=(server, client))
            back.start()
            forward(client, server)
            back.join()

    asked: list[bytes] = []
    with socket.create_server(("127.0.0.1", 0)) as listening:
        proxy = threading.Thread(target=serve)
        proxy.start()
        options = (f"-ca-cert={pki.file('ca')}", f"-client-cert={pki.file('cli')}", f"-client-key={pki.key('cli')}")
        code, out, err = command(
            "-address=https://nomad.invalid:4646",
            "-tls-server-name=server.global.nomad",
            *options,
            HTTPS_PROXY=f"http://127.0.0.1:{listening.getsockname()[1]}",
        )
        proxy.join()
    assert (code, err) == (0, "")
    assert "n1.global" in out
    assert asked == [b"CONNECT nomad.invalid:4646 HTTP/1.1\r\nHost: nomad.invalid:4646\r\n\r\n"] * 2


def test_ca_directory(one_sided: int, pki: Pki, tmp_path: Path, command: Command) -> None:
    address = f"https://127.0.0.1:{one_sided}"
    for kind in ("foreign-ca", "ca"):
        (tmp_path / f"{kind}.pem").write_bytes(Path(pki.file(kind)).read_bytes())
    assert command(NOMAD_ADDR=address, NOMAD_CAPATH=str(tmp_path))[0] == 0
    (tmp_path / "note.txt").write_text("no certificate")
    code, _, err = command(NOMAD_ADDR=address, NOMAD_CAPATH=str(tmp_path))
    assert code == 1
    assert err.endswith("note.txt\n")


def test_intermediate_ca_alone_is_trusted_by_both_sides(pki: Pki, command: Command) -> None:
    ca = pki.intermediate("between")
    pki.issue("below", ca=ca)
    shown = (f"-client-cert={pki.file('below')}", f"-client-key={pki.key('below')}")
    with serving(pki.settings("below", ca="between")) as port:
        assert command(f"-address=https://127.0.0.1:{port}", f"-ca-cert={pki.file('between')}", *shown)[0] == 0


@pytest.mark.integration
@pytest.mark.skipif(shutil.which("curl") is None, reason="curl is not installed")
def test_curl_command_has_the_same_certificates(mutual: int, pki: Pki, tmp_path: Path) -> None:
    directory = tmp_path / "it's mine"
    directory.mkdir()
    for kind in ("ca", "cli"):
        (directory / f"{kind}.pem").write_bytes(Path(pki.file(kind)).read_bytes())
    (tmp_path / "authorities").mkdir()
    (tmp_path / "authorities" / "ca.pem").write_bytes(Path(pki.file("ca")).read_bytes())
    cli = (f"-client-cert={directory}/cli.pem", f"-client-key={pki.key('cli')}")
    for trust in (
        [f"-ca-cert={directory}/ca.pem"],
        [f"-ca-path={tmp_path}/authorities"],
        [f"-ca-cert={directory}/ca.pem", "-tls-server-name=server.global.nomad"],
        ["-tls-skip-verify"],
    ):
        address = f"-address=https://127.0.0.1:{mutual}"
        code, printed, _ = run("operator", "api", "-dryrun", "-X=GET", address, *trust, *cli, "/v1/agent/members")
        assert code == 0
        found = subprocess.run(["sh", "-c", f"{printed.strip()} -sS"], check=False, capture_output=True, text=True)
        assert "n1.global" in found.stdout, found.stderr


def test_untrusted_server_is_rejected(one_sided: int, pki: Pki, command: Command) -> None:
    address = f"https://127.0.0.1:{one_sided}"
    for ca in ("", pki.file("foreign-ca")):
        code, _, err = command(NOMAD_ADDR=address, NOMAD_CACERT=ca)
        assert code == 1
        assert re.search(
            "certificate verification failed: (unable to get local issuer certificate|self-signed)", err
        ), err
    assert command(NOMAD_ADDR=address, NOMAD_SKIP_VERIFY="true")[0] == 0
    assert command("-insecure", NOMAD_ADDR=address)[0] == 0
    misnamed = command("-tls-server-name=server.eu.nomad", NOMAD_ADDR=address, NOMAD_CACERT=pki.file("ca"))
    why = "certificate verification failed: Hostname mismatch, certificate is not valid for 'server.eu.nomad'"
    assert misnamed == refusal(one_sided, why)


def test_expired_server_certificate_is_rejected(pki: Pki, command: Command) -> None:
    with serving(TlsSettings(http=True, cert_file=pki.file("expired"), key_file=pki.key("expired"))) as port:
        found = command(f"-address=https://127.0.0.1:{port}", f"-ca-cert={pki.file('ca')}")
    assert found == refusal(port, "certificate verification failed: certificate has expired")


@pytest.mark.parametrize(
    ("kind", "theirs", "ours"),
    [
        (
            "",
            "the remote side requires a client certificate",
            "a certificate is required, but the remote side didn't present one",
        ),
        ("expired", "certificate expired", "certificate verification failed: certificate has expired"),
        ("foreign", "unknown ca", "certificate verification failed: unable to get local issuer certificate"),
    ],
)
def test_untrusted_client_is_rejected(
    mutual: int, pki: Pki, command: Command, caplog: pytest.LogCaptureFixture, kind: str, theirs: str, ours: str
) -> None:
    caplog.set_level(logging.WARNING, "raftsim.http")
    shown = (f"-client-cert={pki.file(kind)}", f"-client-key={pki.key(kind)}") if kind else ()
    if kind:
        theirs = f"the remote side rejected the certificate or handshake: {theirs}"
    found = command(f"-address=https://127.0.0.1:{mutual}", f"-ca-cert={pki.file('ca')}", *shown)
    assert found == refusal(mutual, theirs)
    wait_until(lambda: caplog.records)
    assert re.fullmatch(
        rf"closed the connection with 127\.0\.0\.1:\d+: {re.escape(ours)}", caplog.records[-1].getMessage()
    )


def test_plain_http_to_a_port_with_tls(mutual: int, command: Command) -> None:
    with socket.create_connection(("127.0.0.1", mutual)) as client:
        client.sendall(b"GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n")
        assert client.makefile("rb").read() == PLAIN
    code, _, err = command(f"-address=http://127.0.0.1:{mutual}")
    assert code == 1
    assert err.endswith("Unexpected response code: 400 (Client sent an HTTP request to an HTTPS server.)\n")


def test_https_to_a_port_without_tls(command: Command) -> None:
    with serving(None) as port:
        assert command(f"-address=https://127.0.0.1:{port}") == refusal(port, "the remote side isn't using TLS")


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (("-ca-cert=/nowhere.pem",), "Error loading CA File: open /nowhere.pem: no such file or directory"),
        (("-ca-path=/nowhere",), "lstat /nowhere: no such file or directory"),
        (("-client-cert=x",), "Both client cert and client key must be provided"),
        (
            ("-client-cert=/dev/null", "-client-key=/dev/null"),
            "/dev/null and /dev/null: expected a certificate and its key",
        ),
    ],
)
def test_invalid_files(command: Command, options: tuple[str, ...], error: str) -> None:
    code, out, err = command("-address=https://127.0.0.1:1", *options)
    assert (code, out) == (1, "")
    assert err.startswith(f"Error initializing client: {error}")
    assert err.count("\n") == 1


def test_hints_on_a_terminal(mutual: int, one_sided: int, pki: Pki) -> None:
    ca = f"-ca-cert={pki.file('ca')}"
    for address, options, hint in (
        (
            f"https://127.0.0.1:{one_sided}",
            (ca, "-tls-server-name=x"),
            "-tls-server-name",
        ),
        (
            f"https://127.0.0.1:{mutual}",
            (ca,),
            "-client-cert",
        ),
        (f"http://127.0.0.1:{mutual}", (), "https://"),
    ):
        _, shown = run_on_terminal("server", "members", f"-address={address}", *options)
        assert hint in shown.partition("Hint: ")[2]


async def test_connection_limit_is_also_reported_over_tls(pki: Pki) -> None:
    with serving(pki.settings(verify_https_client=False), limits=HttpLimits(max_conns_per_client=1)) as port:
        context = client_context(ca_file=pki.file("ca"))
        _, first = await asyncio.open_connection("127.0.0.1", port, ssl=context)
        reader, second = await asyncio.open_connection("127.0.0.1", port, ssl=context)
        assert (await reader.read()).startswith(b"HTTP/1.1 429 Too Many Requests\r\n")
        for writer in (first, second):
            writer.close()


def test_silent_client_times_out(pki: Pki) -> None:
    settings = replace(pki.settings(), https_handshake_s=0.05)
    with serving(settings) as port, socket.create_connection(("127.0.0.1", port), 30) as client:
        assert client.recv(1) == b""


async def test_configured_versions_and_cipher_suites_are_enforced(pki: Pki) -> None:
    suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
    plain = TlsSettings(http=True, cert_file=pki.file("server"), key_file=pki.key("server"))
    with serving(replace(plain, cipher_suites=(suite,))) as port:
        context = client_context(ca_file=pki.file("ca"))
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        _, writer = await asyncio.open_connection("127.0.0.1", port, ssl=context)
        assert writer.get_extra_info("cipher")[0] == "ECDHE-ECDSA-AES256-GCM-SHA384"
        writer.close()
    newest = replace(plain, min_version="tls13")
    with serving(newest) as port, pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
        await asyncio.open_connection("127.0.0.1", port, ssl=context)
