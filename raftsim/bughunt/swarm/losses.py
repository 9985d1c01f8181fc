"""Permanent losses: servers that never restart, and disks that are wiped or corrupt.

No consensus protocol can survive losing a quorum. A loss must therefore leave a quorum in the committed configuration,
and in any uncommitted configuration that's older than an election timeout. That's the only restriction: losses can
happen just before or during membership changes, and while other servers are down. blocks.py classifies the runs in
which this blocks the cluster.
"""

from collections.abc import Collection, Sequence
from math import inf
from random import Random

from raftsim.faults.kinds.disks import CorruptLog
from raftsim.faults.kinds.processes import Crash, Outage, Wipe
from raftsim.raft.config import Config
from raftsim.sim.world import World
from raftsim.storm.change_history import ChangeHistory, expected_state
from raftsim.storm.cluster_queries import all_voters_have_their_disks, has_quorum, raft_of


class Losses:
    """Chooses, injects, and records permanent losses.

    `timeout_s` is the maximum election timeout. Without `keep_quorum`, any disk can be lost at any time. Once the
    quorum is gone, `quorum_loss` explains why later failures aren't bugs.

    Pass `founded=False` if the initial servers still have to confirm each other (see raft/disk_incarnation.py). Until
    they do, a simple crash can cost a server its vote.
    """

    def __init__(self, world: World, timeout_s: float, *, keep_quorum: bool = True, founded: bool = True) -> None:
        self.timeout_s = timeout_s
        self.history = ChangeHistory(world)
        self.dead: dict[str, float] = {}  # the servers that never restart, and when they crashed
        self.corrupt: set[str] = set()  # the servers that can't start until an operator wipes their disks
        self.quorum_loss = ""
        self._world = world
        self._keep_quorum = keep_quorum
        self._founded = founded
        self._initial = world.names
        self._lost_disks: dict[tuple[str, int], float] = {}  # (server name, incarnation) -> when that disk was lost

    def lost_at(self, config: Config, id: str) -> float:
        """Return when the vote that `config` gives to server `id` was lost, or inf if it wasn't."""
        name = self._world.name_of(id)
        disk_lost_at = self._lost_disks.get((name, config.incarnation(id)), inf)
        return min(disk_lost_at, self.dead.get(name, inf))

    def keeps_quorum(self, config: Config, *, until: float = inf, without: Collection[str] = ()) -> bool:
        """Return whether `config` has a quorum after the losses before `until`, and without the named servers."""
        remaining = [
            id
            for id in config.members()
            if self.lost_at(config, id) >= until and self._world.name_of(id) not in without
        ]
        return has_quorum(config, remaining)

    def tolerates(self, names: Collection[str]) -> bool:
        """Return whether the cluster must be able to tolerate losing these servers in its current state."""
        committed = self._committed_config()
        if committed is None or not self._is_founded():
            return False
        timeout_ago = self._world.now - self.timeout_s
        older_changes = [entry.config for entry in self.history.pending() if entry.start.time < timeout_ago]
        return all(self.keeps_quorum(config, without=names) for config in (committed, *older_changes))

    def choose_disks(self, rng: Random) -> list[str]:
        """Return random members whose disks can all be lost right now, or an empty list if there are none."""
        candidates = [name for name in self._shuffled_members(rng) if name not in self.corrupt]
        picked = candidates[: rng.randint(1, max(len(candidates), 1))]
        if not self._keep_quorum:
            return picked
        chosen: list[str] = []
        for name in picked:
            if self.tolerates([*chosen, name]) and self._spares_an_initial_server([*chosen, name]):
                chosen.append(name)
        return chosen

    def choose_server(self, rng: Random) -> str | None:
        """Return a random member that can be killed permanently right now, or None."""
        return next((name for name in self._shuffled_members(rng) if self.tolerates([name])), None)

    def kill_permanently(self, name: str) -> None:
        """Kill a server and mark it as dead, so that it's never restarted."""
        self.dead[name] = self._world.now
        self._world.faults.try_inject(Crash(name))

    def wipe(self, name: str) -> None:
        """Erase a server's disk. The server stays down."""
        self.record_lost_disk(name)
        self.corrupt.discard(name)
        self._world.faults.inject(Wipe(name))

    def corrupt_log(self, name: str, offset: int) -> None:
        """Kill a server, corrupt its log at `offset`, and try to restart it."""
        world = self._world
        world.faults.try_inject(Crash(name))
        world.faults.inject(CorruptLog(name, offset))
        world.faults.repair(Outage, name)
        if name not in world.alive:
            self.record_lost_disk(name)
            self.corrupt.add(name)

    def record_lost_disk(self, name: str) -> None:
        """Record that a server is losing its disk. Call this before the disk is replaced."""
        incarnation = expected_state(self._world).node(name).incarnation
        for lost_incarnation in (
            0,
            incarnation,
        ):  # incarnation 0 identifies an initial server's vote, even if the server never learned that it had one
            self._lost_disks.setdefault((name, lost_incarnation), self._world.now)
        if self._keep_quorum or self.quorum_loss:
            return
        config = self._committed_config()
        if config is not None and not self.keeps_quorum(config):
            voters = sorted({*config.voters, *config.outgoing})
            lost_voters = [id for id in voters if self.lost_at(config, id) < inf]
            self.quorum_loss = (
                f"quorum lost after disk loss on {self._names(lost_voters)} (voters: {self._names(voters)})"
            )

    def _committed_config(self) -> Config | None:
        committed = expected_state(self._world).committed
        config: Config | None = committed.config_at(committed.last)[1]
        return config

    def _shuffled_members(self, rng: Random) -> list[str]:
        """Return the members of the committed configuration, except dead ones, in random order."""
        config = self._committed_config()
        names = [] if config is None else [self._world.name_of(id) for id in config.members()]
        rng.shuffle(names)
        return [name for name in names if name not in self.dead]

    def _is_founded(self) -> bool:
        """Return whether all voters have, at some point, had their votes on disk at the same time."""
        if not self._founded and all_voters_have_their_disks(self._world):
            rafts = [raft_of(self._world, name) for name in self._initial]
            self._founded = all(raft is not None and raft.durable.hard == raft.hard for raft in rafts)
        return self._founded

    def _spares_an_initial_server(self, names: Collection[str]) -> bool:
        """Return whether losing these disks would still leave an initial server with a term on its disk.

        Otherwise, the initial servers would all appear new to each other and bootstrap again (see
        raft/disk_incarnation.py). A server that has already lost a disk only counts while every voter has its vote.
        """
        world = self._world
        all_votes_restored = all_voters_have_their_disks(world)
        for name in self._initial:
            has_term = expected_state(world).node(name).durable_hard[0] > 0
            intact = name not in self.corrupt and (all_votes_restored or (name, 0) not in self._lost_disks)
            if name not in names and has_term and intact:
                return True
        return False

    def _names(self, ids: Sequence[str]) -> str:
        return ", ".join(sorted(self._world.name_of(id) for id in ids))
