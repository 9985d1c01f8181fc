"""The secrets of a local cluster: TLS context and owner token for its HTTP ports, and the key of its servers.

With ACLs on, requests need a token. DIRECTORY/token holds the owner's, readable only by the user that started the
cluster; the servers' configuration has only its hash. It works without a leader and after changes to the ACL tokens.
"""

from __future__ import annotations

import ssl
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Any, Final

from raftsim.local_cluster.state_folder import ClusterError
from raftsim.network.addresses import LOOPBACK
from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import client_context
from raftsim.network.tls.pem_files import ca_files, certificate_files, issuing, write_pem

# Makes and loads the certificates of a local cluster with TLS: an authority, one for all servers, one for commands.
#
# DIRECTORY/tls/nomad-agent-ca.pem, global-server-nomad.pem, global-cli-nomad.pem, and the key of each beside it

_DOMAIN: Final = "nomad"
_REGION: Final = "global"
_SERVER: Final = "server"
_CLI: Final = "cli"


class Certificates:
    """The certificates in the directory of one cluster. `create` makes them."""

    def __init__(self, cluster_directory: Path) -> None:
        self._directory = cluster_directory / "tls"
        self._ca, self._ca_key = self._paths(ca_files(_DOMAIN))

    def create(self) -> None:
        """Create the authority and sign the two certificates. Raises ClusterError."""
        try:
            issue = issuing()
            self._directory.mkdir(mode=0o700)
            ca = issue.create_ca()
            write_pem(ca, self._ca, self._ca_key)
            for role in (_SERVER, _CLI):
                issued = issue.create_certificate(ca.certificate, ca.key, issue.names_of(role, _REGION, _DOMAIN))
                write_pem(issued, *self._pair(role))
        except TlsError as error:
            raise ClusterError(str(error)) from None

    def agent_block(self) -> dict[str, Any]:
        """The block `tls` of an agent's configuration."""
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
        """The environment variables with which commands use the certificates."""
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


TOKEN: Final = "token"  # the files with secrets
GOSSIP_KEY: Final = "gossip-key"  # for `server.encrypt`; a cluster that an earlier release made has none


@dataclass(frozen=True, slots=True)
class Credentials:
    """`tls` None: plain HTTP; `token` "": no token."""

    tls: ssl.SSLContext | None = None
    token: str = ""

    def connection(self, port: int, timeout_s: float) -> HTTPConnection:
        """A new connection, not opened yet, to the server with this HTTP port of 127.0.0.1."""
        if self.tls is None:
            return HTTPConnection(LOOPBACK, port, timeout=timeout_s)
        return HTTPSConnection(LOOPBACK, port, timeout=timeout_s, context=self.tls)

    @property
    def headers(self) -> dict[str, str]:
        """The headers of requests that need a token."""
        return {"X-Nomad-Token": self.token} if self.token else {}


NO_CREDENTIALS: Final = Credentials()  # for servers without TLS and ACLs


def write_secret(path: Path, secret: str) -> None:
    """Write a new file that only this user can read. Raises OSError."""
    path.touch(mode=0o600, exist_ok=False)
    path.write_text(secret)


def read_secret(path: Path) -> str:
    """The secret in the file; "" if there is none or the file is not readable."""
    try:
        return path.read_text()
    except OSError:
        return ""
