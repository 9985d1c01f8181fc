"""The TLS options of client commands, and hints about which option fixes a failed handshake."""

import ssl
from typing import Final, NamedTuple

from raftsim.base.errors import Failure
from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.handshake_errors import NO_TLS, describe_error, may_concern_certificate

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

    def context(self) -> ssl.SSLContext:
        """Load the certificates. Raises Failure if the options or files are invalid."""
        try:
            return client_context(
                ca_file=self.ca_cert,
                ca_path=self.ca_path,
                cert_file=self.client_cert,
                key_file=self.client_key,
                verify=not self.tls_skip_verify,
            )
        except TlsError as error:
            raise Failure(f"Error initializing client: {error}") from None


def explain_tls_error(error: ssl.SSLError) -> tuple[str, str]:
    """Return the reason for a TLS error and a hint, which may be empty."""
    reason = describe_error(error)
    if reason == NO_TLS:
        return reason, "if the server doesn't use TLS, its address must start with http://."
    if isinstance(error, ssl.SSLCertVerificationError):
        return reason, _NAME_HINT if error.verify_code in _NAME_MISMATCH_CODES else _CA_HINT
    return reason, _CERTIFICATE_HINT if may_concern_certificate(error) else ""
