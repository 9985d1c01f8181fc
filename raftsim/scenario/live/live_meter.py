"""Collect the evidence of live leaders. raftsim's servers record it themselves, but a product's must be polled."""

import time
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from raftsim.agent.process import RUNNING
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.network.leadership_log import read_leadership_log
from raftsim.raft.roles import LEADER
from raftsim.scenario.model.meter import Meter
from raftsim.server.status_types import ServerStatus
from raftsim.trace.timeline.leader_watch import RESOLUTION_S, Window, WorkingPeriod
from raftsim.trace.timeline.measurement import Leadership


class LiveMeter(Meter):
    """Times are relative to `started`, which is a value of `time.monotonic`."""

    def __init__(self, cluster: LocalCluster, table: FaultTable[Any], heartbeat_s: float) -> None:
        self.started = time.monotonic()
        self.polled = PolledLeaders()
        self._cluster = cluster
        self._heartbeat_s = heartbeat_s
        super().__init__(self.now, table, self.polled.leadership if cluster.plan.spec.program else self._recorded)

    def now(self) -> float:
        return time.monotonic() - self.started

    def _recorded(self, now: float) -> Leadership | None:
        periods: list[WorkingPeriod] = []
        elected_s: list[float] = []
        for name, node in self._cluster.nodes.items():
            running_at = self.started + now if node.state() == RUNNING else None
            try:
                own_periods, own_elections = read_leadership_log(node.leadership_path, name, running_at)
            except OSError:
                return None  # The server was started without the log, and may have been a leader.
            periods += map(self._shifted, own_periods)
            elected_s += own_elections
        # The election that preceded the start counts, as it does in a simulation.
        elections = sum(time_s >= self.started for time_s in elected_s) + any(each < self.started for each in elected_s)
        return Leadership(periods, elections, max(RESOLUTION_S, self._heartbeat_s))

    def _shifted(self, period: WorkingPeriod) -> WorkingPeriod:
        start, end = (
            Window(each.earliest_s - self.started, each.latest_s - self.started) for each in (period.start, period.end)
        )
        return replace(period, start=start, end=end, proven_s=period.proven_s - self.started)


class PolledLeaders:
    """Finds the working periods in a series of polls. Anything can happen between two polls, which limits precision."""

    def __init__(self) -> None:
        self._ended: list[WorkingPeriod] = []
        self._open: dict[tuple[str, int], Window] = {}  # each period's start, by leader and term
        self._elected: set[tuple[str, int]] = set()
        self._last_poll: Window | None = None
        self._longest_gap_s = RESOLUTION_S

    def note(self, poll: Window, statuses: Mapping[str, ServerStatus | None]) -> None:
        """Record the statuses that were read during `poll`."""
        since_last = Window((self._last_poll or poll).earliest_s, poll.latest_s)
        self._last_poll = poll
        self._longest_gap_s = max(self._longest_gap_s, since_last.latest_s - since_last.earliest_s)
        leaders = {(name, each["term"]): each for name, each in statuses.items() if each and each["role"] == LEADER}
        self._elected.update(leaders)
        working = [key for key, status in leaders.items() if _has_quorum(status)]
        for key in [key for key in self._open if key not in working]:
            self._ended.append(WorkingPeriod(key[0], self._open.pop(key), since_last))
        for key in working:
            self._open.setdefault(key, since_last)

    def leadership(self, now: float) -> Leadership | None:
        if self._last_poll is None:
            return None
        current = [
            WorkingPeriod(name, start, Window(now, now), is_open=True) for (name, _), start in self._open.items()
        ]
        resolution_s = max(self._longest_gap_s, now - self._last_poll.earliest_s)
        return Leadership((*self._ended, *current), len(self._elected), resolution_s)


def _has_quorum(leader: ServerStatus) -> bool:
    """Return whether a majority of the voters follow this leader."""
    voters = {server["id"] for server in leader["configuration"]["servers"] if server["voter"]}
    return 2 * len(voters & {leader["id"], *(follower["id"] for follower in leader["followers"])}) > len(voters)
