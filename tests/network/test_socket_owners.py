"""Servers and clients connect, listen, and resolve only through the dialer, the acceptor, and the resolver."""

import ast
import re
from pathlib import Path

import raftsim

PACKAGES = ("agent", "client", "embed", "http", "network", "server")
# A ruff rule can't ban these, because most of them are methods of the event loop.
BANNED = re.compile(
    r"(create|open)_(unix_)?connection|(create|start)_(unix_)?server|create_datagram_endpoint|sock_(connect|accept)"
    r"|connect_accepted_socket|get(addr|name)info|gethostby\w+|getfqdn|socket|urlopen|HTTPS?Connection"
    r"|TCPConnector|TCPSite|run_app|system_addresses"
)
ALLOWED = {
    "network/acceptor.py": {"connect_accepted_socket", "create_server", "getaddrinfo", "socket"},
    "network/dialer.py": {"create_connection"},
    "network/resolver.py": {"system_addresses"},
    "network/tcp_options.py": {"socket"},  # only as a type
    "http/region_client.py": {"ClientSession", "TCPConnector"},  # with the server's resolver and file budget
    "agent/address_templates.py": {"socket"},  # inspects local interfaces
    "agent/free_ports.py": {"create_connection", "socket"},  # reserves local ports before the server starts
    "agent/systemd_notify.py": {"socket"},  # sends a local datagram
}


def banned_names(source: str) -> set[str]:
    found = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Attribute):
            module, names = getattr(node.value, "id", ""), [node.attr]
        elif isinstance(node, ast.ImportFrom):
            module, names = node.module, [alias.name for alias in node.names]
        else:
            continue
        found.update(name for name in names if BANNED.fullmatch(name) or (module, name) == ("aiohttp", "ClientSession"))
    return found


def test_only_the_owners_open_sockets() -> None:
    root = Path(raftsim.__path__[0])
    found = {
        path.relative_to(root).as_posix(): names
        for package in PACKAGES
        for path in (root / package).rglob("*.py")
        if (names := banned_names(path.read_text(encoding="utf-8")))
    }
    assert found == ALLOWED
