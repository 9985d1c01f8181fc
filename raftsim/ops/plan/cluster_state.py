"""The state of a cluster's servers at one point in a plan, and the changes that autopilot can make to it."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import chain, combinations

from raftsim.ops.plan.autopilot_rules import AutopilotRules, autopilot_rules
from raftsim.products.facts import Membership, Product
from raftsim.scenario.model.scenario_model import ScenarioCluster
from raftsim.scenario.model.zone_names import zone_called

Timers = frozenset[tuple[str, float]]  # servers, each with the seconds that the plan has waited since its last change


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterState:
    """Which servers are members, and which are up. The sets of servers can include former members."""

    product: Product = field(compare=False)
    autopilot: AutopilotRules = field(compare=False)
    zone_of: Mapping[str, str] = field(compare=False)  # lists every server so far, with "" for no zone
    product_zones: Mapping[str, str] = field(compare=False, default_factory=dict)
    voters: frozenset[str]
    non_voters: frozenset[str] = frozenset()
    down: frozenset[str] = frozenset()
    leader: str = ""  # empty if it can be any voter that is up
    sealed: frozenset[str] = frozenset()
    slow: frozenset[str] = frozenset()
    wiped: frozenset[str] = frozenset()
    unstarted: frozenset[str] = frozenset()  # members that have never run
    joined: frozenset[str] = frozenset()  # servers that have joined or rejoined during the plan
    promotion_timers: Timers = frozenset()  # non-voters that autopilot will promote
    removal_timers: Timers = frozenset()  # voters that autopilot will remove
    bindings: frozenset[tuple[str, tuple[str, ...]]] = frozenset()  # names defined with `as`

    @property
    def members(self) -> frozenset[str]:
        return self.voters | self.non_voters

    @property
    def membership(self) -> Membership:
        return Membership(self.voters, self.non_voters, self.down)

    @property
    def voters_up(self) -> frozenset[str]:
        return self.voters - self.down

    @property
    def tolerance(self) -> int:
        """The number of further voter failures that leave a quorum. It's negative if quorum is already lost."""
        return fault_tolerance(self.voters, self.voters_up, self.slow)

    def zone_called(self, name: str) -> str:
        return zone_called(name, list(self.zone_of.values()), self.product_zones)

    def in_order(self, names: Iterable[str]) -> tuple[str, ...]:
        """Return the names in the order of the model, followed by new servers."""
        wanted = set(names)
        return tuple(name for name in self.zone_of if name in wanted)

    def with_voter(self, name: str) -> ClusterState:
        return replace(
            self,
            voters=self.voters | {name},
            non_voters=self.non_voters - {name},
            promotion_timers=without_timer(self.promotion_timers, name),
        )

    def without_member(self, name: str) -> ClusterState:
        return replace(
            self,
            voters=self.voters - {name},
            non_voters=self.non_voters - {name},
            leader="" if self.leader == name else self.leader,
            promotion_timers=without_timer(self.promotion_timers, name),
            removal_timers=without_timer(self.removal_timers, name),
        )

    def without_binding(self, name: str) -> ClusterState:
        return replace(self, bindings=frozenset(binding for binding in self.bindings if binding[0] != name))

    def later(self, seconds: float) -> ClusterState:
        """Advance autopilot's timers. They stand still without quorum, because only a leader runs autopilot."""
        if self.tolerance < 0:
            return self
        return replace(
            self,
            promotion_timers=frozenset((name, waited_s + seconds) for name, waited_s in self.promotion_timers),
            removal_timers=frozenset((name, waited_s + seconds) for name, waited_s in self.removal_timers),
        )


def fault_tolerance(voters: Collection[str], up: Collection[str], slow: frozenset[str]) -> int:
    """Return the number of spare voters. A slow voter can complete a quorum, but it never counts as a spare."""
    spare = len(up) - (len(voters) // 2 + 1)
    return spare if spare < 0 else max(0, spare - len(slow.intersection(up)))


def without_timer(timers: Timers, name: str) -> Timers:
    return frozenset(timer for timer in timers if timer[0] != name)


def initial_state(cluster: ScenarioCluster) -> ClusterState:
    """Return the state before the first step."""
    return ClusterState(
        product=cluster.product,
        autopilot=autopilot_rules(cluster),
        zone_of={name: cluster.zone_of.get(name, "") for name in cluster.names},
        product_zones=cluster.product_zones,
        voters=frozenset(cluster.names).difference(cluster.non_voters),
        non_voters=frozenset(cluster.non_voters),
        down=frozenset(cluster.down),
        leader=cluster.leader,
        sealed=frozenset(cluster.sealed),
        slow=frozenset(cluster.slow),
    )


def autopilot_results(state: ClusterState) -> Iterator[ClusterState]:
    """Yield every state that autopilot may have produced by now.

    Steps take an unknown time, so a new server can be promoted at any point. A stopped voter can only be removed
    once the plan has waited long enough. Either change is certain after the longest time that it takes.
    """
    if state.tolerance < 0:
        yield state
        return
    earliest_s, latest_s = state.autopilot.removal_window_s or (0.0, 0.0)
    _, latest_promotion_s = state.autopilot.promotion_window_s or (0.0, 0.0)
    for promoted in _expired(state.promotion_timers, 0.0, latest_promotion_s):
        enlarged = reduce(ClusterState.with_voter, promoted, state)
        for dead in _expired(state.removal_timers, earliest_s, latest_s):
            for removed in _removable(dead, enlarged):
                yield reduce(ClusterState.without_member, removed, enlarged)


def _removable(dead: tuple[str, ...], state: ClusterState) -> Iterable[tuple[str, ...]]:
    """Return each set of dead voters that autopilot may remove. Some releases remove none unless all of them can go."""
    limit = max(0, len(state.voters) - state.autopilot.min_quorum)
    if len(dead) <= limit:
        return [dead]
    return chain.from_iterable(combinations(dead, count) for count in range(limit + 1))


def _expired(timers: Timers, earliest_s: float, latest_s: float) -> Iterator[tuple[str, ...]]:
    """Yield every set of servers whose timers may have expired."""
    certain = [name for name, waited_s in timers if waited_s >= latest_s]
    possible = [name for name, waited_s in timers if earliest_s <= waited_s < latest_s]
    for count in range(len(possible) + 1):
        for chosen in combinations(possible, count):
            yield tuple(chain(certain, chosen))
