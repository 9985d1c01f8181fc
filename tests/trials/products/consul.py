"""Real Consul servers."""

from pathlib import Path

from tests.trials.cluster import Server
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.products.serf_cluster import ADMIN_TOKEN, SerfCluster


class ConsulCluster(SerfCluster):
    raft_port = 8300
    gossip_port = 8301
    credential_variable = "CONSUL_HTTP_TOKEN"
    id_file = Path("node-id")
    key_path = "/v1/kv"

    def __init__(self, spec: ClusterSpec, directory: Path) -> None:
        super().__init__(spec, directory)
        self.api_port = 8501 if spec.tls else 8500

    def configure(self, server: Server) -> list[str]:
        config = self.agent_config(server) | self.bootstrap_config(server) | self.join_config(server)
        config |= {
            "node_name": server.name,
            "server": True,
            "client_addr": server.ip,
            "ports": {"dns": -1, "serf_wan": -1, "http": -1} | {self.scheme: self.api_port},
            "performance": {"raft_multiplier": 2},  # The default of 5 is meant for very small machines.
        }
        if self.spec.acls:
            tokens = {"master": ADMIN_TOKEN, "agent": ADMIN_TOKEN}
            config["acl"] = {"enabled": True, "default_policy": "deny", "tokens": tokens}
        if self.certificates:
            config |= {
                "verify_incoming": True,
                "verify_outgoing": True,
                "verify_server_hostname": True,
                "ca_file": self.certificates.ca,
                "cert_file": self.certificates.cert,
                "key_file": self.certificates.key,
            }
        return ["consul", "agent", f"-config-file={self.write_config(server, config)}"]

    def initialize(self) -> None:
        """Do nothing, because the first leader creates the token from its configuration."""

    def auth_headers(self) -> dict[str, str]:
        return {"X-Consul-Token": ADMIN_TOKEN} if self.spec.acls else {}

    def cli_variables(self, server: Server) -> dict[str, str]:
        variables = {"CONSUL_HTTP_ADDR": self.api_url(server)}
        if self.spec.acls:
            variables[self.credential_variable] = ADMIN_TOKEN
        if self.certificates:
            variables["CONSUL_CACERT"] = self.certificates.ca
            variables["CONSUL_CLIENT_CERT"] = self.certificates.cert
            variables["CONSUL_CLIENT_KEY"] = self.certificates.key
        return variables

    def write_large(self, server: Server, key: str, size: int) -> bool:
        return self.request(server, "PUT", f"{self.key_path}/{key}", "x" * size).ok

    def create_reader(self, leader: Server) -> str:
        self.require(leader, "PUT", "/v1/acl/policy", {"Name": "reader", "Rules": 'operator = "read"'})
        return self.require(leader, "PUT", "/v1/acl/token", {"Policies": [{"Name": "reader"}]})["SecretID"]
