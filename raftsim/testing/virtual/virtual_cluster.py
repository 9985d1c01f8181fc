"""The simulated cluster as a test sees it: addresses, faults, and waits."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from typing import Any, Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.errors import ClusterError
from raftsim.raft.quorum import vote_result
from raftsim.raft.roles import FOLLOWER
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World
from raftsim.testing.cluster import disk_fault
from raftsim.testing.virtual.schedule import Schedule
from raftsim.testing.virtual.server_ports import HTTP_PORT
from raftsim.testing.virtual.sockets import CLIENT

LEADER_S: Final = 20.0
_POLL_S: Final = 0.01


class VirtualCluster:
    """Simulated servers, with the names of `RaftsimCluster`. Its times are virtual, and its waits are awaited.

    The name of a server is `n1`, `n2`, …; `leader` stands for the present leader, `follower` for the first running
    follower, and `client` for the machine of the program. Methods that change a server return its name. A method that
    fails raises ClusterError with one sentence. There is no `environment`: no other process reaches these servers.
    """

    def __init__(self, world: World, schedule: Schedule) -> None:
        self._world = world
        self._schedule = schedule

    @property
    def names(self) -> list[str]:
        """All servers, whether they run or not."""
        return list(self._world.names)

    @property
    def now(self) -> float:
        """Virtual seconds since the servers started: the time in the trace."""
        return self._world.now

    @property
    def leader(self) -> str:
        """The name of the leader. Raises ClusterError if there is none: `wait_for_leader` waits for one."""
        return self._select("leader")

    @property
    def address(self) -> str:
        """The URL of the leader's HTTP API, as NOMAD_ADDR wants it. Raises ClusterError if there is no leader."""
        return self.http_address("leader")

    def http_address(self, name: str) -> str:
        """The URL of this server's HTTP API."""
        return f"http://{self.rpc_address(name).partition(':')[0]}:{HTTP_PORT}"

    def rpc_address(self, name: str) -> str:
        """This server's address for its peers, as in the Raft configuration, and for `raftsim.client`."""
        return self._world.hosts[self._select(name)].info.address

    def raft_id(self, name: str) -> str:
        """Its ID in the Raft configuration."""
        return self._world.ids[self._select(name)]

    def status(self) -> list[NodeStatus]:
        """The state of every server: its role, term and indexes."""
        return [self._status(name) for name in self.names]

    def kill(self, name: str) -> str:
        """End the server at once. Its disk keeps every synced write."""
        name = self._select(name)
        if name in self._world.alive:
            self._world.crash(name)
        return name

    def restart(self, name: str) -> str:
        """Start the server again on its data. A running server is stopped first. Partitions last."""
        name = self._select(name)
        if name in self._world.alive:
            self._world.stop(name)
        self._world.restart(name)
        if halted := self._world.hosts[name].halted:
            raise ClusterError(f"{name} did not start: {halted}")
        return name

    def pause(self, name: str) -> str:
        """Freeze the server. Its connections stay open."""
        name = self._running(name)
        if not self._world.hosts[name].paused:
            self._world.pause(name)
        return name

    def resume(self, name: str) -> str:
        """Let a paused server go on."""
        name = self._running(name)
        if self._world.hosts[name].paused:
            self._world.resume(name)
        return name

    def wipe(self, name: str) -> str:
        """Kill the server and remove its log and snapshots. It stays down until it is restarted."""
        name = self._select(name)
        self._world.wipe(name)
        return name

    def disk(self, name: str, **fault: Any) -> str:
        """Break the server's disk: `stall=5.0` seconds (or `math.inf`), `slow=20` times, `fail="sync"` or `"write"`,
        `read_only=True`, `fill=1000` bytes until it is full; `mend=True` ends all of these.
        """
        name = self._select(name)
        (kind, value) = disk_fault(fault)
        act = getattr(self._world.disk(name), kind)
        if kind in ("read_only", "mend"):
            act()
        else:
            act(value)
        return name

    def clock(self, name: str, *, rate: float = 1.0, jump_s: float = 0.0) -> str:
        """Let the server's clock jump forward, and run `rate` times as fast as the true time from now on."""
        name = self._select(name)
        self._world.set_clock(name, rate=rate, jump_s=jump_s)
        return name

    def partition(self, *groups: Collection[str]) -> None:
        """Partition the network: only machines of the same group reach each other. All not named form one group.

        This replaces an earlier partition. The program reaches every server, unless `client` is in a group.
        """
        named = [[self._select(name, CLIENT) for name in group] for group in groups]
        self._world.heal()
        self._world.partition([[name for name in group if name != CLIENT] for group in named])
        for reached in (group for group in named if CLIENT in group):
            for server in self._world.names:
                if server not in reached:
                    self._world.cut(CLIENT, server)
                    self._world.cut(server, CLIENT)

    def isolate(self, name: str) -> str:
        """Cut one machine off from all others. Returns its name."""
        name = self._select(name, CLIENT)
        self.partition([name])
        return name

    def heal(self) -> None:
        """End the partition."""
        self._world.heal()

    def link(
        self, a: str, b: str, *, delay_s: float | tuple[float, float] = (0.0005, 0.002), loss: float = 0.0
    ) -> None:
        """Change the link between two machines, both ways: its delay, or the shortest and the longest one, and the
        probability that a packet is lost. Lost data of a connection is sent again after 0.2 s, as Linux does.
        """
        shortest, longest = delay_s if isinstance(delay_s, tuple) else (delay_s, delay_s)
        ends = [self._select(name, CLIENT) for name in (a, b)]
        for src, dst in (ends, reversed(ends)):
            self._world.link(src, dst, NetworkModel(delay=Uniform(shortest, longest), loss=loss))

    def after(self, seconds: float, action: Callable[..., object], *args: Any) -> None:
        """Call `action(*args)` after so many seconds of virtual time. If it fails, the whole run fails."""

        def act() -> None:
            try:
                action(*args)
            except Exception as error:  # noqa: BLE001 - raised by `simulate`
                self._schedule.error = error

        self._schedule.program.call_later(seconds, act)

    async def wait_for_leader(self, other_than: str = "", timeout_s: float = LEADER_S) -> str:
        """The name of the leader, once there is one that is not `other_than`. A majority must be able to follow it."""
        what = "there is no leader" + (f" other than {other_than}" if other_than else "")

        def elected() -> bool:
            leader = self._world.leader()
            return leader is not None and leader != other_than and self._has_quorum(leader)

        await self.wait_until(elected, timeout_s, what)
        return self.leader

    async def wait_until(self, condition: Callable[[], bool], timeout_s: float = LEADER_S, what: str = "") -> None:
        """Wait until `condition` holds. Raises ClusterError after `timeout_s`; `what` begins its text."""
        deadline = self._world.now + timeout_s
        while not condition():
            if self._world.now > deadline:
                raise ClusterError(f"{what or 'the condition does not hold'} after {timeout_s:g} s")
            await asyncio.sleep(_POLL_S)

    def _has_quorum(self, leader: str) -> bool:
        """Whether a majority can follow this leader now. One that is paused or cut off does not know that it cannot."""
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
        """The name of a server, which may be given as `leader` or `follower`, or one of `others`."""
        if name in (*self._world.names, *others):
            return name
        if name == "leader":
            chosen = self._world.leader()
        elif name == "follower":
            chosen = next((status.name for status in self.status() if status.role == FOLLOWER), None)
        else:
            raise ClusterError(
                f"no node {name!r} (there are {', '.join([*self.names, 'leader', 'follower', *others])})"
            )
        if chosen is None:
            raise ClusterError(f"there is no {name} now")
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
