"""Run real Nomad servers, which receive the same requests as raftsim. They only communicate with each other."""

import json
import shutil
from dataclasses import dataclass
from pathlib import Path

from benchmarks.processes import ProcessCluster, Processes, ask
from benchmarks.raftsim_system import put_variable
from benchmarks.systems import SERVERS, Server, wait_for
from raftsim.agent.free_ports import free_ports

_HOST = "127.0.0.1"


@dataclass(frozen=True, slots=True)
class Nomad:
    name: str = "Nomad"

    def missing(self) -> str | None:
        return None if shutil.which("nomad") else "nomad isn't on the PATH"

    def start(self, directory: Path, servers: int = SERVERS) -> NomadCluster:
        free = iter(free_ports(_HOST, 3 * servers))
        ports = {f"n{n + 1}": {kind: next(free) for kind in ("http", "rpc", "serf")} for n in range(servers)}
        join = {"retry_join": [f"{_HOST}:{own_ports['serf']}" for own_ports in ports.values()], "retry_interval": "1s"}
        for name, own_ports in ports.items():
            config = {
                "name": name,
                "data_dir": str(directory / name),
                "bind_addr": _HOST,
                "advertise": dict.fromkeys(own_ports, _HOST),
                "ports": own_ports,
                "log_level": "ERROR",
                "disable_update_check": True,
                "consul": {"auto_advertise": False, "server_auto_join": False, "client_auto_join": False},
                "server": {"enabled": True, "bootstrap_expect": servers, "server_join": join},
            }
            (directory / f"{name}.json").write_text(json.dumps(config))
        commands = {name: ["nomad", "agent", f"-config={directory / name}.json"] for name in ports}
        members = [Server(name, own_ports["http"]) for name, own_ports in ports.items()]
        return NomadCluster(members, Processes(directory, commands)).start()


class NomadCluster(ProcessCluster):
    def leader(self) -> Server:
        return wait_for(self._find_leader, "Nomad to elect a leader that accepts writes")

    def _find_leader(self) -> Server | None:
        """Return the leader if it accepts writes. A new leader can't store variables until it has generated its key."""
        for server in self.servers:
            agent = ask(server.port, "GET", "/v1/agent/self")
            is_leader = agent and agent["stats"]["nomad"]["leader"] == "true"
            if is_leader and ask(server.port, "PUT", "/v1/var/ready", '{"Items": {"k": "v"}}'):
                return server
        return None

    def put_request(self, server: Server, number: int) -> bytes:
        return put_variable(server, number)
