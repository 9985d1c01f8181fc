"""The servers of etcd, by its JSON gateway. raftsim calls a member by its name, since etcd chooses the ids."""

from __future__ import annotations

import time
from base64 import b64decode, b64encode
from contextlib import suppress
from typing import Any, Final

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster_spec import BEHIND
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import FAILURES, REQUEST_S, Answer, Member, ProductNode, RaftState
from raftsim.raft.roles import FOLLOWER, LEADER

_NOT_YET: Final = (b"unhealthy cluster", b"in sync with leader")
_CONNECTED_S: Final = 8.0  # etcd changes its members only after they have been connected for 5 s


class Etcd(ProductNode):
    product = "etcd"
    version_banner = "etcd"
    ids_are_names = True
    arguments = ("--config-file",)
    address_variable = "ETCDCTL_ENDPOINTS"
    raft_folder = "member"
    lacks = ("readdress", "peers_json", "settings.autopilot", "role: candidate", "last_index")
    slack = 3.0

    @classmethod
    def election_s(cls, wanted_s: float) -> float:
        return min(50, max(0.1, wanted_s))

    def configuration(self) -> dict[str, Any]:
        plan, election_ms = self.plan, round(1000 * self.election_s(self.spec.election_timeout_min_s))
        is_founder = self.process() is None and [*self._nodes()].index(self) < self.spec.nodes
        members = [self, *self.peers] if is_founder or self.raft_dir.exists() else self._enter()
        return {
            "name": plan.name,
            "data-dir": plan.data_dir,
            "listen-peer-urls": f"http://{BEHIND}:{plan.rpc_port}",
            "initial-advertise-peer-urls": f"http://{plan.rpc_address}",
            "listen-client-urls": f"http://{plan.http_address}",
            "advertise-client-urls": f"http://{plan.http_address}",
            "initial-cluster": ",".join(f"{node.plan.name}=http://{node.plan.rpc_address}" for node in members),
            "initial-cluster-state": "new" if is_founder else "existing",
            "election-timeout": election_ms,
            "heartbeat-interval": max(1, min(round(1000 * self.spec.heartbeat_interval_s), election_ms // 5)),
            "pre-vote": self.spec.pre_vote,
            "enable-grpc-gateway": True,
        }

    def _enter(self) -> list[ProductNode]:
        """Add this server as a learner, unless it is a member, and return all members. That comes before its start."""
        try:
            leader, state = self.leader()
        except FAILURES as error:
            raise ClusterError(f"{self.plan.name} cannot join: {error}") from None
        ids = {member.id for member in state.members}
        if self.plan.id not in ids:
            status, said = _change(leader, "add", {"peerURLs": [f"http://{self.plan.rpc_address}"], "isLearner": True})
            if status != 200:
                raise ClusterError(f"etcd does not add {self.plan.name}: {said.decode(errors='replace')}")
        return [self, *(node for node in self.peers if node.plan.id in ids)]

    def prepare(self) -> None:
        """A server without a majority answers nothing yet, so it is ready when it listens."""
        try:
            self.request("GET", "/version", None, 0.5)
        except TimeoutError:
            return

    def raft_state(self, timeout_s: float) -> RaftState:
        """etcd tells neither a candidate from a follower, nor the entries after the last committed one."""
        said = self.ask("POST", "/v3/maintenance/status", {}, timeout_s)
        is_learner = said.get("isLearner")  # a learner refuses to list the members
        members = self._members_by_others(timeout_s) if is_learner else self._members(timeout_s)
        leader = members[said["leader"]].id if said.get("leader") in members else None
        term, commit, applied = (int(said.get(key, 0)) for key in ("raftTerm", "raftIndex", "raftAppliedIndex"))
        role = LEADER if said.get("leader") == said["header"]["member_id"] else FOLLOWER
        own = () if is_learner else tuple(sorted(members.values()))
        return RaftState(role, term, leader, own, commit, applied, commit, term)

    def get(self, key: str) -> tuple[str | None, int]:
        found = self.ask("POST", "/v3/kv/range", {"key": _encoded(key)}).get("kvs")
        return (b64decode(found[0].get("value", "")).decode(), int(found[0]["mod_revision"])) if found else (None, 0)

    def put(self, key: str, value: str, version: int | None) -> int:
        compare = [] if version is None else [{"key": _encoded(key), "target": "MOD", "mod_revision": version}]
        write = {"request_put": {"key": _encoded(key), "value": _encoded(value)}}
        done = self.ask("POST", "/v3/kv/txn", {"compare": compare, "success": [write]})
        return int(done["header"]["revision"]) if done.get("succeeded") else 0

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.ask("POST", "/v3/kv/deleterange", {"key": _encoded(key)}, timeout_s)

    def remove(self, id: str) -> Answer:
        return _change(self, "remove", {"ID": self._number(id)})

    def promote(self, id: str) -> Answer:
        return _change(self.leader()[0], "promote", {"ID": self._number(id)})

    def transfer(self, id: str) -> Answer:
        return self.leader()[0].request("POST", "/v3/maintenance/transfer-leadership", {"targetID": self._number(id)})

    def _members(self, timeout_s: float) -> dict[str, Member]:
        """By the ids of etcd."""
        listed = self.ask("POST", "/v3/cluster/member/list", {}, timeout_s)["members"]
        addresses = [(one, one["peerURLs"][0].removeprefix("http://")) for one in listed]
        return {one["ID"]: Member(self.id_at(at) or at, at, not one.get("isLearner")) for one, at in addresses}

    def _members_by_others(self, timeout_s: float) -> dict[str, Member]:
        for node in self.peers:
            if isinstance(node, Etcd) and node.state() == RUNNING:
                with suppress(*FAILURES):
                    return node._members(timeout_s)
        return {}

    def _number(self, id: str) -> str:
        return {member.id: number for number, member in self._members(REQUEST_S).items()}[id]


def _change(node: ProductNode, verb: str, body: dict[str, Any]) -> Answer:
    """Change the members. A refusal that stays gets the status 409, since etcd's 503 would mean an unknown outcome."""
    deadline = time.monotonic() + _CONNECTED_S
    while True:
        status, said = node.request("POST", f"/v3/cluster/member/{verb}", body)
        if not any(words in said for words in _NOT_YET):
            return status, said
        if time.monotonic() > deadline:
            return 409, said
        time.sleep(0.5)


def _encoded(text: str) -> str:
    return b64encode(text.encode()).decode()
