"""The servers of Consul. The keys are in its KV store."""

from __future__ import annotations

from base64 import b64decode, b64encode
from typing import Any

from raftsim.local_cluster.cluster_spec import BEHIND, NodePlan
from raftsim.local_cluster.product_node import REQUEST_S, Answer, RaftState
from raftsim.network.addresses import LOOPBACK
from raftsim.products.nomad.node import GossipNode


class Consul(GossipNode):
    product = "consul"
    version_banner = "Consul"
    arguments = ("agent", "-config-file")
    address_variable = "CONSUL_HTTP_ADDR"
    raft_folder = "raft"
    id_file = "node-id"
    paths = ("/v1/operator/raft/configuration", "/v1/operator/raft/peer", "/v1/status/", "/v1/agent/join")

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        has_grpc_tls = [int(number) for number in self.version(self.spec.program).split(".")] >= [1, 14]
        unused = dict.fromkeys(("serf_wan", "dns", "grpc", *["grpc_tls"] * has_grpc_tls), -1)
        return self.shared_configuration() | {
            "node_name": plan.name,
            "server": True,
            "bootstrap_expect": self.spec.nodes,
            "bind_addr": BEHIND,
            "advertise_addr": LOOPBACK,
            "client_addr": LOOPBACK,
            "ports": {"http": plan.http_port, "server": plan.rpc_port, "serf_lan": plan.gossip_port, **unused},
            "performance": {"raft_multiplier": self.election_s(self.spec.election_timeout_min_s)},
            "retry_join": self.to_join(),
            "retry_interval": "1s",
        }

    def raft_state(self, timeout_s: float) -> RaftState:
        stats = self.ask("GET", "/v1/agent/self", None, timeout_s)["Stats"]
        return self.state_of(stats["raft"], stats["consul"]["leader_addr"])

    def get(self, key: str) -> tuple[str | None, int]:
        found = self.ask("GET", f"/v1/kv/{key}?consistent", none=404)
        return (b64decode(found[0]["Value"] or "").decode(), found[0]["ModifyIndex"]) if found else (None, 0)

    def put(self, key: str, value: str, version: int | None) -> int:
        """A transaction, because only its answer has the new version."""
        how = {"Verb": "set"} if version is None else {"Verb": "cas", "Index": version}
        write = {"Key": key, "Value": b64encode(value.encode()).decode(), **how}
        done = self.ask("PUT", "/v1/txn", [{"KV": write}], none=0 if version is None else 409)
        return int(done["Results"][0]["KV"]["ModifyIndex"]) if done else 0

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.ask("DELETE", f"/v1/kv/{key}", None, timeout_s)

    def transfer(self, id: str) -> Answer:
        return self.request("POST", f"/v1/operator/raft/transfer-leader?id={id}")

    def join(self, other: NodePlan) -> Answer:
        return self.request("PUT", f"/v1/agent/join/{LOOPBACK}:{other.gossip_port}")
