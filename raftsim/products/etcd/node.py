"""Run an etcd server in a local cluster. raftsim identifies members by name, because etcd assigns their IDs."""

import time
from base64 import b64decode, b64encode
from contextlib import suppress
from typing import Any, Final

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import (
    FAILURES,
    REQUEST_S,
    ApiRequest,
    Member,
    ProductNode,
    RaftState,
    Response,
    SnapshotKeys,
)
from raftsim.products.etcd import endpoints
from raftsim.products.facts import release
from raftsim.products.registered_node import RegisteredNode
from raftsim.raft.roles import FOLLOWER, LEADER

_TRANSIENT_ERRORS: Final = (b"unhealthy cluster", b"in sync with leader")
_CATCH_UP_KEYS: Final = (  # the configuration key for trailing entries, and the first release that has it
    ((3, 6), "snapshot-catchup-entries"),
    ((3, 5, 14), "experimental-snapshot-catch-up-entries"),
    ((0,), "SnapshotCatchUpEntries"),  # undocumented
)
_CONNECTED_S: Final = 8.0  # etcd rejects membership changes until the members have been connected for 5 s


class Etcd(RegisteredNode):
    product = "etcd"
    version_banner = "etcd"
    ids_are_names = True
    cli = "etcdctl"
    arguments = ("--config-file",)
    raft_subdir = "member"
    snapshot_installed = rb"finished applying incoming snapshot|applied snapshot"
    lacks = ("readdress", "peers_json", "settings.autopilot", "role: candidate", "last_index")
    slack = 3.0

    @classmethod
    def election_s(cls, requested_s: float) -> float:
        return min(50, max(0.1, requested_s))

    @classmethod
    def heartbeat_s(cls, requested_s: float, election_s: float) -> float:
        longest_ms = round(1000 * election_s) // 5
        return max(1, min(round(1000 * requested_s), longest_ms)) / 1000

    @classmethod
    def accepts_id(cls, id: str) -> bool:  # noqa: ARG003 - etcd assigns its own IDs
        return False

    def listed_id(self) -> str:
        etcd_ids = {member.id: etcd_id for etcd_id, member in self._members_from_peers(REQUEST_S).items()}
        return f"{int(etcd_ids.get(self.plan.id) or self._etcd_id(self.plan.id)):x}"

    @classmethod
    def snapshot_keys(cls, program: str) -> SnapshotKeys | None:
        numbers = release(cls.version(program))
        return SnapshotKeys("snapshot-count", next(key for since, key in _CATCH_UP_KEYS if numbers >= since))

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        election_s = self.election_s(self.spec.election_timeout_min_s)
        bootstraps = self.process() is None and self.is_initial
        members = [self, *self.peers] if bootstraps or self.raft_dir.exists() else self._add_as_learner()
        return {
            "name": plan.name,
            "data-dir": plan.data_dir,
            "listen-peer-urls": f"http://{self.peer_host}:{plan.rpc_port}",
            "initial-advertise-peer-urls": f"http://{plan.rpc_address}",
            "listen-client-urls": f"http://{plan.http_address}",
            "advertise-client-urls": f"http://{plan.http_address}",
            "initial-cluster": ",".join(f"{node.plan.name}=http://{node.plan.rpc_address}" for node in members),
            "initial-cluster-state": "new" if bootstraps else "existing",
            "election-timeout": round(1000 * election_s),
            "heartbeat-interval": round(1000 * self.heartbeat_s(self.spec.heartbeat_interval_s, election_s)),
            "pre-vote": self.spec.pre_vote,
            "enable-grpc-gateway": True,
        }

    def _add_as_learner(self) -> list[ProductNode]:
        """Add this server as a learner if it isn't already a member, and return all members.

        etcd requires this before the server starts.
        """
        try:
            leader, state = self.leader()
        except FAILURES as error:
            raise ClusterError(f"{self.plan.name} can't join the cluster: {error}") from None
        ids = {member.id for member in state.members}
        if self.plan.id not in ids:
            status, content = _change_membership(
                leader, endpoints.MEMBER_ADD, {"peerURLs": [f"http://{self.plan.rpc_address}"], "isLearner": True}
            )
            if status != 200:
                raise ClusterError(f"etcd refused to add {self.plan.name}: {content.decode(errors='replace')}")
        return [self, *(node for node in self.peers if node.plan.id in ids)]

    def prepare(self) -> None:
        """Treat the server as ready once it's listening, because it doesn't respond until it has a quorum."""
        try:
            self.request("GET", endpoints.VERSION, None, 0.5)
        except TimeoutError:
            return

    def raft_state(self, timeout_s: float) -> RaftState:
        """Return the server's state. etcd reports candidates as followers, and doesn't report uncommitted entries."""
        status = self.request_json("POST", endpoints.STATUS, {}, timeout_s)
        is_learner = status.get("isLearner")  # Learners reject member list requests.
        members = self._members_from_peers(timeout_s) if is_learner else self._members(timeout_s)
        leader = members[status["leader"]].id if status.get("leader") in members else None
        term = int(status.get("raftTerm", 0))
        commit_index = int(status.get("raftIndex", 0))
        role = LEADER if status.get("leader") == status["header"]["member_id"] else FOLLOWER
        known_members = () if is_learner else tuple(sorted(members.values()))
        return RaftState(
            role=role,
            term=term,
            leader=leader,
            members=known_members,
            commit_index=commit_index,
            applied_index=int(status.get("raftAppliedIndex", 0)),
            last_log_index=commit_index,
            last_log_term=term,
        )

    def get(self, key: str, timeout_s: float = REQUEST_S) -> tuple[str | None, int]:
        entries = self.request_json("POST", endpoints.RANGE, {"key": _encoded(key)}, timeout_s).get("kvs")
        return (
            (b64decode(entries[0].get("value", "")).decode(), int(entries[0]["mod_revision"])) if entries else (None, 0)
        )

    def put(self, key: str, value: str, version: int | None, timeout_s: float = REQUEST_S) -> int:
        compare = [] if version is None else [{"key": _encoded(key), "target": "MOD", "mod_revision": version}]
        write = {"request_put": {"key": _encoded(key), "value": _encoded(value)}}
        result = self.request_json("POST", endpoints.TRANSACTION, {"compare": compare, "success": [write]}, timeout_s)
        return int(result["header"]["revision"]) if result.get("succeeded") else 0

    def write_request(self, key: str, value: str) -> ApiRequest:
        return ApiRequest("POST", endpoints.PUT, {"key": _encoded(key), "value": _encoded(value)})

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.request_json("POST", endpoints.DELETE_RANGE, {"key": _encoded(key)}, timeout_s)

    def removal_request(self, id: str) -> ApiRequest:
        return ApiRequest("POST", endpoints.MEMBER_REMOVE, {"ID": self._etcd_id(id)})

    def remove(self, id: str) -> Response:
        return _change_membership(self, endpoints.MEMBER_REMOVE, {"ID": self._etcd_id(id)})

    def promote(self, id: str) -> Response:
        return _change_membership(self.leader()[0], endpoints.MEMBER_PROMOTE, {"ID": self._etcd_id(id)})

    def transfer(self, id: str) -> Response:
        return self.leader()[0].request("POST", endpoints.TRANSFER_LEADERSHIP, {"targetID": self._etcd_id(id)})

    def _members(self, timeout_s: float) -> dict[str, Member]:
        """Return the members, keyed by their etcd IDs."""
        listed = self.request_json("POST", endpoints.MEMBER_LIST, {}, timeout_s)["members"]
        members = {}
        for member in listed:
            address = member["peerURLs"][0].removeprefix("http://")
            members[member["ID"]] = Member(self.id_at(address) or address, address, voter=not member.get("isLearner"))
        return members

    def _members_from_peers(self, timeout_s: float) -> dict[str, Member]:
        for node in self.peers:
            if isinstance(node, Etcd) and node.state() == RUNNING:
                with suppress(*FAILURES):
                    return node._members(timeout_s)
        return {}

    def _etcd_id(self, id: str) -> str:
        return {member.id: number for number, member in self._members(REQUEST_S).items()}[id]


def _change_membership(node: ProductNode, path: str, body: dict[str, Any]) -> Response:
    """Request a membership change, retrying while etcd isn't ready for it.

    A persistent rejection is returned as status 409, because etcd's 503 would be interpreted as an unknown outcome.
    """
    deadline = time.monotonic() + _CONNECTED_S
    while True:
        status, content = node.request("POST", path, body)
        if not any(message in content for message in _TRANSIENT_ERRORS):
            return status, content
        if time.monotonic() > deadline:
            return 409, content
        time.sleep(0.5)


def _encoded(text: str) -> str:
    return b64encode(text.encode()).decode()


NODE: Final = Etcd
