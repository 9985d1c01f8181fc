"""A throwaway CA, and one certificate that all servers and clients of a trial share."""

import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path

from tests.trials import network

_HOST_NAMES = ("localhost", "server.global.nomad", "server.dc1.consul")
_NEW_CERTIFICATE = "openssl req -x509 -days 2 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1"


@dataclass(frozen=True)
class Certificates:
    ca: str
    cert: str
    key: str

    def client_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.ca)
        context.load_cert_chain(self.cert, self.key)
        return context


def generate(directory: Path) -> Certificates:
    ca, ca_key, cert, key = (str(directory / name) for name in ("ca.pem", "ca-key.pem", "cert.pem", "key.pem"))
    _create(ca, ca_key, "/CN=Trial CA", ["keyUsage=critical,keyCertSign"])

    ips = ["127.0.0.1", network.OPERATOR_IP, *network.all_server_ips()]
    names = [f"DNS:{name}" for name in _HOST_NAMES] + [f"IP:{ip}" for ip in ips]
    extensions = [
        "basicConstraints=critical,CA:FALSE",
        "extendedKeyUsage=serverAuth,clientAuth",
        f"subjectAltName={','.join(names)}",
    ]
    # With authentication enabled, etcd's HTTP gateway rejects client certificates that have a common name.
    _create(cert, key, "/O=Trial", extensions, "-CA", ca, "-CAkey", ca_key)
    Path(key).chmod(0o644)  # Each server runs as a different user.
    return Certificates(ca, cert, key)


def _create(cert: str, key: str, subject: str, extensions: list[str], *signer: str) -> None:
    command = [*_NEW_CERTIFICATE.split(), "-out", cert, "-keyout", key, "-subj", subject, *signer]
    for extension in extensions:
        command += ["-addext", extension]
    subprocess.run(command, check=True, capture_output=True)
