"""Discovery for a server that already knows its cluster's initial servers, but not the cluster ID."""

from __future__ import annotations

from dataclasses import replace
from math import inf

from raftsim.raft.config import Config
from raftsim.server.cluster_id import legacy_cluster_id, new_cluster_id
from raftsim.server.discovery import Decision, Discovery, DiscoveryView, describe_found_servers
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer


class PlannedDiscovery(Discovery):
    """Agrees on a cluster ID with the other servers in `plan`, the initial configuration.

    If any of them already has a cluster ID, this server adopts it. Otherwise, all of them must respond before the
    coordinator generates the ID. The coordinator is the server with the lowest address among those that have the plan.
    Servers that only have `retry_join` adopt the ID along with the plan.
    """

    def __init__(
        self, own_info: PeerInfo, plan: Config, regional: tuple[RegionServer, ...] = (), process: str = ""
    ) -> None:
        other_addresses = [server.address for server in plan.servers if server.id != own_info.id]
        super().__init__(own_info, len(plan.servers), other_addresses, regional, process)
        self._plan = plan
        self._planned = tuple((server.id, server.address) for server in plan.servers)
        self._has_contact = False

    @property
    def view(self) -> DiscoveryView:
        # Never report `complete`, so that a server without the plan can't bootstrap a cluster that includes this one.
        return replace(self._undecided_view(), complete=False, first=self._planned)

    @property
    def others(self) -> list[str]:
        """The addresses to query in every round. This includes missing servers, because all of them are required."""
        return sorted((self._views.keys() | self._listed) - {self._own_info.address})

    @property
    def grace_s(self) -> float:
        """The grace period, which is unlimited once any other server has made contact.

        The remaining initial servers may start much later.
        """
        return inf if self._has_contact or self._unanswered_members else 0.0

    @property
    def waits_for_join(self) -> bool:
        """Always false, because the plan lists every server to contact."""
        return False

    def receive_view(self, view: DiscoveryView, asked: str = "") -> None:
        self._has_contact = True
        super().receive_view(view, asked)

    def _describe_progress(self) -> str:
        met_ids = {view.info.id for view in self._planned_views()} | {self._own_info.id}
        missing = [server.address for server in self._plan.servers if server.id not in met_ids]
        awaited = [address for address in missing if address not in self.unresolved]
        rejections = [f"{address}: {self.rejections[address]}" for address in missing if address in self.rejections]
        parts = [describe_found_servers(len(met_ids), len(self._planned), awaited), *rejections]
        if unanswered := sorted(self._unanswered_members.difference(missing)):
            parts.append(
                f"waiting for a response from {', '.join(unanswered)}, which contacted this server from an existing "
                "cluster. To rejoin that cluster, make its servers reachable. To bootstrap a new cluster, stop them "
                "and restart this server"
            )
        elif not missing and self._coordinator() != self._own_info.address:
            parts.append(
                f"waiting for {self._coordinator()} to generate the cluster ID. If this persists, check its logs"
            )
        return "; ".join(parts)

    def _ineligible_reason(self, view: DiscoveryView, asked: str) -> str:
        if view.first and sorted(view.first) != sorted(self._planned):
            addresses = ", ".join(address for _, address in view.first)
            return f"{view.info.name} has different initial servers: {addresses}"
        if reason := super()._ineligible_reason(view, asked):
            return reason
        # Without `has_term`, a compacted log looks like the empty log of a server that joins during the bootstrap.
        if view.cluster_id and not view.has_term and not self._confirms_plan(view):
            return (
                f"{view.info.name} runs a release before 0.3.0 and doesn't report the initial servers of cluster "
                f"{view.cluster_id!r}. If that cluster is running, upgrade that server"
            )
        return ""

    def _confirms_plan(self, view: DiscoveryView) -> bool:
        """Return whether the other server's cluster is known to have started from this plan."""
        return sorted(view.first) == sorted(self._planned) or view.cluster_id == legacy_cluster_id(self._plan.servers)

    def _adopt(self, view: DiscoveryView) -> Decision:
        # If the plan isn't confirmed, the cluster has a term (see `_ineligible_reason`). Its bootstrap is therefore
        # complete and doesn't depend on this server.
        first = self._plan if self._confirms_plan(view) else None
        return Decision(view.cluster_id, first, view.shows_running_cluster)

    def _try_bootstrap(self) -> None:
        views = self._planned_views()
        if len({view.info.id for view in views}) < len(self._planned) - 1 or self._unanswered_members:
            return
        if self._coordinator() == self._own_info.address:
            self.decision = Decision(new_cluster_id(self._plan.servers, self._process), self._plan)

    def _coordinator(self) -> str:
        return min([self._own_info.address, *(view.info.address for view in self._planned_views() if view.first)])

    def _planned_views(self) -> list[DiscoveryView]:
        return [view for view in self._views.values() if self._plan.is_voter(view.info.id)]
