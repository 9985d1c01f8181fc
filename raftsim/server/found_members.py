"""The cluster members that an undecided server has found, and whether it can join them (see discovery.py)."""

from raftsim.raft.config import Config, initial
from raftsim.server.cluster_id import printable
from raftsim.server.discovery_view import BOOTSTRAPPING, LED, MAX_INITIAL_SERVERS, Decision, DiscoveryView
from raftsim.server.peer_messages import PeerInfo


class FoundMembers:
    """The latest view of each member, by address. A member that stops responding is remembered."""

    def __init__(self, own_info: PeerInfo, incarnation: int) -> None:
        self._own_info = own_info
        self._incarnation = incarnation
        self._views: dict[str, DiscoveryView] = {}
        self._silent: set[str] = set()

    @property
    def is_empty(self) -> bool:
        return not self._views

    def add(self, view: DiscoveryView) -> None:
        if len(self._views) < 2 * MAX_INITIAL_SERVERS:
            self._views[view.info.address] = view

    def forget(self, address: str) -> None:
        self._views.pop(address, None)
        self._silent.discard(address)

    def unreachable(self, address: str) -> None:
        if address in self._views:
            self._silent.add(address)

    def addresses(self) -> set[str]:
        """Return the members' addresses, and the initial servers' addresses from an unfinished bootstrap."""
        awaiting = filter(self._awaits_this_server, self._views.values())
        initial_addresses = {server.address for view in awaiting for server in view.initial_servers}
        return {*self._views, *initial_addresses} - {self._own_info.address}

    def decide(self) -> Decision | None:
        """Return the decision to join these members, or None if this server can't join them yet."""
        return self._join_running_cluster() or self._complete_bootstrap()

    def _join_running_cluster(self) -> Decision | None:
        members = self._views.values()
        led = [view for view in members if view.stage == LED]
        current = [view for view in led if not any(_supersedes(other, view) for other in members)]
        if len({view.known_history for view in current}) != 1:
            return None
        return Decision(current[0].cluster_id, current[0].known_history, first=None, started=current[0].started)

    def _complete_bootstrap(self) -> Decision | None:
        for view in filter(self._awaits_this_server, self._views.values()):
            members = [other for other in self._views.values() if other.known_history == view.known_history]
            if any(other.has_term for other in members):
                continue
            # If this server has been a member, it was wiped since. It may then only start over if a majority of the
            # initial servers are still waiting. Half isn't enough, because replacements of their disks may have voted.
            was_wiped = any(self._own_info.id in dict(other.started) for other in members)
            first = initial(view.initial_servers)
            was_wiped |= not _can_vote(first, self._own_info.id, self._incarnation)
            waiting = sum(
                other.stage == BOOTSTRAPPING and _can_vote(first, other.info.id, other.incarnation) for other in members
            )
            if not was_wiped or 2 * waiting > len(first.servers):
                return Decision(view.cluster_id, view.known_history, first)
        return None

    def _awaits_this_server(self, view: DiscoveryView) -> bool:
        return view.stage == BOOTSTRAPPING and view.has_initial_server(self._own_info.id)

    def describe(self) -> str:
        """Explain why this server can't join the members, and what the operator can do."""
        names: dict[str, list[str]] = {}  # by history ID
        for address, view in sorted(self._views.items()):
            suffix = " (no longer responding)" if address in self._silent else ""
            names.setdefault(view.known_history.id, []).append(printable(view.info.name) + suffix)
        if any(view.stage == LED for view in self._views.values()):
            histories = " and ".join(f"history {id!r} on {', '.join(holders)}" for id, holders in names.items())
            return (
                f"found {histories}. Stop the servers whose history is abandoned, move their data directories aside, "
                "and restart this server"
            )
        cluster_id = min(view.cluster_id for view in self._views.values())
        holders = ", ".join(name for group in names.values() for name in group)
        return (
            f"found cluster {cluster_id!r} on {holders}, but it has no leader, and this server has no data to vote "
            "with. Restart that cluster's other servers, or recover it with peers.json if a majority have lost their "
            "data. To bootstrap a new cluster instead, stop all servers, move every data directory aside, and start "
            "them again"
        )


def _can_vote(first: Config, id: str, incarnation: int) -> bool:
    """Return whether an initial server's disk has a vote in the first election, or can get one as a founder."""
    return first.incarnation(id) in (0, incarnation)


def _supersedes(member: DiscoveryView, other: DiscoveryView) -> bool:
    """Return whether the member's history is from a later recovery of the other member's cluster."""
    return member.cluster_id == other.cluster_id and member.known_history.recoveries > other.known_history.recoveries
