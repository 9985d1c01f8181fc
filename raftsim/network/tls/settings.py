"""An agent's TLS settings, and the allowed protocol versions and cipher suites."""

from dataclasses import dataclass
from typing import Final, NamedTuple

VERSIONS: Final = ("tls12", "tls13")
OLD_VERSIONS: Final = ("tls10", "tls11")  # Nomad accepts these as the minimum version, but raftsim treats them as tls12
# Maps Nomad's names for TLS 1.2 cipher suites to OpenSSL's. TLS 1.3 suites aren't configurable.
CIPHER_SUITES: Final = {
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256": "ECDHE-ECDSA-AES128-GCM-SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "ECDHE-ECDSA-AES256-GCM-SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305": "ECDHE-ECDSA-CHACHA20-POLY1305",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": "ECDHE-RSA-AES128-GCM-SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384": "ECDHE-RSA-AES256-GCM-SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305": "ECDHE-RSA-CHACHA20-POLY1305",
}
# The rest of Nomad's suites. They're excluded because they use CBC or lack forward secrecy.
WEAK_SUITES: Final = frozenset(
    {
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_128_CBC_SHA",
        "TLS_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_256_GCM_SHA384",
    }
)
_CERTIFICATE_KEYS: Final = "tls.cert_file and tls.key_file"


@dataclass(frozen=True, slots=True)
class TlsSettings:
    """The `tls` block of a configuration. Each file is a path, or "" if unset."""

    http: bool = False  # use TLS for the operator API
    rpc: bool = False  # use mutual TLS between servers and with the Python client
    ca_file: str = ""
    cert_file: str = ""
    key_file: str = ""
    verify_server_hostname: bool = False  # require peers to have a server certificate for this region
    verify_https_client: bool = False  # require operator API clients to present a certificate
    min_version: str = "tls12"
    cipher_suites: tuple[str, ...] = tuple(CIPHER_SUITES)
    https_handshake_s: float = 5.0  # handshake timeout for the operator API

    @property
    def authenticates_servers(self) -> bool:
        """Whether only a server can be a peer. Unless its name is checked, a client's certificate is enough."""
        return self.rpc and self.verify_server_hostname

    @property
    def problem(self) -> str:
        """An error message for the first key that requires an unset file, or "". This doesn't read any files."""
        missing = self.missing_file()
        return f"{missing.key} requires {missing.needs}" if missing else ""

    def missing_file(self) -> MissingFile | None:
        """Return the first enabled key that requires an unset file, or None."""
        has_certificate = bool(self.cert_file and self.key_file)
        if self.http and not has_certificate:
            return MissingFile("tls.http", needs=_CERTIFICATE_KEYS)
        if self.http and self.verify_https_client and not self.ca_file:
            return MissingFile("tls.verify_https_client", needs="tls.ca_file")
        if self.rpc and not has_certificate:
            return MissingFile("tls.rpc", needs=_CERTIFICATE_KEYS)
        if self.rpc and not self.ca_file:
            return MissingFile("tls.rpc", needs="tls.ca_file")
        return None


class MissingFile(NamedTuple):
    """A configuration key that is enabled, and the keys that must be set for it to work."""

    key: str
    needs: str
