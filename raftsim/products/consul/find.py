"""Recognize a Consul server, and read the environment variables of the `consul` CLI."""

from typing import Any, Final

from raftsim.api_client.tls_options import TlsOptions
from raftsim.products.consul.endpoints import DATACENTERS
from raftsim.products.finder import FALSE, TRUE, Finder, variable


def _recognizes(document: Any) -> bool:
    return isinstance(document, list)


def _headers(token: str) -> dict[str, str]:
    return {"X-Consul-Token": token} if token else {}


def _uses_https(_tls: TlsOptions) -> bool:
    return variable("CONSUL_HTTP_SSL").lower() in TRUE


FINDER: Final = Finder(
    probe_order=30,
    probe_paths=(DATACENTERS,),
    recognizes=_recognizes,
    token_variable="CONSUL_HTTP_TOKEN",
    headers=_headers,
    tls_variables={
        "ca_cert": "CONSUL_CACERT",
        "ca_path": "CONSUL_CAPATH",
        "client_cert": "CONSUL_CLIENT_CERT",
        "client_key": "CONSUL_CLIENT_KEY",
        "tls_server_name": "CONSUL_TLS_SERVER_NAME",
    },
    skip_verify_variable="CONSUL_HTTP_SSL_VERIFY",
    skip_verify_values=FALSE,
    uses_https=_uses_https,
)
