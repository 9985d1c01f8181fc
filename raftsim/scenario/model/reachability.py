"""Work out which servers can reach each other, from their statuses and the links that steps have cut."""

from collections.abc import Collection, Iterable

from raftsim.faults.kinds.links import Cut
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.server.status_types import ConfigurationStatus


def has_quorum(view: ObservedState, leader: str) -> bool:
    """Return whether a majority can follow this leader, which may not have noticed a fault yet."""
    status = view.statuses[leader]
    if status is None:
        return False
    later = {name for name, other in view.responding if other["term"] > status["term"]}
    return _is_majority(view, _connected_to(view, leader) - later, status["configuration"])


def can_elect(view: ObservedState) -> bool:
    """Return whether any server can reach a majority of the voters, or they aren't known yet."""
    newest = view.server_groups.configurations.newest()
    return any(newest is None or _is_majority(view, _connected_to(view, name), newest) for name, _ in view.responding)


def best_entry_point(view: ObservedState, running: Iterable[str]) -> str | None:
    """Return the server that's most likely to serve a request, which is the leader if it has a quorum."""
    groups = view.server_groups
    newest = groups.configurations.newest()
    members = {view.names_by_id.get(server["id"]) for server in newest["servers"]} if newest else groups.names
    leader = view.leader()

    def suitability(name: str) -> tuple[bool, ...]:
        is_in_majority = newest is not None and _is_majority(view, _connected_to(view, name), newest)
        return name in members, view.statuses[name] is not None, is_in_majority, name == leader

    return max(running, key=suitability, default=None)


def _connected_to(view: ObservedState, server: str) -> set[str]:
    """Return the responding servers whose links to and from `server` are intact, including itself."""
    groups = view.server_groups
    faults = (row.fault for row in groups.faults.of(Cut))
    cuts = {link for fault in faults if isinstance(fault, Cut) for link in fault.links(groups.names)}
    return {name for name, _ in view.responding if cuts.isdisjoint({(server, name), (name, server)})}


def _is_majority(view: ObservedState, servers: Collection[str], configuration: ConfigurationStatus) -> bool:
    voters = [view.names_by_id.get(server["id"]) for server in configuration["servers"] if server["voter"]]
    return 2 * sum(voter in servers for voter in voters) > len(voters)
