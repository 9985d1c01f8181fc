"""Commands behind an HTTP proxy. The server names don't resolve, so only the loopback proxy is contacted."""

import base64

import pytest

from raftsim.api_client.client import Client, Unreachable
from raftsim.api_client.proxy_variables import HttpProxy, proxy_for
from raftsim.base.errors import Failure
from raftsim.cli.main import main
from tests.api_client.test_client import dripping
from tests.cli.scripted_server import scripted
from tests.cli.stub import Stub
from tests.network.helpers import reserved_ports

PROXY = "HTTP_PROXY", "proxy:3128"
LOGIN = {"Proxy-Authorization": f"Basic {base64.b64encode(b'me:p@ss').decode()}"}


def test_plain_request_uses_an_absolute_url(stub: Stub, monkeypatch: pytest.MonkeyPatch) -> None:
    server = "http://nomad.invalid:4646"
    monkeypatch.setenv("HTTP_PROXY", stub.address.replace("//", "//me:p%40ss@"))
    stub.on("GET", f"{server}/v1/status/leader", "moved", 307, Location="/v1/status")
    stub.on("GET", f"{server}/v1/status", ["found", "it"])
    stub.on("PUT", f"{server}/v1/x", None)
    client = Client(server)
    assert client.read("/v1/status/leader") == ["found", "it"]
    client.write("PUT", "/v1/x", {})
    assert stub.requests[-2].target == f"{server}/v1/raftsim/status"
    assert all(request.headers.items() >= {"Host": "nomad.invalid:4646", **LOGIN}.items() for request in stub.requests)


def test_local_server_is_contacted_directly(stub: Stub, monkeypatch: pytest.MonkeyPatch) -> None:
    stub.on("GET", "/v1/status/leader", '"a"')
    with reserved_ports(1) as [closed]:
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{closed}")
        assert Client(stub.address).read("/v1/status/leader") == "a"


@pytest.mark.parametrize("server", ["nomad.invalid:4646", "[fd00::1]:4646"])
def test_tunnel_request_has_only_the_proxy_credentials(server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with scripted([b""]) as (address, requests):
        monkeypatch.setenv("HTTPS_PROXY", address.replace("//", "//me:p%40ss@"))
        with pytest.raises(Unreachable, match=r"proxy .* closed connection"):
            Client(f"https://{server}", token="secret").read("/v1/x")
    request_line, *headers = requests[0].decode().strip().split("\r\n")
    assert request_line.startswith(f"CONNECT {server} HTTP/1.")
    assert dict(header.split(": ") for header in headers) == {"Host": server, **LOGIN}


def test_tunnel_times_out_even_if_bytes_trickle_in(monkeypatch: pytest.MonkeyPatch) -> None:
    with dripping(b"HTTP/1.1 200 O", b"K") as address:
        monkeypatch.setenv("HTTPS_PROXY", address)
        with pytest.raises(Unreachable, match=r"within 0\.2 s"):
            Client("https://nomad.invalid:4646").within(0.2).read("/v1/x")


def test_errors_include_proxy_address(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    with scripted([b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n"]) as (address, _):
        monkeypatch.setenv("HTTPS_PROXY", address)
        assert main(["server", "members", "-address=https://nomad.invalid:4646"]) == 1
    where = address.removeprefix("http://")
    assert f"proxy {where}: Tunnel connection failed: 407 Proxy Authentication Required" in capsys.readouterr().err
    assert main(["server", "members", "-address=https://nomad.invalid:4646"]) == 1
    assert f"proxy {where}: Connection refused" in capsys.readouterr().err
    monkeypatch.setenv("HTTPS_PROXY", "socks5://127.0.0.1:1080")
    with pytest.raises(Failure, match="HTTPS_PROXY"):
        Client("https://nomad.invalid:4646")


@pytest.mark.parametrize(
    ("exceptions", "direct"),
    [
        ("", set()),
        ("*", {"a.example.com:1", "example.com:2", "10.1.2.3:1", "[fd00::1]:1"}),
        ("example.com", {"a.example.com:1", "example.com:2"}),
        (" .example.com ,", {"a.example.com:1"}),
        ("*.EXAMPLE.com", {"a.example.com:1"}),
        ("example.com:2,ple.com", {"example.com:2"}),
        ("10.0.0.0/8", {"10.1.2.3:1"}),
        ("10.1.2.3:1,10.1.2.3:2,fd00::1", {"10.1.2.3:1", "[fd00::1]:1"}),
        ("10.1.2.3:2,[fd00::1]:1", {"[fd00::1]:1"}),
    ],
)
def test_no_proxy_follows_go_rules(exceptions: str, direct: set[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(*PROXY)
    monkeypatch.setenv("NO_PROXY", exceptions)
    servers = ["a.example.com:1", "example.com:2", "10.1.2.3:1", "[fd00::1]:1"]
    split = [(server.rpartition(":")[0].strip("[]"), int(server.rpartition(":")[2])) for server in servers]
    assert {server for server, place in zip(servers, split, strict=True) if not proxy_for("http", *place)} == direct


@pytest.mark.parametrize("host", ["127.9.9.9", "localhost", "::1"])
def test_local_addresses_bypass_the_proxy(host: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(*PROXY)
    assert proxy_for("http", host, 1) is None
    assert proxy_for("http", "example.com", 1) == HttpProxy("proxy", 3128)
