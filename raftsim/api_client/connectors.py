"""Opens connections to a server over TCP, TLS, or a Unix socket.

Only the methods of `TlsConnector` import `ssl`, because commands start faster without it.
"""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING, Final, NamedTuple

from raftsim.base import system
from raftsim.base.errors import Failure

if TYPE_CHECKING:
    from raftsim.api_client.http_proxy import HttpProxy
_NAME_MISMATCH_CODES: Final = (62, 64)  # OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH
_NAME_HINT: Final = (
    "set the expected name, such as server.global.nomad, with -tls-server-name or NOMAD_TLS_SERVER_NAME."
)
_CA_HINT: Final = "specify the CA to trust with -ca-cert or NOMAD_CACERT."
_CERTIFICATE_HINT: Final = (
    "provide a client certificate with -client-cert and -client-key, or NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY."
)


class TlsOptions(NamedTuple):
    """The general options for https addresses, such as the trusted CA and the client certificate.

    An empty path means that the option isn't set.
    """

    ca_cert: str = ""
    ca_path: str = ""
    client_cert: str = ""
    client_key: str = ""
    tls_server_name: str = ""
    tls_skip_verify: bool = False


class Connector:
    """Opens connections to a single server."""

    def connect(self, timeout_s: float) -> socket.socket:
        """Open a new connection. The timeout applies to every operation on it. Raises OSError."""
        raise NotImplementedError

    def explain(self, error: OSError) -> tuple[str, str]:
        """Return the reason for a connection error and a hint, which may be empty."""
        return error.strerror or str(error), ""


class TcpConnector(Connector):
    """Connects to a host and port, either directly or through a proxy."""

    def __init__(self, host: str, port: int, proxy: HttpProxy | None = None) -> None:
        self._host = host
        self._port = port
        self._proxy = proxy

    def connect(self, timeout_s: float) -> socket.socket:
        if self._proxy is not None:
            sock = self._proxy.connect(timeout_s)
        else:
            sock = socket.create_connection((self._host, self._port), timeout_s)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # don't delay the last chunk of an upload
        return sock


class UnixConnector(Connector):
    """Connects to the Unix socket at `path`."""

    def __init__(self, path: str) -> None:
        self._path = path

    def connect(self, timeout_s: float) -> socket.socket:
        sock = socket.socket(system.AF_UNIX)
        sock.settimeout(timeout_s)
        try:
            sock.connect(self._path)
        except OSError:
            sock.close()
            raise
        return sock


class TlsConnector(TcpConnector):
    """Connects over TLS. The constructor raises Failure if the options or files are invalid."""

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
        sock = super().connect(timeout_s)
        try:
            if self._proxy is not None:
                self._proxy.tunnel(sock, self._host, self._port)
            return self._context.wrap_socket(sock, server_hostname=self._server_name)
        except BaseException:
            sock.close()
            raise

    def explain(self, error: OSError) -> tuple[str, str]:
        import ssl

        from raftsim.network.tls.handshake_errors import NO_TLS, describe_error, may_concern_certificate

        if not isinstance(error, ssl.SSLError):
            return error.strerror or str(error), ""
        reason = describe_error(error)
        if reason == NO_TLS:
            return reason, "if the server doesn't use TLS, its address must start with http://."
        if isinstance(error, ssl.SSLCertVerificationError):
            return reason, _NAME_HINT if error.verify_code in _NAME_MISMATCH_CODES else _CA_HINT
        return reason, _CERTIFICATE_HINT if may_concern_certificate(error) else ""
