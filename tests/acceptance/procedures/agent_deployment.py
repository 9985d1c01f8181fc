"""Agents that an operator runs from configuration files, as in docs/how-to/run-agents.md."""

import json
import os
import shutil
import signal
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from raftsim.agent.free_ports import free_ports
from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.styles import INITIAL, Admission, Settings, Style
from tests.acceptance.procedures.transcript import note
from tests.agent.processes import Running, running
from tests.polling import wait_until

# The generous threshold keeps servers healthy on a busy test host.
AUTOPILOT = {"server_stabilization_time": "100ms", "last_contact_threshold": "10s"}


class AgentDeployment(Deployment):
    """`sources` maps a server's name to the source directory of an earlier release, which that server then runs."""

    has_autopilot = True

    def __init__(self, directory: Path, style: Style, stack: ExitStack) -> None:
        super().__init__(style.raft_protocol)
        self.settings: dict[str, Settings] = {}
        self.sources: dict[str, Path] = {}
        self._directory = directory
        self._style = style
        self._stack = stack
        self._agents: dict[str, Running] = {}
        self._initial_addresses: dict[str, str] = {}
        for name in INITIAL:
            self._choose_ports(name)

    def bootstrap(self) -> None:
        self._initial_addresses = {name: self.rpc[name] for name in INITIAL}
        self.settings = {name: self._style.initial(name, self._initial_addresses) for name in INITIAL}
        self._launch(*INITIAL)
        first = self.settings["n1"]
        if first.expect == 1:
            self.members = ["n1"]
            for name in INITIAL[1:]:
                self.add_voter(name)
        else:
            self.members = list(INITIAL)
            if not (first.retry_join or first.servers):
                assert self.run("server", "join", self.rpc["n2"], self.rpc["n3"])
        self.wait_for_members()

    def start_new_server(self) -> str:
        name = f"n{len(self.rpc) + 1}"
        self._choose_ports(name)
        self._configure_as_added(name)
        self.start(name)
        return name

    def start(self, name: str) -> None:
        settings = self.settings[name]
        if settings.expect == 1 and not settings.retry_join and not self.data_dir(name).exists():
            # The manual requires this change, because the server would otherwise bootstrap a separate cluster.
            self.settings[name] = replace(settings, expect=0)
        self._launch(name)

    def kill(self, *names: str) -> None:
        note("kill", *names)
        for name in names:
            self._agents[name].process.send_signal(signal.SIGKILL)
        for name in names:
            self._agents[name].wait()

    def wipe(self, *names: str) -> None:
        self.kill(*names)
        note("wipe", *names)
        for name in names:
            if self.data_dir(name).exists():
                shutil.rmtree(self.data_dir(name))

    def readdress(self, name: str) -> str:
        self.kill(name)
        self._choose_ports(name)
        if self.raft_protocol == 2:
            self.wipe(name)
            del self._initial_addresses[name]
            self._configure_as_added(name)
        self.start(name)
        return name

    def admission(self, name: str) -> Admission:
        settings = self.settings[name]
        # Nobody contacts a removed server, so the seed address's own server can't find the cluster after a wipe.
        is_removed_seed = settings.retry_join == (self.rpc[name],) and self.rpc[name] in self.removed_addresses
        if settings.retry_join and not is_removed_seed:
            return Admission.RETRY_JOIN
        return Admission.ADD_PEER if settings.join or settings.servers else Admission.SERVER_JOIN

    def data_dir(self, name: str) -> Path:
        return self._directory / name

    def log(self, name: str) -> str:
        return self._agents[name].output if name in self._agents else ""

    def _choose_ports(self, name: str) -> None:
        self.http[name], self.rpc[name] = (f"127.0.0.1:{port}" for port in free_ports("127.0.0.1", 2))

    def _configure_as_added(self, name: str) -> None:
        self.settings[name] = self._style.added(self._initial_addresses, {name: self.rpc[name]})

    def _launch(self, *names: str) -> None:
        note("start", *names)
        for name in names:
            options: dict[str, Any] = {}
            if name in self.sources:
                options = {"env": os.environ | {"PYTHONPATH": str(self.sources[name])}, "cwd": self._directory}
            agent = running("agent", f"-config={self._write_config(name)}", **options)
            self._agents[name] = self._stack.enter_context(agent)
        for name in names:
            wait_until(lambda name=name: self._is_serving(name))

    def _is_serving(self, name: str) -> bool:
        assert self._agents[name].process.poll() is None, self.log(name)
        return bool(self.query(name, "/v1/raftsim/status"))

    def _write_config(self, name: str) -> Path:
        document = {
            "name": name,
            "data_dir": str(self.data_dir(name)),
            "ports": {"http": _port(self.http[name]), "rpc": _port(self.rpc[name])},
            "advertise": {"rpc": self.rpc[name]},
            "autopilot": AUTOPILOT,
            **self._style.blocks(self.settings[name]),
        }
        path = self._directory / f"{name}.json"
        path.write_text(json.dumps(document))
        return path


def _port(address: str) -> int:
    return int(address.rpartition(":")[2])
