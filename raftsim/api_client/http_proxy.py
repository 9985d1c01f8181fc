"""Reads HTTP proxy settings from the environment, following the rules of Go's net/http as Nomad's CLI does.

HTTP_PROXY applies to http addresses, HTTPS_PROXY applies to https addresses, and NO_PROXY lists exceptions. Lowercase
variable names also work.
"""

from __future__ import annotations

import ipaddress
import os
import socket
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import unquote, urlsplit

from raftsim.base.errors import Failure

_PORT: Final = 80
_MAX_HEAD_BYTES: Final = 64 << 10


class ProxyError(OSError):
    """The proxy is unreachable or rejected the connection."""


@dataclass(frozen=True, slots=True)
class HttpProxy:
    """An HTTP proxy. `headers` holds the proxy's credentials."""

    host: str
    port: int
    headers: dict[str, str] = field(default_factory=dict, repr=False)

    def connect(self, timeout_s: float) -> socket.socket:
        """Open a connection to the proxy. Raises ProxyError."""
        try:
            return socket.create_connection((self.host, self.port), timeout_s)
        except TimeoutError:
            raise
        except OSError as error:
            raise ProxyError(f"can't connect to proxy {self.host}:{self.port}: {error.strerror or error}") from error

    def tunnel(self, sock: socket.socket, host: str, port: int) -> None:
        """Ask the proxy to open a tunnel to `host` and `port`. Raises ProxyError."""
        target = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        headers = "".join(f"{name}: {value}\r\n" for name, value in self.headers.items())
        sock.sendall(f"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{headers}\r\n".encode())
        head = bytearray()
        # Read one byte at a time, because anything after the headers comes from the server.
        while not head.endswith(b"\r\n\r\n"):
            byte = sock.recv(1)
            if not byte or len(head) > _MAX_HEAD_BYTES:
                raise ProxyError(f"proxy {self.host}:{self.port} closed the connection")
            head += byte
        _, _, status = head.partition(b"\r\n")[0].decode("latin-1").partition(" ")
        if not status.startswith("200"):
            raise ProxyError(f"proxy {self.host}:{self.port} rejected the connection: {status}")


def proxy_for(host: str, port: int, variable: str, address: str) -> HttpProxy | None:
    """Return the proxy to use for `host` and `port`, or None to connect directly.

    `address` is the value of the environment variable named by `variable`. Raises Failure if it isn't a usable proxy
    address.
    """
    if _is_local(host) or _is_exception(host.lower().rstrip("."), port):
        return None
    try:
        parts = urlsplit(address if "://" in address else f"http://{address}")
        proxy_port = parts.port or _PORT
    except ValueError as error:
        raise Failure(f"Error initializing client: invalid {variable}: {error}") from None
    if parts.scheme != "http" or not parts.hostname:
        raise Failure(f"Error initializing client: {variable} must have the form http://host:port")
    return HttpProxy(parts.hostname, proxy_port, _login(parts.username, parts.password))


def _is_local(host: str) -> bool:
    address = _ip(host)
    return host == "localhost" or (address is not None and address.is_loopback)


def _is_exception(host: str, port: int) -> bool:
    no_proxy = os.environ.get("NO_PROXY") or os.environ.get("no_proxy") or ""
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


def _login(user: str | None, password: str | None) -> dict[str, str]:
    if user is None:
        return {}
    import base64

    login = f"{unquote(user)}:{unquote(password or '')}"
    return {"Proxy-Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}
