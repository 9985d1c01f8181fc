"""Recognize an OpenBao server, and read the environment variables of the `bao` CLI."""

from dataclasses import replace
from typing import Any, Final

from raftsim.products.vault.endpoints import SEAL_STATUS
from raftsim.products.vault.find import vault_finder

_VAULT: Final = vault_finder("BAO")


def _recognizes(status: Any) -> bool:
    """Return whether a seal status is OpenBao's rather than Vault's.

    Recent releases have a `commit_date`. Earlier ones lack `removed_from_cluster`, which Vault 2 always has with Raft.
    """
    if not isinstance(status, dict) or "sealed" not in status:
        return False
    is_raft_server = status.get("initialized") is True and status.get("storage_type") == "raft"
    is_version_2 = str(status.get("version")).startswith("2.")
    return "commit_date" in status or (is_raft_server and is_version_2 and "removed_from_cluster" not in status)


def _may_be(status: Any) -> bool:
    """Return whether a seal status has nothing that only Vault reports. OpenBao's first release was 2.0."""
    if not isinstance(status, dict) or "sealed" not in status:
        return False
    return "removed_from_cluster" not in status and not str(status.get("version")).startswith(("0.", "1."))


FINDER: Final = replace(
    _VAULT, probe_order=_VAULT.probe_order - 1, probe_paths=(SEAL_STATUS,), recognizes=_recognizes, may_be=_may_be
)
