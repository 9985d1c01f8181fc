"""Compares `host:port` addresses, whose IPv6 hosts can be written in several ways."""

from collections.abc import Sequence
from ipaddress import IPv6Address


def normalized(address: str) -> str:
    """Return `address` with its IPv6 host in the standard form. Any other text is returned unchanged."""
    host, _, port = address.rpartition(":")
    if not (host.startswith("[") and host.endswith("]")):
        return address
    try:
        return f"[{IPv6Address(host[1:-1])}]:{port}"
    except ValueError:
        return address


def stored_spelling(address: str, stored: Sequence[str]) -> str:
    """Return `address` as it's spelled in `stored`, or unchanged if it isn't there.

    In Raft protocol 2, an address is also a server's ID, which can't be rewritten once it's in a log.
    """
    if address in stored:
        return address
    standard = normalized(address)
    return next((other for other in stored if normalized(other) == standard), address)
