"""A cluster of live servers in one event loop, with real sockets and files."""

from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

from raftsim.machine.sessions import Sessions
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.network.faults import Faults
from raftsim.network.live_server import LiveServer
from raftsim.raft.config import Server, initial
from raftsim.raft.election import reset_election_timer
from raftsim.raft.log import bootstrapped
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command, Outcome, Query
from raftsim.server.storage.data_dir import DataDir
from tests.network.helpers import info_of
from tests.polling import eventually

SETTINGS = Settings(election_timeout_min_s=0.3, election_timeout_max_s=0.6, heartbeat_interval_s=0.05)
NODE_SETTINGS = NodeSettings(leader_wait_s=10.0)


def patient(settings: Settings) -> Settings:
    """Return the settings with election timeouts that are longer than any test."""
    return replace(settings, election_timeout_min_s=100.0, election_timeout_max_s=200.0)


class Cluster:
    """Servers n1, n2, ...; `settings` and `node_settings` apply to servers that are made later.

    In a `steady` cluster, the first server to start leads until it exits, however busy the machine is. Otherwise,
    all servers use short election timeouts, so a stall can replace the leader at any time.
    """

    def __init__(self, path: Path, ports: list[int], *, steady: bool = True) -> None:
        self.steady = steady
        self.settings = SETTINGS
        self.node_settings = NODE_SETTINGS
        self.path = path
        self.ports = {f"n{i}": port for i, port in enumerate(ports, 1)}
        self.servers: dict[str, LiveServer] = {}
        self.data: dict[str, DataDir] = {}
        self.machines: dict[str, Variables] = {}
        self.failures: list[tuple[str, str]] = []
        self.events: list[str] = []

    def make(self, id: str) -> LiveServer:
        port = self.ports[id]
        data = self.data[id] = DataDir.open(self.path / id, cluster_id="c", server_id=id)
        members = [Server(member, f"127.0.0.1:{port}") for member, port in self.ports.items()]
        data.bootstrap(bootstrapped(initial(members)))
        self.machines[id] = Variables()
        return LiveServer(
            info=info_of(id, port),
            data=data,
            listen=("127.0.0.1", port),
            machine=Sessions(self.machines[id]),
            settings=self._next_settings(),
            node_settings=self.node_settings,
            on_failure=lambda message: self.failures.append((id, message)),
            rng=Random(port),
            faults=Faults(),
            observer=lambda kind, _subject: self.events.append(f"{id} {kind}"),
        )

    def _next_settings(self) -> Settings:
        if not self.steady:
            return self.settings
        return patient(self.settings) if self.servers else replace(self.settings, check_quorum=False)

    async def start(self, *ids: str) -> None:
        for id in ids or self.ports:
            self.servers[id] = self.make(id)
            await self.servers[id].start()

    async def stop(self, *ids: str) -> None:
        # A steady cluster's leader stops last. Otherwise, the others could elect a successor, and their longer logs
        # would keep it from winning after a restart.
        for id in ids or list(reversed(self.servers)):
            await self.servers.pop(id).stop()

    def change_settings(self, id: str, settings: Settings) -> None:
        """Give a running server other timeouts, which start now."""
        server = self.servers[id]
        assert server.faults is not None
        server._node.raft.settings = settings
        reset_election_timer(server._node.raft, server.faults.clock.now())
        server.faults.clock.schedule_turn()

    async def leader(self, *besides: str) -> str:
        def ready() -> list[str]:
            return [id for id, server in self.servers.items() if id not in besides and server.node.status()["ready"]]

        await eventually(ready, "a leader is ready")
        return ready()[0]

    async def put(self, at: str, path: str) -> Outcome:
        return await self.servers[at].call(Command(put_command("default", path, {"key": path}, None, 1)))

    async def agreed(self) -> None:
        def states() -> set[tuple[int, str | None]]:
            statuses = [server.node.status() for server in self.servers.values()]
            return {(status["applied_index"], status["leader"]) for status in statuses}

        await eventually(lambda: len(states()) == 1, "all servers applied the same")
        assert len({b"".join(self.machines[id].snapshot()) for id in self.servers}) == 1


async def read(server: LiveServer, path: str, *, stale: bool) -> Any:
    outcome = await server.call(Query(("get", "default", path), stale))
    assert outcome.kind == OK, outcome
    return outcome.value["variable"] and outcome.value["variable"]["Items"]["key"]
