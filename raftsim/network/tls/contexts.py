"""Reads and writes certificate files, and makes OpenSSL's contexts from them.

Raises TlsError with the name of a file that cannot be used.
"""

from __future__ import annotations

import os
import ssl
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Final, NoReturn

from raftsim.network.settings import CIPHER_SUITES, TlsSettings
from raftsim.network.tls import TlsError

if TYPE_CHECKING:
    from raftsim.network.tls.certificates import Issued


# Translates OpenSSL's handshake errors into sentences, in which "it" is the other side.

NO_TLS: Final = "it does not speak TLS"
TLS_REQUIRED: Final = f"{NO_TLS}, which is required here"
_REASONS: Final = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it showed no certificate, and one is required",
    "TLSV13_ALERT_CERTIFICATE_REQUIRED": "it requires a certificate, and none was shown",
    "WRONG_VERSION_NUMBER": NO_TLS,
    "PACKET_LENGTH_TOO_LONG": NO_TLS,
    "RECORD_LAYER_FAILURE": NO_TLS,
    "HTTP_REQUEST": NO_TLS,
    "UNSUPPORTED_PROTOCOL": "no version of TLS is common to both sides",
    "TLSV1_ALERT_PROTOCOL_VERSION": "no version of TLS is common to both sides",
    "NO_SHARED_CIPHER": "no cipher suite is common to both sides",
    "UNEXPECTED_EOF_WHILE_READING": "it ended the connection in the TLS handshake",
}
_ALERTS: Final = ("TLSV13_ALERT_", "TLSV1_ALERT_", "SSLV3_ALERT_")


def describe_error(error: ssl.SSLError) -> str:
    """The reason why a handshake or a connection failed."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is no good: {error.verify_message.rstrip('.')}"
    reason = error.reason or ""
    if reason in _REASONS:
        return _REASONS[reason]
    for prefix in _ALERTS:
        if reason.startswith(prefix):
            return f"it refuses the certificate or the handshake of this side: {_words(reason.removeprefix(prefix))}"
    return f"TLS failed: {_words(reason) or error}"


def _words(reason: str) -> str:
    return reason.lower().replace("_", " ")


MAX_CA_FILES = 1000  # the limit for a directory of CA files

_VERSIONS = {"tls12": ssl.TLSVersion.TLSv1_2, "tls13": ssl.TLSVersion.TLSv1_3}


def client_context(
    *, ca_file: str = "", ca_path: str = "", cert_file: str = "", key_file: str = "", verify: bool = True
) -> ssl.SSLContext:
    """The context of a client. Without `ca_file` and `ca_path`, the client trusts the system's authorities.

    `ca_path` is a directory of PEM files. Without `verify`, the client accepts any certificate. Raises TlsError.
    """
    context = _context(ssl.PROTOCOL_TLS_CLIENT, TlsSettings())
    if not verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif ca_file or ca_path:
        files = [Path(ca_file)] if ca_file else _files_in(Path(ca_path))
        try:
            for path in files:
                _trust(context, path)
        except TlsError as error:
            raise TlsError(f"Error loading CA {'File' if ca_file else 'Path'}: {error}") from None
    else:
        context.load_default_certs()
    if bool(cert_file) != bool(key_file):
        raise TlsError("Both client cert and client key must be provided")
    if cert_file:
        _show(context, cert_file, key_file)
    return context


def accepting(settings: TlsSettings, *, demands_certificate: bool) -> ssl.SSLContext:
    """The context of a listening port. Raises TlsError."""
    context = _context(ssl.PROTOCOL_TLS_SERVER, settings)
    context.num_tickets = 0  # a session ticket would let a client return without a certificate
    context.options |= ssl.OP_NO_TICKET
    _show(context, settings.cert_file, settings.key_file)
    if demands_certificate:
        _trust(context, Path(settings.ca_file))
        context.verify_mode = ssl.CERT_REQUIRED
    return context


def dialling(settings: TlsSettings) -> ssl.SSLContext:
    """The context for connections to other servers. Raises TlsError."""
    context = _context(ssl.PROTOCOL_TLS_CLIENT, settings)
    context.check_hostname = settings.verify_server_hostname
    _trust(context, Path(settings.ca_file))
    _show(context, settings.cert_file, settings.key_file)
    return context


def _context(protocol: int, settings: TlsSettings) -> ssl.SSLContext:
    context = ssl.SSLContext(protocol)
    context.minimum_version = _VERSIONS[settings.min_version]
    context.options |= ssl.OP_NO_COMPRESSION | ssl.OP_NO_RENEGOTIATION
    context.set_ciphers(":".join(CIPHER_SUITES[name] for name in settings.cipher_suites))
    return context


def _trust(context: ssl.SSLContext, path: Path) -> None:
    _readable(path)
    try:
        context.load_verify_locations(path)
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # an intermediate CA alone is trusted, as in Go
    except ssl.SSLError:
        raise TlsError(f"Couldn't parse PEM in: {path}") from None


def _show(context: ssl.SSLContext, cert_file: str, key_file: str) -> None:
    _readable(Path(cert_file))
    _readable(Path(key_file))

    def refuse() -> NoReturn:
        raise TlsError(f"{key_file}: the key is encrypted, and there is nobody to ask for its password")

    try:
        context.load_cert_chain(cert_file, key_file, refuse)
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            raise TlsError(f"{key_file}: this is not the key of the certificate in {cert_file}") from None
        raise TlsError(f"{cert_file} and {key_file}: no certificate and its key in PEM form") from None


def _files_in(directory: Path) -> list[Path]:
    try:
        files = sorted(path for path in directory.iterdir() if path.is_file())
    except OSError as error:
        raise TlsError(f"lstat {directory}: {(error.strerror or str(error)).lower()}") from None
    if not 0 < len(files) <= MAX_CA_FILES:
        raise TlsError(f"{directory}: a directory of 1 to {MAX_CA_FILES} files is expected, not {len(files)}")
    return files


def _readable(path: Path) -> None:
    try:
        with path.open("rb"):
            pass
    except OSError as error:
        raise TlsError(f"open {path}: {(error.strerror or str(error)).lower()}") from None


# The files of certificates and keys, with the names that Nomad uses.


MAX_FILE_BYTES = 1 << 20


def ca_files(domain: str) -> tuple[str, str]:
    """The file names of an authority's certificate and key."""
    return f"{domain}-agent-ca.pem", f"{domain}-agent-ca-key.pem"


def certificate_files(role: str, region: str, domain: str) -> tuple[str, str]:
    """The file names of a certificate and its key."""
    return f"{region}-{role}-{domain}.pem", f"{region}-{role}-{domain}-key.pem"


def issuing() -> ModuleType:
    """The module `certificates`. Raises TlsError when the library `cryptography` is not installed."""
    try:
        from raftsim.network.tls import certificates
    except ImportError:
        raise TlsError(
            "certificates need the library cryptography, which is not installed: pip install 'raftsim[tls]'"
        ) from None
    return certificates


def read_pem(path: Path) -> bytes:
    """The bytes of a PEM file. Raises TlsError."""
    try:
        with path.open("rb") as file:
            data = file.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        raise TlsError(f"{path}: {error.strerror}") from None
    if len(data) > MAX_FILE_BYTES:
        raise TlsError(f"{path}: larger than {MAX_FILE_BYTES} bytes")
    return data


def write_pem(issued: Issued, certificate: Path, key: Path) -> None:
    """Create both files, which must not exist; only the owner can read the key. Raises TlsError."""
    for path, data, mode in ((key, issued.key, 0o600), (certificate, issued.certificate, 0o644)):
        try:
            with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
                file.write(data)
        except OSError as error:
            raise TlsError(f"{path}: {error.strerror}") from None
