"""Reads and writes certificate and key files, using the same filenames as Nomad."""

import os
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from raftsim.base.extras import install_hint
from raftsim.base.input import LimitExceeded
from raftsim.base.input.size import read_file
from raftsim.network.tls import TlsError

if TYPE_CHECKING:  # cryptography is an optional dependency
    from raftsim.network.tls.certificates import Issued

MAX_FILE_BYTES = 1 << 20


def ca_files(domain: str) -> tuple[str, str]:
    """Return the filenames of a CA's certificate and key."""
    return f"{domain}-agent-ca.pem", f"{domain}-agent-ca-key.pem"


def certificate_files(role: str, region: str, domain: str) -> tuple[str, str]:
    """Return the filenames of a certificate and its key."""
    return f"{region}-{role}-{domain}.pem", f"{region}-{role}-{domain}-key.pem"


def import_certificates() -> ModuleType:
    """Import and return the `certificates` module. Raises TlsError if `cryptography` isn't installed."""
    try:
        from raftsim.network.tls import certificates  # noqa: PLC0415 - needs an optional dependency
    except ImportError:
        raise TlsError(f"working with certificates requires the cryptography package. {install_hint('tls')}") from None
    return certificates


def read_pem(path: Path) -> bytes:
    """Return the contents of a PEM file. Raises TlsError."""
    try:
        return read_file(path, MAX_FILE_BYTES)
    except OSError as error:
        raise TlsError(f"{path}: {error.strerror}") from None
    except LimitExceeded as error:
        raise TlsError(f"{path}: {error}") from None


def write_pem(issued: Issued, certificate: Path, key: Path) -> None:
    """Write the certificate and key to new files. Only the owner can read the key.

    Raises TlsError if either file already exists or can't be written.
    """
    for path, data, mode in ((key, issued.key, 0o600), (certificate, issued.certificate, 0o644)):
        try:
            with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
                file.write(data)
        except OSError as error:
            raise TlsError(f"{path}: {error.strerror}") from None
