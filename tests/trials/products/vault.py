"""Real Vault servers, with integrated storage and a single unseal key."""

from tests.trials.cluster import Cluster, Json, Member, Server
from tests.trials.waiting import SetupError, in_parallel, wait_for

_SLOW_REQUEST_SECONDS = 60


class VaultCluster(Cluster):
    api_port = 8200
    raft_port = 8201
    credential_variable = "VAULT_TOKEN"
    unseal_key = ""
    root_token = ""

    def configure(self, server: Server) -> list[str]:
        listener: Json = {"address": f"{server.ip}:{self.api_port}", "tls_disable": not self.certificates}
        join_options = {}
        if self.certificates:
            listener |= {"tls_cert_file": self.certificates.cert, "tls_key_file": self.certificates.key}
            join_options = {"leader_ca_cert_file": self.certificates.ca}
        storage: Json = {
            "path": str(self.data_directory(server)),
            "node_id": server.name,
            "performance_multiplier": "2",  # The default of 5 is meant for very small machines.
            "autopilot_reconcile_interval": "2s",
        }
        if (peers := self.peers(server)) and not server.awaits_join_command:
            storage["retry_join"] = [{"leader_api_addr": self.api_url(peer), **join_options} for peer in peers]
        config = {
            "disable_mlock": True,
            "api_addr": self.api_url(server),
            "cluster_addr": f"https://{server.ip}:{self.raft_port}",
            "listener": {"tcp": listener},
            "storage": {"raft": storage},
        }
        return ["vault", "server", f"-config={self.write_config(server, config)}"]

    def initialize(self) -> None:
        first, *others = self.servers
        self.unseal_key, self.root_token = self._create_keys(first)
        self.unseal(first)
        path = "/v1/sys/storage/raft/autopilot/configuration"
        wait_for(lambda: self.request(first, "POST", path, {"server_stabilization_time": "1s"}).ok, "an active Vault")
        in_parallel(self.unseal, others)

    def initialize_standalone(self, server: Server) -> None:
        key, _ = self._create_keys(server)
        self._submit_key(server, key)

    def _create_keys(self, server: Server) -> tuple[str, str]:
        wait_for(lambda: self._seal_status(server), f"{server.name} to start")
        shares = {"secret_shares": 1, "secret_threshold": 1}
        response = self.request(server, "POST", "/v1/sys/init", shares, seconds=_SLOW_REQUEST_SECONDS)
        if not response.ok:
            raise SetupError(f"can't initialize {server.name}: {response.document}")
        return response.document["keys"][0], response.document["root_token"]

    def unseal(self, server: Server) -> None:
        self._submit_key(server, self.unseal_key)

    def _submit_key(self, server: Server, key: str) -> None:
        """Send the key exactly once. A joining server stays sealed for a while, and a second key disrupts the join."""
        wait_for(lambda: self._seal_status(server).get("initialized"), f"{server.name} to accept an unseal key")
        response = self.request(server, "POST", "/v1/sys/unseal", {"key": key}, seconds=_SLOW_REQUEST_SECONDS)
        if not response.ok:
            raise SetupError(f"can't unseal {server.name}: {response.document}")
        wait_for(lambda: self._seal_status(server).get("sealed") is False, f"{server.name} to unseal")

    def is_sealed(self, server: Server) -> bool:
        return self._seal_status(server).get("sealed") is True

    def _seal_status(self, server: Server) -> Json:
        return self._read(server, "/v1/sys/seal-status")

    def _read(self, server: Server, path: str) -> Json:
        response = self.request(server, "GET", path)
        return response.document if response.ok else {}

    def auth_headers(self) -> dict[str, str]:
        return {"X-Vault-Token": self.root_token}

    def cli_variables(self, server: Server) -> dict[str, str]:
        variables = {"VAULT_ADDR": self.api_url(server), self.credential_variable: self.root_token}
        if self.certificates:
            variables["VAULT_CACERT"] = self.certificates.ca
        return variables

    def read_id(self, server: Server) -> str | None:
        return server.name

    def members(self, server: Server) -> list[Member]:
        document = self._read(server, "/v1/sys/storage/raft/configuration")
        rows = document["data"]["config"]["servers"] if document else []
        return [
            Member(row["node_id"], row["address"], row["voter"], row["leader"], self.server_at(row["address"]))
            for row in rows
        ]

    def write(self, server: Server, key: str) -> bool:
        return self.request(server, "PUT", f"/v1/cubbyhole/{key}", {"name": key}).ok

    def has_replicated(self, server: Server, key: str, leader: Server) -> bool:  # noqa: ARG002
        """Compare log indexes, because a standby doesn't serve reads."""
        if server.standalone:
            return False
        committed = self._read(leader, "/v1/sys/leader").get("raft_committed_index")
        applied = self._read(server, "/v1/sys/leader").get("raft_applied_index")
        return committed is not None and applied is not None and applied >= committed

    def remove_member(self, member_id: str, leader: Server) -> bool:
        return self.request(leader, "POST", "/v1/sys/storage/raft/remove-peer", {"server_id": member_id}).ok

    def write_large(self, server: Server, key: str, size: int) -> bool:
        return self.request(server, "PUT", f"/v1/cubbyhole/{key}", {"x": "x" * size}).ok

    def create_reader(self, leader: Server) -> str:
        policy = 'path "sys/storage/raft/*" { capabilities = ["read"] }'
        self.require(leader, "PUT", "/v1/sys/policies/acl/reader", {"policy": policy})
        return self.require(leader, "POST", "/v1/auth/token/create", {"policies": ["reader"]})["auth"]["client_token"]
