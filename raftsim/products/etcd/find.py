"""Recognize an etcd server, and read the environment variables of `etcdctl`."""

from typing import Any, Final

from raftsim.api_client.tls_options import TlsOptions
from raftsim.products.etcd.endpoints import VERSION
from raftsim.products.finder import Finder


def _recognizes(document: Any) -> bool:
    return isinstance(document, dict) and "etcdserver" in document


def _headers(_user: str) -> dict[str, str]:
    """Send no credentials by default. The query logs in with `name:password` only if the server requires it."""
    return {}


def _uses_https(tls: TlsOptions) -> bool:
    return any(tls)


FINDER: Final = Finder(
    probe_order=20,
    probe_paths=(VERSION,),
    recognizes=_recognizes,
    token_variable="ETCDCTL_USER",
    headers=_headers,
    tls_variables={"ca_cert": "ETCDCTL_CACERT", "client_cert": "ETCDCTL_CERT", "client_key": "ETCDCTL_KEY"},
    skip_verify_variable="ETCDCTL_INSECURE_SKIP_TLS_VERIFY",
    uses_https=_uses_https,
)
