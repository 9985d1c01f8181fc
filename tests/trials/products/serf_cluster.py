"""What Nomad and Consul share: discovery through gossip, and the operator API."""

from pathlib import Path
from typing import ClassVar

from tests.trials.cluster import Cluster, Json, Member, Server

ADMIN_TOKEN = "7a1a1500-0000-4000-8000-000000000001"


class SerfCluster(Cluster):
    gossip_port: ClassVar[int]
    id_file: ClassVar[Path]
    key_path: ClassVar[str]

    def agent_config(self, server: Server) -> Json:
        return {"data_dir": str(self.data_directory(server)), "bind_addr": server.ip, "disable_update_check": True}

    def bootstrap_config(self, server: Server) -> Json:
        if server.standalone:
            return {"bootstrap_expect": 1}
        return {} if server.joining else {"bootstrap_expect": self.spec.voters}

    def join_config(self, server: Server) -> Json:
        return {"retry_join": [peer.ip for peer in self.peers(server)], "retry_interval": "1s"}

    def read_id(self, server: Server) -> str | None:
        path = self.data_directory(server) / self.id_file
        return path.read_text().strip() if path.exists() else None

    def members(self, server: Server) -> list[Member]:
        response = self.request(server, "GET", "/v1/operator/raft/configuration")
        rows = response.document["Servers"] if response.ok else []
        return [
            Member(row["ID"], row["Address"], row["Voter"], row["Leader"], self.server_at(row["Address"]))
            for row in rows
        ]

    def write(self, server: Server, key: str) -> bool:
        return self.request(server, "PUT", f"{self.key_path}/{key}", {"Name": key}).ok

    def has_replicated(self, server: Server, key: str, leader: Server) -> bool:  # noqa: ARG002
        response = self.request(server, "GET", f"{self.key_path}/{key}?stale")
        return response.ok and bool(response.document)

    def remove_member(self, member_id: str, leader: Server) -> bool:
        return self.request(leader, "DELETE", f"/v1/operator/raft/peer?id={member_id}").ok
