"""How the Vault adapter unseals a server and finds its role."""

import json
from contextlib import suppress
from http.client import HTTPException

import pytest

from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.vault import endpoints
from raftsim.products.vault.node import Vault


class JoiningVault(Vault):
    """A server that reports being sealed until the test lets it finish joining."""

    def __init__(self, directory):
        super().__init__(NodePlan("n2", "n2", 0, 0, ""), directory / "n2", ClusterSpec(), list)
        self.seal_status = {"initialized": True, "sealed": True}
        self.keys_received = 0
        self.incarnation = 1
        self.unseal_error = None
        self.unseal_code = 200

    def process(self):
        return self.incarnation

    def _keys(self):
        return {"keys_base64": ["key"]}

    def request(self, _method, path, *_):
        if path == endpoints.UNSEAL:
            self.keys_received += 1
            if self.unseal_error:
                raise self.unseal_error
            return self.unseal_code, b"{}"
        if path == endpoints.INIT:
            raise TimeoutError("timed out")
        return 200, json.dumps(self.seal_status).encode()

    def retry_prepare(self):
        for _ in range(3):
            with suppress(LookupError, OSError, HTTPException):
                self.prepare()


@pytest.fixture
def server(tmp_path):
    return JoiningVault(tmp_path)


@pytest.mark.parametrize("error", [None, TimeoutError(), ConnectionResetError()])
def test_joining_server_gets_the_key_once(server, error):
    server.unseal_error = error
    server.retry_prepare()
    with pytest.raises(LookupError, match="still sealed"):
        server.prepare()
    server.seal_status["sealed"] = False
    server.prepare()
    assert server.keys_received == 1


def test_restarted_server_gets_the_key_again(server):
    server.retry_prepare()
    server.incarnation += 1
    server.retry_prepare()
    assert server.keys_received == 2


def test_key_is_not_sent_before_initialization(server):
    server.seal_status["initialized"] = False
    server.retry_prepare()
    assert server.keys_received == 0


def test_server_stays_sealed_without_auto_unseal(server):
    server.auto_unseal = False
    server.prepare()
    assert server.keys_received == 0


def test_rejected_key_is_sent_again(server):
    server.unseal_code = 500
    server.retry_prepare()
    assert server.keys_received == 3


def test_initialization_is_not_retried(server):
    server._keys = dict
    with pytest.raises(ClusterError, match="can't initialize n2: timed out"):
        server.retry_prepare()


def test_leader_that_removes_itself_loses_its_role(server, monkeypatch):
    monkeypatch.setattr(server, "request_json", lambda *_: {"is_self": False, "leader_cluster_address": ""})
    server.directory.mkdir()
    roles = []
    for message in ("entering candidate state", "election won: term=3 tally=2", "removed ourself, shutting down"):
        with server.log_path.open("a") as log:
            log.write(f"2026-01-01T00:00:00.000Z [INFO]  storage.raft: {message}\n")
        state = server.raft_state(1.0)
        roles.append((state.role, state.term))
    assert roles == [("candidate", 0), ("leader", 3), ("follower", 3)]


def test_cluster_is_not_formed_while_autopilot_could_repeat_a_promotion(server, monkeypatch):
    statuses = ["non-voter", "non-voter", "voter"]

    def request(_method, path, *_):
        servers = {"n2": {"status": statuses.pop(0)}} if path == endpoints.AUTOPILOT_STATE else {}
        return 200, json.dumps({"data": {"servers": servers}}).encode()

    monkeypatch.setattr("raftsim.local_cluster.product_node.ProductNode.await_formed", lambda _: None)
    monkeypatch.setattr(server, "state", lambda: "running")
    monkeypatch.setattr(server, "request", request)
    server.await_formed()
    assert statuses == []
