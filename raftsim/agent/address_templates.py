"""Expand go-sockaddr templates in configuration files into addresses at startup.

Examples:

    {{ GetPrivateIP }}
        This host's outbound address, which must be private.
    {{ GetInterfaceIP "eth0" }}
        The IPv4 address of an interface.
    {{ GetPrivateInterfaces | include "network" "10.0.0.0/8" | attr "address" }}
        The first address that matches the filters. IPv6 is used only on Linux, and only if a filter selects it.
"""

import re
import socket
from collections.abc import Callable
from ipaddress import IPv6Address, ip_address, ip_network
from pathlib import Path
from typing import Final, NamedTuple

from raftsim.base import system
from raftsim.base.input import LimitExceeded
from raftsim.base.quoting import quoted
from raftsim.base.system import SIOCGIFADDR, SIOCGIFFLAGS
from raftsim.network.addresses import LOOPBACK

MAX_TEMPLATE_CHARS: Final = 4096
MAX_PATTERN_CHARS: Final = 256  # `re` parses groups recursively.
_TEMPLATE: Final = re.compile(r"\{\{(.*?)\}\}", re.DOTALL)
_CALL: Final = re.compile(r"""\s*(\w+)((?:\s+(?:"[^"]*"|`[^`]*`|[0-9]{1,9}))*)\s*""")
# This address is reserved for documentation (RFC 5737). Connecting a UDP socket to it doesn't send any packets.
_DOCUMENTATION_ADDRESS: Final = ("192.0.2.1", 9)
_IPV6_TABLE: Final = Path("/proc/net/if_inet6")
_IFF_UP: Final = 1
_NAME_BYTES: Final = 15
_IPV6_FILTERS: Final = ("include type ipv6", "exclude type ipv4")
_SYNTAX_HINT: Final = (
    'use GetPrivateIP, GetInterfaceIP "NAME", GetPublicIP, or Get(All|Default|Private|Public)Interfaces with optional '
    '| include, | exclude, and | limit filters, ending in | attr "address" or | join "address" " "'
)


class Interface(NamedTuple):
    """A network interface and one of its addresses. `is_default` is true if outbound traffic uses this interface."""

    name: str
    address: str
    is_up: bool
    is_default: bool


class _Unsupported(ValueError):
    """The template uses an unsupported function or argument."""


class AddressNotFound(ValueError):
    """The template is valid, but this host has no matching address."""


def expand_templates(text: str, *, anywhere: bool = False) -> str:
    """Return `text` with each template replaced by an address.

    Raises ValueError if a template is invalid, and AddressNotFound if this host has no matching address. With
    `anywhere`, a placeholder address is substituted instead of raising AddressNotFound.
    """
    if "{{" in text and len(text) > MAX_TEMPLATE_CHARS:
        raise LimitExceeded(f"the template is longer than {MAX_TEMPLATE_CHARS:,} characters")
    expanded = _TEMPLATE.sub(lambda template: _address(template, anywhere), text)
    if "{{" in expanded:
        raise ValueError(f"malformed template in {quoted(text)}")
    return expanded


def _address(template: re.Match[str], anywhere: bool) -> str:
    calls = [_CALL.fullmatch(call) for call in re.findall(r'(?:"[^"]*"|`[^`]*`|[^|"`])+', template[1])]
    try:
        parsed = [(call[1], _arguments(call[2])) for call in calls if call]
        return _evaluate(parsed, len(calls))
    except _Unsupported:
        raise ValueError(f"unsupported template {template[0]}: {_SYNTAX_HINT}") from None
    except AddressNotFound:
        if not anywhere:
            raise
        return _DOCUMENTATION_ADDRESS[0]


def _arguments(text: str) -> list[str]:
    """Return the arguments of a template function, without their quotes."""
    return [word.strip('"`') for word in re.findall(r'"[^"]*"|`[^`]*`|[0-9]+', text)]


def _evaluate(calls: list[tuple[str, list[str]]], count: int) -> str:
    """Evaluate a template pipeline and return the resulting address.

    Raises _Unsupported for an unknown function or argument, or if fewer than `count` calls could be parsed.
    """
    if not calls or len(calls) < count:
        raise _Unsupported
    (source, arguments), *filters = calls
    if not filters and source == "GetPrivateIP" and not arguments:
        return _private_ip()
    if not filters and source == "GetInterfaceIP" and len(arguments) == 1 and arguments[0]:
        return _interface_ip(arguments[0])
    if not filters and source == "GetPublicIP":
        source, filters = "GetPublicInterfaces", [("attr", ["address"])]
    if source not in _SOURCES or arguments or not filters:
        raise _Unsupported
    ipv6 = any(f"{name} {' '.join(args)}".lower() in _IPV6_FILTERS for name, args in filters)
    candidates = _ipv6_interfaces() if ipv6 else _interfaces()
    interfaces = [interface for interface in candidates if _SOURCES[source](interface)]
    *filters, (last, last_args) = filters
    for name, args in filters:
        if name == "limit" and len(args) == 1 and args[0].isdecimal():
            del interfaces[int(args[0]) :]
            continue
        if name not in ("include", "exclude") or len(args) != 2 or args[0] not in _FILTERS:
            raise _Unsupported
        matches = _FILTERS[args[0]]
        # Validate the argument even if this host has no interfaces left to filter.
        matches(Interface("", LOOPBACK, is_up=True, is_default=True), args[1])
        interfaces = [interface for interface in interfaces if matches(interface, args[1]) == (name == "include")]
    if last_args[:1] != ["address"] or (last, len(last_args)) not in (("attr", 1), ("join", 2)):
        raise _Unsupported
    if not interfaces:
        raise AddressNotFound(f"{source}: no interface on this host matches the filters")
    return interfaces[0].address if last == "attr" else last_args[1].join(interface.address for interface in interfaces)


def _is_private(interface: Interface) -> bool:
    return ip_address(interface.address).is_private and _has_flags(interface, "up|forwardable")


def _has_flags(interface: Interface, required: str) -> bool:
    """Return whether the interface has all of the given flags, such as `up|forwardable`."""
    address = ip_address(interface.address)
    flags = {
        "up": interface.is_up,
        "loopback": address.is_loopback,
        "forwardable": not (address.is_loopback or address.is_link_local or address.is_multicast),
    }
    if not flags.keys() >= set(required.split("|")):
        raise _Unsupported
    return all(flags[flag] for flag in required.split("|"))


def _matches(pattern: str, text: str) -> bool:
    if len(pattern) > MAX_PATTERN_CHARS:
        raise LimitExceeded(f"a regular expression can have at most {MAX_PATTERN_CHARS} characters")
    try:
        return re.search(pattern, text) is not None
    except (re.error, OverflowError) as error:
        raise ValueError(f"invalid regular expression {quoted(pattern)}: {error}") from None


def _is_in_network(interface: Interface, network: str) -> bool:
    return ip_address(interface.address) in ip_network(network, strict=False)


_SOURCES: Final[dict[str, Callable[[Interface], bool]]] = {
    "GetAllInterfaces": lambda _: True,
    "GetDefaultInterfaces": lambda interface: interface.is_default,
    "GetPrivateInterfaces": _is_private,
    "GetPublicInterfaces": lambda interface: _has_flags(interface, "up|forwardable") and not _is_private(interface),
}
_FILTERS: Final[dict[str, Callable[[Interface, str], bool]]] = {
    "name": lambda interface, pattern: _matches(pattern, interface.name),
    "address": lambda interface, pattern: _matches(pattern, interface.address),
    "network": _is_in_network,
    "flags": _has_flags,
    "type": lambda interface, kind: kind.lower() in ("ip", f"ipv{ip_address(interface.address).version}"),
}


def _interfaces() -> list[Interface]:
    """Return the interfaces that have an IPv4 address, with the default interface first."""
    default = _outbound_address()
    interfaces = []
    for _, name in socket.if_nameindex():
        try:
            address = socket.inet_ntoa(_ioctl(name, SIOCGIFADDR)[20:24])
            flags = _ioctl(name, SIOCGIFFLAGS)[16]
        except OSError:  # the interface has no IPv4 address
            continue
        interfaces.append(Interface(name, address, is_up=bool(flags & _IFF_UP), is_default=address == default))
    return sorted(interfaces, key=lambda interface: not interface.is_default)


def _ipv6_interfaces() -> list[Interface]:
    """Return the IPv6 addresses that Linux reports. Only interfaces that are up are included."""
    default = {interface.name for interface in _interfaces() if interface.is_default}
    if not _IPV6_TABLE.exists():
        return []
    rows = [line.split() for line in _IPV6_TABLE.read_text("utf-8", errors="replace").splitlines()]
    addresses = [(row[-1], str(IPv6Address(int(row[0], 16)))) for row in rows]
    return [Interface(name, address, is_up=True, is_default=name in default) for name, address in addresses]


def _outbound_address() -> str:
    """Return this host's outbound address, or "" if it has no route to other hosts."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect(_DOCUMENTATION_ADDRESS)
        except OSError:
            return ""
        address: str = probe.getsockname()[0]
    return address


def _private_ip() -> str:
    address = _outbound_address()
    if not address:
        raise AddressNotFound("GetPrivateIP: this host has no default route")
    if not ip_address(address).is_private:
        raise AddressNotFound(f"GetPrivateIP: this host's address, {address}, isn't private")
    return address


def _interface_ip(name: str) -> str:
    try:
        return socket.inet_ntoa(_ioctl(name, SIOCGIFADDR)[20:24])
    except OSError as error:
        raise AddressNotFound(f'GetInterfaceIP "{name}": {error.strerror}') from None


def _ioctl(name: str, request: int) -> bytes:
    """Run an interface ioctl and return the resulting `struct ifreq`. Raises OSError (always, on Windows)."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        return bytes(system.fcntl.ioctl(probe, request, name.encode()[:_NAME_BYTES].ljust(40, b"\0")))
