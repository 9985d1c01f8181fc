"""The server that a command talks to: Nomad's general options, which name it, and the connections to it."""

from __future__ import annotations

import os
import socket
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import urlsplit

from raftsim.api_client.http_connection import Connector, TcpConnector, UnixConnector
from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import F, option

if TYPE_CHECKING:
    from raftsim.api_client.http_proxy import HttpProxy


DEFAULT_ADDRESS: Final = "http://127.0.0.1:4646"


class TlsOptions(NamedTuple):
    """The general options for https addresses: the CA to trust, the certificate to show. An empty path means none."""

    ca_cert: str = ""
    ca_path: str = ""
    client_cert: str = ""
    client_key: str = ""
    tls_server_name: str = ""
    tls_skip_verify: bool = False


def general_options(*, namespace: bool | None, writes: bool) -> list[Callable[[F], F]]:
    """Decorators that add the options. `writes` adds -allow-real-nomad.

    `namespace`: whether -namespace has an effect. None: the command has an option of this name itself.
    """

    def text(name: str, value: str, variable: str, help: str, default: str = "") -> Callable[[F], F]:
        return option(
            name,
            value=value,
            envvar=variable,
            default=default,
            general=True,
            help=f"{help} Overrides the {variable} environment variable if set.",
        )

    options = [
        text(
            "address", "<addr>", "NOMAD_ADDR", f"The server to talk to, by default {DEFAULT_ADDRESS}.", DEFAULT_ADDRESS
        ),
        text("region", "<region>", "NOMAD_REGION", "The region to send the request to, by default the server's own."),
    ]
    if namespace:
        about = 'The namespace of the variables, by default "default".'
        options.append(text("namespace", "<namespace>", "NOMAD_NAMESPACE", about))
    elif namespace is False:  # every command of Nomad has this option, also those that have no use for it
        options.append(option("namespace", value="<namespace>", help="", hidden=True, expose_value=False))
    options.append(text("token", "<secret id>", "NOMAD_TOKEN", "The token to authenticate with."))
    options += [
        text("ca-cert", "<path>", "NOMAD_CACERT", "The CA in PEM form that has signed the server's certificate."),
        text("ca-path", "<path>", "NOMAD_CAPATH", "A directory of such CAs; -ca-cert comes first."),
        text("client-cert", "<path>", "NOMAD_CLIENT_CERT", "The certificate to show, with -client-key."),
        text("client-key", "<path>", "NOMAD_CLIENT_KEY", "The key of -client-cert."),
        text("tls-server-name", "<name>", "NOMAD_TLS_SERVER_NAME", "The server's name, by default that of -address."),
        option(
            "tls-skip-verify",
            "insecure",
            envvar="NOMAD_SKIP_VERIFY",
            general=True,
            help="Trust any server. Overrides the NOMAD_SKIP_VERIFY environment variable if set.",
        ),
    ]
    options += [
        option(
            name,
            general=True,
            expose_value=False,
            help="Accepted as by Nomad, without effect: the output has no colours.",
        )
        for name in ("no-color", "force-color")
    ]
    if writes:
        about = "Send the change even to a server that is not raftsim, which is refused otherwise."
        options.append(option("allow-real-nomad", general=True, help=about))
    return options


# Reads the address of a server: http://, https:// or unix://.

UNIX: Final = "unix://"
_PORTS: Final = {"http": 80, "https": 443}
_PROXIES: Final = {"http": "HTTP_PROXY", "https": "HTTPS_PROXY"}


class ServerAddress(NamedTuple):
    """`host` is the value of the Host header, `path` comes before the path of every request.

    A proxy needs whole URLs: `origin` is `http://host` then, and comes before `path`. `headers` are for the proxy.
    """

    connector: Connector
    host: str
    path: str
    origin: str = ""
    headers: Mapping[str, str] = {}


def split_login(address: str) -> tuple[str, str]:
    """The address without its login, and the login as it is written there: `user:password`, or ""."""
    scheme, slashes, rest = address.partition("://")
    authority, slash, path = rest.partition("/")
    login, _, host = authority.rpartition("@")
    return f"{scheme}{slashes}{host}{slash}{path}", login


def parse_address(address: str, tls: TlsOptions) -> ServerAddress:
    """Read an address without a login. Raises Failure."""
    if address.startswith(UNIX):
        return ServerAddress(UnixConnector(address.removeprefix(UNIX)), "127.0.0.1", "")
    try:
        parts = urlsplit(address)
        port = parts.port
        host = parts.netloc if parts.netloc.isascii() else parts.netloc.encode("idna").decode()
    except ValueError as error:
        if "@" in address:  # of a login with a slash, which no message may show
            raise Failure("Error initializing client: invalid address: a '/' of its login is written %2F") from None
        raise Failure(f'Error initializing client: invalid address "{address}": {error}') from error
    if parts.scheme not in _PORTS or not parts.hostname:
        raise Failure(f'Error initializing client: invalid address "{address}": it has the form http://host:port')
    port = _PORTS[parts.scheme] if port is None else port
    path = parts.path.rstrip("/")
    proxy = _proxy(parts.scheme, parts.hostname, port)
    if parts.scheme == "https" or any((tls.ca_cert, tls.ca_path, tls.client_cert, tls.client_key)):
        secured = TlsConnector(parts.hostname, port, tls, proxy)  # a wrong file is reported with http, too
        if parts.scheme == "https":
            return ServerAddress(secured, host, path)
    connector = TcpConnector(parts.hostname, port, proxy)
    if proxy is None:
        return ServerAddress(connector, host, path)
    return ServerAddress(connector, host, path, f"http://{host}", proxy.headers)


def _proxy(scheme: str, host: str, port: int) -> HttpProxy | None:
    variable = _PROXIES[scheme]
    address = os.environ.get(variable) or os.environ.get(variable.lower())
    if not address:
        return None
    from raftsim.api_client.http_proxy import proxy_for  # commands start faster without it

    return proxy_for(host, port, variable, address)


# TLS. Commands start faster without the module `ssl`, so only these functions import it.

_OTHER_NAME: Final = "Hostname mismatch", "IP address mismatch"
_NAME_HINT: Final = "-tls-server-name or NOMAD_TLS_SERVER_NAME tell the name to expect, such as server.global.nomad."
_CA_HINT: Final = "-ca-cert or NOMAD_CACERT name the CA to trust."
_CERTIFICATE_HINT: Final = "-client-cert and -client-key, or NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY, name it."


class TlsConnector(TcpConnector):
    """Connects with TLS. Raises Failure for invalid options or files."""

    def __init__(self, host: str, port: int, options: TlsOptions, proxy: HttpProxy | None = None) -> None:
        from raftsim.network.tls import TlsError
        from raftsim.network.tls.contexts import client_context

        super().__init__(host, port, proxy)
        self._server_name = options.tls_server_name or host
        try:
            self._context = client_context(
                ca_file=options.ca_cert,
                ca_path=options.ca_path,
                cert_file=options.client_cert,
                key_file=options.client_key,
                verify=not options.tls_skip_verify,
            )
        except TlsError as error:
            raise Failure(f"Error initializing client: {error}") from None

    def connect(self, timeout_s: float) -> socket.socket:
        made = super().connect(timeout_s)
        try:
            if self._proxy is not None:
                self._proxy.tunnel(made, self._host, self._port)
            return self._context.wrap_socket(made, server_hostname=self._server_name)
        except BaseException:
            made.close()
            raise

    def explain(self, error: OSError) -> tuple[str, str]:
        import ssl

        from raftsim.network.tls.contexts import NO_TLS, describe_error

        if not isinstance(error, ssl.SSLError):
            return error.strerror or str(error), ""
        reason = describe_error(error)
        if reason == NO_TLS:
            return reason, "without TLS, the address begins with http."
        if isinstance(error, ssl.SSLCertVerificationError):
            return reason, _NAME_HINT if any(words in reason for words in _OTHER_NAME) else _CA_HINT
        return reason, _CERTIFICATE_HINT if "certificate" in reason else ""
