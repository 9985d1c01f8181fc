"""The CLI's HTTP client: response formats, and connections that are reused, closed, or lost."""

import os
import socket
import ssl
import tempfile
import threading
from collections.abc import Sequence
from math import inf
from pathlib import Path

import pytest

from raftsim.api_client.client import ApiError, Client
from raftsim.api_client.tls_options import TlsOptions
from raftsim.network.tls.certificates import create_ca
from tests.cli.scripted_server import scripted
from tests.cli.terminal import TIMEOUT_S

OK = b"HTTP/1.1 200 OK\r\n"
PROBE = OK + b"Raftsim: 1\r\nContent-Length: 0\r\n\r\n"
DONE = OK + b"Content-Length: 4\r\n\r\ntrue"


@pytest.mark.parametrize(
    "response",
    [
        OK + b"Content-Length: 7\r\n\r\n[1, 23]",
        OK + b"content-length:7\r\n\r\n[1, 23]and more",
        OK + b"Transfer-Encoding: chunked\r\n\r\n3\r\n[1,\r\nA;of=it\r\n 23]      \r\n0\r\nDigest: x\r\n\r\n",
        b"HTTP/1.0 200 OK\r\n\r\n[1, 23]",
        b"HTTP/1.1 200\r\nConnection: close\r\n\r\n[1, 23]",
        b"HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n" + OK + b"Content-Length: 7\r\n\r\n[1, 23]",
    ],
    ids=["length", "lower case", "chunks", "HTTP/1.0", "until the end", "after an interim response"],
)
def test_response_formats(response: bytes) -> None:
    with scripted([response]) as (address, requests):
        assert Client(address, token="t").read("/v1/a b", region="r") == [1, 23]
    assert requests[0].decode().split("\r\n") == [
        "GET /v1/a%20b?region=r HTTP/1.1",
        f"Host: {address.removeprefix('http://')}",
        "Accept-Encoding: identity",
        "X-Nomad-Token: t",
        "",
        "",
    ]


def test_response_without_a_body() -> None:
    with scripted([PROBE, b"HTTP/1.1 204 No Content\r\n\r\n"]) as (address, _):
        assert Client(address).write("DELETE", "/v1/x") is None


@pytest.mark.parametrize(
    "connections",
    [
        [[PROBE, DONE]],
        [[OK + b"Raftsim: 1\r\nConnection: close\r\n\r\n"], [DONE]],
        [[b"HTTP/1.0 200 OK\r\nRaftsim: 1\r\nContent-Length: 0\r\n\r\n"], [DONE]],
    ],
    ids=["kept", "closed", "HTTP/1.0"],
)
def test_write_reuses_the_connection_unless_the_server_closes_it(connections: Sequence[Sequence[bytes]]) -> None:
    with scripted(*connections) as (address, requests):
        assert Client(address).write("PUT", "/v1/x", {"a": "ö"}) is True
    probe, change = requests
    assert probe.startswith(b"GET /v1/raftsim/status HTTP/1.1\r\n")
    assert change.startswith(b"PUT /v1/x HTTP/1.1\r\n")
    assert change.endswith('\r\nContent-Length: 11\r\n\r\n{"a": "ö"}'.encode())


def test_write_without_a_response_is_not_resent() -> None:
    with scripted([PROBE, b""], [DONE]) as (address, requests):
        with pytest.raises(ApiError, match="without response"):
            Client(address).write("PUT", "/v1/x", {})
        assert Client(address).read("/v1/x") is True
    assert [request.split()[0] for request in requests] == [b"GET", b"PUT", b"GET"]


def test_write_without_a_document_has_an_empty_body() -> None:
    with scripted([PROBE, DONE]) as (address, requests):
        Client(address).write("PUT", "/v1/x")
    assert b"\r\nContent-Length: 0\r\n" in requests[1]


def test_redirect_repeats_the_request() -> None:
    moved = b"HTTP/1.1 307 Temporary Redirect\r\nLocation: /v1/a/b\r\nContent-Length: 3\r\n\r\n..."
    with scripted([PROBE, moved, DONE]) as (address, requests):
        assert Client(address).write("PUT", "/v1/a//b", [1]) is True
    assert [request.split(b" HTTP")[0] for request in requests[1:]] == [b"PUT /v1/a//b", b"PUT /v1/a/b"]
    assert requests[2].endswith(b"\r\n\r\n[1]")


@pytest.mark.parametrize(
    ("response", "problem"),
    [
        (b"", "without response"),
        (OK + b"Content-Length: 9\r\n\r\n[1]", "lost the connection"),
        (OK + b"Transfer-Encoding: chunked\r\n\r\n3\r\n[1]\r\n", "lost the connection"),
        (OK + b"Content-Le", "lost the connection"),
        (OK + b"Transfer-Encoding: chunked\r\n\r\nx\r\n", "lost the connection"),
        (b"SSH-2.0-x\r\n", "invalid HTTP.*SSH-2.0-x"),
        (OK + b"A: b\r\n" * 101 + b"\r\n", "invalid HTTP.*100 headers"),
        (OK + b"A: " + b"b" * (64 << 10), "invalid HTTP.*65536 bytes"),
    ],
    ids=["none", "short", "short in chunks", "short head", "odd chunk", "other protocol", "headers", "long header"],
)
def test_malformed_response(response: bytes, problem: str) -> None:
    with scripted([response]) as (address, _), pytest.raises(ApiError) as caught:
        Client(address).read("/v1/x")
    assert caught.match(problem)
    assert address in str(caught.value)


def test_stream_is_read_as_it_arrives() -> None:
    begun = OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"
    with scripted([begun, b"no further request comes"]) as (address, _):
        pieces = Client(address).stream("/v1/agent/monitor")
        assert next(pieces) == "{}"  # while the connection is open
        pieces.close()


def test_unix_socket(socket_directory: Path) -> None:
    path = str(socket_directory / "socket")
    with scripted([DONE], path=path) as (address, requests):
        assert Client(address).read("/v1/x") is True
    assert requests[0].startswith(b"GET /v1/x HTTP/1.1\r\nHost: 127.0.0.1\r\n")
    Path(path).unlink()
    with pytest.raises(ApiError, match=f"unix://{path}: No such file or directory"):
        Client(f"unix://{path}").read("/v1/x")


def test_upload_from_a_pipe_is_sent_in_chunks() -> None:
    ours, theirs = os.pipe()
    with open(theirs, "wb") as sink:
        sink.write(b"state")
    with scripted([PROBE, DONE]) as (address, requests), open(ours, "rb") as source:
        Client(address).upload("PUT", "/v1/operator/snapshot", source)
    assert b"\r\nTransfer-Encoding: chunked\r\n" in requests[1]
    assert requests[1].endswith(b"\r\n\r\n5\r\nstate\r\n0\r\n\r\n")


def test_early_upload_rejection_reports_the_reason() -> None:
    """The server closes the connection while the file is still being sent."""
    with socket.create_server(("127.0.0.1", 0)) as listening, tempfile.TemporaryFile() as file:
        file.truncate(64 << 20)

        def refuse() -> None:
            connected, _ = listening.accept()
            with connected:
                connected.recv(1 << 10)
                connected.sendall(PROBE)
                connected.recv(1 << 10)
                connected.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 8\r\n\r\ntoo much")

        thread = threading.Thread(target=refuse)
        thread.start()
        client = Client(f"http://127.0.0.1:{listening.getsockname()[1]}")
        with pytest.raises(ApiError, match=r"Unexpected response code: 413 \(too much\)"):
            client.upload("PUT", "/v1/operator/snapshot", file)
        thread.join(TIMEOUT_S)


def test_early_rejection_over_tls_is_reported(tmp_path):
    issued = create_ca()
    (tmp_path / "server.pem").write_bytes(issued.certificate + issued.key)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(tmp_path / "server.pem")
    with socket.create_server(("127.0.0.1", 0)) as listening, tempfile.TemporaryFile() as file:
        file.truncate(64 << 20)

        def refuse():
            with context.wrap_socket(listening.accept()[0], server_side=True) as connected:
                connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connected.recv(1 << 10)
                connected.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 8\r\n\r\ntoo much")

        thread = threading.Thread(target=refuse)
        thread.start()
        address = f"https://127.0.0.1:{listening.getsockname()[1]}"
        client = Client(address, allow_real_nomad=True, tls=TlsOptions(tls_skip_verify=True))
        with pytest.raises(ApiError, match=r"413 \(too much\)"):
            client.upload("PUT", "/v1/operator/snapshot", file)
        thread.join(TIMEOUT_S)


@pytest.mark.parametrize("token", ["secret\nmore", "secret\r\n more"])
def test_header_with_a_line_break_is_rejected_without_showing_it(token):
    with socket.create_server(("127.0.0.1", 0)) as listening:
        client = Client(f"http://127.0.0.1:{listening.getsockname()[1]}")
        client.headers["Authorization"] = token
        with pytest.raises(ApiError, match="line break") as raised:
            client.read("/v1/vars")
    assert "secret" not in str(raised.value)


@pytest.mark.parametrize("delays_s", [(inf, 0), (inf, inf, 0), (inf, 2), (2, inf)], ids=str)
def test_dead_addresses_leave_time_for_the_request(delays_s: Sequence[float], monkeypatch: pytest.MonkeyPatch) -> None:
    delay_of = {f"127.0.0.{number}": delay_s for number, delay_s in enumerate(delays_s, 2)}
    waits_s = []

    def create_connection(target: tuple[str, int], timeout_s: float, *_: object) -> socket.socket:
        if delay_of[target[0]] > timeout_s:
            waits_s.append(timeout_s)
            raise TimeoutError
        connection = socket.socket()
        connection.connect(("127.0.0.1", target[1]))
        return connection

    with scripted([DONE]) as (address, requests):
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: [(0, 0, 0, "", (ip, 0)) for ip in delay_of])
        monkeypatch.setattr(socket, "create_connection", create_connection)
        assert Client(address.replace("127.0.0.1", "servers.test")).read("/v1/a") is True
    assert b"Host: servers.test:" in requests[0]
    assert sum(waits_s) <= (1 if 0 in delays_s else 16)
