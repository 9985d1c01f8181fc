"""Discovery for a server that already knows the initial servers of its cluster, but not the cluster ID."""

from __future__ import annotations

from dataclasses import replace

from raftsim.raft.config import Config
from raftsim.server.cluster_id import new_cluster_id
from raftsim.server.discovery import Assembly, Decision, RegionServer, View, have_met
from raftsim.server.ports import PeerInfo


class PlannedAssembly(Assembly):
    """Agrees on a cluster ID with the other servers in `plan`, the initial configuration.

    If one of them already has a cluster ID, this server adopts it. Otherwise all of them must respond, and then the
    coordinator generates the ID. The coordinator is the server with the lowest address among those that have the plan.
    Servers that only have `retry_join` adopt the ID along with the plan.
    """

    def __init__(
        self, mine: PeerInfo, plan: Config, regional: tuple[RegionServer, ...] = (), process: str = ""
    ) -> None:
        other_addresses = [server.address for server in plan.servers if server.id != mine.id]
        super().__init__(mine, len(plan.servers), other_addresses, regional, process)
        self._plan = plan
        self._planned = tuple((server.id, server.address) for server in plan.servers)

    @property
    def view(self) -> View:
        # Never `complete`, so that no server without the plan bootstraps a cluster that includes this one.
        return replace(self._undecided_view(), complete=False, first=self._planned)

    @property
    def others(self) -> list[str]:
        """The addresses to query in every round. This includes missing servers, because all of them are required."""
        return sorted((self._views.keys() | self._listed) - {self._mine.address})

    def _progress(self) -> str:
        met_ids = {view.info.id for view in self._planned_views()} | {self._mine.id}
        missing = [server.address for server in self._plan.servers if server.id not in met_ids]
        late = [address for address in missing if address not in self.unresolved]
        rejections = [f"{address}: {self.rejections[address]}" for address in missing if address in self.rejections]
        return "; ".join([have_met(len(met_ids), len(self._planned), late), *rejections])

    def _obstacle(self, view: View, asked: str) -> str:
        if view.first and sorted(view.first) != sorted(self._planned):
            addresses = ", ".join(address for _, address in view.first)
            return f"{view.info.name} has different initial servers: {addresses}"
        return super()._obstacle(view, asked)

    def _adopt(self, view: View) -> Decision:
        return Decision(view.cluster_id, self._plan, view.shows_running_cluster)

    def _agree(self) -> None:
        views = self._planned_views()
        if len({view.info.id for view in views}) < len(self._planned) - 1 or self._unanswered_members:
            return
        candidates = [view.info.address for view in views if view.first]
        if all(self._mine.address < address for address in candidates):
            self.decision = Decision(new_cluster_id(self._plan.servers, self._process), self._plan)

    def _planned_views(self) -> list[View]:
        return [view for view in self._views.values() if self._plan.is_voter(view.info.id)]
