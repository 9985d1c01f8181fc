"""Real etcd servers."""

import base64
from typing import Any

from tests.trials.cluster import REQUEST_SECONDS, Cluster, Json, Member, Response, Server
from tests.trials.waiting import wait_for

_QUOTA_BYTES = 4_000_000
_ROOT_LOGIN = {"name": "root", "password": "trial-password"}


class EtcdCluster(Cluster):
    api_port = 2379
    raft_port = 2380
    credential_variable = "ETCDCTL_USER"
    database_name = "db"
    _token = ""

    def peer_url(self, server: Server) -> str:
        return f"{self.scheme}://{server.ip}:{self.raft_port}"

    def configure(self, server: Server) -> list[str]:
        initial_cluster = ",".join(f"{peer.name}={self.peer_url(peer)}" for peer in self._initial_members(server))
        flags = {
            "name": server.name,
            "data-dir": self.data_directory(server),
            "logger": "zap",
            "quota-backend-bytes": _QUOTA_BYTES,
            "bcrypt-cost": 4,
            "listen-client-urls": self.api_url(server),
            "advertise-client-urls": self.api_url(server),
            "listen-peer-urls": self.peer_url(server),
            "initial-advertise-peer-urls": self.peer_url(server),
            "initial-cluster": initial_cluster,
            "initial-cluster-state": "existing" if server.joining and not server.standalone else "new",
            "initial-cluster-token": "standalone" if server.standalone else "trial",
        }
        if self.certificates:
            for prefix in ("", "peer-"):
                flags[f"{prefix}trusted-ca-file"] = self.certificates.ca
                flags[f"{prefix}cert-file"] = self.certificates.cert
                flags[f"{prefix}key-file"] = self.certificates.key
                flags[f"{prefix}client-cert-auth"] = "true"
        return ["etcd", *(f"--{name}={value}" for name, value in flags.items())]

    def _initial_members(self, server: Server) -> list[Server]:
        if server.standalone:
            return [server]
        if not server.joining:
            return [peer for peer in self.servers if not peer.joining]
        # A joining server must list exactly the current members.
        running_peers = [peer for peer in self.peers(server) if peer.running]
        members = next(filter(None, map(self.members, running_peers)), [])
        indexes = {member.server for member in members} | {server.index}
        return [peer for peer in self.servers if peer.index in indexes]

    def initialize(self) -> None:
        first = self.servers[0]
        wait_for(lambda: self.write(first, "ready"), "an etcd leader")
        if self.spec.acls:
            self._administer("/v3/auth/user/add", _ROOT_LOGIN)
            self._administer("/v3/auth/role/add", {"name": "root"})
            self._administer("/v3/auth/user/grant", {"user": "root", "role": "root"})
            self._administer("/v3/auth/enable", {})
            wait_for(lambda: self._log_in(first), "an etcd token")

    def announce(self, server: Server, *, voter: bool) -> None:
        self._administer("/v3/cluster/member/add", {"peerURLs": [self.peer_url(server)], "isLearner": not voter})

    def _administer(self, path: str, body: Json) -> None:
        def succeeds(server: Server) -> bool:
            response = self.request(server, "POST", path, body)
            return response.ok or "already exists" in str(response.document)

        wait_for(lambda: any(succeeds(server) for server in self.servers if server.running), path)

    def request(
        self, server: Server, method: str, path: str, body: Any = None, *, seconds: float = REQUEST_SECONDS
    ) -> Response:
        response = super().request(server, method, path, body, seconds=seconds)
        # Tokens expire, and a server forgets them when it restarts.
        if "invalid auth token" in str(response.document) and self._log_in(server):
            return super().request(server, method, path, body, seconds=seconds)
        return response

    def _log_in(self, server: Server) -> bool:
        response = self.send(server, "POST", "/v3/auth/authenticate", _ROOT_LOGIN, {}, REQUEST_SECONDS)
        if response.ok:
            self._token = response.document["token"]
        return response.ok

    def auth_headers(self) -> dict[str, str]:
        return {"Authorization": self._token} if self._token else {}

    def cli_variables(self, server: Server) -> dict[str, str]:
        variables = {"ETCDCTL_ENDPOINTS": self.api_url(server)}
        if self.spec.acls:
            variables[self.credential_variable] = "{name}:{password}".format_map(_ROOT_LOGIN)
        if self.certificates:
            variables["ETCDCTL_CACERT"] = self.certificates.ca
            variables["ETCDCTL_CERT"] = self.certificates.cert
            variables["ETCDCTL_KEY"] = self.certificates.key
        return variables

    def _status(self, server: Server) -> Json:
        response = self.send(server, "POST", "/v3/maintenance/status", {}, {}, REQUEST_SECONDS)
        return response.document if response.ok else {}

    def read_id(self, server: Server) -> str | None:
        status = self._status(server)
        return _hex_id(status["header"]["member_id"]) if status else None

    def members(self, server: Server) -> list[Member]:
        leader_id = self._status(server).get("leader")
        response = self.request(server, "POST", "/v3/cluster/member/list", {})
        members = []
        for row in response.document["members"] if response.ok else []:
            address = row["peerURLs"][0]
            voter = not row.get("isLearner")
            members.append(Member(_hex_id(row["ID"]), address, voter, row["ID"] == leader_id, self.server_at(address)))
        return members

    def write(self, server: Server, key: str) -> bool:
        return self._put(server, key, "x").ok

    def write_large(self, server: Server, key: str, size: int) -> bool:
        return self._put(server, key, "x" * size).ok

    def create_reader(self, leader: Server) -> str:
        self.require(leader, "POST", "/v3/auth/user/add", {"name": "reader", "password": "reader-password"})
        return "reader:reader-password"

    def _put(self, server: Server, key: str, value: str) -> Response:
        return self.request(server, "POST", "/v3/kv/put", {"key": _base64(key), "value": _base64(value)})

    def exceed_quota(self, leader: Server) -> None:
        """Fill the database until etcd raises its NOSPACE alarm."""

        def is_full() -> bool:
            responses = (self._put(leader, "filler", "x" * 300_000) for _ in range(5))
            return any("space exceeded" in str(response.document) for response in responses)

        wait_for(is_full, "a full database")

    def commits_without_writing(self, server: Server) -> bool:
        """Delete a nonexistent key. Deletions go through Raft, and a full database still accepts them."""
        return self.request(server, "POST", "/v3/kv/deleterange", {"key": _base64("nonexistent")}).ok

    def has_replicated(self, server: Server, key: str, leader: Server) -> bool:  # noqa: ARG002
        """Compare log indexes, which also works when the database is full."""
        if server.standalone:
            return False
        committed = self._status(leader).get("raftIndex")
        applied = self._status(server).get("raftAppliedIndex")
        return committed is not None and applied is not None and int(applied) >= int(committed)

    def remove_member(self, member_id: str, leader: Server) -> bool:
        return self.request(leader, "POST", "/v3/cluster/member/remove", {"ID": str(int(member_id, 16))}).ok


def _hex_id(decimal_id: str) -> str:
    return f"{int(decimal_id):x}"


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
