"""The settings and components that all servers of a simulated cluster share."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from raftsim.machine.base import Listener, Machine
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.disk import DiskModel
from raftsim.sim.network import Network
from raftsim.sim.virtual_time import Timeline
from raftsim.trace.events import Event

Observer = Callable[[Event], None]


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """The arguments of `World` that every `Host` needs to make its server."""

    settings: Settings
    node_settings: NodeSettings
    machine: Callable[[str], Machine]  # made by the server's name
    disk: DiskModel
    seed: int
    listeners: dict[str, list[Observer]]  # by kind of event
    timeline: Timeline
    network: Network
    cluster_id: str
    listener: Callable[[str], Listener] | None = None  # made by the server's name; hears the changes of its machine
