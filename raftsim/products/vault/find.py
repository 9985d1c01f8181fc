"""Recognize a Vault server, and read the environment variables of the `vault` CLI."""

from typing import Any, Final

from raftsim.products.finder import Finder, variable
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.products.vault.endpoints import SEAL_STATUS, TOKEN_HEADER


def _recognizes(document: Any) -> bool:
    return isinstance(document, dict) and ("errors" in document or "sealed" in document)


def vault_finder(prefix: str) -> Finder:
    """Return the finder for Vault, or for a fork whose environment variables start with `prefix`."""

    def headers(token: str) -> dict[str, str]:
        values = {TOKEN_HEADER: token, "X-Vault-Namespace": variable(f"{prefix}_NAMESPACE")}
        return {name: value for name, value in values.items() if value}

    return Finder(
        probe_order=10,
        # Vault responds to raftsim's path with its own error format. That probe comes second, because a standby
        # forwards it to the leader, which may be paused.
        probe_paths=(SEAL_STATUS, STATUS),
        recognizes=_recognizes,
        token_variable=f"{prefix}_TOKEN",
        headers=headers,
        tls_variables={
            "ca_cert": f"{prefix}_CACERT",
            "ca_path": f"{prefix}_CAPATH",
            "client_cert": f"{prefix}_CLIENT_CERT",
            "client_key": f"{prefix}_CLIENT_KEY",
            "tls_server_name": f"{prefix}_TLS_SERVER_NAME",
        },
        skip_verify_variable=f"{prefix}_SKIP_VERIFY",
    )


FINDER: Final = vault_finder("VAULT")
