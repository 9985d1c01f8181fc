"""Only Vault's own internal error, on unrelated endpoints, shows that the active server fails every request."""

import pytest

from raftsim.api_client.client import Client
from raftsim.products.observer import ServerSession
from raftsim.products.vault.endpoints import HA_STATUS, LEADER, RAFT_CONFIGURATION, SEAL_STATUS
from raftsim.products.vault.observe import OBSERVER
from tests.cli.conftest import stub
from tests.cli.stub import Stub

__all__ = ["stub"]


@pytest.mark.parametrize(
    ("paths", "message", "expected"),
    [
        ([RAFT_CONFIGURATION, HA_STATUS], "internal error", True),
        ([RAFT_CONFIGURATION], "internal error", False),
        ([RAFT_CONFIGURATION, HA_STATUS], "error performing token check", False),
    ],
)
def test_failing_requests(stub: Stub, paths: list[str], message: str, expected: bool) -> None:
    stub.on("GET", SEAL_STATUS, {"initialized": True, "sealed": False})
    stub.on("GET", LEADER, {"is_self": True})
    for path in paths:
        stub.on("GET", path, {"errors": [message]}, status=500)
    assert OBSERVER.observe(ServerSession(Client(stub.address), "", given=True)).fails_requests == expected
