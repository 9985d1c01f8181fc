"""The base class for Nomad and Consul nodes."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar, Final

from raftsim.local_cluster.product_node import REQUEST_S, ApiRequest, Member, RaftState, Response
from raftsim.network.addresses import LOOPBACK
from raftsim.products.hashicorp.endpoints import RAFT_PEER
from raftsim.products.hashicorp.facts import SNAPSHOT_INSTALLED
from raftsim.products.registered_node import RegisteredNode

_MEMBER: Final = re.compile(r"\{Suffrage:(\w+) ID:(\S+) Address:([^\s}]+)\}")
# A follower reports this if it can't write a forwarded request to a pooled stream, because the leader has restarted
# since that stream was opened. A stream that breaks after the request was written gives a different error.
_NOT_FORWARDED: Final = b": stream closed"
_POOLED_STREAMS: Final = 64  # per peer; each failure discards one


class GossipNode(RegisteredNode):
    """A server that discovers its peers through gossip and exposes hashicorp/raft's statistics."""

    snapshot_installed = SNAPSHOT_INSTALLED
    id_file: ClassVar[str]  # relative to the data directory

    @property
    def bootstrap_expect(self) -> int:
        """The number of servers to wait for. With a value of 1, an added server would bootstrap a second cluster."""
        return self.spec.nodes if self.is_initial else 0

    def shared_configuration(self) -> dict[str, Any]:
        (path := Path(self.plan.data_dir, self.id_file)).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.plan.id)
        return {
            "data_dir": self.plan.data_dir,
            "disable_update_check": True,
            "autopilot": {"cleanup_dead_servers": self.spec.autopilot},
            "limits": {"http_max_conns_per_client": 1000},  # All clients connect from the same address.
        }

    def request(self, method: str, path: str, body: object = None, timeout_s: float = REQUEST_S) -> Response:
        """Send a request, and resend it as long as it's certain that the leader hasn't received it."""
        for _ in range(_POOLED_STREAMS + 1):
            status, content = super().request(method, path, body, timeout_s)
            if status != 500 or not content.rstrip().endswith(_NOT_FORWARDED):
                break
        return status, content

    def to_join(self) -> list[str]:
        return [] if self.has_moved else [f"{LOOPBACK}:{node.plan.gossip_port}" for node in self.peers]

    def state_of(self, raft: Mapping[str, str], leader_address: str) -> RaftState:
        """Build a `RaftState` from hashicorp/raft's statistics."""
        listed = _MEMBER.findall(raft["latest_configuration"])
        return RaftState(
            role=raft["state"].lower().replace("shutdown", "follower"),
            term=int(raft["term"]),
            leader=self.id_at(leader_address),
            members=tuple(Member(id, address, suffrage == "Voter") for suffrage, id, address in listed),
            commit_index=int(raft["commit_index"]),
            applied_index=int(raft["applied_index"]),
            last_log_index=int(raft["last_log_index"]),
            last_log_term=int(raft["last_log_term"]),
        )

    def removal_request(self, id: str) -> ApiRequest:
        return ApiRequest("DELETE", f"{RAFT_PEER}?id={id}")
