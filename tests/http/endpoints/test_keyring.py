"""Test the keyring's parameters, errors, and public keys. See acl/test_root_keys.py for the key lifecycle."""

import json
from base64 import urlsafe_b64decode
from hashlib import sha256

import pytest

from raftsim.http.endpoints import keyring
from raftsim.http.http_server import HttpServer
from tests.http.acl.simulated import SimulatedAclCluster
from tests.http.acl.test_root_keys import KEYRING, rotate, states, write
from tests.http.fakes import FakeAgent, exchange, ok

ERRORS = [
    ("GET", "rotate", 405, "Invalid method"),
    ("PUT", "rotate?publish_time=soon", 500, "invalid syntax"),
    ("PUT", f"rotate?publish_time={2**63}", 500, "out of range"),
    ("PUT", "rotate?full&publish_time=1", 500, "prepublished and full"),
    ("DELETE", "key/x?force=maybe", 422, "invalid force"),
]


@pytest.mark.parametrize(("method", "path", "status", "error"), ERRORS)
async def test_invalid_request_is_rejected(
    server: HttpServer, agent: FakeAgent, method: str, path: str, status: int, error: str
) -> None:
    reply = await exchange(server.port, f"{method} {KEYRING}/{path}")
    assert (int(reply.status.split()[1]), agent.asked) == (status, [])
    assert error in reply.body.decode()


ROTATIONS = [
    ("", "active", 0),
    ("publish_time=-1&full", "active", 0),
    ("publish_time=1&full=false", "prepublished", 1),
    (f"publish_time={2**63 - 1}", "prepublished", 2**63 - 1),
]


@pytest.mark.parametrize(("query", "state", "publish_ns"), ROTATIONS)
def test_positive_publish_time_prepublishes_the_key(query: str, state: str, publish_ns: int) -> None:
    key = SimulatedAclCluster().ask("POST", f"{KEYRING}/rotate?{query}").json["Key"]
    assert (key["State"], key["PublishTime"]) == (state, publish_ns)


def test_needed_keys_are_neither_deleted_nor_evicted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyring, "MAX_ROOT_KEYS", 3)
    servers = SimulatedAclCluster()
    servers.policy("unrelated", 'operator { policy = "read" }')
    [used] = states(servers)
    write(servers, "a")
    active = rotate(servers)
    prepublished = rotate(servers, f"publish_time={2**62}")
    assert [servers.ask("DELETE", f"{KEYRING}/key/{id}").status for id in (used, active)] == [500, 500]
    assert servers.ask("PUT", f"{KEYRING}/rotate?publish_time={2**62}").status == 400
    assert states(servers) == {used: "inactive", active: "active", prepublished: "prepublished"}


async def test_initial_public_keys_are_well_formed_and_stable(server: HttpServer, agent: FakeAgent) -> None:
    """Clients cache public keys, so a cluster's key must stay the same after an upgrade."""
    agent.outcome = ok({"policy": None, "index": 1})
    digest = sha256()
    for cluster_id in "abcdefgh":
        agent.cluster_id = cluster_id
        [key] = json.loads((await exchange(server.port, "GET /.well-known/jwks.json")).body)["keys"]
        modulus = int.from_bytes(urlsafe_b64decode(key["n"] + "=="))
        assert (modulus.bit_length(), modulus % 2) == (2048, 1)
        digest.update(key["n"].encode())
    assert digest.hexdigest()[:16] == "6b8e31efb5c610d2"
