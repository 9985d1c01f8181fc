"""Creates OpenSSL contexts from certificate files.

If a file can't be used, these functions raise a TlsError that includes its name.
"""

import ssl
from pathlib import Path
from typing import NoReturn

from raftsim.network.tls import TlsError
from raftsim.network.tls.settings import CIPHER_SUITES, TlsSettings

MAX_CA_FILES = 1000  # maximum number of files in a CA directory

_VERSIONS = {"tls12": ssl.TLSVersion.TLSv1_2, "tls13": ssl.TLSVersion.TLSv1_3}


def client_context(
    *, ca_file: str = "", ca_path: str = "", cert_file: str = "", key_file: str = "", verify: bool = True
) -> ssl.SSLContext:
    """Create a client context. If neither `ca_file` nor `ca_path` is set, it uses the system's trust store.

    `ca_path` is a directory of PEM files. If `verify` is false, the client accepts any certificate. Raises TlsError.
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
        _load_certificate(context, cert_file, key_file)
    return context


def accepting(settings: TlsSettings, *, demands_certificate: bool) -> ssl.SSLContext:
    """Create the context for a listening port. Raises TlsError."""
    context = _context(ssl.PROTOCOL_TLS_SERVER, settings)
    context.num_tickets = 0  # a session ticket would let a client reconnect without a certificate
    context.options |= ssl.OP_NO_TICKET
    _load_certificate(context, settings.cert_file, settings.key_file)
    if demands_certificate:
        _trust(context, Path(settings.ca_file))
        context.verify_mode = ssl.CERT_REQUIRED
    return context


def dialing(settings: TlsSettings) -> ssl.SSLContext:
    """Create the context for connections to other servers. Raises TlsError."""
    context = _context(ssl.PROTOCOL_TLS_CLIENT, settings)
    context.check_hostname = settings.verify_server_hostname
    _trust(context, Path(settings.ca_file))
    _load_certificate(context, settings.cert_file, settings.key_file)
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
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # trust an intermediate CA without its root, as Go does
    except ssl.SSLError:
        raise TlsError(f"Couldn't parse PEM in: {path}") from None


def _load_certificate(context: ssl.SSLContext, cert_file: str, key_file: str) -> None:
    _readable(Path(cert_file))
    _readable(Path(key_file))

    def reject_password_prompt() -> NoReturn:
        raise TlsError(f"{key_file}: the key is encrypted, and password-protected keys aren't supported")

    try:
        context.load_cert_chain(cert_file, key_file, reject_password_prompt)
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            raise TlsError(f"{key_file}: the key doesn't match the certificate in {cert_file}") from None
        raise TlsError(f"{cert_file} and {key_file}: expected a certificate and its key in PEM format") from None


def _files_in(directory: Path) -> list[Path]:
    try:
        files = sorted(path for path in directory.iterdir() if path.is_file())
    except OSError as error:
        raise TlsError(f"lstat {directory}: {(error.strerror or str(error)).lower()}") from None
    if not 0 < len(files) <= MAX_CA_FILES:
        raise TlsError(f"{directory}: expected a directory with 1 to {MAX_CA_FILES} files, found {len(files)}")
    return files


def _readable(path: Path) -> None:
    try:
        with path.open("rb"):
            pass
    except OSError as error:
        raise TlsError(f"open {path}: {(error.strerror or str(error)).lower()}") from None
