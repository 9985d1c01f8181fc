"""Defines `Case`, the input of every rule: one cluster's proven state, with its product's commands."""

from collections.abc import Sequence
from dataclasses import dataclass

from raftsim.base.phrases import listed
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.ops.why.cluster_state import ClusterState
from raftsim.ops.why.commands import api_command
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State
from raftsim.products.facts import Product
from raftsim.products.observation import LocalProcess
from raftsim.products.observer import Repairs


@dataclass(frozen=True, slots=True, kw_only=True)
class Case:
    cluster: ClusterState
    product: Product
    repairs: Repairs
    display_names: dict[str, str]  # by server key
    client_flags: tuple[str, ...] = ()
    processes: tuple[LocalProcess, ...] = ()  # of a local cluster, including those that aren't members
    faults: tuple[InjectedFault, ...] = ()

    @property
    def is_halted(self) -> bool:
        """Whether this is a local cluster whose servers are all down or paused."""
        return bool(self.processes) and all(process.paused or not process.running for process in self.processes)

    @property
    def working_address(self) -> str:
        """The API address of the leader or one of its followers, or "" if none of them responded."""
        working = [*self.cluster.in_state([State.LEADER]), *self.cluster.in_state([State.FOLLOWER])]
        return next((server.api_address for server in working if server.response), "")

    def command(self, name: str, *arguments: str) -> str:
        """Return a raftsim command for a server that works, or else for one that responded."""
        address = self.working_address or next(seen.address for seen in self.cluster.observations if seen.responded)
        return api_command(name, address, *self.client_flags, *arguments)

    def name(self, server: Server) -> str:
        return self.display_names[server.key]

    def names(self, servers: Sequence[Server], conjunction: str = "and") -> str:
        return listed(sorted(map(self.name, servers)), conjunction)

    def find(self, key: str) -> Server | None:
        """Return the server with this ID or Raft address."""
        return next((server for server in self.cluster.servers if server.is_called(key)), None)

    def name_of(self, key: str) -> str:
        """Return the name of the server with this ID or Raft address, or else `key` itself."""
        server = self.find(key)
        return self.name(server) if server else key


def keys_of(servers: Sequence[Server]) -> tuple[str, ...]:
    return tuple(server.key for server in servers)
