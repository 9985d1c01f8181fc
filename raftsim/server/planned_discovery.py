"""Discovery for a server that already knows its cluster's initial servers, but not whether the cluster exists."""

from collections.abc import Iterable
from dataclasses import replace
from math import inf

from raftsim.raft.config import Config
from raftsim.server.discovery import Discovery, describe_found_servers
from raftsim.server.discovery_view import LEADERLESS, LED, READY, SEARCHING, Decision, DiscoveryView
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer


class PlannedDiscovery(Discovery):
    """Bootstraps a cluster with the other servers in `plan`, the initial configuration, unless there already is one.

    A running cluster is joined whatever its initial servers were. Otherwise, all servers in the plan must respond
    before the coordinator generates the IDs. The coordinator is the server with the lowest address among those that
    have the plan. Servers that only have `retry_join` adopt the IDs along with the plan.

    A sole initial server may have lost the data of a cluster that has grown since. With `is_listening`, it doesn't
    bootstrap until `listened` is called, which gives that cluster's members time to dial it. If the first search finds
    such a server listening, this one waits for that process's cluster. Two servers never wait for each other, because
    the other one had already finished its first search.
    """

    def __init__(
        self,
        own_info: PeerInfo,
        plan: Config,
        regional: tuple[RegionServer, ...] = (),
        process: str = "",
        *,
        contacts: Iterable[str] = (),
        configured_id: str = "",
        incarnation: int = 0,
        is_listening: bool = False,
    ) -> None:
        other_addresses = [server.address for server in plan.servers if server.id != own_info.id]
        expect = len(plan.servers)
        super().__init__(
            own_info,
            expect,
            other_addresses,
            regional,
            process,
            contacts=contacts,
            configured_id=configured_id,
            incarnation=incarnation,
        )
        self._plan = plan
        self._planned = tuple((server.id, server.address) for server in plan.servers)
        self._has_contact = False
        self._is_listening = is_listening
        self._listeners: dict[str, str] = {}  # the process of each listening server that this one waits for, by address

    @property
    def view(self) -> DiscoveryView:
        # Never report `complete`, so that a server without the plan can't bootstrap a cluster that includes this one.
        return replace(self._undecided_view(), complete=False, first=self._planned)

    @property
    def others(self) -> list[str]:
        """The addresses to query in every round. This includes missing servers, because all of them are required."""
        members = {*self._members.addresses(), *self._unanswered_members}
        return sorted({*self._views, *self._listed, *members, *self.rejections, *self._listeners})

    @property
    def grace_s(self) -> float:
        """The grace period, which is unlimited once any other server has made contact.

        The remaining initial servers may start much later.
        """
        return inf if self._has_contact or self._unanswered_members or self._is_listening else 0.0

    @property
    def waits_for_join(self) -> bool:
        """Always false, because the plan lists every server to contact."""
        return False

    def receive_view(self, view: DiscoveryView, asked: str = "", *, indirect: bool = False) -> None:
        self._has_contact = True
        address = view.info.address
        is_found_listening = asked and not self._has_searched and view.stage == READY
        if view.is_sole and (is_found_listening or self._listeners.get(address) == view.process):
            self._listeners[address] = view.process
        else:
            self._listeners.pop(address, None)
        super().receive_view(view, asked, indirect=indirect)

    def listened(self) -> None:
        """Record that the members of an existing cluster have had time to dial this server."""
        self._is_listening = False
        self._decide()

    def _describe_progress(self) -> str:
        if self._is_listening and not (self._unanswered_members or self.rejections):
            return "listening for the members of an existing cluster, before this server bootstraps alone"
        if self._listeners:
            return f"waiting for {', '.join(sorted(self._listeners))} to bootstrap the cluster"
        met_ids = {view.info.id for view in self._planned_views()} | {self._own_info.id}
        missing = [server.address for server in self._plan.servers if server.id not in met_ids]
        awaited = [address for address in missing if address not in self.unresolved]
        parts = [describe_found_servers(len(met_ids), len(self._planned), awaited)]
        if unanswered := sorted(self._unanswered_members.difference(missing)):
            parts.append(
                f"waiting for a response from {', '.join(unanswered)}, which contacted this server from an existing "
                "cluster. To rejoin that cluster, make its servers reachable. To bootstrap a new cluster, stop them "
                "and restart this server"
            )
        elif searching := [view.info.address for view in self._planned_views() if view.stage == SEARCHING]:
            parts.append(f"waiting for {', '.join(searching)} to rule out an existing cluster")
        elif not missing and self._coordinator() != self._own_info.address:
            parts.append(
                f"waiting for {self._coordinator()} to generate the cluster ID. If this persists, check its logs"
            )
        return "; ".join(parts)

    def _ineligible_reason(self, view: DiscoveryView, asked: str) -> str:
        first = [(server.id, server.address) for server in view.initial_servers]
        # Only a bootstrap needs equal plans. A running cluster may have grown, or been recovered with other members.
        if view.stage not in (LEADERLESS, LED) and first and sorted(first) != sorted(self._planned):
            addresses = ", ".join(address for _, address in first)
            return f"{view.info.name} has different initial servers: {addresses}"
        return super()._ineligible_reason(view, asked)

    @property
    def _ignores_other_clusters(self) -> bool:
        return True

    def _bootstrap(self) -> Decision | None:
        views = self._planned_views()
        have_all_met = len({view.info.id for view in views}) == len(self._planned) - 1
        if self._is_listening or self._listeners or not have_all_met or self._coordinator() != self._own_info.address:
            return None
        if not views and self.rejections:
            return None  # the server that rejected the query may belong to this server's cluster
        return self._new_cluster(self._plan, views)

    def _coordinator(self) -> str:
        return min([self._own_info.address, *(view.info.address for view in self._planned_views() if view.first)])

    def _planned_views(self) -> list[DiscoveryView]:
        return [view for view in self._views.values() if self._plan.is_voter(view.info.id)]
