"""Run a Consul server in a local cluster. Test keys are stored in its KV store."""

from base64 import b64decode, b64encode
from typing import Any, Final

from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.product_node import REQUEST_S, ApiRequest, RaftState, Response, SnapshotKeys
from raftsim.network.addresses import LOOPBACK
from raftsim.products.consul.endpoints import KV, TRANSACTION, TRANSFER_LEADER
from raftsim.products.facts import release
from raftsim.products.hashicorp.endpoints import AGENT_JOIN, AGENT_SELF, RAFT_CONFIGURATION, RAFT_PEER
from raftsim.products.hashicorp.gossip_node import GossipNode


class Consul(GossipNode):
    product = "consul"
    version_banner = "Consul"
    arguments = ("agent", "-config-file")
    raft_subdir = "raft"
    id_file = "node-id"
    paths = (RAFT_CONFIGURATION, RAFT_PEER, "/v1/status/", AGENT_JOIN)

    @classmethod
    def snapshot_keys(cls, program: str) -> SnapshotKeys | None:
        if release(cls.version(program)) < (1, 5, 3):
            return None
        return SnapshotKeys("raft_snapshot_threshold", "raft_trailing_logs", "raft_snapshot_interval")

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        unused = {"serf_wan": -1, "dns": -1, "grpc": -1}
        if release(self.version(self.spec.program)) >= (1, 14):
            unused["grpc_tls"] = -1
        return self.shared_configuration() | {
            "node_name": plan.name,
            "server": True,
            "skip_leave_on_interrupt": False,  # SIGINT makes the server leave the cluster, and SIGTERM only stops it.
            "bootstrap_expect": self.bootstrap_expect,
            "bind_addr": self.peer_host,
            "advertise_addr": LOOPBACK,
            "client_addr": LOOPBACK,
            "ports": {"http": plan.http_port, "server": plan.rpc_port, "serf_lan": plan.gossip_port, **unused},
            "performance": {"raft_multiplier": self.election_s(self.spec.election_timeout_min_s)},
            "retry_join": self.to_join(),
            "retry_interval": "1s",
        }

    def server_environment(self) -> dict[str, str]:
        # Recent releases can query an agent for its IP version. The default address could be the user's own agent.
        return {self.facts.address_variable: self.plan.http_address}

    def raft_state(self, timeout_s: float) -> RaftState:
        stats = self.request_json("GET", AGENT_SELF, None, timeout_s)["Stats"]
        return self.state_of(stats["raft"], stats["consul"]["leader_addr"])

    def get(self, key: str, timeout_s: float = REQUEST_S) -> tuple[str | None, int]:
        entries = self.request_json("GET", f"{KV}/{key}?consistent", None, timeout_s, none=404)
        return (b64decode(entries[0]["Value"] or "").decode(), entries[0]["ModifyIndex"]) if entries else (None, 0)

    def put(self, key: str, value: str, version: int | None, timeout_s: float = REQUEST_S) -> int:
        """Write a key using a transaction, because only a transaction's response includes the new version."""
        verb = {"Verb": "set"} if version is None else {"Verb": "cas", "Index": version}
        write = {"Key": key, "Value": b64encode(value.encode()).decode(), **verb}
        result = self.request_json("PUT", TRANSACTION, [{"KV": write}], timeout_s, none=0 if version is None else 409)
        return int(result["Results"][0]["KV"]["ModifyIndex"]) if result else 0

    def write_request(self, key: str, value: str) -> ApiRequest:
        return ApiRequest("PUT", f"{KV}/{key}", {"value": value})

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.request_json("DELETE", f"{KV}/{key}", None, timeout_s)

    def transfer(self, id: str) -> Response:
        return self.request("POST", f"{TRANSFER_LEADER}?id={id}")

    def join(self, other: NodePlan) -> Response:
        return self.request("PUT", f"{AGENT_JOIN}/{LOOPBACK}:{other.gossip_port}")


NODE: Final = Consul
