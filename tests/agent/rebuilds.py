"""Real agents for tests that destroy a cluster and bootstrap another on the same addresses."""

import json
import os
import shutil
import signal
from contextlib import ExitStack
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from tests.agent.machines import Machines
from tests.agent.processes import PATIENCE_S, Running, running
from tests.polling import wait_until

INITIAL = (1, 2, 3)
# The ways to configure the initial servers. With "seed address" they must discover each other.
WAYS = ("seed address", "complete retry_join", "raftsim.servers")
FIRST_ALONE = "first alone"  # n1 bootstraps alone, and the others join it. After that, n1 has their settings.


class Site:
    """Agents n1 to n3, which bootstrap a cluster in the given way, and n4, which can join it."""

    def __init__(self, directory: Path, way: str, stack: ExitStack) -> None:
        self.machines = Machines(directory, 4)
        self.agents: dict[int, Running] = {}
        self._directory = directory
        self._way = way
        self._stack = stack

    def start(self, *numbers: int, source: Path | None = None, **settings: Any) -> None:
        """Start these agents. `source` is a directory that contains the package of an earlier release."""
        options: dict[str, Any] = {}
        if source is not None:
            options = {"env": os.environ | {"PYTHONPATH": str(source)}, "cwd": self._directory}
        for number in numbers:
            arguments = self.machines.agent(number, **self._settings(number) | settings)
            self.agents[number] = self._stack.enter_context(running(*arguments, **options))

    def kill(self, *numbers: int) -> None:
        for number in numbers:
            self.agents.pop(number).end(signal.SIGKILL)

    def data_dir(self, number: int) -> Path:
        return self._directory / f"n{number}"

    def erase(self, *numbers: int) -> None:
        for number in numbers:
            shutil.rmtree(self.data_dir(number))

    def status(self, number: int) -> dict[str, Any]:
        """Return the agent's status, waiting until the agent responds."""
        with self.agents[number].output_on_timeout():
            wait_until(lambda: self.machines.asked(number, "/v1/raftsim/status"))
        return dict(self.machines.asked(number, "/v1/raftsim/status"))

    def cluster_id(self, *numbers: int) -> str:
        """Wait until these agents have a leader, and return their common cluster ID."""
        wait_until(lambda: all(self.status(number)["leader"] for number in numbers))
        (cluster_id,) = {self.status(number)["cluster_id"] for number in numbers}
        return str(cluster_id)

    def write(self, value: str) -> None:
        """Write the variable through n1, and wait until every running agent has it."""
        wait_until(lambda: self._put(value))
        for number in self.agents:
            wait_until(lambda number=number: self.read(number) == value)

    def read(self, number: int) -> str | None:
        """Return the result of a consistent read, or None if it fails."""
        variable = self.machines.asked(number, "/v1/var/x")
        return variable["Items"]["v"] if variable else None

    def _put(self, value: str) -> bool:
        connection = HTTPConnection(self.machines.http[0], timeout=PATIENCE_S)
        try:
            connection.request("PUT", "/v1/var/x", json.dumps({"Items": {"v": value}}))
            return connection.getresponse().status == 200
        finally:
            connection.close()

    def _settings(self, number: int) -> dict[str, Any]:
        addresses = self.machines.rpc[:3]
        server: dict[str, Any] = {"enabled": True, "raft_protocol": 2, "bootstrap_expect": 3}
        if self._way == FIRST_ALONE and number == 1 and not self.data_dir(2).exists():
            return {"server": server | {"bootstrap_expect": 1}}
        if number not in INITIAL or self._way == FIRST_ALONE:
            return {"server": server | {"bootstrap_expect": 0, "server_join": _joining(addresses)}}
        if self._way == "raftsim.servers":
            return {"server": server, "raftsim": {"servers": [{"address": address} for address in addresses]}}
        listed = addresses if self._way == "complete retry_join" else addresses[:1]
        return {"server": server | {"server_join": _joining(listed)}}


def _joining(addresses: list[str]) -> dict[str, Any]:
    return {"retry_join": addresses, "retry_interval": "200ms"}


def rebuild_with_stale_n3(site: Site) -> None:
    """Replace the running cluster with a new one, then restart n3 with its data from the earlier cluster."""
    site.cluster_id(*INITIAL)
    site.write("old")
    site.kill(*INITIAL)
    leftover = site.data_dir(3).rename(site.data_dir(3).with_name("leftover"))
    site.erase(1, 2)
    site.start(*INITIAL)
    site.cluster_id(*INITIAL)
    site.write("new")
    site.kill(3)
    site.erase(3)
    leftover.rename(site.data_dir(3))
    site.start(3)
    site.status(3)
