"""Real Nomad servers."""

from pathlib import Path

from tests.trials.cluster import Server
from tests.trials.products.serf_cluster import ADMIN_TOKEN, SerfCluster
from tests.trials.waiting import wait_for


class NomadCluster(SerfCluster):
    api_port = 4646
    raft_port = 4647
    gossip_port = 4648
    credential_variable = "NOMAD_TOKEN"
    id_file = Path("server/node-id")
    key_path = "/v1/namespace"

    def configure(self, server: Server) -> list[str]:
        config = self.agent_config(server) | {
            "name": server.name,
            "leave_on_interrupt": True,  # SIGINT makes the server leave the cluster, and SIGTERM only stops it.
            "consul": {"server_auto_join": False, "auto_advertise": False},
            "acl": {"enabled": self.spec.acls},
            "server": {"enabled": True, "server_join": self.join_config(server), **self.bootstrap_config(server)},
        }
        if self.certificates:
            config["tls"] = {
                "http": True,
                "rpc": True,
                "verify_server_hostname": True,
                "verify_https_client": True,
                "ca_file": self.certificates.ca,
                "cert_file": self.certificates.cert,
                "key_file": self.certificates.key,
            }
        return ["nomad", "agent", f"-config={self.write_config(server, config)}"]

    def initialize(self) -> None:
        if self.spec.acls:
            wait_for(lambda: self._bootstrap_acls(self.servers[0]), "Nomad's ACL bootstrap")

    def _bootstrap_acls(self, server: Server) -> bool:
        response = self.send(server, "POST", "/v1/acl/bootstrap", {"BootstrapSecret": ADMIN_TOKEN}, {}, 10)
        return response.ok or "already done" in str(response.document)

    def auth_headers(self) -> dict[str, str]:
        return {"X-Nomad-Token": ADMIN_TOKEN} if self.spec.acls else {}

    def cli_variables(self, server: Server) -> dict[str, str]:
        variables = {"NOMAD_ADDR": self.api_url(server)}
        if self.spec.acls:
            variables[self.credential_variable] = ADMIN_TOKEN
        if self.certificates:
            variables["NOMAD_CACERT"] = self.certificates.ca
            variables["NOMAD_CLIENT_CERT"] = self.certificates.cert
            variables["NOMAD_CLIENT_KEY"] = self.certificates.key
        return variables

    def write_large(self, server: Server, key: str, size: int) -> bool:
        return self.request(server, "PUT", f"{self.key_path}/{key}", {"Name": key, "Meta": {"x": "x" * size}}).ok

    def create_reader(self, leader: Server) -> str:
        policy = {"Name": "reader", "Rules": 'operator { policy = "read" }'}
        self.require(leader, "POST", "/v1/acl/policy/reader", policy)
        return self.require(leader, "POST", "/v1/acl/token", {"Type": "client", "Policies": ["reader"]})["SecretID"]
