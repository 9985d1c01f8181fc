"""A local cluster's secrets: the TLS context and owner token for its HTTP ports, and the servers' shared key.

When ACLs are enabled, requests need a token. The owner token is stored in DIRECTORY/token, which only the user who
started the cluster can read. The servers' configuration contains only its hash. The token works even when there's no
leader, and it isn't affected by changes to the ACL tokens.
"""

import ssl
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Final

from raftsim.network.addresses import LOOPBACK

TOKEN: Final = "token"  # names of the files that hold secrets
GOSSIP_KEY: Final = "gossip-key"  # for `server.encrypt`; an early release's cluster may lack it


@dataclass(frozen=True, slots=True)
class Credentials:
    """Credentials for HTTP requests. `tls` is None for plain HTTP, and `token` is "" if there's no token."""

    tls: ssl.SSLContext | None = None
    token: str = ""

    def connection(self, port: int, timeout_s: float) -> HTTPConnection:
        """Return a new, unopened connection to the server on this HTTP port of 127.0.0.1."""
        if self.tls is None:
            return HTTPConnection(LOOPBACK, port, timeout=timeout_s)
        return HTTPSConnection(LOOPBACK, port, timeout=timeout_s, context=self.tls)

    @property
    def headers(self) -> dict[str, str]:
        """The headers for requests that need a token."""
        return {"X-Nomad-Token": self.token} if self.token else {}


NO_CREDENTIALS: Final = Credentials()  # for servers without TLS or ACLs


def write_secret(path: Path, secret: str) -> None:
    """Write a new file that only this user can read. Raises OSError."""
    path.touch(mode=0o600, exist_ok=False)
    path.write_text(secret)


def read_secret(path: Path) -> str:
    """Return the secret in the file, or "" if the file is missing or unreadable."""
    try:
        return path.read_text()
    except OSError:
        return ""
