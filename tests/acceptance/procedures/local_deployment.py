"""A local cluster that an operator manages with `raftsim cluster`."""

import json
from pathlib import Path

from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.styles import INITIAL, Admission
from tests.acceptance.procedures.transcript import note
from tests.agent.processes import raftsim


class LocalDeployment(Deployment):
    has_autopilot = False

    def __init__(self, home: Path, raft_protocol: int) -> None:
        super().__init__(raft_protocol)
        self._environment = {"RAFTSIM_HOME": str(home)}
        self._directory = home / "clusters" / "default"

    def bootstrap(self) -> None:
        if self._directory.exists():
            for name in INITIAL:
                self.start(name)
        else:
            self._cluster("start", "-http-port=0", "-rpc-port=0", f"-raft-protocol={self.raft_protocol}")
            self._read_addresses()
        self.members = list(INITIAL)
        self.wait_for_members()

    def destroy(self) -> None:
        raftsim("cluster", "destroy", env=self._environment)

    def start_new_server(self) -> str:
        self._cluster("node", "add")
        self._read_addresses()
        return list(self.rpc)[-1]

    def start(self, name: str) -> None:
        self._cluster("node", "restart", name)

    def kill(self, *names: str) -> None:
        for name in names:
            self._cluster("node", "kill", name)

    def wipe(self, *names: str) -> None:
        for name in names:
            self._cluster("node", "wipe", name)

    def readdress(self, name: str) -> str:
        if self.raft_protocol == 2:
            self.kill(name)
            return self.start_new_server()
        self._cluster("node", "readdress", name)
        self._read_addresses()
        return name

    def admission(self, _name: str) -> Admission:
        return Admission.ADD_PEER

    def data_dir(self, name: str) -> Path:
        return self._directory / name / "data"

    def log(self, name: str) -> str:
        return (self._directory / name / "agent.log").read_text()

    def _read_addresses(self) -> None:
        listing = raftsim("cluster", "status", "-json", env=self._environment).stdout
        for server in json.loads(listing):
            self.http[server["name"]] = server["http_address"]
            self.rpc[server["name"]] = server["rpc_address"]

    def _cluster(self, *arguments: str) -> None:
        note("$ raftsim cluster", *arguments)
        result = raftsim("cluster", *arguments, env=self._environment)
        assert result.returncode == 0, result.stdout + result.stderr
