"""Each product's maintenance operations, following its own documentation rather than raftsim's runbooks.

An operation returns whether the product accepted it. One that the product doesn't have returns False.
"""

import base64
import signal
from abc import ABC, abstractmethod
from typing import Any, ClassVar

from tests.trials.cluster import Cluster, Json, Server
from tests.trials.waiting import poll

_LEAVE_SECONDS = 40


class Operations(ABC):
    has_gossip: ClassVar[bool] = False  # If true, servers leave on their own, and the leader adds any that are up.

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    @abstractmethod
    def stored_keys(self, leader: Server) -> list[str] | None:
        """Return all keys that the cluster stores, or None if the request fails."""

    @abstractmethod
    def reports_failure(self, leader: Server) -> bool:
        """Return whether the product's own status reports show that a server has failed."""

    def has_status_report(self, leader: Server) -> bool:  # noqa: ARG002
        """Return whether the product's status report lists any servers yet."""
        return True

    def transfer(self, target: Server, leader: Server) -> bool:  # noqa: ARG002
        return False

    def announce(self, server: Server, leader: Server, *, voter: bool) -> bool:  # noqa: ARG002
        """Register a new server before it starts, if the product requires that."""
        return True

    def promote(self, server: Server, leader: Server) -> bool:  # noqa: ARG002
        """Promote a non-voter, unless autopilot does that."""
        return True

    def update_address(self, server: Server, leader: Server) -> bool:  # noqa: ARG002
        """Register a server's new address, if the product requires that."""
        return True

    def leave(self, server: Server) -> bool:  # noqa: ARG002
        """Make a server leave the gossip pool and exit."""
        return False

    def set_dead_server_cleanup(self, leader: Server, *, enabled: bool) -> bool:  # noqa: ARG002
        """Control whether autopilot removes dead servers, if it does so by default."""
        return True

    def _get(self, server: Server, path: str) -> Any:
        response = self.cluster.request(server, "GET", path)
        return response.document if response.ok else None


class _GossipOperations(Operations):
    has_gossip = True

    def reports_failure(self, leader: Server) -> bool:
        return any(server["SerfStatus"] != "alive" for server in self._reported_servers(leader))

    def has_status_report(self, leader: Server) -> bool:
        return bool(self._reported_servers(leader))

    def _reported_servers(self, leader: Server) -> list[Json]:
        report = self.cluster.request(leader, "GET", "/v1/operator/autopilot/health").document
        return (report.get("Servers") if isinstance(report, dict) else None) or []

    def set_dead_server_cleanup(self, leader: Server, *, enabled: bool) -> bool:
        path = "/v1/operator/autopilot/configuration"
        config = self._get(leader, path)
        return bool(config) and self.cluster.request(leader, "PUT", path, config | {"CleanupDeadServers": enabled}).ok


class _NomadOperations(_GossipOperations):
    def stored_keys(self, leader: Server) -> list[str] | None:
        namespaces = self._get(leader, "/v1/namespaces")
        return namespaces and [namespace["Name"] for namespace in namespaces]

    def transfer(self, target: Server, leader: Server) -> bool:
        return self.cluster.request(leader, "PUT", f"/v1/operator/raft/transfer-leadership?id={target.ids[-1]}").ok

    def leave(self, server: Server) -> bool:
        assert server.process is not None
        server.process.send_signal(signal.SIGINT)  # The servers have `leave_on_interrupt`.
        return bool(poll(lambda: not server.running, _LEAVE_SECONDS))


class _ConsulOperations(_GossipOperations):
    def stored_keys(self, leader: Server) -> list[str] | None:
        return self._get(leader, "/v1/kv/?keys")

    def transfer(self, target: Server, leader: Server) -> bool:
        return self.cluster.request(leader, "POST", f"/v1/operator/raft/transfer-leader?id={target.ids[-1]}").ok

    def leave(self, server: Server) -> bool:
        self.cluster.request(server, "PUT", "/v1/agent/leave", seconds=_LEAVE_SECONDS)
        return bool(poll(lambda: not server.running, _LEAVE_SECONDS))


class _VaultOperations(Operations):
    def stored_keys(self, leader: Server) -> list[str] | None:
        document = self._get(leader, "/v1/cubbyhole/?list=true")
        return document and document["data"]["keys"]

    def reports_failure(self, leader: Server) -> bool:
        document = self._get(leader, "/v1/sys/storage/raft/autopilot/state")
        return bool(document) and not document["data"]["healthy"]

    def transfer(self, target: Server, leader: Server) -> bool:  # noqa: ARG002
        """Step down. Vault doesn't let you choose the next leader."""
        return self.cluster.request(leader, "PUT", "/v1/sys/step-down").ok


class _EtcdOperations(Operations):
    def stored_keys(self, leader: Server) -> list[str] | None:
        everything = {"key": "AA==", "range_end": "AA==", "keys_only": True}
        response = self.cluster.request(leader, "POST", "/v3/kv/range", everything)
        return [base64.b64decode(row["key"]).decode() for row in response.document["kvs"]] if response.ok else None

    def reports_failure(self, leader: Server) -> bool:  # noqa: ARG002
        """Return True, because etcdctl contacts each member directly."""
        return True

    def transfer(self, target: Server, leader: Server) -> bool:
        return self._etcdctl(leader, "move-leader", target.ids[-1])

    def announce(self, server: Server, leader: Server, *, voter: bool) -> bool:
        role = [] if voter else ["--learner"]
        return self._etcdctl(leader, "member", "add", server.name, self._peer_option(server), *role)

    def promote(self, server: Server, leader: Server) -> bool:
        return self._etcdctl(leader, "member", "promote", server.ids[-1])

    def update_address(self, server: Server, leader: Server) -> bool:
        return self._etcdctl(leader, "member", "update", server.ids[-1], self._peer_option(server))

    def _peer_option(self, server: Server) -> str:
        return f"--peer-urls={self.cluster.scheme}://{server.ip}:{self.cluster.raft_port}"

    def _etcdctl(self, server: Server, *arguments: str) -> bool:
        return self.cluster.run(["etcdctl", *arguments], server).returncode == 0


def operations_for(cluster: Cluster) -> Operations:
    classes = {
        "nomad": _NomadOperations,
        "consul": _ConsulOperations,
        "vault": _VaultOperations,
        "etcd": _EtcdOperations,
    }
    return classes[cluster.spec.product](cluster)
