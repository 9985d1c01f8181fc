"""Generate and load a local cluster's TLS certificates: a CA, a shared server certificate, and a CLI certificate.

DIRECTORY/tls/ contains nomad-agent-ca.pem, global-server-nomad.pem, global-cli-nomad.pem, and their keys.
"""

import ssl
from pathlib import Path
from typing import Any, Final

from raftsim.local_cluster.errors import ClusterError
from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.pem_files import ca_files, certificate_files, import_certificates, write_pem

_DOMAIN: Final = "nomad"
_REGION: Final = "global"
_SERVER: Final = "server"
_CLI: Final = "cli"


class Certificates:
    """The certificates in a cluster's directory. Call `create` to generate them."""

    def __init__(self, cluster_directory: Path) -> None:
        self._directory = cluster_directory / "tls"
        self._ca, self._ca_key = self._paths(ca_files(_DOMAIN))

    def create(self) -> None:
        """Create the CA and use it to sign the server and CLI certificates. Raises ClusterError."""
        try:
            issue = import_certificates()
            self._directory.mkdir(mode=0o700)
            ca = issue.create_ca()
            write_pem(ca, self._ca, self._ca_key)
            for role in (_SERVER, _CLI):
                issued = issue.create_certificate(ca.certificate, ca.key, issue.names_of(role, _REGION, _DOMAIN))
                write_pem(issued, *self._pair(role))
        except TlsError as error:
            raise ClusterError(str(error)) from None

    def agent_block(self) -> dict[str, Any]:
        """Return the `tls` block for an agent's configuration."""
        certificate, key = self._pair(_SERVER)
        return {
            "http": True,
            "rpc": True,
            "ca_file": str(self._ca),
            "cert_file": str(certificate),
            "key_file": str(key),
            "verify_server_hostname": True,
            "verify_https_client": True,
        }

    def environment(self) -> dict[str, str]:
        """Return the environment variables that point CLI commands at the certificates."""
        certificate, key = self._pair(_CLI)
        return {
            "NOMAD_CACERT": str(self._ca),
            "NOMAD_CLIENT_CERT": str(certificate),
            "NOMAD_CLIENT_KEY": str(key),
        }

    @property
    def context(self) -> ssl.SSLContext:
        """The TLS context for requests to the servers. Raises ClusterError."""
        certificate, key = self._pair(_CLI)
        try:
            return client_context(ca_file=str(self._ca), cert_file=str(certificate), key_file=str(key))
        except TlsError as error:
            raise ClusterError(str(error)) from None

    def _pair(self, role: str) -> tuple[Path, Path]:
        return self._paths(certificate_files(role, _REGION, _DOMAIN))

    def _paths(self, names: tuple[str, str]) -> tuple[Path, Path]:
        return self._directory / names[0], self._directory / names[1]
