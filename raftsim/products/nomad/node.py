"""The servers of Nomad. Its variables are the keys."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar, Final

from raftsim.local_cluster.cluster_spec import BEHIND, NodePlan
from raftsim.local_cluster.product_node import REQUEST_S, Answer, Member, ProductNode, RaftState
from raftsim.network.addresses import LOOPBACK

_MEMBER: Final = re.compile(r"\{Suffrage:(\w+) ID:(\S+) Address:([^\s}]+)\}")


class GossipNode(ProductNode):
    """The parts that Nomad and Consul share: their servers find each other by gossip, and report alike."""

    id_file: ClassVar[str]  # in the data directory

    def shared_configuration(self) -> dict[str, Any]:
        (path := Path(self.plan.data_dir, self.id_file)).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.plan.id)
        return {
            "data_dir": self.plan.data_dir,
            "disable_update_check": True,
            "autopilot": {"cleanup_dead_servers": self.spec.autopilot},
            "limits": {"http_max_conns_per_client": 1000},  # all clients have one address
        }

    def to_join(self) -> list[str]:
        return [] if self.has_moved else [f"{LOOPBACK}:{node.plan.gossip_port}" for node in self.peers]

    def state_of(self, raft: Mapping[str, str], leader_address: str) -> RaftState:
        """`raft`: the statistics of hashicorp/raft."""
        listed = _MEMBER.findall(raft["latest_configuration"])
        return RaftState(
            raft["state"].lower().replace("shutdown", "follower"),
            int(raft["term"]),
            self.id_at(leader_address),
            tuple(Member(id, address, suffrage == "Voter") for suffrage, id, address in listed),
            int(raft["commit_index"]),
            int(raft["applied_index"]),
            int(raft["last_log_index"]),
            int(raft["last_log_term"]),
        )

    def remove(self, id: str) -> Answer:
        return self.request("DELETE", f"/v1/operator/raft/peer?id={id}")


class Nomad(GossipNode):
    product = "nomad"
    version_banner = "Nomad"
    arguments = ("agent", "-config")
    address_variable = "NOMAD_ADDR"
    raft_folder = "server/raft"
    id_file = "server/node-id"
    paths = ("/v1/",)

    def configuration(self) -> dict[str, Any]:
        plan = self.plan
        return self.shared_configuration() | {
            "name": plan.name,
            "bind_addr": BEHIND,
            "addresses": {"http": LOOPBACK},
            "advertise": dict.fromkeys(("http", "rpc", "serf"), LOOPBACK),
            "ports": {"http": plan.http_port, "rpc": plan.rpc_port, "serf": plan.gossip_port},
            # Without an address Nomad would ask the Consul of this machine.
            "consul": {"address": "unix:///dev/null", "auto_advertise": False, "server_auto_join": False},
            "server": {
                "enabled": True,
                "bootstrap_expect": self.spec.nodes,
                "raft_multiplier": self.election_s(self.spec.election_timeout_min_s),
                "server_join": {"retry_join": self.to_join(), "retry_interval": "1s"},
            },
        }

    def raft_state(self, timeout_s: float) -> RaftState:
        stats = self.ask("GET", "/v1/agent/self", None, timeout_s)["stats"]
        return self.state_of(stats["raft"], stats["nomad"]["leader_addr"])

    def get(self, key: str) -> tuple[str | None, int]:
        variable = self.ask("GET", f"/v1/var/{key}", none=404)
        return (variable["Items"]["value"], variable["ModifyIndex"]) if variable else (None, 0)

    def put(self, key: str, value: str, version: int | None) -> int:
        path = f"/v1/var/{key}" + ("" if version is None else f"?cas={version}")
        variable = self.ask("PUT", path, {"Items": {"value": value}}, none=409)
        return int(variable["ModifyIndex"]) if variable else 0

    def delete(self, key: str, timeout_s: float = REQUEST_S) -> None:
        self.ask("DELETE", f"/v1/var/{key}", None, timeout_s)

    def transfer(self, id: str) -> Answer:
        return self.request("PUT", f"/v1/operator/raft/transfer-leadership?id={id}")

    def join(self, other: NodePlan) -> Answer:
        return self.request("PUT", f"/v1/agent/join?address={LOOPBACK}:{other.gossip_port}")
