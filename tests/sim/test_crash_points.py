"""Test that a server recovers from power loss during any file operation without losing an acknowledged write."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest

from raftsim.bughunt.swarm.client_requests import get, index_of, put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.check.violation import InvariantViolated
from raftsim.raft.output import Chunk
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Request, TransferLeadership
from raftsim.server.storage.segment import Image
from raftsim.server.storage.snapshot_file import parse_name
from raftsim.server.storage.snapshots import Snapshots
from raftsim.sim.byte_store import ByteStore, Fate
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.simulated_files import SimFile
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, members
from tests.sim.scenes import changes

# A run of 200 operations, and the same run again with power loss at any byte of a server's file operations.
#
# The run has every kind of write: puts, a member that joins, is promoted and leaves, snapshots with compaction, a
# snapshot received by a follower that was cut off, a new term, a crash and the recovery from it. A seed repeats it
# exactly, so a crash point is a number: the file operation of the victim, and the bytes of it that are still written.

OPERATIONS: Final = 200
SEED: Final = 3
BURST: Final = 8  # concurrent requests
LEADER, FOLLOWER = "the first leader", "a follower that is given a snapshot"


@dataclass(frozen=True, slots=True)
class Operation:
    """A file operation of the victim. `count`: the bytes of a write, else 1; `clean`: all earlier data are synced."""

    kind: str
    path: str
    count: int
    clean: bool


@dataclass(frozen=True, slots=True)
class Cut:
    """The power goes out when `done` bytes of operation `number` are done. `fate`: how much unsynced data survive."""

    number: int
    done: int
    fate: Fate


def cuts(operations: list[Operation], *, every_byte: bool) -> Iterator[Cut]:
    """The crash points of a run.

    Before every operation: no unsynced data survive, or all, if that makes a difference. And within every write, with
    its beginning on the disk: at every byte, or at one that moves on from write to write; and at another such byte with
    a random part of the unsynced data.
    """
    for number, operation in enumerate(operations):
        if number == 0 or operations[number - 1].kind == "sync":
            yield Cut(number, 0, "worst")
        if not operation.clean:
            yield Cut(number, 0, "best")
        if operation.kind == "write" and operation.count > 1:
            inner = operation.count - 1
            for done in range(1, operation.count) if every_byte else [1 + 31 * number % inner]:
                yield Cut(number, done, "best")
            yield Cut(number, 1 + (31 * number + inner // 2) % inner, "any")


def representative_cuts(operations: list[Operation], chosen: Iterable[Cut]) -> Iterator[Cut]:
    """The first crash point of each kind: later ones cut a file of the same kind after the same operation."""
    seen: set[str] = set()
    for cut in chosen:
        lately = operations[max(0, cut.number - 1) : cut.number + 1]
        kind = str(([(each.kind, Path(each.path).suffixes, each.clean) for each in lately], cut.done > 0, cut.fate))
        if kind not in seen:
            yield cut
        seen.add(kind)


class Run:
    """Call `whole` or `cut`. `operations` records the file operations of the victim, which has this `role`."""

    def __init__(self, role: str) -> None:
        self.world = world = World(
            3,
            seed=SEED,
            disk=DiskModel(form=BYTES),
            node_settings=NodeSettings(snapshot_threshold_entries=30, trailing_entries=5, snapshot_chunk_bytes=150),
        )
        self.operations: list[Operation] = []
        self._cut: Cut | None = None
        self.leader = elected(world)
        others = [name for name in world.names if name != self.leader]
        self._follower = others[0]
        self.victim = self.leader if role == LEADER else self._follower
        store = world.hosts[self.victim].disk.store
        assert isinstance(store, ByteStore)
        self._store = store
        self._store.files.witness = self._see
        self._asked: list[PendingOutcome] = []

    def whole(self) -> Run:
        """The run without a cut, to its end."""
        for _ in self._script():
            pass
        assert len(self._asked) == OPERATIONS
        assert all(asked.outcome and asked.outcome.kind == OK for asked in self._asked)
        return self

    def cut(self, cut: Cut) -> None:
        """The run up to the cut, then a restart; then the cluster must recover without the loss of an acknowledged
        write.
        """
        world, host = self.world, self.world.hosts[self.victim]
        self._cut = cut
        for _ in self._script():
            if host.node is None:
                break
        assert host.node is None, f"nothing was cut at {cut}"
        self._store.files.witness = None
        world.heal()
        world.restart(self.victim)
        assert host.halted == "", host.halted
        assert world.run_until(lambda: converged(world), 20), "the cluster does not converge"
        written = world.request(self.victim, put("fresh", "value"))
        found = world.request(self.victim, get("fresh"))
        assert (written.kind, found.kind, index_of(found)) == (OK, OK, index_of(written))
        assert world.run_until(lambda: converged(world), 5), "the fresh write does not reach every member"
        assert world.checkers is not None
        for name in members(world):
            assert world.checkers.durability.lost(name) == [], f"{name} lost acknowledged writes"

    def _see(self, kind: str, path: str, count: int) -> None:
        if self._cut is not None and len(self.operations) == self._cut.number:
            self._store.files.power, self._store.fate = self._cut.done, self._cut.fate
        self.operations.append(Operation(kind, path, count, self._store.files.clean))

    # the run: every step ends when its outcomes are known, or the victim is down

    def _script(self) -> Iterator[None]:
        world, leader, follower = self.world, self.leader, self._follower
        yield from self._put(leader, 32)
        yield from self._crash(follower)
        world.add("n4")
        yield from self._ask(leader, changes(world, n4=LEARNER))
        yield from self._put(leader, 24)
        yield from self._rest(0.2)  # the new server catches up
        yield from self._ask(leader, changes(world, n4=VOTER))
        world.isolate(follower)
        yield from self._put(leader, 64)
        world.heal()
        yield from self._put(leader, 16)
        yield from self._ask(leader, TransferLeadership(id=world.ids[follower]))
        yield from self._put(follower, 16)
        yield from self._crash(leader)
        yield from self._put(follower, 16)
        yield from self._ask(follower, changes(world, n4=REMOVE))
        yield from self._put(follower, 28)

    def _put(self, name: str, count: int) -> Iterator[None]:
        for done in range(0, count, BURST):
            numbers = range(len(self._asked), len(self._asked) + min(BURST, count - done))
            yield from self._ask(name, *(put(f"k{number % 7}", f"value {number}") for number in numbers))

    def _rest(self, for_s: float) -> Iterator[None]:
        self.world.run_until(lambda: self.world.hosts[self.victim].node is None, for_s)
        yield

    def _crash(self, name: str) -> Iterator[None]:
        """Kill and immediately restart a server. Its disk was idle, so power loss can only interrupt the recovery."""
        yield from self._rest(0.05)
        self.world.crash(name)
        self.world.restart(name)
        yield

    def _ask(self, name: str, *requests: Request) -> Iterator[None]:
        world, host = self.world, self.world.hosts[self.victim]
        asked = [world.submit(name, request) for request in requests]
        self._asked += asked
        known = world.run_until(lambda: host.node is None or all(each.outcome is not None for each in asked), 20)
        assert known, "no outcome"
        yield


PARTS = 2
Patch = pytest.MonkeyPatch


def operations(role: str) -> list[Operation]:
    return Run(role).whole().operations


def kinds(role: str) -> list[Cut]:
    done = operations(role)
    return list(representative_cuts(done, cuts(done, every_byte=False)))


def sweep(role: str, chosen: Iterable[Cut]) -> None:
    for cut in chosen:
        try:
            Run(role).cut(cut)
        except (AssertionError, InvariantViolated) as error:
            raise AssertionError(f"{cut}: {error}") from error


@pytest.mark.parametrize("part", range(PARTS))
@pytest.mark.parametrize("role", [LEADER, FOLLOWER])
def test_recovery_from_every_kind_of_crash_point(role: str, part: int) -> None:
    sweep(role, kinds(role)[part::PARTS])


@pytest.mark.exhaustive
@pytest.mark.soak
@pytest.mark.timeout(14_400)
@pytest.mark.parametrize("role", [LEADER, FOLLOWER])
def test_recovery_from_power_loss_at_every_byte(role: str) -> None:
    sweep(role, cuts(operations(role), every_byte=True))


@pytest.mark.parametrize("role", [LEADER, FOLLOWER])
def test_workload_covers_every_kind_of_write(role: str) -> None:
    run = Run(role).whole()
    raft = {name: host.node.raft for name, host in run.world.hosts.items() if host.node is not None}
    assert run.world.leader() != run.leader  # a new term
    assert raft[run.victim].term > 1
    done = [(operation.kind, operation.path.rsplit("/", 1)[-1]) for operation in run.operations]
    saved = [name for kind, name in done if kind == "rename" and name.endswith(".snap.tmp")]
    received = [name for kind, name in done if kind == "rename" and name.endswith(".receiving")]
    assert len(saved) > 1
    assert bool(received) == (role == FOLLOWER)
    assert ("remove", "0000000001.wal") in done  # compaction
    assert ("write", "0000000003.wal") in done
    assert all(parse_name(name.split(".")[0] + ".snap") for name in saved + received)


def test_run_is_deterministic_until_power_loss() -> None:
    whole, run = operations(LEADER), Run(LEADER)
    run.cut(Cut(100, 3, "best"))
    assert run.operations[:101] == whole[:101]


def acknowledged_before_the_sync(patch: Patch) -> None:
    """B38"""
    patch.setattr(SimFile, "sync", lambda _: None)


def torn_tail_refused(patch: Patch) -> None:
    """B42, the one half"""
    patch.setattr(Image, "frame_begun_later", lambda _: True)


def snapshot_published_before_it_is_durable(patch: Patch) -> None:
    receive = Snapshots.receive

    def early(snapshots: Snapshots, chunk: Chunk) -> bool:
        with pytest.MonkeyPatch.context() as within:
            within.setattr(SimFile, "sync", lambda _: None)
            return receive(snapshots, chunk)

    patch.setattr(Snapshots, "receive", early)


@pytest.mark.parametrize(
    ("inject", "role"),
    [
        (acknowledged_before_the_sync, LEADER),
        (torn_tail_refused, LEADER),
        (snapshot_published_before_it_is_durable, FOLLOWER),
    ],
)
def test_injected_bug_is_detected(inject: Callable[[Patch], None], role: str, monkeypatch: Patch) -> None:
    inject(monkeypatch)
    with pytest.raises(AssertionError):
        sweep(role, kinds(role))
