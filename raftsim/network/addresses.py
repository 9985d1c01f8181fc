"""Parses, validates, and joins `host:port` addresses, for all files, options, requests, and messages."""

from __future__ import annotations

import re
from ipaddress import AddressValueError, IPv4Address, IPv6Address
from typing import Final

LOOPBACK = "127.0.0.1"
HTTP_PORT = 4646  # Nomad's default ports
RPC_PORT: Final = 4647
GOSSIP_PORT: Final = 4648
MAX_PORT = 65535

_LABEL: Final = r"(?!-)[\w-]{1,63}"
_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*\.?")
_DIGITS: Final = re.compile(r"(?:.*\.)?[0-9]+\.?")  # only an IPv4 address ends in a number
_ZONE: Final = re.compile(r"%[\w.-]+")


def endpoint(address: str) -> tuple[str, int]:
    """The host and port in `host:port` or `[v6]:port`. Raises ValueError, with one sentence, for anything else."""
    host, _, port = address.rpartition(":")
    is_port = port.isascii() and port.isdigit() and len(port) <= 5 and 0 < int(port) <= MAX_PORT
    brackets_match = (":" in host) == host.startswith("[")  # IPv6 addresses need them, and others can't have them
    if not (is_port and brackets_match and _is_host(host)):
        raise ValueError(f"{address!r} is not an address: host:port is expected")
    return host.strip("[]"), int(port)


def is_address(text: str) -> bool:
    try:
        endpoint(text)
    except ValueError:
        return False
    return True


def host_of(text: str) -> str:
    """The host in `text`, which has no port: a name or an IP address. An IPv6 address may stand in brackets, which are
    removed. Raises ValueError, with one sentence, for anything else.
    """
    if not _is_host(text):
        raise ValueError(f"{text!r} is not a host: a name or an IP address is expected")
    return text.strip("[]")


def has_name(address: str) -> bool:
    """Whether the host in `host:port` is a name, and no IP address."""
    return not address.startswith("[") and not _DIGITS.fullmatch(address.rpartition(":")[0])


def join_address(host: str, port: int) -> str:
    """`127.0.0.1:4647`, `[::1]:4647`."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def split_address(address: str, default_port: int) -> tuple[str, int]:
    """Host and port, `default_port` where none is given. Then an IPv6 address needs no brackets. Raises ValueError."""
    try:
        return host_of(address), default_port
    except ValueError:
        return endpoint(address)


def _is_host(text: str) -> bool:
    bracketed = text.startswith("[") and text.endswith("]")
    if bracketed or ":" in text:
        return _is_ip(IPv6Address, _ZONE.sub("", text[1:-1] if bracketed else text))
    return _is_ip(IPv4Address, text) if _DIGITS.fullmatch(text) else _NAME.fullmatch(text) is not None


def _is_ip(version: type[IPv4Address | IPv6Address], text: str) -> bool:
    try:
        version(text)
    except AddressValueError:
        return False
    return "%" not in text  # a second zone
