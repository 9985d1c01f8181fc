"""A scenario as a value: the cluster, the steps, and the conditions that must hold."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.registry import PRODUCTS
from raftsim.raft.settings import Settings
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.conditions import Condition
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import Action
from raftsim.server.faults.delays import Delay
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.sim.disk import DiskModel
from raftsim.sim.server_identities import Identity


@dataclass(frozen=True, slots=True)
class Scenario:
    file: str
    text: str  # the content of the file
    varies: Mapping[str, str]  # the names under `vary`, with the values that this seed drew
    name: str
    about: str
    paper: str
    violates: str  # the invariant that a mutant violates in this scenario; "" for an ordinary scenario
    cluster: Cluster
    network: Network
    disks: Disks
    clients: tuple[ClientGroup, ...]
    clocks: tuple[ClockDrift, ...]
    background: Background | None
    steps: tuple[Step, ...]
    program: Callable[[Any], None] | None  # the function of a Python scenario, called with a `Cluster` after the steps
    always: tuple[Condition, ...]  # must hold from the first step to the last
    expect: tuple[Condition, ...]
    machine: Callable[[], Machine] = standard_machine
    on: str = ""  # the program of a product whose real servers play it: see on_product.py

    @property
    def has_own_machine(self) -> bool:
        """Whether the servers have another state machine than Nomad's variables."""
        return self.machine is not standard_machine


@dataclass(frozen=True, slots=True)
class Step:
    """One step, with its line and its verb in the file."""

    line: int
    verb: str
    action: Action


@dataclass(frozen=True, slots=True)
class Cluster:
    """`settings_given`: the keys of `settings` that the file sets.

    The servers start as voters. Before the first step `non_voters` lose their votes, `leader` gets the leadership, and
    the servers in `down` are killed.
    """

    names: tuple[str, ...] = ("n1", "n2", "n3")
    zone_of: Mapping[str, str] = field(default_factory=dict)
    raft_protocol: int = 2
    settings: Settings = field(default_factory=Settings)
    node_settings: NodeSettings = field(default_factory=NodeSettings)
    settings_given: tuple[str, ...] = ()
    acl: bool = False  # whether the operator API requires tokens
    peer_protocol: int = PEER_PROTOCOL  # the version that all servers speak at first
    pings: bool = False  # whether servers ping each other in virtual time, too
    identities: Mapping[str, Identity] = field(default_factory=dict)  # of servers for which the file has one
    non_voters: tuple[str, ...] = ()
    down: tuple[str, ...] = ()
    leader: str = ""  # "": any
    product: Product = PRODUCTS[RAFTSIM]  # the servers take the steps of operators as its servers do
    retry_join: bool = True  # whether a server that moves learns the present addresses of the others

    @property
    def nodes(self) -> int:
        return len(self.names)

    @staticmethod
    def numbered(count: int) -> tuple[str, ...]:
        """The names of servers that the file does not name."""
        return tuple(f"n{number}" for number in range(1, count + 1))


@dataclass(frozen=True, slots=True)
class Network:
    """The model of all links, and models for links between (or within) zones. `given`: the keys that the file sets."""

    model: NetworkModel = field(default_factory=NetworkModel)
    given: tuple[str, ...] = ()
    zones: Mapping[tuple[str, str], NetworkModel] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Disks:
    """The model of all disks. `given`: the keys that the file sets."""

    model: DiskModel = field(default_factory=DiskModel)
    given: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Background:
    """Faults that begin at random times.

    `all_of_them`: every run uses the whole menu; otherwise each seed draws a part. `keep_quorum`: a majority is always
    up and connected. `keep_copies`: no disk is wiped while another server is down or behind. A server that was hit has
    no other fault for `min_up_s`; no fault ends before `min_down_s`.
    """

    every: Delay
    menu: tuple[Chance, ...]
    all_of_them: bool
    keep_quorum: bool
    keep_copies: bool
    min_up_s: float
    min_down_s: float


@dataclass(frozen=True, slots=True)
class Chance:
    """One kind of fault that the background may cause.

    `kind`: a key of `read_background.MENU`. `value`: the argument that this kind takes, None for none.
    """

    kind: str
    server: Selector
    lasts: Delay
    value: Any


@dataclass(frozen=True, slots=True)
class ClockDrift:
    """A clock that drifts until it is wrong by `max_error_s`, and then drifts back at the same rate."""

    server: str
    drift: float
    max_error_s: float | None
