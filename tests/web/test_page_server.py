"""Test that `raftsim ui` serves the web UI and one trace, and only to this machine."""

import gzip
import re
import signal
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from raftsim.cli.main import main
from raftsim.http.origin_check import foreign_header
from raftsim.web.assets import STATIC
from raftsim.web.page_server import PageServer
from tests.web.asking import TIMEOUT_S, ask


@pytest.fixture(scope="module")
def address(trace: Path) -> Iterator[str]:
    command = [sys.executable, "-m", "raftsim", "ui", str(trace)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as server:
        assert server.stdout is not None
        assert server.stderr is not None
        yield server.stdout.readline().split()[-1]
        server.send_signal(signal.SIGINT)
        assert server.wait(TIMEOUT_S) == 130
        assert server.stderr.read() == ""


def test_only_static_assets_are_served(address: str) -> None:
    for path in filter(Path.is_file, STATIC.rglob("*")):
        answer = ask(address, f"/ui/{path.relative_to(STATIC).as_posix()}")
        assert (answer.status, answer.body) == (200, path.read_bytes()), path.name
        assert answer.headers["Content-Security-Policy"].startswith("default-src 'none'; script-src 'self';")
    for path_of_none in ("/ui/../assets.py", "/ui/%2e%2e/assets.py", "/ui//etc/passwd", "/trace", "/ui/none"):
        assert ask(address, path_of_none).status == 404


def test_redirect_and_assets(address: str, trace: Path) -> None:
    assert urlsplit(address).path == "/ui/"
    root = ask(address, "/")
    assert (root.status, root.headers["Location"]) == (307, "/ui/")
    page = ask(address, "/ui/")
    assert page.headers["Content-Type"] == "text/html; charset=utf-8"
    assert ask(address, "/ui/", **{"If-None-Match": page.headers["ETag"]}).status == 304
    needed = re.findall(r'(?:src|href)="(\w+\.\w+)"', page.body.decode())
    assert sorted(set(needed)) == ["icon.svg", "page.css", "page.js"]
    assert [ask(address, f"/ui/{name}").status for name in needed] == [200] * len(needed)
    assert ask(address, "/ui/trace").body == trace.read_bytes()
    head = ask(address, "/ui/trace", "HEAD")
    assert (int(head.headers["Content-Length"]), head.body) == (trace.stat().st_size, b"")


def test_gzipped_trace_is_served_with_content_encoding(tmp_path: Path) -> None:
    packed = tmp_path / "run.jsonl.gz"
    packed.write_bytes(gzip.compress(b"{}"))
    with PageServer(0, packed) as server:
        answer = ask(server.url, "/ui/trace")
    assert (answer.headers["Content-Encoding"], answer.body) == ("gzip", packed.read_bytes())


def test_connection_reset_is_ignored(address: str) -> None:
    """The `address` fixture verifies on teardown that the server printed no errors."""
    place = urlsplit(address)
    many = f"GET /ui/page.js HTTP/1.1\r\nHost: {place.netloc}\r\n\r\n" * 100
    with socket.create_connection((place.hostname, place.port), TIMEOUT_S) as browser:
        browser.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # close with a reset
        browser.sendall(many.encode())
        assert browser.recv(1)


def test_dns_rebinding_is_rejected(address: str) -> None:
    answer = ask(address, "/ui/trace", Host="evil.example")
    assert answer.status == 421


def test_invalid_trace_file_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "other.json").write_text("{}\n")
    for name, why in (
        ("none", ": can't read"),
        ("other.json", ":1: error:"),
    ):
        assert main(["ui", str(tmp_path / name)]) == 2
        assert f"{tmp_path / name}{why}" in capsys.readouterr().err


# Which requests come from pages of other sites. The server of these examples listens on port 4646.

FORWARDED = "localhost:8000"  # ssh -L 8000:127.0.0.1:4646, or the published port of a container


@pytest.mark.parametrize(
    ("host", "origin"),
    [
        ("127.0.0.1:4646", ""),
        ("localhost:4646", ""),
        ("", ""),  # HTTP/1.0
        ("[::1]:4646", ""),
        (FORWARDED, ""),
        ("192.168.1.5:4646", ""),
        ("host.docker.internal:4646", ""),
        ("raftsim:4646", ""),  # a container
        ("raft.example:4646", ""),  # a name of this server
        ("127.0.0.1:4646", "http://127.0.0.1:4646"),
        ("127.0.0.1:4646", "http://localhost:4646"),
        ("127.0.0.1:4646", "https://raft.example:4646"),
        ("localhost.:4646", "http://localhost.:4646"),
        (FORWARDED, f"http://{FORWARDED}"),
        ("localhost", "http://localhost"),
        ("localhost:443", "https://localhost"),
    ],
)
def test_same_origin_and_non_browser_requests_are_allowed(host: str, origin: str) -> None:
    assert foreign_header(host, origin, 4646, ("raft.example",)) == ""


@pytest.mark.parametrize(
    ("host", "origin", "header"),
    [
        ("evil.example:4646", "", "Host: evil.example:4646"),
        ("evil.example:4646", "http://evil.example:4646", "Host: evil.example:4646"),
        ("localhost.evil.example", "", "Host: localhost.evil.example"),
        ("127.0.0.1.evil.example", "", "Host: 127.0.0.1.evil.example"),
        ("127.0.0.1:4646", "http://evil.example", "Origin: http://evil.example"),
        ("127.0.0.1:4646", "http://evil.example:4646", "Origin: http://evil.example:4646"),
        ("127.0.0.1:4646", "http://localhost:3000", "Origin: http://localhost:3000"),
        ("127.0.0.1:4646", "http://localhost", "Origin: http://localhost"),
        ("127.0.0.1:4646", "http://192.168.1.5:4646", "Origin: http://192.168.1.5:4646"),
        ("127.0.0.1:4646", "null", "Origin: null"),
        ("127.0.0.1:4646", "http://", "Origin: http://"),
        ("127.0.0.1:x", "", "Host: 127.0.0.1:x"),
        ("", "http://[", "Host: , Origin: http://["),
    ],
)
def test_foreign_host_or_origin_is_detected(host: str, origin: str, header: str) -> None:
    assert foreign_header(host, origin, 4646, ("raft.example",)) == header


def test_configured_origin_is_allowed() -> None:
    allowed = "https://board.example"
    assert foreign_header("127.0.0.1:4646", allowed, 4646, (), allowed) == ""
    assert foreign_header("board.example", "", 4646, (), allowed) == "", "a proxy passes the name on"
    assert foreign_header("127.0.0.1:4646", "https://evil.example", 4646, (), allowed)
