"""Recognize a Vault server, and read the environment variables of the `vault` CLI."""

from __future__ import annotations

from typing import Any, Final

from raftsim.products.finder import Finder, variable
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.products.vault.endpoints import SEAL_STATUS, TOKEN_HEADER


def _recognizes(document: Any) -> bool:
    return isinstance(document, dict) and ("errors" in document or "sealed" in document)


def _headers(token: str) -> dict[str, str]:
    headers = {TOKEN_HEADER: token} if token else {}
    if namespace := variable("VAULT_NAMESPACE"):
        headers["X-Vault-Namespace"] = namespace
    return headers


FINDER: Final = Finder(
    probe_order=10,
    # Vault responds to raftsim's status path with its own error format. That probe comes second because a standby
    # forwards it to the leader, which may be paused.
    probe_paths=(SEAL_STATUS, STATUS),
    recognizes=_recognizes,
    token_variable="VAULT_TOKEN",
    headers=_headers,
    tls_variables={
        "ca_cert": "VAULT_CACERT",
        "ca_path": "VAULT_CAPATH",
        "client_cert": "VAULT_CLIENT_CERT",
        "client_key": "VAULT_CLIENT_KEY",
        "tls_server_name": "VAULT_TLS_SERVER_NAME",
    },
    skip_verify_variable="VAULT_SKIP_VERIFY",
)
