"""Recognize the ways to spell the address of a server that listens on 127.0.0.1 or ::1."""

import socket
from contextlib import suppress
from typing import Final
from urllib.parse import urlsplit

_ADDRESSES: Final = frozenset({"127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0", "::"})


def is_localhost(host: str) -> bool:
    """Return whether a connection to `host` reaches such a server. This never queries DNS."""
    if host.lower().removesuffix(".").rpartition(".")[2] == "localhost":
        return True
    try:
        return socket.getaddrinfo(host, None, flags=socket.AI_NUMERICHOST)[0][4][0] in _ADDRESSES
    except OSError, ValueError:
        return False


def localhost_ports(addresses: str) -> set[int]:
    """Return the ports on localhost in the value of a variable such as NOMAD_ADDR."""
    return {port for host, port in hosts_and_ports(addresses) if is_localhost(host)}


def hosts_and_ports(addresses: str) -> set[tuple[str, int]]:
    """Parse a comma-separated list of URLs, whose schemes are optional. Invalid ones are ignored."""
    found = set()
    for address in map(str.strip, addresses.split(",")):
        with suppress(ValueError):
            url = urlsplit(address if "://" in address else f"//{address}")
            if url.hostname:
                found.add((url.hostname, url.port or (443 if url.scheme == "https" else 80)))
    return found
