"""Reads HTTP proxy settings from the environment, following the rules of Go's net/http as Nomad's CLI does.

HTTP_PROXY applies to http addresses, HTTPS_PROXY applies to https addresses, and NO_PROXY lists exceptions. Lowercase
variable names also work. urllib's rules differ: it ignores networks such as 10.0.0.0/8 in NO_PROXY, so it would send
tokens to a proxy that Nomad's CLI bypasses.
"""

import ipaddress
import os
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import unquote, urlsplit

from raftsim.api_client.basic_auth import auth_header, split_login
from raftsim.base.errors import Failure

_PORT: Final = 80


@dataclass(frozen=True, slots=True)
class HttpProxy:
    """An HTTP proxy. `headers` holds the proxy's credentials."""

    host: str
    port: int
    headers: dict[str, str] = field(default_factory=dict, repr=False)


def proxy_for(scheme: str, host: str, port: int) -> HttpProxy | None:
    """Return the proxy to use for a server, or None to connect directly. Raises Failure if its address is unusable."""
    variable = "HTTPS_PROXY" if scheme == "https" else "HTTP_PROXY"
    address = _setting(variable)
    if not address or _is_local(host) or _is_exception(host.lower().rstrip("."), port):
        return None
    try:
        parts = urlsplit(address if "://" in address else f"http://{address}")
        proxy_port = parts.port or _PORT
    except ValueError as error:
        raise Failure(f"Error initializing client: invalid {variable}: {error}") from None
    if parts.scheme != "http" or not parts.hostname:
        raise Failure(f"Error initializing client: {variable} must have the form http://host:port")
    login = unquote(split_login(parts.geturl())[1])
    return HttpProxy(parts.hostname, proxy_port, auth_header(login, "Proxy-Authorization"))


def _setting(variable: str) -> str:
    return os.environ.get(variable) or os.environ.get(variable.lower(), "")


def _is_local(host: str) -> bool:
    address = _ip(host)
    return host == "localhost" or (address is not None and address.is_loopback)


def _is_exception(host: str, port: int) -> bool:
    no_proxy = _setting("NO_PROXY")
    return any(_matches(entry.strip().lower(), host, port) for entry in no_proxy.split(",") if entry.strip())


def _matches(entry: str, host: str, port: int) -> bool:
    """Return whether a NO_PROXY entry matches `host` and `port`.

    An entry is `*`, an IP address, a network such as 10.0.0.0/8, or a domain. Any entry except a network may include a
    port. `example.com` also matches its subdomains, while `.example.com` and `*.example.com` match only subdomains.
    """
    address = _ip(host)
    if entry == "*":
        return True
    if "/" in entry:
        try:
            return address is not None and address in ipaddress.ip_network(entry, strict=False)
        except ValueError:
            return False
    if _ip(entry) is None:
        name, colon, entry_port = entry.rpartition(":")
        if colon:
            if entry_port != str(port):
                return False
            entry = name
    if (entry_address := _ip(entry.strip("[]"))) is not None:
        return entry_address == address
    entry = entry.removeprefix("*")
    return host.endswith(entry) if entry.startswith(".") else host == entry or host.endswith(f".{entry}")


def _ip(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(text)
    except ValueError:
        return None
