"""Parses a server address (http://, https://, or unix://) and chooses the TLS context and the proxy for it."""

import re
from ssl import SSLContext
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from raftsim.api_client.proxy_variables import HttpProxy, proxy_for
from raftsim.api_client.tls_options import TlsOptions
from raftsim.base.errors import Failure

DEFAULT_ADDRESS: Final = "http://127.0.0.1:4646"
UNIX: Final = "unix://"
_PORTS: Final = {"http": 80, "https": 443}
_PAGE: Final = re.compile(r"(https?://[^/?#]*)/(v1|ui)([/?#].*)?")


class ServerAddress(NamedTuple):
    """A parsed server address."""

    host: str
    port: int
    authority: str  # the value of the Host header
    path: str = ""  # the prefix of every request path
    proxy: HttpProxy | None = None
    tls: SSLContext | None = None
    tls_server_name: str = ""
    unix_path: str | None = None  # the socket to connect to instead of the host and port

    @property
    def origin(self) -> str:
        """The text that precedes the path in a request. Outside a tunnel, a proxy requires absolute URLs."""
        return f"http://{self.authority}" if self.proxy and not self.tls else ""


def without_page(address: str) -> str:
    """Remove a path in the API or the status pages, as copied from a browser. Any other path is a proxy's prefix."""
    page = _PAGE.fullmatch(address)
    return page[1] if page else address


def parse_address(address: str, tls: TlsOptions) -> ServerAddress:
    """Parse an address that has no credentials. Raises Failure if it's invalid."""
    if address.startswith(UNIX):
        return ServerAddress("127.0.0.1", 0, authority="127.0.0.1", unix_path=address.removeprefix(UNIX))
    try:
        parts = urlsplit(address)
        port = parts.port
        authority = parts.netloc if parts.netloc.isascii() else parts.netloc.encode("idna").decode()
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
    server = ServerAddress(parts.hostname, port, authority, path, proxy_for(parts.scheme, parts.hostname, port))
    if parts.scheme == "https":
        return server._replace(tls=tls.context(), tls_server_name=tls.tls_server_name or server.host)
    if any((tls.ca_cert, tls.ca_path, tls.client_cert, tls.client_key)):
        tls.context()  # Report a bad file even though an http address doesn't use it.
    return server
