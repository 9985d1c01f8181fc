"""Define the settings and components shared by all servers in a simulated cluster."""

from collections.abc import Callable
from dataclasses import dataclass, field

from raftsim.machine.base import Listener, Machine
from raftsim.raft.raft import NewRaft
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.disk import DiskModel
from raftsim.sim.keyed_random import KeyedRandom
from raftsim.sim.network import Network
from raftsim.sim.virtual_time import Timeline
from raftsim.trace.events import Event

Observer = Callable[[Event], None]
Topic = str | tuple[str, type]  # an event kind, or SEND or DELIVER together with one type of message
RaftFactory = Callable[[str, Timeline], NewRaft]  # is given a server's name


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """The `World` arguments that each `Host` needs to create its server."""

    settings: Settings
    node_settings: NodeSettings
    machine: Callable[[str], Machine]  # creates a state machine, given a server name
    disk: DiskModel
    seed: int
    listeners: dict[Topic, list[Observer]]
    timeline: Timeline
    network: Network
    cluster_id: str
    # Creates a listener for state machine changes, given a server name.
    listener: Callable[[str], Listener] | None = None
    draws: KeyedRandom | None = None  # None if draws are sequential
    raft_factory: RaftFactory | None = None
    running: set[str] = field(default_factory=set)  # Each host keeps its name here while its server is up.
