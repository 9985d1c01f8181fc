"""Run raftsim agents as `raftsim cluster start` does. Writes use HTTP (`PUT /v1/var/...`) or the client protocol."""

import json
import os
import signal
import time
from dataclasses import dataclass, replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any
from unittest.mock import patch

from benchmarks.systems import (
    FRAMES,
    HTTP,
    SERVERS,
    START_TIMEOUT_S,
    BenchmarkError,
    Server,
    http_request,
    stopped_on_error,
    value,
)
from raftsim.agent.config_sources import check_layer
from raftsim.local_cluster.cluster import LEADER, LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan
from raftsim.local_cluster.errors import ClusterError
from raftsim.machine.variable_commands import put_command
from raftsim.network.wire.client_protocol import encode_request
from raftsim.server.requests import Command

DEFAULTS = ClusterSpec(http_port=0, rpc_port=0)
_SPEED_EXTRA = ("uvloop", "orjson")  # Releases up to 0.5.0 also use orjson.


@dataclass(frozen=True, slots=True)
class Raftsim:
    """A launcher for raftsim clusters. `extra` adds keys to the `raftsim` block of each agent's configuration.

    If `speed` is True, the agents need the `speed` extra. If it's False, they can't import it, as in a default
    installation. Otherwise, they use it if it's installed. `checkout` makes them run another version's source.
    """

    name: str = "raftsim HTTP"
    spec: ClusterSpec = DEFAULTS
    extra: tuple[tuple[str, Any], ...] = ()
    protocol: str = HTTP
    speed: bool | None = None
    checkout: Path | None = None

    def missing(self) -> str | None:
        if self.speed and find_spec("uvloop") is None:
            return "the speed extra isn't installed"
        return "; ".join(check_layer("configuration", {"raftsim": dict(self.extra)}).problems) or None

    def start(self, directory: Path, servers: int = SERVERS) -> RaftsimCluster:
        environment = self._environment(directory)
        try:
            local = LocalCluster.create(directory / "cluster", replace(self.spec, nodes=servers), tied=True)
            for node in local.nodes.values():
                config = local.plan.agent_config(node.plan)
                node.write_config(config | {"raftsim": config["raftsim"] | dict(self.extra)})
            with patch.dict(os.environ, environment):
                local.start()
        except ClusterError as error:
            raise BenchmarkError(str(error)) from None
        cluster = RaftsimCluster(local, self.protocol, environment)
        with stopped_on_error(cluster):
            cluster.leader()
        return cluster

    def _environment(self, directory: Path) -> dict[str, str]:
        """Return the variables that decide what the agents import."""
        path = [] if self.checkout is None else [str(self.checkout)]
        if self.speed is False:
            hidden = directory / "hidden"
            hidden.mkdir()
            for module in _SPEED_EXTRA:
                (hidden / f"{module}.py").write_text("raise ImportError\n")
            path.append(str(hidden))
        return {"PYTHONPATH": os.pathsep.join(filter(None, [*path, os.environ.get("PYTHONPATH")]))} if path else {}


def put_variable(server: Server, number: int) -> bytes:
    body = json.dumps({"Items": {"value": value(number)}}, separators=(",", ":")).encode()
    return http_request("PUT", f"/v1/var/bench/{number}", server.port, body)


class RaftsimCluster:
    def __init__(self, local: LocalCluster, protocol: str, environment: dict[str, str]) -> None:
        self.local = local
        self._environment = environment
        self.protocol = protocol
        self.servers = [Server(node.name, self._port(node)) for node in local.plan.nodes]

    def _port(self, node: NodePlan) -> int:
        return node.http_port if self.protocol == HTTP else node.rpc_port

    def leader(self) -> Server:
        leader = self.local.await_leader(START_TIMEOUT_S)
        if leader is None or leader.role != LEADER:
            raise BenchmarkError("raftsim didn't elect a leader")
        return next(server for server in self.servers if server.name == leader.name)

    def put_request(self, server: Server, number: int) -> bytes:
        if self.protocol == FRAMES:
            put = put_command("default", f"bench/{number}", {"value": value(number)}, None, time.time_ns())
            return encode_request(number, Command(put))
        return put_variable(server, number)

    def pid(self, server: Server) -> int:
        process = self.local.nodes[server.name].process()
        assert process is not None
        return process.pid

    def kill(self, server: Server) -> None:
        self.local.nodes[server.name].signal(signal.SIGKILL)

    def restart(self, server: Server) -> None:
        try:
            with patch.dict(os.environ, self._environment):
                self.local.restart(server.name)
        except ClusterError as error:
            raise BenchmarkError(str(error)) from None

    def stop(self) -> None:
        for node in self.local.nodes.values():
            node.kill()
