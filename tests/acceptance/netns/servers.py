"""Run a raftsim server on each host of a private LAN."""

import base64
import json
import signal
from collections.abc import Mapping
from contextlib import ExitStack, closing
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from random import Random
from typing import Any

from raftsim.local_cluster.cluster_spec import with_dotted_keys
from raftsim.network.addresses import HTTP_PORT, RPC_PORT
from raftsim.server.status_types import ServerStatus
from tests.acceptance.netns.lan import Host, Lan
from tests.agent.processes import PATIENCE_S, Running, running
from tests.polling import wait_until

wait_patiently = partial(wait_until, within_s=2 * PATIENCE_S, interval_s=0.25)  # leaves the CPU to the servers


class Server:
    def __init__(self, host: Host, config_path: Path, cleanup: ExitStack) -> None:
        self.host = host
        self.agents: list[Running] = []  # one for each start
        self._config_path = config_path
        self._cleanup = cleanup

    def start(self) -> None:
        with self.host.entered():
            self.agents.append(self._cleanup.enter_context(running("agent", f"-config={self._config_path}", real=True)))
        wait_patiently(lambda: self.request("GET", "/v1/raftsim/status"))

    def kill(self) -> None:
        self.agents[-1].end(signal.SIGKILL)

    def request(self, method: str, path: str, body: object = None, *, client: Host | None = None) -> Any:
        """Return the JSON response, or None if the request fails.

        By default, the request comes from the server's own host, so it doesn't use the LAN.
        """
        with (client or self.host).entered(), closing(HTTPConnection(self.host.ip, HTTP_PORT, PATIENCE_S)) as http:
            try:
                http.request(method, path, None if body is None else json.dumps(body))
                with http.getresponse() as response:
                    return json.load(response) if response.status == 200 else None
            except OSError, HTTPException:
                return None

    def status(self) -> ServerStatus:
        status: ServerStatus | None = self.request("GET", "/v1/raftsim/status")
        assert status is not None, f"no status from {self.host.ip}"
        return status

    def put(self, key: str, size: int = 8) -> bool:
        """Write `size` random characters, and return whether the write succeeded."""
        value = base64.b64encode(Random(key).randbytes(size)).decode()[:size]
        return self.request("PUT", f"/v1/var/{key}", {"Items": {"value": value}}) is not None

    def has(self, key: str) -> bool:
        """Return whether this server has applied a write to `key`."""
        return self.request("GET", f"/v1/var/{key}?stale") is not None

    def voters(self) -> int:
        return sum(member["voter"] for member in self.status()["configuration"]["servers"])


class Cluster:
    def __init__(self, lan: Lan, directory: Path, cleanup: ExitStack) -> None:
        self.lan = lan
        self.servers: list[Server] = []
        self._directory = directory
        self._cleanup = cleanup

    def start(self, count: int = 3, settings: Mapping[str, Any] | None = None) -> list[Server]:
        """Bootstrap a cluster and return its servers, leader first. `settings` has dotted configuration keys."""
        hosts = [self.lan.add_host() for _ in range(count)]
        join = {"retry_join": [f"{host.ip}:{RPC_PORT}" for host in hosts]} if count > 1 else {}
        for number, host in enumerate(hosts, start=1):
            config = {
                "name": f"n{number}",
                "data_dir": str(self._directory / f"n{number}"),
                "bind_addr": host.ip,
                "server": {"enabled": True, "bootstrap_expect": count, "server_join": join},
            }
            path = self._directory / f"n{number}.json"
            path.write_text(json.dumps(with_dotted_keys(config, settings or {})))
            self.servers.append(Server(host, path, self._cleanup))
            self.servers[-1].start()
        wait_patiently(lambda: self.servers[0].put("ready"))
        wait_patiently(lambda: all(server.has("ready") and server.voters() == count for server in self.servers))
        return sorted(self.servers, key=lambda server: server.status()["role"] != "leader")
