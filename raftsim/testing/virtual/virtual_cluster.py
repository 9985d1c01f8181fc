"""The simulated cluster that tests use, with methods to get addresses, inject faults, and wait."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Collection, Sequence
from functools import partial, wraps
from itertools import permutations
from typing import Any, Final, TypeVar, Unpack, cast

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import ChangeLinks, Cut, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Pause, Stop, Wipe
from raftsim.faults.partition_shapes import Link, links_around
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.membership import selectable, with_membership
from raftsim.raft.quorum import vote_result
from raftsim.raft.roles import FOLLOWER
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.model.membership import Configuration, PeerChange
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.server.faults.delays import Uniform
from raftsim.server.requests import Outcome
from raftsim.sim.world import World
from raftsim.testing.controller import Controller
from raftsim.testing.durations import to_seconds
from raftsim.testing.fixture_faults import DiskOptions, change_disk
from raftsim.testing.virtual.server_ports import HTTP_PORT
from raftsim.testing.virtual.virtual_target import SCENARIO, VirtualTarget
from raftsim.virtual.isolation import note_leak
from raftsim.virtual.repairs import repaired_faults
from raftsim.virtual.schedule import Schedule
from raftsim.virtual.sockets import CLIENT

_Method = TypeVar("_Method", bound=Callable[..., object])

LEADER_S: Final = 20.0
_POLL_S: Final = 0.01


def _recorded(method: _Method) -> _Method:
    """Record a method's calls, so that a test whose actions never inject their faults can be reported."""

    @wraps(method)
    def inject(cluster: VirtualCluster, /, *args: object, **options: object) -> object:
        cluster._schedule.actions.note_call(method.__name__, repaired_faults(method.__name__, options))
        return method(cluster, *args, **options)

    return cast("_Method", inject)


class _IsolateHost(Isolate):
    """Isolate a server or the program's host, which isn't one of the world's names."""

    def links(self, names: Sequence[str], /) -> Collection[Link]:
        return frozenset(links_around([self.server], {self.server, *names}))


class VirtualCluster:
    """A cluster of simulated servers, with the same interface as `RaftsimCluster`.

    All times are virtual, and the methods that wait are coroutines. There's no `environment` method, because other
    processes can't reach these servers.

    The servers are named `n1`, `n2`, and so on. You can also pass `leader` for the current leader, `follower` for the
    first running follower, or `client` for the host that the program runs on. Methods that change a server return its
    name. On failure, methods raise ClusterError with a one-sentence message.

    A duration is a number of seconds, a `timedelta`, or a string such as `"1m30s"`. `within` overrides `timeout_s`.
    """

    def __init__(self, world: World, schedule: Schedule) -> None:
        self._world = world
        self._faults = world.faults
        self._schedule = schedule
        self._initial_names = world.names
        self._target = VirtualTarget(world)
        self._controller = Controller(self._target, SCENARIO)

    @property
    def names(self) -> list[str]:
        """The names of all servers, including those that are down."""
        return list(self._world.names)

    @property
    def now(self) -> float:
        """The number of virtual seconds since the servers started. This matches the times in the trace."""
        return self._world.now

    @property
    def leader(self) -> str:
        """The leader's name. Raises ClusterError if there's no leader, so use `wait_for_leader` to wait for one."""
        return self._select("leader")

    @property
    def address(self) -> str:
        """The URL of the leader's HTTP API, suitable for NOMAD_ADDR. Raises ClusterError if there's no leader."""
        return self.http_address("leader")

    def http_address(self, name: str) -> str:
        """Return the URL of a server's HTTP API."""
        return f"http://{self.rpc_address(name).partition(':')[0]}:{HTTP_PORT}"

    def rpc_address(self, name: str) -> str:
        """Return a server's address in the Raft configuration, which peers and `raftsim.client` connect to."""
        return self._world.hosts[self._select(name)].info.address

    def raft_id(self, name: str) -> str:
        """Return a server's ID in the Raft configuration."""
        return self._world.ids[self._select(name)]

    def status(self) -> list[NodeStatus]:
        """Return each server's role, term, indexes, and membership."""
        statuses = [self._status(name) for name in self.names]
        return with_membership(statuses, self._world.ids, self._was_member)

    @_recorded
    def kill(self, name: str) -> str:
        """Kill a server. Every write that it has synced to disk survives."""
        name = self._select(name)
        self._faults.try_inject(Crash(name))
        return name

    @_recorded
    def restart(self, name: str) -> str:
        """Restart a server with its existing data, stopping it first if it's running. Partitions stay in place."""
        name = self._select(name)
        self._faults.try_inject(Stop(name))
        self._faults.repair(Outage, name)
        if halted := self._world.hosts[name].halted:
            raise ClusterError(f"{name} failed to start: {halted}")
        return name

    @_recorded
    def pause(self, name: str) -> str:
        """Pause a server. Its connections stay open."""
        name = self._running(name)
        self._faults.try_inject(Pause(name))
        return name

    @_recorded
    def resume(self, name: str) -> str:
        """Resume a paused server."""
        name = self._running(name)
        self._faults.repair(Pause, name)
        return name

    @_recorded
    def wipe(self, name: str) -> str:
        """Kill a server and delete its log and snapshots. It stays down until you restart it."""
        name = self._select(name)
        self._faults.inject(Wipe(name))
        self._controller.note_wipe(name)
        return name

    @_recorded
    def disk(self, name: str, **fault: Unpack[DiskOptions]) -> str:
        """Inject a disk fault (`stall`, `slow`, `fail`, `read_only`, `fill`, or `rot`), or `repair` the disk.

        Pass exactly one keyword argument:

        - `stall=5.0` stalls the disk for that many seconds, or indefinitely with `math.inf`.
        - `slow=20` makes it that many times slower.
        - `fail="sync"` or `fail="write"` makes that operation fail.
        - `read_only=True` makes it read-only.
        - `fill=1000` leaves that many bytes of free space.
        - `rot=100` flips a bit at that offset in the oldest log file.
        - `repair=True`, or its alias `mend=True`, clears the disk's faults, but doesn't restore a flipped bit.
        """
        name = self._select(name)
        change_disk(self._faults, name, fault, self._seconds)
        return name

    @_recorded
    def clock(self, name: str, *, rate: float = 1.0, jump_s: Duration = 0.0) -> str:
        """Move a server's clock forward by `jump_s`, then run it at `rate` times normal speed."""
        name = self._select(name)
        self._faults.inject_untracked(SkewClock(name, rate, self._seconds(jump_s)))
        return name

    @_recorded
    def partition(self, *groups: Collection[str]) -> None:
        """Partition the network so that hosts can only reach others in the same group.

        Any servers that you don't list form one additional group. This replaces any existing partition. The program can
        still reach every server, unless you put `client` in a group.
        """
        listed = [[self._select(name, CLIENT) for name in group] for group in groups]
        group_of = {name: number for number, group in enumerate(listed) for name in group}
        links = {(src, dst) for src, dst in permutations(self.names, 2) if group_of.get(src) != group_of.get(dst)}
        for client_group in (group for group in listed if CLIENT in group):
            links |= links_around([CLIENT], {CLIENT, *set(self.names).difference(client_group)})
        self._faults.repair(Cut)
        self._faults.inject(CutLinks(frozenset(links)))

    @_recorded
    def isolate(self, name: str) -> str:
        """Isolate a host from all the others, and return its name. Earlier partitions stay in place."""
        name = self._select(name, CLIENT)
        self._faults.inject(_IsolateHost(name))
        return name

    @_recorded
    def heal(self) -> None:
        """Heal the partition."""
        self._faults.repair(Cut)

    @_recorded
    def link(
        self, a: str, b: str, *, delay_s: Duration | tuple[Duration, Duration] = (0.0005, 0.002), loss: float = 0.0
    ) -> None:
        """Set the delay and packet loss between two hosts, in both directions.

        `delay_s` is either a fixed delay or a (minimum, maximum) pair. `loss` is the probability that a packet is lost.
        As on Linux, a connection retransmits lost data after 0.2 s.
        """
        shortest, longest = map(self._seconds, delay_s if isinstance(delay_s, tuple) else (delay_s, delay_s))
        ends = [self._select(name, CLIENT) for name in (a, b)]
        links = frozenset(permutations(ends, 2))
        replaced = [
            row for row in self._faults.rows if isinstance(row.fault, ChangeLinks) and row.fault.targets == links
        ]
        self._faults.inject(ChangeLinks(links, {"delay": Uniform(shortest, longest), "loss": loss}))
        self._faults.forget(replaced)

    def after(self, seconds: Duration, action: Callable[..., object], *args: Any) -> None:
        """Call `action(*args)` after `seconds` of virtual time, even if the program is in a blocking call.

        An async action runs as a task. The whole run fails if the action raises an exception or can't run on time.
        """
        function, options = (action.func, action.keywords) if isinstance(action, partial) else (action, {})
        is_own_method = getattr(function, "__self__", None) is self
        repaired = repaired_faults(function.__name__, options) if is_own_method else ()
        self._schedule.actions.add(self._seconds(seconds), action, args, repaired)

    async def add_peer(self, *, within: Duration = LEADER_S) -> PeerChange:
        """Start a new server and request that it's added as a non-voter. The result has the server's name."""
        self._schedule.actions.note_call("add_peer", ())
        return await self._controller.add_peer(self._seconds(within))

    async def promote_peer(self, server: str, *, within: Duration = LEADER_S) -> PeerChange:
        """Wait for a non-voter to catch up, and request that it becomes a voter."""
        self._schedule.actions.note_call("promote_peer", ())
        return await self._controller.change_peer("promote", server, self._seconds(within))

    async def remove_peer(self, server: str, *, within: Duration = LEADER_S) -> PeerChange:
        """Request that a server is removed, without stopping it."""
        self._schedule.actions.note_call("remove_peer", ())
        return await self._controller.change_peer("remove", server, self._seconds(within))

    def configuration(self) -> Configuration:
        """Return the newest committed configuration that any server has reported."""
        return self._controller.configuration()

    def commit_index(self) -> int:
        """Return the highest commit index of the servers that respond."""
        return self._controller.commit_index()

    async def write(self, path: str, value: str, within: Duration = LEADER_S) -> Outcome:
        """Write a Nomad variable whose only item is `value`. The outcome's `kind` is "ok", "refused", or "unknown"."""
        return await self._controller.write(path, value, self._seconds(within))

    async def value(self, path: str, within: Duration = LEADER_S) -> str | None:
        """Return the value stored by `write`, or None if there isn't one. Raises TimeoutError if the read fails."""
        return await self._controller.value(path, self._seconds(within))

    async def verify(self, *, within: Duration = LEADER_S) -> None:
        """Check that no acknowledged `write` was lost, and that the calls to `write` and `value` are linearizable.

        Other clients may overwrite these variables with new values. If one deletes a variable or brings back an earlier
        value, the check fails. `within` limits the time to read back each variable.
        """
        await self._controller.verify(self._seconds(within))

    async def wait_for_leader(
        self, other_than: str = "", timeout_s: Duration = LEADER_S, *, within: Duration | None = None
    ) -> str:
        """Wait for a leader that isn't `other_than` and can reach a majority, and return its name."""
        timeout_message = "there is no leader" + (f" other than {other_than}" if other_than else "")

        def elected() -> bool:
            leader = self._world.leader()
            return leader is not None and leader != other_than and self._has_quorum(leader)

        await self.wait_until(elected, timeout_s, timeout_message, within=within)
        return self.leader

    async def wait_until(
        self,
        condition: Callable[[], object],
        timeout_s: Duration = LEADER_S,
        what: str = "",
        *,
        within: Duration | None = None,
    ) -> None:
        """Wait until `condition`, which may be an async function, returns true.

        Raises ClusterError after `timeout_s`, with a message that starts with `what`.
        """
        timeout_s = self._seconds(timeout_s if within is None else within)
        deadline = self._world.now + timeout_s
        while not await _is_met(condition, max(deadline - self._world.now, _POLL_S)):
            if self._world.now > deadline:
                raise ClusterError(f"{what or 'the condition is still false'} after {timeout_s:g} s")
            await asyncio.sleep(_POLL_S)

    def _finish(self) -> None:
        """Check the test's requests, if it made any. This takes time, so the program's tasks must have ended."""
        self._target.has_program = False
        run_until_complete(self._controller.finish())

    def _seconds(self, duration: Duration) -> float:
        return to_seconds(duration, SCENARIO.cluster.settings.election_timeout_min_s)

    def _was_member(self, name: str, _index: int) -> bool:
        return name in self._initial_names or self._controller.was_removed(name)

    def _has_quorum(self, leader: str) -> bool:
        """Return whether a majority can currently follow this leader.

        A leader that's paused or isolated doesn't know that it has lost quorum.
        """
        host = self._world.hosts[leader]
        if host.node is None or host.paused:
            return False
        raft = host.node.raft
        silences = self._world.network.silences
        can_follow = {
            peer.id: peer.node is not None
            and not peer.paused
            and peer.node.raft.term <= raft.term
            and not (silences((host.id, peer.id)) or silences((peer.id, host.id)))
            for peer in self._world.hosts.values()
        }
        return vote_result(raft.config.voters, raft.config.outgoing, can_follow) == "won"

    def _select(self, name: str, *others: str) -> str:
        """Resolve `leader` or `follower` to a server's name. Server names and `others` are returned unchanged."""
        if name in (*self._world.names, *others):
            return name
        if name == "leader":
            chosen = self._world.leader()
            if chosen is not None and self._world.hosts[chosen].paused and self._controller.was_removed(chosen):
                chosen = None  # It can't step down until it resumes.
        elif name == "follower":
            chosen = next((status.name for status in selectable(self.status()) if status.role == FOLLOWER), None)
        else:
            raise ClusterError(
                f"unknown server {name!r} (choose from {', '.join([*self.names, 'leader', 'follower', *others])})"
            )
        if chosen is None:
            raise ClusterError(f"the cluster currently has no {name}")
        return chosen

    def _running(self, name: str) -> str:
        name = self._select(name)
        if name not in self._world.alive:
            raise ClusterError(f"{name} is not running")
        return name

    def _status(self, name: str) -> NodeStatus:
        host = self._world.hosts[name]
        if host.node is None:
            process = DEAD
        elif host.paused:
            process = PAUSED
        else:
            process = RUNNING
        addresses = self.http_address(name).removeprefix("http://"), self.rpc_address(name)
        status = self._world.status(name) if process == RUNNING else None
        return NodeStatus(name, None, process, *addresses, status)


async def _is_met(condition: Callable[[], object], timeout_s: float) -> bool:
    """Evaluate a condition. An async one counts as false if it takes longer than `timeout_s`."""
    result = condition()
    if not inspect.iscoroutine(result):
        if inspect.isawaitable(result):  # The test may only be waiting for a task to exist, so awaiting it could hang.
            note_leak(
                "a wait_until() condition returned a future or another awaitable, which is treated as true without "
                "being awaited. Await it in an `async def` condition, or return a bool."
            )
        return bool(result)
    timeout = asyncio.timeout(timeout_s)
    try:
        async with timeout:
            return bool(await result)
    except TimeoutError:
        if timeout.expired():
            return False
        raise
