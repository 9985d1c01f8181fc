"""A real agent applies the configured limits to slow HTTP clients."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.agent.processes import PATIENCE_S, get, running

CONFIG = """
name: n1
ports: {http: 0, rpc: 0}
raftsim:
  http_head_timeout: 1s
  http_body_timeout: 1s
  http_idle_timeout: 4s
  http_unread_timeout: 1s
  http_max_body: 2048
"""
PUT = b"PUT /v1/var/a HTTP/1.1\r\nHost: x\r\n"


@pytest.fixture
def http(tmp_path: Path) -> Iterator[str]:
    """The HTTP address of an agent with these limits."""
    file = tmp_path / "agent.yaml"
    file.write_text(CONFIG)
    with running("agent", "-dev", f"-config={file}") as agent:
        agent.wait_for("entering leader state")
        yield agent.wait_for("Bind Addrs: ").partition("[")[2].partition("]")[0]


def connect(http: str, stack: ExitStack, *, receive_bytes: int = 0) -> socket.socket:
    host, _, port = http.partition(":")
    client = stack.enter_context(socket.socket())
    client.settimeout(PATIENCE_S)
    if receive_bytes:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
    client.connect((host, int(port)))
    return client


def rest(client: socket.socket) -> bytes:
    """All bytes until the server closes the connection."""
    found = b""
    while piece := client.recv(1 << 16):
        found += piece
    return found


@pytest.mark.live
def test_slow_clients_time_out(http: str) -> None:
    with ExitStack() as stack:
        head, body, chunk, idle, half, large, unread = (
            connect(http, stack, receive_bytes=4096 if place == 6 else 0) for place in range(7)
        )
        head.sendall(PUT)
        body.sendall(PUT + b"Content-Length: 9\r\n\r\n{")
        chunk.sendall(PUT + b"Transfer-Encoding: chunked\r\n\r\n9\r\n{")
        half.sendall(PUT + b"Content-Length: 9\r\n\r\n{")
        half.shutdown(socket.SHUT_WR)
        large.sendall(PUT + b"Content-Length: 2049\r\n\r\n")
        unread.sendall(b"GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n" * 400)
        for slow in (head, body, chunk):
            assert rest(slow).startswith(b"HTTP/1.1 408 Request Timeout\r\n")
        assert rest(idle) == b""
        assert rest(half).startswith(b"HTTP/1.1 400 Bad Request\r\n")
        assert rest(large).startswith(b"HTTP/1.1 413 ")
        assert get(http, "/v1/status/leader")[0] == 200
