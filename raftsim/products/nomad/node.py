"""Run a Nomad server in a local cluster. Test keys are stored as Nomad variables."""

from typing import Any, Final

from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.product_node import REQUEST_S, ApiRequest, RaftState, Response, SnapshotKeys
from raftsim.network.addresses import LOOPBACK
from raftsim.products.facts import release
from raftsim.products.hashicorp.endpoints import AGENT_JOIN, AGENT_SELF
from raftsim.products.hashicorp.gossip_node import GossipNode
from raftsim.products.nomad.endpoints import TRANSFER_LEADERSHIP, VARIABLE


class Nomad(GossipNode):
    product = "nomad"
    version_banner = "Nomad"
    name_suffix = ".global"
    arguments = ("agent", "-config")
    raft_subdir = "server/raft"
    id_file = "server/node-id"
    paths = ("/v1/",)

    @classmethod
    def snapshot_keys(cls, program: str) -> SnapshotKeys | None:
        if release(cls.version(program)) < (1, 5):
            return None
        return SnapshotKeys(
            "server.raft_snapshot_threshold", "server.raft_trailing_logs", "server.raft_snapshot_interval"
        )

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        return self.shared_configuration() | {
            "name": plan.name,
            "leave_on_interrupt": True,  # SIGINT makes the server leave the cluster, and SIGTERM only stops it.
            "bind_addr": self.peer_host,
            "addresses": {"http": LOOPBACK},
            "advertise": dict.fromkeys(("http", "rpc", "serf"), LOOPBACK),
            "ports": {"http": plan.http_port, "rpc": plan.rpc_port, "serf": plan.gossip_port},
            # Without an explicit address, Nomad would contact the local Consul agent.
            "consul": {"address": "unix:///dev/null", "auto_advertise": False, "server_auto_join": False},
            "server": {
                "enabled": True,
                "bootstrap_expect": self.bootstrap_expect,
                "raft_multiplier": self.election_s(self.spec.election_timeout_min_s),
                "server_join": {"retry_join": self.to_join(), "retry_interval": "1s"},
            },
        }

    def raft_state(self, timeout_s: float) -> RaftState:
        stats = self.request_json("GET", AGENT_SELF, None, timeout_s)["stats"]
        return self.state_of(stats["raft"], stats["nomad"]["leader_addr"])

    def get(self, key: str, timeout_s: float = REQUEST_S) -> tuple[str | None, int]:
        variable = self.request_json("GET", f"{VARIABLE}/{key}", None, timeout_s, none=404)
        return (variable["Items"]["value"], variable["ModifyIndex"]) if variable else (None, 0)

    def put(self, key: str, value: str, version: int | None, timeout_s: float = REQUEST_S) -> int:
        path = f"{VARIABLE}/{key}" + ("" if version is None else f"?cas={version}")
        variable = self.request_json("PUT", path, {"Items": {"value": value}}, timeout_s, none=409)
        return int(variable["ModifyIndex"]) if variable else 0

    def write_request(self, key: str, value: str) -> ApiRequest:
        return ApiRequest("PUT", f"{VARIABLE}/{key}", {"Items": {"value": value}})

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.request_json("DELETE", f"{VARIABLE}/{key}", None, timeout_s)

    def transfer(self, id: str) -> Response:
        return self.request("PUT", f"{TRANSFER_LEADERSHIP}?id={id}")

    def join(self, other: NodePlan) -> Response:
        return self.request("PUT", f"{AGENT_JOIN}?address={LOOPBACK}:{other.gossip_port}")


NODE: Final = Nomad
