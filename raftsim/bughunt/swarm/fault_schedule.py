"""A random schedule of faults, drawn from a seed, while all checkers watch."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from random import Random
from typing import Final

from raftsim.bughunt.swarm.change_faults import remove_peer
from raftsim.bughunt.swarm.coverage import ROTTEN, TORN, Coverage
from raftsim.bughunt.swarm.final_repair import read, write
from raftsim.bughunt.swarm.losses import Losses
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.raft.config import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import Delay, Exponential, NetworkModel, Normal, Uniform
from raftsim.server.ports import NodeSettings
from raftsim.server.requests import ChangeMembership, TransferLeadership
from raftsim.sim.disk import FORMS, RECORDS, DiskModel, Form
from raftsim.sim.disk_content import ByteStore
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World
from raftsim.trace.events import CONFIG, Event

# The random mix of faults and settings of one run.

LITTLE_ROOM_BYTES: Final = 600  # a dozen writes


@dataclass(frozen=True)
class Weather:
    """The probability of each fault in a step, and the settings of the world."""

    crash: float
    cut: float
    pause: float
    change: float
    transfer: float
    burst: float
    wipe: float
    network: NetworkModel
    disk: DiskModel
    settings: Settings
    node_settings: NodeSettings

    @property
    def protected(self) -> bool:
        """Whether a server that does not know of its removal cannot disturb the others (dissertation 4.2.3)."""
        return self.settings.stickiness and (self.settings.pre_vote or self.settings.check_quorum)

    def with_leases(self, drift: float) -> Weather:
        """The same mix, with lease reads and the settings that they require."""
        settings = replace(self.settings, lease_reads=True, max_clock_drift=drift, stickiness=True, fast_failover=False)
        return replace(self, settings=settings)

    def with_little_room(self) -> Weather:
        """The same mix, with leaders that soon refuse writes that they cannot commit."""
        return replace(self, settings=replace(self.settings, max_uncommitted_bytes=LITTLE_ROOM_BYTES))

    def with_sizes(self, apply_batch_entries: int, max_command_bytes: int) -> Weather:
        """The same mix, with servers that apply so many entries in a turn and take no larger commands."""
        settings = replace(
            self.node_settings, apply_batch_entries=apply_batch_entries, max_command_bytes=max_command_bytes
        )
        return replace(self, node_settings=settings)

    @staticmethod
    def draw(rng: Random) -> Weather:
        delays: list[Delay] = [Uniform(0.0005, 0.002), Normal(0.01, 0.005), Exponential(0.005), Exponential(0.05)]
        return Weather(
            crash=rng.choice([0, 0.05, 0.15]),
            cut=rng.choice([0, 0.05, 0.1]),
            pause=rng.choice([0, 0.05]),
            change=rng.choice([0, 0.05, 0.2]),
            transfer=rng.choice([0, 0.05]),
            burst=rng.choice([0, 0.03]),
            wipe=rng.choice([0, 0.05]),
            network=NetworkModel(
                rng.choice(delays),
                loss=rng.choice([0, 0.02, 0.2]),
                duplicate=rng.choice([0, 0.1]),
                fifo=rng.random() < 0.2,
            ),
            disk=DiskModel(0.0001, rng.choice([0.0005, 0.02]), 0.0001, rng.choice([0.001, 0.5])),
            settings=Settings(
                pre_vote=rng.random() < 0.7,
                check_quorum=rng.random() < 0.7,
                stickiness=rng.random() < 0.7,
                fast_failover=rng.random() < 0.7,
                max_append_entries=rng.choice([1, 3, 1024]),
                max_inflight_appends=rng.choice([1, 64]),
            ).scaled(rng.choice([0.2, 0.4, 1])),
            node_settings=NodeSettings(
                snapshot_threshold_entries=rng.choice([2, 10, 30, 1000]),
                trailing_entries=rng.choice([0, 2, 15]),
                snapshot_chunk_bytes=rng.choice([50, 150, 10_000]),
            ),
        )


# Faults against the leader. Faults against random servers would seldom hit the leader at the right moment.

DOUBTS: Final = 60  # reads of a leader that is cut off
KEY: Final = "doubt"


class LeaderFaults:
    """`odds`: the probability of a fault in each step of the storm. `timeout_s`: the longest election timeout.

    `change` asks a server for a random change of the membership, and `crash` kills it, if the run has such faults.
    """

    def __init__(
        self, world: World, timeout_s: float, change: Callable[[str], None], crash: Callable[[str], None], seed: int
    ) -> None:
        self._crash = crash
        self._world = world
        self._timeout_s = timeout_s
        self._change = change
        self._rng = Random(f"{seed}/aimed")
        self._striking = True
        self.odds = self._rng.choice([0, 0.03, 0.1])
        world.listeners[CONFIG].append(self._interrupt_change)

    def strike(self) -> None:
        leader = self._world.leader()
        if self._rng.random() < self.odds and leader is not None and len(self._world.names) > 1:
            self._rng.choice([self._delay, self._doubt])(leader)

    def end(self) -> None:
        """Cancel the later steps of all faults."""
        self._striking = False

    def _interrupt_change(self, event: Event) -> None:
        """Sometimes kill a leader right after it has appended a configuration, so that it can't roll it back."""
        if self._striking and event.node == self._world.leader() and self._rng.random() < self.odds:
            self._after(self._rng.uniform(0, self._timeout_s / 10), partial(self._crash, event.node))

    def _delay(self, leader: str) -> None:
        """Clog one direction of a link of the leader: messages arrive late, maybe in another term."""
        link = leader, self._rng.choice([name for name in self._world.names if name != leader])
        src, dst = link if self._rng.random() < 0.5 else reversed(link)
        self._world.clog(src, dst, self._timeout_s * self._rng.uniform(0.2, 3))

    def _doubt(self, leader: str) -> None:
        """Cut the leader off, perhaps during a transfer or a membership change, and send it many reads.

        Its new entries are never committed, while the other servers commit writes that it cannot know.
        """
        world, rng = self._world, self._rng
        luck = rng.random()
        if luck < 0.4:
            world.submit(leader, TransferLeadership())
        elif luck < 0.7:
            self._change(leader)
        self._after(rng.uniform(0, 0.02), lambda: world.isolate(leader))
        for number in range(DOUBTS):
            moment_s = 3 * self._timeout_s * number / DOUBTS
            self._after(moment_s, lambda: world.submit(leader, read(world, KEY)))
            if number % 4 == 0:
                self._after(moment_s, partial(self._write, rng.choice(world.names)))

    def _write(self, name: str) -> None:
        self._world.submit(name, write(self._world, KEY, repr(self._world.now)))

    def _after(self, delay_s: float, act: Callable[[], object]) -> None:
        def strike() -> None:
            if self._striking:
                act()

        self._world.after(delay_s, strike)


MAX_SERVERS: Final = 7
SIZES: Final = (3, 4, 5)
BURST: Final = 25  # requests to one server: a leader that is cut off appends entries that are never committed
LARGEST_BYTES: Final = 2_000  # of a command; servers must refuse larger ones
FEW: Final = 0.2  # the share of runs with a low limit of uncommitted bytes on leaders
CHANGING: Final = 0.25  # the share of runs with leases, many membership changes and many lost disks
DEATHS: Final = (0, 1, 1, 2)  # how many servers crash for good in a run with membership changes
OPS: Final = (VOTER, VOTER, LEARNER, REMOVE)


@dataclass(frozen=True, slots=True)
class Steadiness:
    """The least time that a server stays up, or down.

    `windows`: the probability that a crash lasts from half of the shortest election timeout to twice that. When the
    server comes back, there may be a new leader just then, or none yet.
    """

    up_s: float = 0.0
    down_s: float = 0.0
    windows: float = 0.0


class Storm:
    """A world with faults. `seen` counts rare events. `sizes`: possible numbers of first servers.

    `keep_copies`: lost disks and dead servers always leave a quorum (losses.py).
    `machine` makes an own state machine, whose answers are compared.
    """

    def __init__(
        self,
        seed: int,
        *,
        sizes: Sequence[int] = SIZES,
        steadiness: Steadiness | None = None,
        keep_copies: bool = True,
        observers: Iterable[Observer] = (),
        machine: Callable[[], Machine] | None = None,
    ) -> None:
        self.rng = Random(f"{seed}/chaos")
        self._clocks = Random(f"{seed}/clocks")
        self.drift = self._clocks.choice([0, 0, 0.01, 0.2, 1])  # 0: no leases
        self.changing = Random(f"{seed}/disks").random() < CHANGING
        if self.changing:
            self.drift = self.drift or 0.01
        self._disk_rng = disk_rng = Random(f"{seed}/disk faults")
        self.disk_faults = disk_rng.choice([0, 0.1, 0.3])
        self.form: Form = disk_rng.choice(FORMS)
        weather = Weather.draw(self.rng)
        if self.changing:
            weather = replace(weather, change=0.2, wipe=0.05)
        self.weather = weather = weather.with_leases(self.drift) if self.drift else weather
        if Random(f"{seed}/limits").random() < FEW:
            self.weather = weather = weather.with_little_room()
        self._sizes = Random(f"{seed}/sizes")
        largest = LARGEST_BYTES if machine is None else NodeSettings().max_command_bytes
        self.weather = weather = weather.with_sizes(self._sizes.choice([1, 1000]), largest)
        self.steadiness = steadiness or Steadiness()
        self._windows = Random(f"{seed}/windows")
        self._until: dict[str, float] = {}  # server -> when it may go up, or down, again
        self._storming = False
        self._coverage = Coverage()
        self.seen = self._coverage.seen
        size, self.raft_protocol = self.rng.choice(sizes), self.rng.choice([2, 3])
        self.founded = self.rng.random() < 0.7 or not weather.settings.pre_vote
        self.world = World(
            size,
            seed=seed,
            raft_protocol=self.raft_protocol,
            network=weather.network,
            disk=replace(weather.disk, form=self.form),
            settings=weather.settings,
            node_settings=weather.node_settings,
            founded=self.founded,
            observers=[self._coverage.observe, *observers],
            machine=machine or standard_machine,
            compared=machine is not None,
        )
        timeout_s = weather.settings.election_timeout_max_s
        self._leader_faults = LeaderFaults(self.world, timeout_s, self._aim_change, self._crash, seed)
        self._loss_rng = Random(f"{seed}/losses")
        self.losses = Losses(self.world, self._loss_rng, timeout_s, keep_quorum=keep_copies, founded=self.founded)

    def storm(self, for_s: float) -> None:
        """Inject faults and send requests until `for_s` seconds of virtual time. Raises InvariantViolated."""
        self._storming = True
        deaths = self._loss_rng.choice(DEATHS) if self.weather.change else 0
        death_times = sorted(self._loss_rng.uniform(0, 0.6 * for_s) for _ in range(deaths))
        while self.world.now < for_s:
            self.world.run(self.rng.choice([0.001, 0.01, 0.1, 0.4]))
            if death_times and self.world.now >= death_times[0] and self._kill_for_good():
                del death_times[0]
            self._break_or_mend()
            if self._disk_rng.random() < self.disk_faults:
                self._break_a_disk()
            if self.drift and self._clocks.random() < 0.1:
                self._set_clock()
            self._leader_faults.strike()
            self.ask()
        self._leader_faults.end()
        self._storming = False

    def ask(self) -> None:
        """Send requests between two faults."""
        if self.rng.random() < self.weather.burst:
            name = self.rng.choice(self.world.names)
            for number in range(BURST):
                self.world.submit(name, write(self.world, f"burst/{number}", f"{self.world.now}-{number}"))
        if self._sizes.random() < 0.02:
            self.world.submit(self._sizes.choice(self.world.names), write(self.world, "large", "x" * LARGEST_BYTES))

    def _break_or_mend(self) -> None:
        weather, luck, name = self.weather, self.rng.random(), self.rng.choice(self.world.names)
        if luck > 0.85:
            self._mend()
        elif luck < weather.crash:
            self._crash(name)
        elif (luck := luck - weather.crash) < weather.cut:
            lose_links = partial(self.world.isolate, refused=True)
            cuts: list[Callable[[str], None]] = [self.world.isolate, lose_links, self._split, self._cut]
            self.rng.choice(cuts)(name)
        elif (luck := luck - weather.cut) < weather.pause:
            if name in self.world.alive and not self.world.hosts[name].paused:
                self.world.pause(name)
        elif (luck := luck - weather.pause) < weather.change:
            self._change(name)
        elif (luck := luck - weather.change) < weather.transfer:
            self._transfer(name)
        elif luck - weather.transfer < weather.wipe:
            self._lose_disks()

    def _crash(self, name: str) -> None:
        world, steadiness = self.world, self.steadiness
        if name not in world.alive or not self._may_move(name):
            return
        world.crash(name)
        down_s = steadiness.down_s
        if steadiness.windows and self._windows.random() < steadiness.windows:
            down_s = self.weather.settings.election_timeout_min_s * self._windows.uniform(0.5, 2)
            world.after(down_s, lambda: self._come_back(name))
        self._until[name] = world.now + down_s

    def _come_back(self, name: str) -> None:
        if self._storming and name not in self.world.alive and name not in self.losses.dead:
            self._restart(name)

    def _restart(self, name: str) -> None:
        self.world.restart(name)
        self._until[name] = self.world.now + self.steadiness.up_s
        store = self.world.hosts[name].disk.store
        if isinstance(store, ByteStore) and store.torn:
            self.seen[TORN] += 1

    def _may_move(self, name: str) -> bool:
        return self.world.now >= self._until.get(name, 0)

    def _break_a_disk(self) -> None:
        """Inject a disk fault that a server survives, or from which it recovers when the disk is mended."""
        rng = self._disk_rng
        disk = self.world.disk(rng.choice(self.world.names))
        slow: list[Callable[[], None]] = [
            lambda: disk.stall(rng.choice([0.01, 0.5, 3, inf])),
            lambda: disk.slow(rng.choice([3, 20])),
        ]
        broken: list[Callable[[], None]] = [
            lambda: disk.fail("write"),
            lambda: disk.fail("sync"),
            lambda: disk.fill(rng.randrange(2_000)),
            disk.read_only,
            lambda: disk.cut_power(rng.randrange(1_000)),
            lambda: disk.cut_power(rng.randrange(300)),
        ]
        rng.choice(slow if self.form == RECORDS else slow + broken)()

    def _mend(self) -> None:
        world = self.world
        world.heal()
        for name in world.names:
            world.disk(name).mend()
        down = [name for name in world.names if name not in world.alive and name not in self.losses.dead]
        next_up = next((name for name in down if self._may_move(name)), None)
        if next_up is not None:
            if next_up in self.losses.corrupt:
                self.losses.wipe(next_up)
            self._restart(next_up)
        for name in world.alive:
            if world.hosts[name].paused:
                world.resume(name)

    def _set_clock(self) -> None:
        """Change the rate of a clock. The difference between two clocks stays within the limit of leases."""
        name = self._clocks.choice(self.world.names)
        rate = self._clocks.choice([1, 1 + self.drift, self._clocks.uniform(1, 1 + self.drift)])
        self.world.set_clock(name, rate=rate)

    def _split(self, name: str) -> None:
        self.world.partition([[name, self.rng.choice(self.world.names)]])

    def _cut(self, name: str) -> None:
        self.world.cut(name, self.rng.choice(self.world.names))

    def _kill_for_good(self) -> bool:
        """Kill a member that never restarts. Return False if the cluster can't tolerate that now."""
        name = self.losses.choose_server()
        if name is None:
            return False
        self.losses.kill_for_good(name)
        return True

    def _lose_disks(self) -> None:
        """Wipe some disks, or corrupt their logs where recovery must notice it and refuse to start."""
        for name in self.losses.choose_disks():
            corruptible_bytes = self.world.disk(name).rottable() if name in self.world.alive else 0
            if corruptible_bytes and self._loss_rng.random() < 0.5:
                self.losses.corrupt_log(name, self._loss_rng.randrange(corruptible_bytes))
                self.seen[ROTTEN] += name in self.losses.corrupt
            else:
                self.losses.wipe(name)
                if self._loss_rng.random() < 0.5:
                    self._restart(name)

    def _change(self, name: str) -> None:
        """Make one to three changes at once; changes of more than one vote need joint consensus."""
        world, rng = self.world, self.rng
        if len(world.names) < MAX_SERVERS and rng.random() < 0.3:
            world.add(new := f"n{len(world.names) + 1}")
            chosen = {new: LEARNER}
        else:
            count = min(rng.choice([1, 1, 2, 3]), len(world.names))
            chosen = {other: rng.choice(OPS) for other in rng.sample(world.names, count)}
        if list(chosen.values()) == [REMOVE]:
            (peer,) = chosen
            self._remove_with_retry(name, peer)
            return
        changes = [(op, world.ids[other], world.hosts[other].info.address) for other, op in chosen.items()]
        world.submit(name, ChangeMembership(tuple(changes)))

    def _remove_with_retry(self, via: str, peer: str) -> None:
        """Remove a peer the way an impatient script does, which sometimes repeats its request."""
        remove_peer(self.world, via, peer)
        if self.rng.random() < 0.5:
            delay_s = self.rng.uniform(0, self.weather.settings.election_timeout_min_s)
            self.world.after(delay_s, partial(remove_peer, self.world, via, peer))

    def _aim_change(self, name: str) -> None:
        if self.weather.change:
            self._change(name)

    def _transfer(self, name: str) -> None:
        target = self.rng.choice([None, *self.world.ids.values()])
        self.world.submit(name, TransferLeadership(id=target))
