"""Injects a random schedule of faults, generated from a seed, with all checkers enabled."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Final

from raftsim.bughunt.swarm.change_faults import remove_peer
from raftsim.bughunt.swarm.client_requests import write
from raftsim.bughunt.swarm.coverage import CORRUPT_LOG, TORN, Coverage
from raftsim.bughunt.swarm.fault_menu import RefuseConnections, draw_server_fault, repair_drawn_faults
from raftsim.bughunt.swarm.fault_mix import FaultMix
from raftsim.bughunt.swarm.leader_faults import LeaderFaults
from raftsim.bughunt.swarm.losses import Losses
from raftsim.bughunt.swarm.slow_catch_up import allows_large_values
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import Cut, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Pause
from raftsim.faults.partition_shapes import links_around
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import ChangeMembership, TransferLeadership
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk import FORMS, RECORDS, Form
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World

MAX_SERVERS: Final = 7
SIZES: Final = (3, 4, 5)
# Size of a burst of requests to one server, which makes an isolated leader append entries that never commit.
BURST: Final = 25
COMMAND_LIMIT_BYTES: Final = 2_000  # the maximum command size; servers must reject anything larger
LOW_BANDWIDTH_SHARE: Final = 0.15  # the fraction of runs in which every link has a bandwidth limit
LOW_LIMIT_SHARE: Final = 0.2  # the fraction of runs in which leaders have a low limit on uncommitted bytes
CHANGING_SHARE: Final = 0.25  # the fraction of runs with leases, frequent membership changes, and frequent disk loss
DEATHS: Final = (0, 1, 1, 2)  # how many servers crash permanently in a run with membership changes
OPS: Final = (VOTER, VOTER, LEARNER, REMOVE)


@dataclass(frozen=True, slots=True)
class MinDurations:
    """The minimum time that a server stays up or down.

    `windows` is the probability that a crash lasts between half and twice the minimum election timeout. The server then
    returns just before or just as a new leader is elected.
    """

    up_s: float = 0.0
    down_s: float = 0.0
    windows: float = 0.0


class FaultScheduler:
    """A simulation with random faults.

    `sizes` lists the possible numbers of initial servers. With `keep_copies`, lost disks and dead servers always leave
    a quorum intact (see losses.py). `machine` creates a custom state machine, whose responses are compared with a
    reference copy. `seen` counts rare events.
    """

    def __init__(
        self,
        seed: int,
        *,
        sizes: Sequence[int] = SIZES,
        min_durations: MinDurations | None = None,
        keep_copies: bool = True,
        observers: Iterable[Observer] = (),
        machine: Callable[[], Machine] | None = None,
    ) -> None:
        self.rng = Random(f"{seed}/chaos")
        self._clocks = Random(f"{seed}/clocks")
        self.drift = self._clocks.choice([0, 0, 0.01, 0.2, 1])  # 0 disables leases
        self.changing = Random(f"{seed}/disks").random() < CHANGING_SHARE
        if self.changing:
            self.drift = self.drift or 0.01
        self._disk_rng = Random(f"{seed}/disk faults")
        self.disk_faults = self._disk_rng.choice([0, 0.1, 0.3])
        self.form: Form = self._disk_rng.choice(FORMS)
        fault_mix = FaultMix.draw(self.rng)
        if self.changing:
            fault_mix = replace(fault_mix, change=0.2, wipe=0.05)
        if self.drift:
            fault_mix = fault_mix.with_leases(self.drift)
        if Random(f"{seed}/limits").random() < LOW_LIMIT_SHARE:
            fault_mix = fault_mix.with_low_uncommitted_limit()
        bandwidth_rng = Random(f"{seed}/bandwidth")
        if bandwidth_rng.random() < LOW_BANDWIDTH_SHARE:
            fault_mix = fault_mix.with_bandwidth(bandwidth_rng.choice([500, 2_000]))
        self._sizes = Random(f"{seed}/sizes")
        has_large_values = machine is not None or allows_large_values(fault_mix)
        max_command_bytes = NodeSettings().max_command_bytes if has_large_values else COMMAND_LIMIT_BYTES
        fault_mix = fault_mix.with_sizes(
            apply_batch_entries=self._sizes.choice([1, 1000]), max_command_bytes=max_command_bytes
        )
        self.fault_mix = fault_mix
        self.min_durations = min_durations or MinDurations()
        self._windows = Random(f"{seed}/windows")
        self._until: dict[str, float] = {}  # server -> the earliest time at which it may crash or restart again
        self._is_injecting = False
        self._coverage = Coverage()
        self.seen = self._coverage.seen
        size = self.rng.choice(sizes)
        self.raft_protocol = self.rng.choice([2, 3])
        self.founded = self.rng.random() < 0.7 or not fault_mix.settings.pre_vote
        self.world = World(
            size,
            seed=seed,
            raft_protocol=self.raft_protocol,
            network=fault_mix.network,
            disk=replace(fault_mix.disk, form=self.form),
            settings=fault_mix.settings,
            node_settings=fault_mix.node_settings,
            founded=self.founded,
            observers=[self._coverage.observe, *observers],
            machine=machine or standard_machine,
            compared=machine is not None,
        )
        timeout_s = fault_mix.settings.election_timeout_max_s
        self._leader_faults = LeaderFaults(self.world, timeout_s, self._aim_change, self._crash, seed)
        self._loss_rng = Random(f"{seed}/losses")
        self.losses = Losses(self.world, self._loss_rng, timeout_s, keep_quorum=keep_copies, founded=self.founded)

    def inject_faults(self, for_s: float) -> None:
        """Inject faults and send requests until virtual time reaches `for_s` seconds. Raises InvariantViolated."""
        self._is_injecting = True
        deaths = self._loss_rng.choice(DEATHS) if self.fault_mix.change else 0
        death_times = sorted(self._loss_rng.uniform(0, 0.6 * for_s) for _ in range(deaths))
        while self.world.now < for_s:
            self.world.run(self.rng.choice([0.001, 0.01, 0.1, 0.4]))
            if death_times and self.world.now >= death_times[0] and self._kill_permanently():
                del death_times[0]
            self._break_or_repair()
            if self._disk_rng.random() < self.disk_faults:
                name = self._disk_rng.choice(self.world.names)
                self.world.faults.try_inject(draw_server_fault(self._disk_rng, name, has_files=self.form != RECORDS))
            if self.drift and self._clocks.random() < 0.1:
                self._set_clock()
            self._leader_faults.inject()
            self.send_requests()
        self._leader_faults.end()
        self._is_injecting = False

    def send_requests(self) -> None:
        """Send requests between faults."""
        if self.rng.random() < self.fault_mix.burst:
            name = self.rng.choice(self.world.names)
            for number in range(BURST):
                self.world.submit(name, write(self.world, f"burst/{number}", f"{self.world.now}-{number}"))
        if self._sizes.random() < 0.02:
            self.world.submit(
                self._sizes.choice(self.world.names), write(self.world, "large", "x" * COMMAND_LIMIT_BYTES)
            )

    def _break_or_repair(self) -> None:
        """Either repair the cluster or inject at most one fault, using the probabilities in `fault_mix`."""
        fault_mix = self.fault_mix
        roll = self.rng.random()
        name = self.rng.choice(self.world.names)
        if roll > 0.85:
            self._repair()
            return
        faults: list[tuple[float, Callable[[str], None]]] = [
            (fault_mix.crash, self._crash),
            (fault_mix.cut, self._cut_links),
            (fault_mix.pause, self._pause),
            (fault_mix.change, self._change),
            (fault_mix.transfer, self._transfer),
            (fault_mix.wipe, lambda _: self._lose_disks()),
        ]
        for probability, inject in faults:
            if roll < probability:
                inject(name)
                return
            roll -= probability

    def _cut_links(self, name: str) -> None:
        cuts: list[Callable[[str], None]] = [
            self._isolate,
            self._refuse_and_isolate,
            self._isolate_pair,
            self._cut_link,
        ]
        self.rng.choice(cuts)(name)

    def _isolate(self, name: str) -> None:
        self.world.faults.inject(Isolate(name))

    def _refuse_and_isolate(self, name: str) -> None:
        self.world.faults.inject(RefuseConnections(name))
        self._isolate(name)

    def _isolate_pair(self, name: str) -> None:
        pair = name, self.rng.choice(self.world.names)
        self.world.faults.inject(CutLinks(frozenset(links_around(pair, self.world.names))))

    def _cut_link(self, name: str) -> None:
        link = name, self.rng.choice(self.world.names)
        self.world.faults.inject(CutLinks(frozenset([link])))

    def _pause(self, name: str) -> None:
        self.world.faults.try_inject(Pause(name))

    def _crash(self, name: str) -> None:
        world, min_durations = self.world, self.min_durations
        if not self._may_change_state(name) or world.faults.try_inject(Crash(name)) is None:
            return
        down_s = min_durations.down_s
        if min_durations.windows and self._windows.random() < min_durations.windows:
            down_s = self.fault_mix.settings.election_timeout_min_s * self._windows.uniform(0.5, 2)
            world.after(down_s, lambda: self._restart_after_window(name))
        self._until[name] = world.now + down_s

    def _restart_after_window(self, name: str) -> None:
        if self._is_injecting and name not in self.world.alive and name not in self.losses.dead:
            self._restart(name)

    def _restart(self, name: str) -> None:
        self.world.faults.repair(Outage, name)
        self._until[name] = self.world.now + self.min_durations.up_s
        store = self.world.hosts[name].disk.store
        if isinstance(store, ByteStore) and store.torn:
            self.seen[TORN] += 1

    def _may_change_state(self, name: str) -> bool:
        return self.world.now >= self._until.get(name, 0)

    def _repair(self) -> None:
        world = self.world
        world.faults.repair(Cut)
        for name in world.names:
            repair_drawn_faults(world, name)
        down = [name for name in world.names if name not in world.alive and name not in self.losses.dead]
        next_up = next((name for name in down if self._may_change_state(name)), None)
        if next_up is not None:
            if next_up in self.losses.corrupt:
                self.losses.wipe(next_up)
            self._restart(next_up)
        for name in world.alive:
            world.faults.repair(Pause, name)

    def _set_clock(self) -> None:
        """Change a clock's rate, keeping the drift between any two clocks within the limit that leases assume."""
        name = self._clocks.choice(self.world.names)
        rate = self._clocks.choice([1, 1 + self.drift, self._clocks.uniform(1, 1 + self.drift)])
        self.world.faults.inject_untracked(SkewClock(name, rate))

    def _kill_permanently(self) -> bool:
        """Kill a member permanently. Return False if the cluster can't tolerate that right now."""
        name = self.losses.choose_server()
        if name is None:
            return False
        self.losses.kill_permanently(name)
        return True

    def _lose_disks(self) -> None:
        """Wipe some disks, or corrupt their logs at a point where recovery must detect it and refuse to start."""
        for name in self.losses.choose_disks():
            corruptible_bytes = self.world.disk(name).corruptible_bytes() if name in self.world.alive else 0
            if corruptible_bytes and self._loss_rng.random() < 0.5:
                self.losses.corrupt_log(name, self._loss_rng.randrange(corruptible_bytes))
                self.seen[CORRUPT_LOG] += int(name in self.losses.corrupt)
            else:
                self.losses.wipe(name)
                if self._loss_rng.random() < 0.5:
                    self._restart(name)

    def _change(self, name: str) -> None:
        """Request one to three membership changes together. Changing more than one vote requires joint consensus."""
        world, rng = self.world, self.rng
        if len(world.names) < MAX_SERVERS and rng.random() < 0.3:
            new_server = f"n{len(world.names) + 1}"
            world.add(new_server)
            ops_by_name = {new_server: LEARNER}
        else:
            count = min(rng.choice([1, 1, 2, 3]), len(world.names))
            ops_by_name = {other: rng.choice(OPS) for other in rng.sample(world.names, count)}
        if list(ops_by_name.values()) == [REMOVE]:
            (peer,) = ops_by_name
            self._remove_with_retry(name, peer)
            return
        changes = [(op, world.ids[other], world.hosts[other].info.address) for other, op in ops_by_name.items()]
        world.submit(name, ChangeMembership(tuple(changes)))

    def _remove_with_retry(self, via: str, peer: str) -> None:
        """Remove a peer, and sometimes repeat the request to simulate a script that retries too early."""
        remove_peer(self.world, via, peer)
        if self.rng.random() < 0.5:
            delay_s = self.rng.uniform(0, self.fault_mix.settings.election_timeout_min_s)
            self.world.after(delay_s, partial(remove_peer, self.world, via, peer))

    def _aim_change(self, name: str) -> None:
        if self.fault_mix.change:
            self._change(name)

    def _transfer(self, name: str) -> None:
        target = self.rng.choice([None, *self.world.ids.values()])
        self.world.submit(name, TransferLeadership(id=target))
