"""The simulated cluster that tests use, with methods to get addresses, inject faults, and wait."""

import asyncio
import inspect
from collections.abc import Callable, Mapping
from functools import partial
from itertools import permutations
from random import Random
from typing import Any, Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.links import ChangeLinks
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.membership import selectable, with_membership
from raftsim.raft.quorum import vote_result
from raftsim.raft.roles import FOLLOWER
from raftsim.replicated.calls import Call, RemoteMethod
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.model.call_outcome import CallOutcome
from raftsim.scenario.model.membership import Configuration, PeerChange
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.server.faults.delays import Uniform
from raftsim.server.requests import Outcome
from raftsim.sim.world import World
from raftsim.testing.controller import Controller
from raftsim.testing.deletions import DeletionSource
from raftsim.testing.fault_methods import FaultMethods, noted
from raftsim.testing.virtual.server_ports import HTTP_PORT
from raftsim.testing.virtual.virtual_target import SCENARIO, VirtualTarget
from raftsim.trace.timeline.figures import Figures
from raftsim.virtual.isolation import note_leak
from raftsim.virtual.repairs import repaired_faults
from raftsim.virtual.schedule import Schedule
from raftsim.virtual.sockets import CLIENT

LEADER_S: Final = 20.0
_POLL_S: Final = 0.01


class VirtualCluster(FaultMethods):
    """A cluster of simulated servers, with the same interface as `RaftsimCluster`.

    All times are virtual, and the methods that wait are coroutines. There's no `environment` method, because other
    processes can't reach these servers.

    Server names, durations, and errors are the same as in `RaftsimCluster`. You can also pass `client` for the host
    that the program runs on.
    """

    _other_hosts = (CLIENT,)
    _may_kill_twice = True

    def __init__(self, world: World, schedule: Schedule, deletions: DeletionSource) -> None:
        super().__init__(SCENARIO.cluster.settings.election_timeout_min_s, Random(f"{world.seed}/fixture faults"))
        self._world = world
        self._schedule = schedule
        self._target = VirtualTarget(world)
        self._controller = Controller(self._target, SCENARIO, deletions)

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

    @noted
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
            row for row in self._table.rows if isinstance(row.fault, ChangeLinks) and row.fault.targets == links
        ]
        self._table.inject(ChangeLinks(links, {"delay": Uniform(shortest, longest), "loss": loss}))
        self._table.forget(replaced)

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

    def figures(self) -> Figures:
        """Return the outages since the test started, and the longest stall of the fixture's own writes."""
        return self._target.meter.figures()

    async def call[**P, R](self, method: RemoteMethod[P, R], /, *args: P.args, **kwargs: P.kwargs) -> CallOutcome[R]:
        """Call a command or query of a `Replicated` class, as in `call(Bank.balance, "alice")`."""
        return await self.send(Call(method, *args, **kwargs))

    async def send[R](self, call: Call[R], within: Duration = LEADER_S) -> CallOutcome[R]:
        """Like `call`, but with a timeout."""
        return await self._controller.send(call, self._seconds(within))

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

    @property
    def _table(self) -> FaultTable[Any]:
        return self._world.faults

    def _inject(self, fault: AnyFault) -> None:
        super()._inject(fault)
        self._controller.note_fault(fault)

    def _start(self, name: str) -> None:
        super()._start(name)
        if halted := self._world.hosts[name].halted:
            raise ClusterError(f"{name} failed to start: {halted}")

    def _note_call(self, method: str, options: Mapping[str, object]) -> None:
        """Record the call, so that a test whose actions never inject their faults can be reported."""
        self._schedule.actions.note_call(method, repaired_faults(method, options))

    def _was_member(self, name: str, _index: int) -> bool:
        return name in self._world.initial_names or self._controller.was_removed(name)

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
