"""The data model for a scenario: its cluster, its steps, and the conditions that must hold."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from raftsim.base.tiers import PROTOCOL, Tier
from raftsim.faults.fault import AnyFault
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.needs import Need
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

DEFAULT_WITHIN_S: Final = 10.0  # the timeout for a wait that doesn't set `within`
_SLOW_FAILOVER_TIMEOUTS: Final = 10  # the minimum election timeouts to allow for a failover with `own_timeout`


@dataclass(frozen=True, slots=True)
class Scenario:
    file: str
    text: str  # contents of the file
    varies: Mapping[str, str]  # each `vary` name and the value chosen for this seed
    name: str
    about: str
    paper: str
    violates: str  # the invariant that a mutant violates in this scenario, or "" for an ordinary scenario
    cluster: ScenarioCluster
    network: Network
    disks: Disks
    clients: tuple[ClientGroup, ...]
    clocks: tuple[ClockDrift, ...]
    background: Background | None
    steps: tuple[Step, ...]
    program: Callable[[Any], None] | None  # for Python scenarios; called with a `ScenarioCluster` after the steps
    always: tuple[Condition, ...]  # must hold from the first step to the last
    expect: tuple[Condition, ...]
    machine: Callable[[], Machine] = standard_machine
    previous_machine: Callable[[], Machine] | None = None  # the version that the servers start with
    on: str = ""  # the binary of a real product to run the scenario on (see live/on_product.py)
    needs: tuple[Need, ...] = ()  # what a real product must do (see live/premises.py)
    optional: tuple[str, ...] = ()  # the settings that a real product may ignore
    tier: Tier = PROTOCOL  # only applies in virtual time
    requires_effects: bool = True  # whether a fault that has no effect makes the run vacuous

    @property
    def has_custom_machine(self) -> bool:
        """Whether the servers run a custom state machine instead of Nomad's variables."""
        return self.machine is not standard_machine


@dataclass(frozen=True, slots=True)
class Step:
    """A step, with its verb and its line number in the file."""

    line: int
    verb: str
    action: Action


@dataclass(frozen=True, slots=True)
class ScenarioCluster:
    """The cluster that a scenario defines.

    All servers start as voters. Before the first step, the servers in `non_voters` are demoted, leadership is
    transferred to `leader`, and the servers in `down` are killed. `settings_given` lists the settings that the file
    specifies explicitly.

    The fields from `membership_known` on describe the real cluster that the scenario models. They don't change how
    the simulated servers behave.
    """

    names: tuple[str, ...] = ("n1", "n2", "n3")
    zone_of: Mapping[str, str] = field(default_factory=dict)
    raft_protocol: int = 2
    settings: Settings = field(default_factory=Settings)
    node_settings: NodeSettings = field(default_factory=NodeSettings)
    settings_given: tuple[str, ...] = ()
    adaptive_snapshots: bool = False  # whether simulated servers take fewer snapshots of a large plain class
    acl: bool = False  # whether the operator API requires tokens
    peer_protocol: int = PEER_PROTOCOL  # initial protocol version for all servers
    check_rules: bool = False  # see storm/rules.py
    pings: bool = False  # whether servers also ping each other in virtual time
    identities: Mapping[str, Identity] = field(default_factory=dict)  # only those specified in the file
    non_voters: tuple[str, ...] = ()
    down: tuple[str, ...] = ()
    leader: str = ""  # "" means any server
    product: Product = PRODUCTS[RAFTSIM]  # servers elect leaders and handle operator steps as this product does
    safeguards: bool = False  # whether the model keeps raftsim's rules for removals, instead of the product's
    retry_join: bool = True  # whether a server that moves is given the other servers' current addresses
    membership_known: bool = True  # if false, the real cluster may have other members than `names`
    probed: bool = False  # whether the real servers' disks and links were tested when the model was made
    alarms: tuple[str, ...] = ()  # active alarms, such as NOSPACE, which make the real cluster reject writes
    product_ids: Mapping[str, str] = field(default_factory=dict)  # only those specified in the file
    product_names: Mapping[str, str] = field(default_factory=dict)  # only those specified in the file
    product_zones: Mapping[str, str] = field(default_factory=dict)  # zones by their names in the real product
    sealed: tuple[str, ...] = ()  # also in `down`, because a sealed server doesn't take part in Raft
    slow: tuple[str, ...] = ()  # servers that add no fault tolerance to a plan
    assumed_up: tuple[str, ...] = ()  # servers with `up: unknown`
    assumed_voters: tuple[str, ...] = ()  # servers with `voter: unknown`
    autopilot: AutopilotSettings | None = None  # as specified in the file; `node_settings` has their effect
    autopilot_known: bool = True  # if false, the product's defaults are only a guess
    given_within_s: float | None = None  # the top-level key `default_within`

    @property
    def nodes(self) -> int:
        return len(self.names)

    @property
    def default_within_s(self) -> float:
        """The timeout for a wait that doesn't set `within`. It allows for the failover of a modeled product."""
        if self.given_within_s is not None:
            return self.given_within_s
        if not self.settings.own_timeout:
            return DEFAULT_WITHIN_S
        failover_s = _SLOW_FAILOVER_TIMEOUTS * self.settings.election_timeout_min_s
        return max(DEFAULT_WITHIN_S, failover_s + self.settings.initial_timeouts_s)

    def with_product_rules(self) -> ScenarioCluster:
        """Return a copy whose servers replace a leader and change the voters the way `product` does."""
        product = self.product
        removals = PRODUCTS[RAFTSIM] if self.safeguards else product
        settings = replace(
            self.settings,
            fast_failover=self.settings.fast_failover and product.has_fast_failover,
            own_timeout=product.own_timeout,
            initial_timeout_multiplier=product.initial_timeout_multiplier,
            leader_lease=product.leader_lease,
            confirm_changes=product.confirms_changes,
            protect_quorum=not removals.accepts_quorum_loss,
        )
        node_settings = replace(
            self.node_settings,
            leader_setup_s=product.leader_setup_s,
            member_wait_s=product.member_wait_s,
            address_removal=removals.address_removal.value,
            reconcile_interval_s=removals.reconcile_interval_s,
        )
        return replace(self, settings=settings, node_settings=node_settings)

    def real_id(self, name: str) -> str:
        """Return the ID that the real product knows a server by, or "" if the file doesn't specify it."""
        return self.product_ids.get(name) or self.identities.get(name, Identity()).id

    @staticmethod
    def numbered(count: int) -> tuple[str, ...]:
        """Return the default names for `count` servers."""
        return tuple(f"n{number}" for number in range(1, count + 1))


@dataclass(frozen=True, slots=True)
class Network:
    """The default link model, plus overrides for links between or within zones.

    `given` lists the keys that the file specifies.
    """

    model: NetworkModel = field(default_factory=NetworkModel)
    given: tuple[str, ...] = ()
    zones: Mapping[tuple[str, str], NetworkModel] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Disks:
    """The disk model for all servers. `given` lists the keys that the file specifies."""

    model: DiskModel = field(default_factory=DiskModel)
    given: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Background:
    """Faults that are injected at random times.

    With `use_all`, every run uses all the faults in `menu`. Otherwise, each seed picks a subset. With
    `keep_quorum`, a majority of the voters always stays in service. With `keep_copies`, no disk is wiped while
    another server is down or lagging.

    After a fault, a server is spared from further faults for `min_up_s`. Every fault lasts at least `min_down_s`.
    """

    every: Delay
    menu: tuple[BackgroundFaultSpec, ...]
    use_all: bool
    keep_quorum: bool
    keep_copies: bool
    min_up_s: float
    min_down_s: float


@dataclass(frozen=True, slots=True)
class BackgroundFaultSpec:
    """One kind of background fault, with the values of its `background_parameters`."""

    kind: type[AnyFault]
    server: Selector
    lasts: Delay
    values: Mapping[str, object]


@dataclass(frozen=True, slots=True)
class ClockDrift:
    """A clock that drifts until it's off by `max_error_s`, then drifts back at the same rate."""

    server: str
    drift: float
    max_error_s: float | None
