"""Check that other sites are rejected, and that other programs can use any name for a server on another machine."""

from dataclasses import replace

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.http.origin_check import refusal
from tests.http.fakes import SETTINGS, FakeAgent, exchange

LOOPBACKS = ["127.0.0.1", "127.0.1.1", "::1", "::ffff:127.0.0.1"]
OTHERS = ["10.0.0.1", "fe80::1%eth0", "::ffff:10.0.0.1"]
UNKNOWN = {"Host": "raft.example:4646"}
CHROME = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36"
FIREFOX = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
PROGRAMS = {
    "bare": {},
    "proxy": {"User-Agent": "Go-http-client/1.1", "X-Forwarded-For": "10.0.0.9", "Via": "1.1 proxy"},
    "node": {"User-Agent": "node", "Accept-Language": "*", "Sec-Fetch-Mode": "cors"},
    "powershell": {"User-Agent": "Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.26100; en-US) PowerShell/7.5.0"},
    "qt": {"User-Agent": "Mozilla/5.0", "Accept-Language": "en-US,*"},
    "borrowed user agent": {"User-Agent": CHROME},
}
BROWSERS = {
    "chrome": {"User-Agent": CHROME, "Accept-Language": "en-US,en;q=0.9"},
    "emptied language": {"User-Agent": CHROME, "Accept-Language": ""},
    "firefox": {"User-Agent": FIREFOX, "Accept-Language": "en-US,en;q=0.5"},
    "disguised write": {"User-Agent": "curl", "Origin": "http://raft.example:4646"},
    "fetch metadata": {"Sec-Fetch-Site": "same-origin"},
}


def check(
    headers: dict[str, str],
    address: str,
    *,
    names: tuple[str, ...] = (),
    allowed: str = "",
    tls: bool = False,
    is_wildcard: bool = False,
) -> str:
    return refusal(headers, address, 4646, names, allowed, tls=tls, is_wildcard=is_wildcard)


@pytest.mark.parametrize("program", PROGRAMS)
def test_program_can_use_any_name_except_on_a_loopback_listener(program: str) -> None:
    headers = UNKNOWN | PROGRAMS[program]
    assert not any(check(headers, address) for address in OTHERS)
    assert all(check(headers, address) for address in LOOPBACKS)


@pytest.mark.parametrize("address", LOOPBACKS)
def test_wildcard_listener_only_rejects_possible_browsers_on_loopback(address: str) -> None:
    clients = PROGRAMS | BROWSERS | {"disguised read": {"User-Agent": "curl", "Accept-Language": ""}}
    rejected = {name for name, headers in clients.items() if check(UNKNOWN | headers, address, is_wildcard=True)}
    assert rejected == {*BROWSERS, "disguised read", "qt"}


async def test_server_on_every_address_accepts_a_name_that_resolves_to_loopback(agent: FakeAgent) -> None:
    server = HttpServer(agent, "0.0.0.0", 0)
    await server.start()
    try:
        reply = await exchange(server.port, "GET /v1/unknown", headers=["Host: box.corp.example"])
    finally:
        await server.stop()
    assert reply.status == "HTTP/1.1 404 Not Found"


@pytest.mark.parametrize("address", LOOPBACKS + OTHERS)
@pytest.mark.parametrize("browser", BROWSERS)
def test_browser_needs_a_known_name(browser: str, address: str) -> None:
    headers = UNKNOWN | BROWSERS[browser]
    suggested = check(headers, address).split('"')[1]
    assert suggested == "http://raft.example:4646"
    assert not check(headers, address, allowed=suggested)
    assert not check(headers, address, names=("Raft.Example.",))
    assert not check(headers, address, tls=True)


@pytest.mark.parametrize("tls", [False, True])
@pytest.mark.parametrize("address", LOOPBACKS + OTHERS)
def test_foreign_origin_is_rejected_on_every_connection(address: str, tls: bool) -> None:
    headers = {"Host": "10.0.0.1:4646", "Origin": "https://page.example"}
    assert '"https://page.example"' in check(headers, address, tls=tls)
    assert not check(headers, address, allowed="https://page.example", tls=tls)


@pytest.mark.parametrize("host", ["n1:4646", "raftsim.default.svc.cluster.local:4646", "localhost:4656", "10.0.0.1"])
def test_browser_can_use_the_names_of_containers(host: str) -> None:
    assert not check({"Host": host} | BROWSERS["chrome"], "10.0.0.1")


@pytest.mark.parametrize("site", ["cross-site", "same-site"])
def test_another_site_can_link_but_not_embed(site: str) -> None:
    headers = {"Host": "localhost:4646", "Sec-Fetch-Site": site}
    accepted = [
        destination
        for destination in ("document", "iframe", "image", "script", "empty")
        if not check(headers | {"Sec-Fetch-Dest": destination}, "127.0.0.1")
    ]
    assert accepted == ["document"]


@pytest.mark.parametrize(
    ("request_line", "header"),
    [
        ("PUT /v1/acl/bootstrap", "Origin: http://evil.example"),
        ("GET /v1/vars", "Origin: http://evil.example"),
        ("OPTIONS /v1/var/a", "Origin: null"),
        ("DELETE /v1/operator/raft/peer?id=a", "Host: evil.example"),
    ],
)
async def test_server_rejects_other_sites_by_default(
    server: HttpServer, agent: FakeAgent, request_line: str, header: str
) -> None:
    reply = await exchange(server.port, request_line, headers=[header])
    assert reply.status == "HTTP/1.1 403 Forbidden"
    assert not [name for name in reply.headers if name.startswith("Access-Control-")]
    assert header in reply.body.decode()
    assert agent.asked == []
    agent.api_settings = replace(SETTINGS, allowed_origin="*")
    assert b"cross-origin request" not in (await exchange(server.port, request_line, headers=[header])).body
