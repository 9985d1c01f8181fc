"""Certificates for all tests, valid and invalid, made once."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, tzinfo
from pathlib import Path
from unittest import mock

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from raftsim.network.tls import certificates
from raftsim.network.tls.certificates import Issued
from raftsim.network.tls.pem_files import write_pem
from raftsim.network.tls.settings import TlsSettings


class Past(datetime):
    """A clock that is two days behind."""

    @classmethod
    def now(cls, tz: tzinfo | None = None) -> datetime:  # type: ignore[override]
        return datetime.now(tz) - timedelta(days=2)


@contextmanager
def the_past() -> Iterator[None]:
    """Certificates issued in this context for one day have expired."""
    with mock.patch.object(certificates, "datetime", Past):
        yield


class Pki:
    """Files `<kind>.pem` and `<kind>-key.pem` in `directory`.

    Kinds: `ca` and the certificates that it signed (`server`, `client`, `cli`, `eu` for a server of that region,
    `expired`), and `foreign-ca`, which signed `foreign`; `both-cas` has the certificates of both authorities.
    """

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.ca = self._authority("ca")
        foreign = self._authority("foreign-ca")
        both = self.ca.certificate + foreign.certificate
        (directory / "both-cas.pem").write_bytes(both)
        self.issue("server")
        self.issue("client", role="client")
        self.issue("cli", role="cli")
        self.issue("eu", region="eu")
        with the_past():
            self.issue("expired", days=1)
        self.issue("foreign", ca=foreign)

    def issue(
        self,
        kind: str,
        *,
        role: str = "server",
        region: str = "global",
        days: int = 365,
        ca: Issued | None = None,
        directory: Path | None = None,
    ) -> Issued:
        """Issue one more certificate, in `directory` if it is given."""
        ca = ca or self.ca
        issued = certificates.create_certificate(
            ca.certificate, ca.key, certificates.names_of(role, region, "nomad"), days=days
        )
        self._write(kind, issued, directory or self.directory)
        return issued

    def intermediate(self, kind: str) -> Issued:
        """Issue an authority that `ca` has signed."""
        own = certificates.create_ca()
        root, request = (x509.load_pem_x509_certificate(each.certificate) for each in (self.ca, own))
        signer = load_pem_private_key(self.ca.key, None)
        signed = (
            x509.CertificateBuilder(root.subject, request.subject, request.public_key(), x509.random_serial_number())
            .not_valid_before(root.not_valid_before_utc)
            .not_valid_after(root.not_valid_after_utc)
            .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
            .sign(signer, hashes.SHA256())
        )
        issued = Issued(signed.public_bytes(Encoding.PEM), own.key)
        self._write(kind, issued, self.directory)
        return issued

    def file(self, kind: str) -> str:
        return str(self.directory / f"{kind}.pem")

    def key(self, kind: str) -> str:
        return str(self.directory / f"{kind}-key.pem")

    def settings(
        self,
        kind: str = "server",
        *,
        ca: str = "ca",
        verify_server_hostname: bool = True,
        verify_https_client: bool = True,
    ) -> TlsSettings:
        """TLS on all ports, with the certificate of this kind."""
        return TlsSettings(
            http=True,
            rpc=True,
            ca_file=self.file(ca),
            cert_file=self.file(kind),
            key_file=self.key(kind),
            verify_server_hostname=verify_server_hostname,
            verify_https_client=verify_https_client,
        )

    def _authority(self, kind: str) -> Issued:
        issued = certificates.create_ca()
        self._write(kind, issued, self.directory)
        return issued

    def _write(self, kind: str, issued: Issued, directory: Path) -> None:
        write_pem(issued, directory / f"{kind}.pem", directory / f"{kind}-key.pem")
