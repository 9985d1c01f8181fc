"""The read-only view of a node: everything that the operator API may show of a server.

To show a new fact, add a method or property to `NodeView`. Endpoints read it as `facts.node`, in every world.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator
from math import inf
from typing import Any, Final, Protocol

from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.messages import Committed, ConfigChanged, RoleChanged
from raftsim.raft.progress import Progress
from raftsim.raft.raft import Raft
from raftsim.server.autopilot import Autopilot
from raftsim.server.compaction import Compaction
from raftsim.server.discovery import have_met, unresolved
from raftsim.server.known_servers import FailureDetector
from raftsim.server.ports import Clock, PeerInfo
from raftsim.server.raft_status import reasons, status
from raftsim.server.request_router import RequestRouter
from raftsim.server.status_types import (
    LatencySummary,
    MeasuredStatus,
    MemberStatus,
    MemoryStatus,
    ServerStatus,
    WhyStatus,
)
from raftsim.trace.events import APPLY, COMMIT, CONFIG, ROLE, START, SYNCED

# Recent latencies of disk syncs and peers, from which people choose election timeouts. No code decides by them.

SAMPLES: Final = 256  # the latest, of each


class _Trips:
    """Round trips to one follower, as long as this server leads and the follower keeps its disk."""

    __slots__ = ("of", "proven", "times_s")

    def __init__(self, of: Progress) -> None:
        self.of = of
        self.proven = -inf  # beginning of the last round that the follower answered
        self.times_s: deque[float] = deque(maxlen=SAMPLES)


class LatencySamples:
    """Collects the times of syncs and round trips and keeps the latest SAMPLES of each."""

    def __init__(self, raft: Raft) -> None:
        self._raft = raft
        self._syncs_s: deque[float] = deque(maxlen=SAMPLES)
        self._trips: dict[str, _Trips] = {}

    def syncing_ends(self, now: float) -> None:
        """Call when a write is durable, before the protocol is told."""
        self._syncs_s.append(self._raft.durable.stalled(now))

    def answered(self, follower: str, now: float) -> None:
        """Call after the protocol took in a reply of `follower`. Only the first reply to a round counts."""
        progress = self._raft.progress.get(follower)
        if progress is None:
            return
        trips = self._trips.get(follower)
        if trips is None or trips.of is not progress:
            trips = _Trips(progress)
            kept = {id: old for id, old in self._trips.items() if id in self._raft.progress}
            self._trips = {**kept, follower: trips}
        if progress.confirmed_contact > trips.proven:
            trips.proven = progress.confirmed_contact
            trips.times_s.append(now - progress.confirmed_contact)

    def view(self) -> MeasuredStatus:
        """Summarize the samples. Only a leader has round trips.

        A sync is timed from when the disk gets the write, so it may include the end of the previous sync. A round trip
        lasts from the start of a heartbeat round to the first reply, so it may include a sync on the follower.
        """
        trips = {id: self._trips[id].times_s if id in self._trips else () for id in self._raft.progress}
        return {
            "syncs": _summary(self._syncs_s),
            "round_trips": [{"id": id, **_summary(times_s)} for id, times_s in trips.items()],
        }


def _summary(times_s: Collection[float]) -> LatencySummary:
    ordered_s = sorted(times_s)
    return {
        "count": len(ordered_s),
        "min_ms": _quantile_ms(ordered_s, 0.0),
        "median_ms": _quantile_ms(ordered_s, 0.5),
        "p90_ms": _quantile_ms(ordered_s, 0.9),
        "p99_ms": _quantile_ms(ordered_s, 0.99),
        "max_ms": _quantile_ms(ordered_s, 1.0),
    }


def _quantile_ms(ordered_s: list[float], quantile: float) -> float | None:
    if not ordered_s:
        return None
    position = round(quantile * (len(ordered_s) - 1))
    return round(1000 * ordered_s[position], 3)


# The present state of a running server as a few events, so that an observer can begin with them at any time.

RECENT: Final = 100  # log entries in the START event, at most


def state_as_events(raft: Raft, durable_seq: int, applied_index: int) -> Iterator[tuple[str, object]]:
    """Kinds and subjects of events, as an observer gets them."""
    log = raft.log
    base = max(log.base_index, log.last_index - RECENT)
    yield START, Restored(raft.hard, log.slice(base, log.last_index), base, log.term_at(base) or 0, raft.snapshot)
    yield SYNCED, durable_seq
    index, config = raft.configs[-1]
    yield CONFIG, ConfigChanged(index, config)
    yield ROLE, RoleChanged(raft.role, raft.term, raft.leader)
    yield COMMIT, Committed(raft.commit, raft.role, raft.term)
    if applied_index > base:
        yield APPLY, (applied_index, log.slice(applied_index - 1, applied_index)[0])


class NodeParts(Protocol):
    """The attributes of `Node` that the view reads. `Node` imports this module, so it cannot be imported here."""

    info: PeerInfo
    raft: Raft
    clock: Clock
    router: RequestRouter
    failure_detector: FailureDetector
    compaction: Compaction
    autopilot: Autopilot
    latencies: LatencySamples
    applied_index: int
    durable_seq: int


class NodeView:
    """Every call reads the present state. The results are plain data, except where noted."""

    def __init__(self, node: NodeParts) -> None:
        self._node = node
        self.unresolved: dict[str, str] = {}  # set by the agent: names in `retry_join` without an address, and why

    @property
    def id(self) -> str:
        return self._node.info.id

    @property
    def term(self) -> int:
        return self._node.raft.term

    @property
    def commit_index(self) -> int:
        return self._node.raft.commit

    @property
    def leader_address(self) -> str:
        """The address for peers and clients of the leader, "" if none is known."""
        raft = self._node.raft
        return raft.config.address(raft.leader or "") or ""

    @property
    def lacks_leader(self) -> bool:
        """Whether this server hears no leader, although it is a member as far as it knows."""
        raft = self._node.raft
        return raft.leader is None and raft.config.address(raft.id) is not None

    def first_servers(self) -> tuple[tuple[str, str], ...]:
        """(id, address) of the servers that began this cluster; () once entry 1 is no longer in the log."""
        log = self._node.raft.log
        first = log.slice(0, 1) if log.base_index == 0 else []
        config = first[0].data if first else None
        if not isinstance(config, Config):
            return ()
        return tuple((server.id, server.address) for server in config.servers)

    def members(self) -> list[dict[str, Any]]:
        """The members of the cluster and their health, as this server sees them: see `FailureDetector.members`."""
        return self._node.failure_detector.members(self._node.clock.now())

    def state_as_events(self) -> Iterator[tuple[str, object]]:
        """The present state as the events that lead to it. Their subjects are objects of raft/."""
        return state_as_events(self._node.raft, self._node.durable_seq, self._node.applied_index)

    def status(self, *, measured: bool = True) -> ServerStatus:
        """Return the body of /v1/raftsim/status.

        `measured` includes the latencies, which take as long to compute as everything else together.
        """
        node = self._node
        now = node.clock.now()
        raft_status = status(node.raft, now)
        servers = raft_status["configuration"]["servers"]
        for server in servers:
            seen = node.router.seen.get(server["address"])
            server["name"] = seen.name if seen else None
            server["alive"] = node.failure_detector.is_alive(server["id"], now)
        raft_reasons = reasons(node.raft, now)
        why: WhyStatus = {
            **raft_reasons,
            "rejected": node.failure_detector.rejected(now),
            "waits_for": self._waits_for(raft_reasons["memory"], servers),
            "waits_for_join": False,  # the agent sets this while the server has no cluster
        }
        server_status: ServerStatus = {
            **raft_status,
            "why": why,
            "name": node.info.name,
            "address": node.info.address,
            "raft_protocol": node.info.raft_protocol,
            "peer_protocol": node.info.peer_protocol,
            "applied_index": node.applied_index,
            "pending_requests": len(node.router.jobs.open),
            "compaction": node.compaction.policy,
            "autopilot": node.autopilot.view(),
        }
        if measured:
            server_status["measured"] = node.latencies.view()
        return server_status

    def _waits_for(self, memory: MemoryStatus | None, servers: list[MemberStatus]) -> str | None:
        """The first servers that are missing before the cluster can have a leader, as a text."""
        if memory is None or not memory["not_met"] or memory["lost_since_met_by"]:
            return None
        missing = [server for server in servers if server["id"] in memory["not_met"] or not server["alive"]]
        names = [(server["name"] or "").rpartition(".")[0] or server["address"] for server in missing]
        late = [name for name in names if name not in self.unresolved]
        return "; ".join([have_met(len(servers) - len(missing), len(servers), late), *unresolved(self.unresolved)])
