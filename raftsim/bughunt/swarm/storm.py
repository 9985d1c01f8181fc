"""Creates a plan's cluster, with all checkers enabled, and runs the steps of its storm."""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from random import Random
from typing import Any, Final

from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import FLAG, SECONDS, Accepted, Parameters, Variants, integers, numbers
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.backups import Backups
from raftsim.bughunt.swarm.change_faults import remove_peer
from raftsim.bughunt.swarm.client_requests import read, write
from raftsim.bughunt.swarm.coverage import CORRUPT_LOG, SNAPSHOT_FAILED, TORN, Coverage
from raftsim.bughunt.swarm.fault_parameters import FAULT_PARAMETERS
from raftsim.bughunt.swarm.lock_clients import LockClients
from raftsim.bughunt.swarm.losses import Losses
from raftsim.bughunt.swarm.milestone_watch import DELAY, MilestoneWatch
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import ClogLinks, Cut, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Pause, PowerOff
from raftsim.faults.partition_shapes import links_around
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.server.requests import ChangeMembership, TransferLeadership
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading, members, settled
from raftsim.storm.fault_menu import RefuseConnections, build_fault, repair_drawn_faults
from raftsim.storm.milestones import CHANGE, MILESTONES, SUBJECT
from raftsim.storm.raft_rules.checked_raft import RaftRules
from raftsim.storm.run_setup import MAX_SERVERS, Setup

# Size of a burst of requests to one server, which makes an isolated leader append entries that never commit.
BURST: Final = 25
ISOLATED_READS: Final = 60
ISOLATED_KEY: Final = "doubt"
KILL_RETRY_S: Final = 0.1

_AIM: Final[Parameters] = {"trigger": MILESTONES, **DELAY}
# These run at their steps' times, or after the first `trigger` from then on.
STORM_ACTIONS: Final[Actions[None]] = Actions(shared=_AIM, optional=_AIM)

_NAME: Final = tuple(f"n{index + 1}" for index in range(MAX_SERVERS))
SERVER: Final = (LEADER, *_NAME)
_TARGET: Final = (*SERVER, SUBJECT)
_FOR_S: Final = numbers(0, 30)
_CHANGES: Final = Accepted(
    f"a mapping from servers such as n2 to {VOTER}, {LEARNER}, or {REMOVE}",
    lambda changes: (
        isinstance(changes, dict)
        and all(name in _NAME and change in (VOTER, LEARNER, REMOVE) for name, change in changes.items())
    ),
)


class Storm:
    """A simulation with a method for each of the STORM_ACTIONS. A step that doesn't fit the state does nothing.

    `machine` creates a custom state machine, whose responses are compared with a reference copy. `seen` counts rare
    events.
    """

    def __init__(
        self, seed: int, setup: Setup, observers: Iterable[Observer] = (), machine: Callable[[], Machine] | None = None
    ) -> None:
        coverage = Coverage()
        self.seen = coverage.seen
        self._milestones = MilestoneWatch(self.seen)
        self.setup = setup
        self.raft_rules = RaftRules(setup.slot_s)
        self.world = world = World(
            setup.servers,
            seed=seed,
            slot_s=setup.slot_s,
            raft_protocol=setup.raft_protocol,
            network=setup.network,
            disk=setup.disk,
            settings=setup.settings,
            node_settings=setup.node_settings,
            founded=setup.founded,
            observers=observers,
            subscriptions={coverage.observe: coverage.topics, self._milestones.observe: self._milestones.topics},
            machine=machine or standard_machine,
            compared=machine is not None,
            raft_factory=self.raft_rules.raft_factory,
        )
        if setup.pings:
            world.start_pings()
        self._timeout_s = setup.settings.election_timeout_max_s
        self.losses = Losses(world, self._timeout_s, keep_quorum=setup.keep_copies, founded=setup.founded)
        self.locks = LockClients(world, setup.clock_drift, self.seen)
        self.backups = Backups(world, setup.load.mix.names(), self.seen)
        self._until: dict[str, float] = {}  # server -> the earliest time at which it may crash or restart again
        self._is_over = False
        self._step_random: Callable[[], Random]  # creates the current step's generator
        self._crash_on_change: tuple[float, float | None] | None = None

    def run(self, plan: RunPlan) -> None:
        """Run until the end of the plan's storm. Raises InvariantViolated."""
        for step in plan.steps:
            if step.action not in STORM_ACTIONS:
                continue
            self.world.advance(step.at_s, None)
            if "trigger" in step.arguments:
                self._milestones.wait_for(step.arguments["trigger"], partial(self._release, plan, step))
            else:
                self._perform(plan, step, SUBJECT)
        self.world.advance(plan.storm_s, None)
        self._is_over = True

    def resolve(self, server: str) -> str | None:
        """Return the name of the server that a step specifies, or None if there's no such server right now."""
        if server == LEADER:
            return self.world.leader()
        return server if server in self.world.names else None

    # Servers and disks

    @STORM_ACTIONS.add()
    def repair(self) -> None:
        """Clear the faults, but restart only one server."""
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

    @STORM_ACTIONS.add(server=_TARGET, down_s=SECONDS)
    def crash(self, server: str, down_s: float | None = None) -> None:
        self._take_down(Crash(server), down_s)

    @STORM_ACTIONS.add(server=_TARGET, down_s=SECONDS)
    def power_off(self, server: str, down_s: float | None = None) -> None:
        self._take_down(PowerOff(server), down_s)

    def _take_down(self, fault: Crash | PowerOff, down_s: float | None) -> None:
        server = fault.server
        if not self._may_change_state(server) or self.world.faults.try_inject(fault) is None:
            return
        if down_s is None:
            down_s = self.setup.min_down_s
        else:
            self._after(down_s, partial(self._restart, server))
        self._until[server] = self.world.now + down_s

    @STORM_ACTIONS.add(after_s=SECONDS, down_s=SECONDS)
    def crash_on_change(self, after_s: float, down_s: float | None = None) -> None:
        """A `crash` on the next `change`, for plans from earlier releases. It replaces one that's still waiting."""
        if self._crash_on_change is None:
            self._milestones.wait_for(CHANGE, self._crash_leader)
        self._crash_on_change = (after_s, down_s)

    @STORM_ACTIONS.add()
    def kill_permanently(self) -> None:
        """Kill a member as soon as the cluster can tolerate losing it."""
        rng = self._step_random()

        def attempt() -> None:
            if name := self.losses.choose_server(rng):
                self.losses.kill_permanently(name)
            else:
                self._after(KILL_RETRY_S, attempt)

        attempt()

    @STORM_ACTIONS.add()
    def lose_disks(self) -> None:
        """Wipe some disks, or corrupt their logs at a point where recovery must detect it and refuse to start."""
        rng = self._step_random()
        for name in self.losses.choose_disks(rng):
            corruptible_bytes = self.world.disk(name).corruptible_bytes() if name in self.world.alive else 0
            if corruptible_bytes and rng.random() < 0.5:
                self.losses.corrupt_log(name, int(rng.random() * corruptible_bytes))
                self.seen[CORRUPT_LOG] += int(name in self.losses.corrupt)
            else:
                self.losses.wipe(name)
                if rng.random() < 0.5:
                    self._restart(name)

    @STORM_ACTIONS.add(server=_TARGET)
    def pause(self, server: str) -> None:
        self.world.faults.try_inject(Pause(server))

    @STORM_ACTIONS.add(server=_TARGET, fault=Variants(FAULT_PARAMETERS))
    def inject(self, server: str, fault: str, **parameters: Any) -> None:
        self.world.faults.try_inject(build_fault(fault, server, parameters))

    @STORM_ACTIONS.add(server=_TARGET)
    def fail_snapshot(self, server: str) -> None:
        """Fail only the next save. A full disk usually stops the server's log first."""

        def confirm() -> bool:
            if not self._is_over:
                self.seen[SNAPSHOT_FAILED] += 1
            return not self._is_over

        self.world.disk(server).fail_next_save(confirm)

    @STORM_ACTIONS.add(server=_TARGET, drift_share=numbers(0, 1))
    def clock(self, server: str, drift_share: float) -> None:
        """Change a clock's rate, keeping the drift between any two clocks within the limit that leases assume."""
        self.world.faults.inject_untracked(SkewClock(server, 1.0 + drift_share * self.setup.clock_drift))

    # Links

    @STORM_ACTIONS.add(server=_TARGET, peer=_TARGET)
    def isolate(self, server: str, peer: str = "") -> None:
        world = self.world
        world.faults.inject(CutLinks(frozenset(links_around([server, peer], world.names))) if peer else Isolate(server))

    @STORM_ACTIONS.add(server=_TARGET, after_s=SECONDS)
    def isolate_and_read(self, server: str, after_s: float) -> None:
        """Isolate a server and send it many reads, while the others commit writes that it doesn't know about."""
        world, rng = self.world, self._step_random()

        def write_through(name: str) -> None:
            world.submit(name, write(world, ISOLATED_KEY, repr(world.now)))

        self._after(after_s, partial(self.isolate, server))
        for number in range(ISOLATED_READS):
            delay_s = 3 * self._timeout_s * number / ISOLATED_READS
            self._after(delay_s, lambda: world.submit(server, read(world, ISOLATED_KEY)))
            if number % 4 == 0:
                self._after(delay_s, partial(write_through, rng.choice(world.names)))

    @STORM_ACTIONS.add(server=_TARGET)
    def refuse(self, server: str) -> None:
        self.world.faults.inject(RefuseConnections(server))
        self.isolate(server)  # Only healing a cut reopens the connections.

    @STORM_ACTIONS.add(server=_TARGET, peer=_TARGET)
    def cut(self, server: str, peer: str) -> None:
        self.world.faults.inject(CutLinks(frozenset([(server, peer)])))

    @STORM_ACTIONS.add(server=_TARGET, peer=_TARGET, for_s=_FOR_S)
    def clog(self, server: str, peer: str, for_s: float) -> None:
        if server != peer:
            self.world.faults.inject_untracked(ClogLinks(frozenset([(server, peer)]), for_s, may_shorten=True))

    # Membership

    @STORM_ACTIONS.add(name=_NAME)
    def add(self, name: str) -> None:
        if name not in self.world.names:
            self.world.add(name)

    @STORM_ACTIONS.add(server=_TARGET, changes=_CHANGES)
    def change(self, server: str, changes: Mapping[str, str]) -> None:
        infos = [(op, self.world.hosts[name].info) for name, op in changes.items() if name in self.world.names]
        if infos:
            self.world.submit(server, ChangeMembership(tuple((op, info.id, info.address) for op, info in infos)))

    @STORM_ACTIONS.add()
    def toggle_votes(self) -> None:
        """Promote or demote each of two random members in one change, which requires joint consensus."""
        world, leader = self.world, self.world.leader()
        if leader is None or len(names := members(world)) < 2:
            return
        config = leading(world).config
        chosen = self._step_random().sample(names, 2)
        self.change(leader, {name: LEARNER if config.is_voter(world.ids[name]) else VOTER for name in chosen})

    @STORM_ACTIONS.add(voters=integers(1, MAX_SERVERS))
    def regrow(self, voters: int) -> None:
        """Work toward this many voters, by promoting the learners that have caught up or else adding other servers."""
        world, leader = self.world, self.world.leader()
        if leader is None or not settled(world):
            return
        raft = leading(world)
        # A server that has lost its disk must regain its vote without help.
        taken = {*raft.config.voters, *raft.config.returning}
        others = {name: raft.progress.get(world.ids[name]) for name in world.alive if world.ids[name] not in taken}
        ready = [name for name, progress in others.items() if progress and progress.match >= raft.commit]
        outsiders = [name for name, progress in others.items() if progress is None]
        chosen = (ready or outsiders)[: max(0, voters - len(taken))]
        self.change(leader, dict.fromkeys(chosen, VOTER if ready else LEARNER))

    @STORM_ACTIONS.add(server=_TARGET, peer=_TARGET, retry_s=SECONDS)
    def remove(self, server: str, peer: str, retry_s: float | None = None) -> None:
        remove_peer(self.world, server, peer)
        if retry_s is not None:
            self._after(retry_s, partial(remove_peer, self.world, server, peer))

    @STORM_ACTIONS.add(server=_TARGET, peer=_TARGET)
    def transfer(self, server: str, peer: str = "") -> None:
        self.world.submit(server, TransferLeadership(id=self.world.ids.get(peer)))

    # Requests. A custom state machine has no locks, and the contents of its snapshots are unknown.

    @STORM_ACTIONS.add(server=_TARGET)
    def burst(self, server: str) -> None:
        for number in range(BURST):
            self.world.submit(server, write(self.world, f"burst/{number}", f"{self.world.now}-{number}"))

    @STORM_ACTIONS.add(server=_TARGET, size=integers(0, 60_000))
    def write(self, server: str, size: int) -> None:
        self.world.submit(server, write(self.world, "large", "x" * size))

    @STORM_ACTIONS.add(server=_TARGET, for_s=_FOR_S, release=FLAG)
    def lock(self, server: str, for_s: float, release: bool) -> None:
        if self.world.samples is None:
            self.locks.hold(server, for_s, self._step_random(), releases=release)

    @STORM_ACTIONS.add(server=_TARGET)
    def save(self, server: str) -> None:
        if self.world.samples is None:
            self.backups.save(server)

    @STORM_ACTIONS.add(server=_TARGET)
    def restore(self, server: str) -> None:
        self.backups.restore(server, self._step_random())

    # Internals

    def _release(self, plan: RunPlan, step: Step, subject: str) -> None:
        self._after(step.arguments.get("delay_s", 0), partial(self._perform, plan, step, subject))

    def _perform(self, plan: RunPlan, step: Step, subject: str) -> None:
        arguments = {key: value for key, value in step.arguments.items() if key not in _AIM}
        servers: dict[str, str | None] = {
            key: self.resolve(subject if arguments[key] == SUBJECT else arguments[key])
            for key in ("server", "peer")
            if key in arguments
        }
        if all(servers.values()):
            self._step_random = partial(plan.random_for, step)
            STORM_ACTIONS[step.action].run(self, **(arguments | servers))

    def _crash_leader(self, server: str) -> None:
        assert self._crash_on_change is not None
        if server != self.world.leader():
            self._milestones.wait_for(CHANGE, self._crash_leader)
            return
        after_s, down_s = self._crash_on_change
        self._crash_on_change = None
        self._after(after_s, partial(self.crash, server, down_s))

    def _restart(self, name: str) -> None:
        if name in self.world.alive or name in self.losses.dead:
            return
        self.world.faults.repair(Outage, name)
        self._until[name] = self.world.now + self.setup.min_up_s
        store = self.world.hosts[name].disk.store
        if isinstance(store, ByteStore) and store.torn:
            self.seen[TORN] += 1

    def _may_change_state(self, name: str) -> bool:
        return self.world.now >= self._until.get(name, 0)

    def _after(self, delay_s: float, action: Callable[[], object]) -> None:
        def run_during_storm() -> None:
            if not self._is_over:
                action()

        self.world.after(delay_s, run_during_storm)
