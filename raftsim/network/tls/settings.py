"""An agent's TLS settings, and the allowed protocol versions and cipher suites."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

VERSIONS: Final = ("tls12", "tls13")
OLD_VERSIONS: Final = ("tls10", "tls11")  # Nomad accepts them as the oldest version; here they mean tls12
# Nomad's and OpenSSL's names of the cipher suites for TLS 1.2. Those of TLS 1.3 cannot be configured.
CIPHER_SUITES: Final = {
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256": "ECDHE-ECDSA-AES128-GCM-SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "ECDHE-ECDSA-AES256-GCM-SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305": "ECDHE-ECDSA-CHACHA20-POLY1305",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": "ECDHE-RSA-AES128-GCM-SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384": "ECDHE-RSA-AES256-GCM-SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305": "ECDHE-RSA-CHACHA20-POLY1305",
}
# Nomad's other suites: without forward secrecy, or with CBC. They are left out.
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
    """The block `tls` of a configuration. Files are paths, "" for none."""

    http: bool = False  # TLS for the operator API
    rpc: bool = False  # mutual TLS between servers, and with clients of the Python library
    ca_file: str = ""
    cert_file: str = ""
    key_file: str = ""
    verify_server_hostname: bool = False  # peers must have a certificate for servers of this region
    verify_https_client: bool = False  # clients of the operator API must have a certificate
    min_version: str = "tls12"
    cipher_suites: tuple[str, ...] = tuple(CIPHER_SUITES)
    https_handshake_s: float = 5.0  # limit for the handshake at the operator API

    @property
    def problem(self) -> str:
        """The first key that needs a file which is not set, "" if there is none. No file is read."""
        missing = self.missing_file()
        return f"{missing.key} needs {missing.needs}" if missing else ""

    def missing_file(self) -> MissingFile | None:
        """Return the first enabled key that needs a file which isn't set, or None."""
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
