"""Parses, validates, and formats the `host:port` addresses used in files, options, requests, and messages."""

import re
from ipaddress import AddressValueError, IPv4Address, IPv6Address
from typing import Final

from raftsim.base.quoting import quoted

LOOPBACK = "127.0.0.1"
HTTP_PORT = 4646  # Nomad's default ports
RPC_PORT: Final = 4647
GOSSIP_PORT: Final = 4648
MAX_PORT = 65535

MAX_HOST_CHARS: Final = 1024  # DNS allows 253. Matching a whole request body would block a server.
_LABEL: Final = r"(?!-)[\w-]{1,63}"
_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*\.?")
_DIGITS: Final = re.compile(r"(?:.*\.)?[0-9]+\.?")  # a host that ends in a numeric label can only be an IPv4 address
_ZONE: Final = re.compile(r"%[\w.-]+")


def endpoint(address: str) -> tuple[str, int]:
    """Split `host:port` or `[v6]:port` into a host and a port. Raises ValueError with a one-line message if invalid."""
    host, _, port = address.rpartition(":")
    is_port = port.isascii() and port.isdigit() and len(port) <= 5 and 0 < int(port) <= MAX_PORT
    brackets_match = (":" in host) == host.startswith("[")  # required for IPv6 addresses, and not allowed otherwise
    if not (is_port and brackets_match and _is_host(host)):
        raise ValueError(f"invalid address {quoted(address)}: expected host:port")
    return host.strip("[]"), int(port)


def is_address(text: str) -> bool:
    try:
        endpoint(text)
    except ValueError:
        return False
    return True


def host_of(text: str) -> str:
    """Validate a hostname or IP address that has no port, and return it without any IPv6 brackets.

    Raises ValueError with a one-line message if it's invalid.
    """
    if not _is_host(text):
        raise ValueError(f"invalid host {quoted(text)}: expected a hostname or IP address")
    return text.strip("[]")


def has_name(address: str) -> bool:
    """Return whether the host in `host:port` is a hostname rather than an IP address."""
    return not address.startswith("[") and not _DIGITS.fullmatch(address.rpartition(":")[0])


def join_address(host: str, port: int) -> str:
    """Format an address as `127.0.0.1:4647` or `[::1]:4647`."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def split_address(address: str, default_port: int) -> tuple[str, int]:
    """Split an address into a host and a port, using `default_port` if it has none.

    An IPv6 address without a port doesn't need brackets. Raises ValueError.
    """
    try:
        return host_of(address), default_port
    except ValueError:
        return endpoint(address)


def _is_host(text: str) -> bool:
    if len(text) > MAX_HOST_CHARS:
        return False
    bracketed = text.startswith("[") and text.endswith("]")
    if bracketed or ":" in text:
        return _is_ip(IPv6Address, _ZONE.sub("", text[1:-1] if bracketed else text))
    return _is_ip(IPv4Address, text) if _DIGITS.fullmatch(text) else _NAME.fullmatch(text) is not None


def _is_ip(version: type[IPv4Address | IPv6Address], text: str) -> bool:
    try:
        version(text)
    except AddressValueError:
        return False
    return "%" not in text  # reject a second zone
