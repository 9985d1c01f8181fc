"""Run a Vault server with integrated storage in a local cluster. Test keys are stored in a KV v2 engine at `secret/`.

raftsim initializes the cluster and unseals each server after it starts. Vault's API doesn't report a server's role or
term, so they're read from its log.
"""

import json
import re
import time
from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from http.client import HTTPException
from pathlib import Path
from threading import Lock
from types import MappingProxyType
from typing import Any, Final

from raftsim.agent.process import ProcessId
from raftsim.local_cluster.credentials import read_secret, write_secret
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import STATUS_TIMEOUT_S
from raftsim.local_cluster.product_node import (
    FAILURES,
    REQUEST_S,
    ApiRequest,
    Member,
    RaftState,
    Response,
    SnapshotKeys,
    decoded,
)
from raftsim.products.facts import release
from raftsim.products.hashicorp.facts import SNAPSHOT_INSTALLED
from raftsim.products.registered_node import RegisteredNode
from raftsim.products.vault import endpoints
from raftsim.raft.roles import FOLLOWER, LEADER

# A leader that removes itself doesn't enter the follower state, although Vault's API may keep responding.
_ROLE_CHANGE: Final = re.compile(
    rb"storage\.raft: (?:entering (?P<role>follower|candidate) state|election won: term=(?P<term>\d+)|removed ourself)"
)
# For this long after a takeover, a standby may still redirect clients to the previous active server.
_REDIRECT_SETTLE_S: Final = 1.0
_log_lock: Final = Lock()


class Vault(RegisteredNode):
    product = "vault"
    version_banner = "Vault"
    ids_are_names = True
    arguments = ("server", "-config")
    raft_subdir = "raft"
    snapshot_installed = SNAPSHOT_INSTALLED
    # `transfer` is unsupported because `step-down` doesn't accept a target.
    lacks = ("transfer", "readdress", "settings.autopilot", "role: candidate", "term without role: leader")
    _logged = 0, FOLLOWER, 0  # bytes of the log read so far, the latest role, and the latest term won
    _term = 0
    _key_sent_to: ProcessId | None = None  # the last process that received the unseal key
    _last_leader_status: Mapping[str, Any] = MappingProxyType({})  # the last response from the leader endpoint

    @classmethod
    def accepts_id(cls, id: str) -> bool:  # noqa: ARG003 - `node_id` can be any string
        return True

    @classmethod
    def snapshot_keys(cls, program: str) -> SnapshotKeys | None:
        if release(cls.version(program)) < (1, 8):
            return None
        return SnapshotKeys(
            "storage.raft.snapshot_threshold", "storage.raft.trailing_logs", "storage.raft.snapshot_interval"
        )

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        others = [{"leader_api_addr": f"http://{node.plan.http_address}"} for node in self.peers]
        is_first = not self._keys() and not any(node.process() for node in self.peers)
        listener = {
            "address": plan.http_address,
            "cluster_address": f"{self.peer_host}:{plan.rpc_port}",
            "tls_disable": True,
        }
        storage = {
            "path": plan.data_dir,
            "node_id": plan.id,
            "performance_multiplier": str(self.election_s(self.spec.election_timeout_min_s)),
            "autopilot_reconcile_interval": "2s",  # The default of 10 s would delay the first promotions.
            **({"retry_join": others} if others and self.auto_join and not is_first else {}),
        }
        return {
            "disable_mlock": True,
            "api_addr": f"http://{plan.http_address}",
            "cluster_addr": f"https://{plan.rpc_address}",
            "listener": {"tcp": listener},
            "storage": {"raft": storage},
        }

    def prepare(self) -> None:
        if not self._keys():
            self._initialize()
        if self.auto_unseal:
            self.unseal()
        else:
            self.request_json("GET", endpoints.SEAL_STATUS)

    def _initialize(self) -> None:
        """Initialize the cluster. Only the first response has the keys, so the request is never repeated."""
        self.request_json("GET", endpoints.SEAL_STATUS)  # raises until the server is listening
        try:
            keys = self.request_json("PUT", endpoints.INIT, {"secret_shares": 1, "secret_threshold": 1}, 4 * REQUEST_S)
        except FAILURES as error:
            raise ClusterError(f"can't initialize {self.plan.name}: {error}") from None
        write_secret(self._keys_path, json.dumps(keys))

    def unseal(self) -> None:
        """Send the key once per process, and raise LookupError until the server is unsealed.

        A joining server reports that it's sealed while it unseals in the background. A second key would start a second
        standby loop, which can keep the server active after it loses Raft leadership.
        """
        status = self.request_json("GET", endpoints.SEAL_STATUS)
        if not status["sealed"]:
            return
        if status["initialized"] and self._key_sent_to != self.process():
            self._key_sent_to = self.process()  # The server may get the key even if there's no response.
            code, content = self.request("PUT", endpoints.UNSEAL, {"key": self._keys()["keys_base64"][0]})
            if code >= 400:
                self._key_sent_to = None
            decoded(code, content)
        raise LookupError("it's still sealed")

    def await_formed(self) -> None:
        engine = {"type": "kv", "options": {"version": "2"}}
        self.retry(
            lambda: self.request_json("POST", endpoints.SECRET_MOUNT, engine, none=400),
            "couldn't mount the KV secrets engine",
        )
        super().await_formed()
        self.retry(self._require_promotions_seen, "has an outdated autopilot state")

    def _require_promotions_seen(self) -> None:
        """Raise LookupError until autopilot knows that the nodes are voters.

        Until then, it may promote a server a second time, which adds the server back if it has just been removed.
        """
        state = self.request_json("GET", endpoints.AUTOPILOT_STATE, none=404)  # Vault has autopilot since 1.7
        servers = state["data"]["servers"] if state else {}
        for node in (self, *self.peers):
            if servers.get(node.plan.id, {}).get("status") == "non-voter":
                raise LookupError(f"it lists {node.plan.name} as a non-voter")

    def headers(self) -> dict[str, str]:
        return {endpoints.TOKEN_HEADER: self._keys().get("root_token", "")}

    def client_environment(self) -> dict[str, str]:
        return super().client_environment() | {"VAULT_TOKEN": self._keys()["root_token"]}

    def raft_state(self, timeout_s: float) -> RaftState:
        """Return the server's state.

        The term comes from the last leader that the server reported. Vault reports its last log index as
        `raft_committed_index`.
        """
        try:
            leader_status = self._last_leader_status = self.request_json(
                "GET", endpoints.LEADER, None, min(timeout_s, STATUS_TIMEOUT_S)
            )
        except TimeoutError:  # Vault doesn't respond for up to 20 s while it's taking over as leader.
            leader_status = {**self._last_leader_status, "is_self": False}
        role, won_term = self._read_log()
        leader = self.plan.id if role == LEADER else self.id_at(leader_status["leader_cluster_address"])
        leader_terms = [
            node._read_log()[1] for node in self.peers if isinstance(node, Vault) and node.plan.id == leader
        ]
        term = self._term = max(self._term, won_term, *leader_terms)
        members: tuple[Member, ...] = ()
        serves = False
        if role == LEADER and leader_status["is_self"]:
            serves = time.time() - datetime.fromisoformat(leader_status["active_time"]).timestamp() > _REDIRECT_SETTLE_S
            listed = self.request_json("GET", endpoints.RAFT_CONFIGURATION, None, timeout_s)["data"]["config"][
                "servers"
            ]
            members = tuple(Member(peer["node_id"], peer["address"], peer["voter"]) for peer in listed)
        applied_index = leader_status.get("raft_applied_index", 0)
        return RaftState(
            role=role,
            term=term,
            leader=leader,
            members=members,
            commit_index=applied_index,
            applied_index=applied_index,
            last_log_index=leader_status.get("raft_committed_index", 0),
            last_log_term=term,
            serves=serves,
        )

    def get(self, key: str, timeout_s: float = REQUEST_S) -> tuple[str | None, int]:
        value, version = self._read(key, timeout_s)
        return value, 0 if value is None else version

    def put(self, key: str, value: str, version: int | None, timeout_s: float = REQUEST_S) -> int:
        if version != 0:
            return self._write(key, value, version, timeout_s)
        old_value, version = self._read(key, timeout_s)  # A deleted key still has a version.
        if old_value is not None:
            return 0
        new_version = self._write(key, value, version, timeout_s)
        if not new_version:
            raise ConnectionRefusedError("the key was modified concurrently and may have been deleted again")
        return new_version

    def write_request(self, key: str, value: str) -> ApiRequest:
        return ApiRequest("POST", f"{endpoints.SECRET_DATA}/{key}", {"data": {"value": value}})

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        """Delete a key by writing a null.

        Vault's own `delete` doesn't change the version, so a check-and-set with the old version would still succeed.
        """
        self.request_json("POST", f"{endpoints.SECRET_DATA}/{key}", {"data": {"value": None}}, timeout_s)

    def removal_request(self, id: str) -> ApiRequest:
        return ApiRequest("POST", endpoints.REMOVE_PEER, {"server_id": id})

    def remove(self, id: str) -> Response:
        return self.leader()[0].request(*self.removal_request(id))

    def transfer(self, id: str) -> Response:  # noqa: ARG002 - `leave` accepts any successor
        return self.request("PUT", endpoints.STEP_DOWN)

    def _read(self, key: str, timeout_s: float) -> tuple[str | None, int]:
        status, content = self.request("GET", f"{endpoints.SECRET_DATA}/{key}", None, timeout_s)
        # A 404 with errors means the engine isn't mounted yet.
        if status == 404 and json.loads(content)["errors"] == []:
            return None, 0
        secret = decoded(status, content)["data"]
        return secret["data"]["value"], secret["metadata"]["version"]

    def _write(self, key: str, value: str, version: int | None, timeout_s: float) -> int:
        body = {"data": {"value": value}, "options": {} if version is None else {"cas": version}}
        status, content = self.request("POST", f"{endpoints.SECRET_DATA}/{key}", body, timeout_s)
        if status == HTTPStatus.TEMPORARY_REDIRECT:
            # A standby also redirects after a forwarded request has failed, which may be after the write committed.
            # So this isn't a refusal, and following the redirect could apply the write twice.
            raise HTTPException(f"{self.plan.name} is a standby, and couldn't reach the active server (307)")
        return 0 if status == 400 and b"check-and-set" in content else int(decoded(status, content)["data"]["version"])

    def _read_log(self) -> tuple[str, int]:
        with _log_lock, self.log_path.open("rb") as log:
            offset, role, won_term = self._logged
            log.seek(offset)
            lines = log.read().rpartition(b"\n")[0]
            for change in _ROLE_CHANGE.finditer(lines):
                if change["term"]:
                    role, won_term = LEADER, int(change["term"])
                else:
                    role = change["role"].decode() if change["role"] else FOLLOWER
            self._logged = offset + len(lines), role, won_term
        return role, won_term

    @property
    def _keys_path(self) -> Path:
        return self.directory.parent / "vault-keys.json"

    def _keys(self) -> dict[str, Any]:
        return dict(json.loads(read_secret(self._keys_path) or "{}"))


NODE: Final = Vault
