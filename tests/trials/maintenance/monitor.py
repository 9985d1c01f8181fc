"""Write continuously during a plan, and measure the fault tolerance within and after each action."""

import itertools
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict

from tests.trials.cluster import Cluster, Json, Member, Server
from tests.trials.maintenance.state import State
from tests.trials.waiting import in_parallel, poll

EFFECT_SECONDS = 100  # Nomad and Consul can take a minute to notice a server, and autopilot then waits 10 s.
_OUTAGE_SECONDS = 45  # Much longer than several failed elections.
_REPLICATION_SECONDS = 8  # Generous, so that a busy machine doesn't look like a failed server.
_WRITE_INTERVAL_SECONDS = 0.4
_SAMPLE_INTERVAL_SECONDS = 2
_RETRY_INTERVAL_SECONDS = 0.7


class Outage(Exception):
    """The cluster stopped committing writes."""


class Monitor:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.acknowledged: list[str] = []
        self.timeline: list[Json] = []  # Each action's distinct states, in order.
        self.longest_pause_s = 0.0
        self._keys = (f"w{number}" for number in itertools.count())
        self._lock = threading.Lock()
        self._action = "before the plan"
        self._action_count = 0
        self._leader = cluster.servers[0]
        self._started = self._last_write = self._last_sample = time.monotonic()

    @property
    def lost_tolerance(self) -> bool:
        return any(entry["state"]["tolerance"] < 1 for entry in self.timeline)

    @contextmanager
    def running(self) -> Iterator[None]:
        """Write and take samples in the background. Anything recorded earlier is discarded."""
        self.timeline.clear()
        self.longest_pause_s = 0.0
        self._started = self._last_write = time.monotonic()
        finished = threading.Event()
        threads = [
            threading.Thread(target=loop, args=[finished], daemon=True)
            for loop in (self._write_continuously, self._sample_continuously)
        ]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            finished.set()
            for thread in threads:
                thread.join()

    def begin(self, action: str) -> None:
        """Attribute the following samples to `action`."""
        self._action = action
        self._action_count += 1

    def state(self) -> State:
        """Measure the current state, waiting for an election if necessary. Raises Outage."""
        state = poll(self._sample, _OUTAGE_SECONDS)
        if state is None:
            raise Outage
        return state

    def wait_until(self, condition: Callable[[State], bool], seconds: float = EFFECT_SECONDS) -> State:
        """Return the first state that meets the condition, or the last one after `seconds`. Raises Outage."""
        deadline = time.monotonic() + seconds
        while not condition(state := self.state()) and time.monotonic() < deadline:
            time.sleep(_RETRY_INTERVAL_SECONDS)
        return state

    def _write_continuously(self, finished: threading.Event) -> None:
        for turn in itertools.count():
            if finished.wait(_WRITE_INTERVAL_SECONDS):
                return
            if servers := self._running_servers():
                self._write(servers[turn % len(servers)])

    def _sample_continuously(self, finished: threading.Event) -> None:
        while not finished.wait(_SAMPLE_INTERVAL_SECONDS / 4):
            if time.monotonic() - self._last_sample > _SAMPLE_INTERVAL_SECONDS:
                self._sample()

    def _running_servers(self) -> list[Server]:
        return [server for server in self.cluster.servers if server.running]

    def _write(self, server: Server) -> str | None:
        """Write a new key through `server`, and return the key if the write was acknowledged."""
        with self._lock:
            key = next(self._keys)
        if not self.cluster.write(server, key):
            return None
        with self._lock:
            now = time.monotonic()
            self.acknowledged.append(key)
            self.longest_pause_s = max(self.longest_pause_s, now - self._last_write)
            self._last_write = now
        return key

    def _sample(self) -> State | None:
        """Measure and record the state. Return None if there's no leader, or if the cluster changed in between."""
        self._last_sample = time.monotonic()
        action, action_count = self._action, self._action_count
        leader = self._leader
        key = self._write(leader) if leader.running else None
        members = self.cluster.members(leader) if key else []
        if key is None or _leader_index(members) != leader.index:
            self._find_leader()
            return None

        results = in_parallel(lambda member: self._replicates(member, key, leader), members)
        replicating = [member for member, replicates in zip(members, results, strict=True) if replicates]
        voters = [member for member in members if member.voter]
        # A server that has just left the configuration must not be treated as a failed voter.
        is_consistent = replicating == members or (self._write(leader) and self.cluster.members(leader) == members)
        if not is_consistent or action_count != self._action_count:
            return None
        state = State(
            leader=leader.index,
            voters=_indexes(voters),
            non_voters=_indexes([member for member in members if not member.voter]),
            replicating=_indexes(replicating),
            tolerance=sum(member.voter for member in replicating) - (len(voters) // 2 + 1),
        )
        self._record(action, state)
        return state

    def _find_leader(self) -> None:
        servers = self._running_servers()
        for server, members in zip(servers, in_parallel(self.cluster.members, servers), strict=True):
            if _leader_index(members) == server.index and self._write(server):
                self._leader = server

    def _replicates(self, member: Member, key: str, leader: Server) -> bool:
        if member.server is None:
            return False
        server = self.cluster.servers[member.server]

        def has_write() -> bool:
            return self.cluster.has_replicated(server, key, leader) and self.cluster.read_id(server) == member.id

        deadline = time.monotonic() + _REPLICATION_SECONDS
        while server.running and time.monotonic() < deadline:
            if has_write():
                return True
            time.sleep(0.15)
        return False

    def _record(self, action: str, state: State) -> None:
        entry = {"action": action, "state": asdict(state)}
        with self._lock:
            is_repeated = self.timeline and entry.items() <= self.timeline[-1].items()
            if not is_repeated:
                self.timeline.append(entry | {"seconds": round(time.monotonic() - self._started, 1)})


def _leader_index(members: list[Member]) -> int | None:
    return next((member.server for member in members if member.leader), None)


def _indexes(members: list[Member]) -> list[int]:
    return sorted({member.server for member in members if member.server is not None})
