"""The secrets of a local cluster: TLS context and owner token for its HTTP ports, and the key of its servers.

With ACLs on, requests need a token. DIRECTORY/token holds the owner's, readable only by the user that started the
cluster; the servers' configuration has only its hash. It works without a leader and after changes to the ACL tokens.
"""

from __future__ import annotations

import ssl
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Final

from raftsim.network.addresses import LOOPBACK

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
