"""Run PySyncObj with a journal file and a minimal HTTP front end (see pysyncobj_server.py)."""

import importlib.util
import sys
from dataclasses import dataclass
from pathlib import Path

from benchmarks.processes import ProcessCluster, Processes, ask
from benchmarks.systems import SERVERS, Server, http_request, value, wait_for
from raftsim.agent.free_ports import free_ports


@dataclass(frozen=True, slots=True)
class PySyncObj:
    """A launcher for PySyncObj clusters. With `sync`, servers msync each journal entry before acknowledging it."""

    name: str
    sync: bool

    def missing(self) -> str | None:
        return None if importlib.util.find_spec("pysyncobj") else "pysyncobj isn't installed (pip install pysyncobj)"

    def start(self, directory: Path, servers: int = SERVERS) -> PySyncObjCluster:
        ports = free_ports("127.0.0.1", 2 * servers)
        members = [Server(f"p{number}", port) for number, port in enumerate(ports[:servers], start=1)]
        addresses = [f"127.0.0.1:{port}" for port in ports[servers:]]
        commands = {}
        for server, address in zip(members, addresses, strict=True):
            peers = ",".join(other for other in addresses if other != address)
            journal = directory / f"{server.name}.journal"
            command = [sys.executable, "-m", "benchmarks.pysyncobj_server", str(server.port), address, peers]
            commands[server.name] = [*command, str(journal), "sync" if self.sync else "nosync"]
        return PySyncObjCluster(members, Processes(directory, commands)).start()


class PySyncObjCluster(ProcessCluster):
    def leader(self) -> Server:
        return wait_for(self._find_leader, "PySyncObj to elect a leader and become ready")

    def _find_leader(self) -> Server | None:
        states = {server: ask(server.port, "GET", "/") for server in self.servers}
        if not all(state and state["ready"] for state in states.values()):
            return None
        return next((server for server, state in states.items() if state and state["leader"]), None)

    def put_request(self, server: Server, number: int) -> bytes:
        return http_request("PUT", f"/{number}", server.port, value(number).encode())
