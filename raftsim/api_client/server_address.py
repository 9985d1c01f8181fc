"""Parses a server address (http://, https://, or unix://) and chooses the connector and the proxy for it."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import urlsplit

from raftsim.api_client.connectors import (
    Connector,
    TcpConnector,
    TlsConnector,
    TlsOptions,
    UnixConnector,
)
from raftsim.base.errors import Failure

if TYPE_CHECKING:
    from raftsim.api_client.http_proxy import HttpProxy


DEFAULT_ADDRESS: Final = "http://127.0.0.1:4646"


UNIX: Final = "unix://"
_PORTS: Final = {"http": 80, "https": 443}
_PROXIES: Final = {"http": "HTTP_PROXY", "https": "HTTPS_PROXY"}


class ServerAddress(NamedTuple):
    """A parsed server address.

    `host` is the value of the Host header, and `path` is the prefix of every request path. A proxy requires absolute
    URLs, so in that case `origin` is `http://host` and is prepended to `path`. `headers` are sent to the proxy.
    """

    connector: Connector
    host: str
    path: str
    origin: str = ""
    headers: Mapping[str, str] = {}


def split_login(address: str) -> tuple[str, str]:
    """Split an address into the address without credentials and the raw `user:password`, or "" if there is none."""
    scheme, slashes, rest = address.partition("://")
    authority, slash, path = rest.partition("/")
    login, _, host = authority.rpartition("@")
    return f"{scheme}{slashes}{host}{slash}{path}", login


def parse_address(address: str, tls: TlsOptions) -> ServerAddress:
    """Parse an address that has no credentials. Raises Failure if it's invalid."""
    if address.startswith(UNIX):
        return ServerAddress(UnixConnector(address.removeprefix(UNIX)), "127.0.0.1", "")
    try:
        parts = urlsplit(address)
        port = parts.port
        host = parts.netloc if parts.netloc.isascii() else parts.netloc.encode("idna").decode()
    except ValueError as error:
        if "@" in address:  # The credentials contain a slash, so they weren't stripped. Keep them out of the message.
            raise Failure(
                "Error initializing client: invalid address: a '/' in the username or password must be encoded as %2F"
            ) from None
        raise Failure(f'Error initializing client: invalid address "{address}": {error}') from error
    if parts.scheme not in _PORTS or not parts.hostname:
        raise Failure(f'Error initializing client: invalid address "{address}": expected the form http://host:port')
    port = _PORTS[parts.scheme] if port is None else port
    path = parts.path.rstrip("/")
    proxy = _proxy(parts.scheme, parts.hostname, port)
    if parts.scheme == "https" or any((tls.ca_cert, tls.ca_path, tls.client_cert, tls.client_key)):
        # Create this even for an http address, so that a bad file is still reported.
        tls_connector = TlsConnector(parts.hostname, port, tls, proxy)
        if parts.scheme == "https":
            return ServerAddress(tls_connector, host, path)
    connector = TcpConnector(parts.hostname, port, proxy)
    if proxy is None:
        return ServerAddress(connector, host, path)
    return ServerAddress(connector, host, path, f"http://{host}", proxy.headers)


def _proxy(scheme: str, host: str, port: int) -> HttpProxy | None:
    variable = _PROXIES[scheme]
    address = os.environ.get(variable) or os.environ.get(variable.lower())
    if not address:
        return None
    from raftsim.api_client.http_proxy import proxy_for  # imported lazily for faster startup

    return proxy_for(host, port, variable, address)
