"""Commands fail with a clear one-line error if the server is down, hangs, trickles bytes, or doesn't speak HTTP."""

import base64
import hashlib
import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from types import SimpleNamespace

import pytest

from raftsim.api_client import client as api_client
from raftsim.api_client import deadline, log_stream
from raftsim.api_client.client import ApiError, Client
from raftsim.cli.main import main
from tests.api_client.test_connection import OK
from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, TIMEOUT_S, environment, run, run_on_terminal
from tests.network.helpers import reserved_ports


@pytest.fixture
def dead_address() -> Iterator[str]:
    with reserved_ports(1) as [closed]:
        yield f"http://127.0.0.1:{closed}"


def test_connection_refused(dead_address: str) -> None:
    args = ("operator", "raft", "list-peers")
    error = f"Failed to retrieve raft configuration: can't reach {dead_address}: Connection refused\n"
    assert run(*args, NOMAD_ADDR=dead_address, NOMAD_CLI_SHOW_HINTS="0") == (1, "", error)
    code, shown = run_on_terminal(*args, NOMAD_ADDR=dead_address)
    assert code == 1
    assert shown.startswith(error + "Hint: ")


@pytest.mark.parametrize(
    ("address", "error"),
    [
        ("http://", "http://host:port"),
        ("http://h:99999", "out of range"),
        ("ftp://h:1", "http://host:port"),
    ],
)
def test_invalid_address(address: str, error: str) -> None:
    code, out, err = run("var", "list", NOMAD_ADDR=address)
    assert (code, out) == (1, "")
    assert err.startswith(f'Error initializing client: invalid address "{address}"')
    assert error in err


def test_non_http_response() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"http://127.0.0.1:{server.getsockname()[1]}"
        with subprocess.Popen(
            [*COMMAND, "var", "list"], stderr=subprocess.PIPE, env=environment(NOMAD_ADDR=address), text=True
        ) as process:
            server.settimeout(TIMEOUT_S)
            peer, _ = server.accept()
            with peer:
                peer.recv(4096)
                peer.sendall(b"SSH-2.0-x\r\n")
            _, err = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 1
    assert err.startswith(f"Error retrieving vars: {address} sent an invalid HTTP response: ")
    assert err.count("\n") == 1


def test_unresponsive_server_times_out(
    stub: Stub, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("raftsim.api_client.client.TIMEOUT_S", 0.01)
    stub.hold = "/v1/vars"
    assert main(["var", "list", f"-address={stub.address}"]) == 1
    error = f"Error retrieving vars: no response from {stub.address} within 0.01 s\n"
    assert capsys.readouterr() == ("", error)


@pytest.mark.parametrize("token", ["a\nb", "\udcff"])
def test_token_with_invalid_header_characters_is_rejected(stub: Stub, token: str) -> None:
    code, out, err = run("var", "list", f"-token={token}", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith("Error initializing client: ")
    assert "token" in err
    assert not stub.requests


@contextmanager
def dripping(begin: bytes, drip: bytes) -> Iterator[str]:
    """Send `begin`, then send `drip` repeatedly until the client closes the connection."""
    closed = threading.Event()

    def serve() -> None:
        connected, _ = listening.accept()
        with connected, suppress(ConnectionError):
            connected.recv(1 << 10)
            connected.sendall(begin)
            for _ in range(2000):
                if closed.wait(0.01):
                    break
                connected.sendall(drip)

    with socket.create_server(("127.0.0.1", 0)) as listening:
        thread = threading.Thread(target=serve)
        thread.start()
        yield f"http://127.0.0.1:{listening.getsockname()[1]}"
        closed.set()
        thread.join(TIMEOUT_S)


LONG = OK + b"Content-Length: 2000\r\n\r\n"


@pytest.mark.parametrize(
    ("begin", "drip"),
    [
        (b"HTTP/1.1 200 O", b"K"),
        (OK, b"A: b\r\n"),
        (LONG, b" "),
        (OK + b"Transfer-Encoding: chunked\r\n\r\n", b"1\r\n \r\n"),
    ],
    ids=["status line", "headers", "body", "chunks"],
)
@pytest.mark.parametrize(
    "command",
    ["operator raft list-peers", "var list", "why", "twin", "server members"],
)
def test_command_times_out_even_if_bytes_trickle_in(
    command: str,
    begin: bytes,
    drip: bytes,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """Regression test: each byte must not restart the 30-second timeout."""
    monkeypatch.setattr(api_client, "TIMEOUT_S", 0.2)
    with dripping(begin, drip) as address:
        assert main([*command.split(), f"-address={address}"]) == 1
    assert capsys.readouterr().err.endswith(f"no response from {address} within 0.2 s\n")


def test_deeply_nested_log_frame_is_rejected() -> None:
    with pytest.raises(ApiError):
        list(log_stream.frames(['{"a":' * 201 + "1" + "}" * 201]))


def test_monitor_times_out_without_a_complete_line(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(log_stream, "FRAME_TIMEOUT_S", 0.2)
    with dripping(LONG, b" ") as address:
        assert main(["monitor", f"-address={address}"]) == 1
    assert "within 0.2 s" in capsys.readouterr().err


@pytest.mark.parametrize(("part", "complete"), [(api_client.TRANSFER_PART_BYTES, True), (1 << 10, False)])
def test_slow_snapshot_transfer_continues_while_it_makes_progress(
    part: int, complete: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each part takes two thirds of the time limit."""
    now = 0.0
    monkeypatch.setattr(deadline, "time", SimpleNamespace(monotonic=lambda: now))
    parts = [bytes(part)] * 5
    digest = base64.b64encode(hashlib.sha256(b"".join(parts)).digest()).decode()
    head = OK + f"Digest: sha-256={digest}\r\nContent-Length: {5 * part}\r\n\r\n".encode()
    asked = threading.Semaphore(0)

    def serve() -> None:
        connected, _ = listening.accept()
        with connected, suppress(ConnectionError):
            connected.recv(1 << 10)
            connected.sendall(head)
            for each in parts:
                connected.sendall(each)
                asked.acquire(timeout=TIMEOUT_S)

    with socket.create_server(("127.0.0.1", 0)) as listening:
        thread = threading.Thread(target=serve)
        thread.start()
        received = 0
        pieces = Client(f"http://127.0.0.1:{listening.getsockname()[1]}").download("/v1/operator/snapshot")
        with nullcontext() if complete else pytest.raises(ApiError, match=r"no response from \S+ within 600 s"):
            for piece in pieces:
                received += len(piece)
                if received % part == 0:
                    now += 400.0
                    if complete or received == part:
                        asked.release()
        asked.release(5)
        thread.join(TIMEOUT_S)
    assert (received == 5 * part) == complete


@pytest.mark.parametrize("path", ["/v1", "/v1/status/leader", "/ui/", "/ui/servers?x=1"])
def test_address_may_be_a_page_of_the_server(stub: Stub, path: str) -> None:
    stub.on("GET", "/v1/status/peers", ["a"])
    assert Client(stub.address + path).read("/v1/status/peers") == ["a"]


def test_wrong_path_is_not_reported_as_a_missing_variable(stub: Stub) -> None:
    stub.on("GET", "/v1/status/leader", "a")
    code, _, err = run("var", "get", "x", NOMAD_ADDR=f"{stub.address}/nomad")
    assert code == 1
    assert "no API under the path /nomad" in err
    stub.on("GET", "/nomad/v1/status/leader", "a")
    assert "404" in run("var", "get", "x", NOMAD_ADDR=f"{stub.address}/nomad")[2]
