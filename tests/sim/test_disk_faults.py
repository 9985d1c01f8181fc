"""Test how a server reacts to each disk fault. It must keep acknowledged writes and report why it halts."""

import errno
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass, field

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, RemovePeer
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk import BYTES, RECORDS, DiskModel, Form
from raftsim.sim.disk_content import Store
from raftsim.sim.disk_faults import DiskFaults
from raftsim.sim.record_store import RecordStore
from raftsim.sim.world import World
from raftsim.trace.events import CRASH, ERROR, FAULT, HALT, Event
from tests.sim.scenes import disk_of_the_leader_stalls


@dataclass
class Bench:
    """A three-server cluster with some log entries. `events` collects the failure-related events."""

    form: Form = BYTES
    strict: bool = True
    threshold: int = 8192
    events: list[Event] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.world = World(
            3,
            seed=5,
            disk=DiskModel(form=self.form),
            node_settings=NodeSettings(
                snapshot_threshold_entries=self.threshold, trailing_entries=0, snapshot_chunk_bytes=100
            ),
            strict=self.strict,
            observers=[self._observe],
        )
        self.leader = elected(self.world)
        self.follower = next(name for name in self.world.names if name != self.leader)
        self.put(12)

    def _observe(self, event: Event) -> None:
        if event.kind in (CRASH, ERROR, FAULT, HALT):
            self.events.append(event)

    def put(self, count: int) -> None:
        """Write values through the leader."""
        for number in range(count):
            assert self.world.request(elected(self.world), put(f"k{number}", "x" * 20)).kind == OK

    def store(self, name: str) -> ByteStore:
        store = self.world.hosts[name].disk.store
        assert isinstance(store, ByteStore)
        return store

    def down(self, name: str) -> Callable[[], bool]:
        return lambda: self.world.hosts[name].node is None

    def crash(self, name: str) -> None:
        """Cut the power so that only synced data survives."""
        self.store(name).fate = "worst"
        self.world.crash(name)

    @property
    def violated(self) -> set[str]:
        return {violation.invariant for violation in self.world.violations}


FIRST, SECOND = "0000000001.wal", "0000000002.wal.tmp"  # Segments are preallocated, so only a new file needs space.
FAILURES: list[tuple[str, Callable[[DiskFaults], None], str, str]] = [
    ("error on write", lambda disk: disk.fail("write"), FIRST, "Input/output error"),
    ("error on sync", lambda disk: disk.fail("sync"), FIRST, "Input/output error"),
    ("quota", lambda disk: disk.fail("write", errno.EDQUOT), FIRST, "Disk quota exceeded"),
    ("read-only", lambda disk: disk.read_only(), FIRST, "Read-only file system"),
    ("no space", lambda disk: disk.fill(), SECOND, "No space left on device"),
    ("partial write", lambda disk: disk.fill(30), SECOND, "No space left on device"),
]


@pytest.mark.parametrize("who", ["leader", "follower"])
@pytest.mark.parametrize(
    ("fault", "file", "reason"), [case[1:] for case in FAILURES], ids=[case[0] for case in FAILURES]
)
def test_disk_failure_halts_server_with_reason(
    fault: Callable[[DiskFaults], None], file: str, reason: str, who: str
) -> None:
    bench = Bench()
    world, name = bench.world, getattr(bench, who)
    fault(world.disk(name))
    while world.hosts[name].node is not None:
        asked = world.submit(bench.leader, put("key", "x" * 20))
        world.run(0.01)
    assert world.hosts[name].halted.startswith(f"{name}/raft/wal/{file}: {reason}")
    world.run(0.1)
    assert [(event.node, event.kind) for event in bench.events] == [("", FAULT), (name, HALT), (name, CRASH)]
    assert asked.outcome is not None
    assert asked.outcome.kind == ("unknown" if who == "leader" else OK)
    bench.put(3)  # The other servers continue.
    world.restart(name)
    if world.hosts[name].node is None:  # Recovery also needs to write, so startup failed.
        assert reason in world.hosts[name].halted
    heal_and_verify(world)
    assert world.hosts[name].halted == ""


def test_restart_persists_writes_from_failed_sync() -> None:
    """After a failed sync, pages look clean but exist only in the page cache, so they must be rewritten (B40)."""
    bench = Bench()
    world, name = bench.world, bench.follower
    world.disk(name).fail("sync")
    bench.put(1)
    assert world.run_until(bench.down(name), 1)
    assert bench.store(name).files.clean
    held = world.hosts[name].disk.restored()
    world.disk(name).repair()
    world.restart(name)
    bench.crash(name)
    assert world.hosts[name].disk.restored() == held
    heal_and_verify(world)


@pytest.mark.parametrize("operation", ["create", "rename"])
def test_failing_to_save_a_snapshot_stops_the_server(operation: str) -> None:
    bench = Bench(threshold=20)
    world, name = bench.world, bench.follower
    world.disk(name).fail(operation)
    bench.put(10)
    assert world.run_until(bench.down(name), 1)
    assert world.hosts[name].halted.startswith(f"{name}/raft/snapshots")
    heal_and_verify(world)


# Stalls and slowdowns


@pytest.mark.parametrize("form", [RECORDS, BYTES])
def test_leader_with_stalled_disk_steps_down(form: Form) -> None:
    """The process keeps running while another leader commits entries (B17)."""
    heal_and_verify(disk_of_the_leader_stalls(form))


@pytest.mark.parametrize("form", [RECORDS, BYTES])
def test_a_stall_expires(form: Form) -> None:
    bench = Bench(form)
    world = bench.world
    for name in world.names:
        if name != bench.leader:
            world.disk(name).stall(0.2)
            world.disk(name).stall(0.1)
    began = world.now
    bench.put(1)
    assert 0.2 < world.now - began < 0.3
    assert world.leader() == bench.leader


@pytest.mark.parametrize("form", [RECORDS, BYTES])
def test_a_slow_follower_disk_does_not_delay_writes(form: Form) -> None:
    bench = Bench(form)
    world = bench.world
    world.disk(bench.follower).slow(1000)
    began = world.now
    bench.put(5)
    assert world.now - began < 0.1
    assert world.leader() == bench.leader
    heal_and_verify(world)


@pytest.mark.parametrize("form", [RECORDS, BYTES])
def test_a_crash_cancels_stalled_operations(form: Form) -> None:
    bench = Bench(form)
    world, name = bench.world, bench.follower
    world.disk(name).stall()
    bench.put(3)
    world.crash(name)
    world.disk(name).repair()
    world.restart(name)
    heal_and_verify(world)


def test_a_snapshot_is_abandoned_when_the_disk_is_full() -> None:
    """Halting would stop every server with the same disk size at the same entry, even though the log has space."""
    bench = Bench(threshold=16)
    world = bench.world
    for name in world.names:
        world.disk(name).fill()
    bench.put(3)
    world.run(0.5)
    assert all(world.disk(name).effect_count("fill") for name in world.names)
    assert world.alive == world.names
    for name in world.names:
        world.disk(name).repair()
    bench.put(20)
    assert all(status and status["snapshot_index"] for status in map(world.status, world.names))
    heal_and_verify(world)


# Corruption


def assert_startup_fails(bench: Bench, name: str, reason: str) -> None:
    """Check that a server with a corrupt disk reports why it can't start, and that the others can remove it."""
    world = bench.world
    world.restart(name)
    assert world.hosts[name].node is None
    assert reason in world.hosts[name].halted
    assert bench.events[-1].kind == HALT
    assert bench.events[-1].subject == world.hosts[name].halted
    assert world.request(elected(world), RemovePeer(id=world.ids[name])).kind == OK
    bench.put(2)
    assert bench.violated == set()


def test_a_corrupt_log_byte_prevents_startup() -> None:
    bench = Bench()
    world, name = bench.world, bench.follower
    world.crash(name)
    world.disk(name).rot(path := f"{name}/raft/wal/0000000001.wal", 200)
    assert_startup_fails(bench, name, f"{path}: corrupt at offset ")


def test_a_corrupt_vote_prevents_startup() -> None:
    bench = Bench()
    world, name = bench.world, bench.follower
    world.crash(name)
    before = world.hosts[name].disk.restored().hard
    path = f"{name}/raft/wal/0000000001.wal"
    content = bench.store(name).files.directory(f"{name}/raft/wal").open("0000000001.wal").read()
    assert before.vote is not None
    world.disk(name).rot(path, content.index(before.vote.encode()))
    assert_startup_fails(bench, name, f"{path}: corrupt at offset ")


def test_a_misdirected_write_prevents_startup() -> None:
    """A misdirected final write looks like a torn write. In that case, only the other servers' copies can help."""
    bench = Bench()
    world, name = bench.world, bench.follower
    world.disk(name).misdirect(1024)
    bench.put(4)
    world.run(0.5)
    world.crash(name)
    assert_startup_fails(bench, name, "wal: corrupt at offset ")


def test_power_loss_exposes_lying_syncs() -> None:
    """A server can't detect lying syncs. It loses acknowledged writes, which an invariant reports."""
    bench = Bench(strict=False)
    world, name = bench.world, bench.follower
    world.disk(name).lie()
    bench.put(4)
    world.run(0.5)
    assert bench.violated == set()
    bench.crash(name)
    world.restart(name)
    assert bench.violated == {"restored as written"}


@pytest.mark.parametrize("form", [RECORDS, BYTES])
def test_a_server_on_an_older_copy_of_its_disk_is_stopped_by_the_leader(form: Form) -> None:
    """The server has lost entries that it acknowledged, so it could help elect a leader that lacks them."""
    bench = Bench(form, strict=False)
    world, name = bench.world, bench.follower
    disk = world.hosts[name].disk
    world.stop(name)
    older = copied(disk.store)
    world.restart(name)
    world.run(1)
    bench.put(4)
    world.run(0.5)
    world.stop(name)
    put_back(disk.store, older)
    world.restart(name)
    assert world.run_until(bench.down(name), 0.45), "before it can start an election"
    reason = world.hosts[name].halted
    assert "ends at index 14" in reason
    assert "up to index 18" in reason
    assert "rejoin as a non-voter" in reason
    for leader_is_up in (True, False):
        if not leader_is_up:
            world.crash(bench.leader)
        world.restart(name)
        assert world.hosts[name].halted == reason
    world.restart(bench.leader)
    world.wipe(name)
    world.restart(name)
    heal_and_verify(world)
    assert bench.violated == {"restored as written"}


def copied(store: Store) -> object:
    """Return a copy of a stopped server's disk contents."""
    if isinstance(store, RecordStore):
        return store.peek()
    assert isinstance(store, ByteStore)
    return deepcopy(store.files._directories)


def put_back(store: Store, older: object) -> None:
    if isinstance(store, RecordStore):
        store._contents = older
    for path, directory in older.items() if isinstance(older, dict) else ():
        store.files.directory(path).lose_power(lambda _, directory=directory: directory.inodes)


def test_lying_syncs_are_harmless_without_power_loss() -> None:
    bench = Bench()
    world, name = bench.world, bench.follower
    world.disk(name).lie()
    bench.put(4)
    world.run(0.5)
    world.disk(name).repair()
    bench.put(1)
    world.run(0.5)
    bench.crash(name)
    heal_and_verify(world)


def test_a_leader_halts_on_reading_a_corrupt_snapshot() -> None:
    bench = Bench(threshold=20)
    world, name, other = bench.world, bench.leader, bench.follower
    world.isolate(other)
    bench.put(25)
    world.run(0.5)
    (snapshot,) = bench.store(name).files.directory(f"{name}/raft/snapshots").names()
    world.disk(name).rot(path := f"{name}/raft/snapshots/{snapshot}", 700)
    world.heal()
    assert world.run_until(bench.down(name), 5)
    assert world.hosts[name].halted.startswith(f"{path}: corrupt at offset ")


def test_an_older_snapshot_replaces_a_corrupt_one() -> None:
    """No write is lost, but an invariant reports that the disk holds less than was written to it."""
    bench = Bench(threshold=20, strict=False)
    world, name = bench.world, bench.follower
    bench.put(40)
    world.run(0.5)
    world.crash(name)
    older, newer = bench.store(name).files.directory(f"{name}/raft/snapshots").names()
    world.disk(name).rot(f"{name}/raft/snapshots/{newer}", 300)
    restored = world.hosts[name].disk.restored()
    assert restored.snapshot is not None
    assert older.endswith(f"{restored.snapshot.index:016d}.snap")
    heal_and_verify(world)
    assert bench.violated == {"restored as written"}


# Invalid faults


def test_byte_level_faults_require_a_byte_store() -> None:
    disk = Bench(RECORDS).world.disk("n1")
    for fault in (disk.lie, disk.fill, disk.read_only, disk.misdirect, lambda: disk.fail("sync")):
        with pytest.raises(ValueError, match="requires a disk that stores bytes"):
            fault()


def test_invalid_faults_are_rejected() -> None:
    disk = Bench().world.disk("n1")
    with pytest.raises(ValueError, match="slowdown factor must be positive, got 0"):
        disk.slow(0)
    with pytest.raises(ValueError, match="operation 'read'"):
        disk.fail("read")
    with pytest.raises(ValueError, match=r"no durable byte at offset 9999 in n1/raft/wal/0000000001\.wal"):
        disk.rot("n1/raft/wal/0000000001.wal", 9999)
    with pytest.raises(ValueError, match="no durable byte at offset 0 in n1/raft/nothing"):
        disk.rot("n1/raft/nothing", 0)


def test_reads_do_not_use_the_disk() -> None:
    """A leader with a full disk serves reads until it needs to write."""
    bench = Bench()
    bench.world.disk(bench.leader).fill()
    assert bench.world.request(bench.leader, get("k1")).kind == OK
