"""Tests of power loss and disk errors. Recovery must find all acknowledged writes and nothing that wasn't written."""

import errno
import os
from collections.abc import Sequence
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.config import of
from raftsim.raft.log import COMMAND, CONFIG, Entry, HardState, Restored
from raftsim.raft.output import Chunk, Write
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.wal import Wal, WalSettings
from raftsim.sim.simulated_files import PowerCut
from tests.depth import stride
from tests.server.storage.helpers import SMALL, CrashDisk, flat, model, open_wal, put, vote
from tests.server.storage.lives import Compact, Model, Op, Save, after_crash, meta_of, perform, state_of, steps

Batch = list[Write]

FIXED: list[Batch] = [
    [Write(0, HardState(), 1, [Entry(0, CONFIG, of("a", "b", "c"))])],
    [vote(1, "a"), put(2, "x" * 30)],
    [put(3, "y"), put(4, "z" * 40, "w"), put(6, "v" * 60)],
    [put(4, "other", term=2, hard=HardState(2, None))],
    [vote(3, "b")],
    [put(2, "u" * 300, "t", term=3)],
    [put(4, "s", term=3), vote(4, None)],
]


def write_until_cut(disk: CrashDisk, batches: Sequence[Batch], settings: WalSettings) -> int:
    """Append the batches until power is lost, and return how many were acknowledged."""
    count = 0
    try:
        wal = open_wal(disk, settings)
        for batch in batches:
            wal.append(batch)
            count += 1
    except PowerCut:
        pass
    return count


def matching_prefix(found: Restored, done: Batch, attempted: Batch) -> Batch:
    """Return the writes that explain the recovered state: all acknowledged ones, plus a prefix of those attempted."""
    for count in range(len(attempted) + 1):
        if model(done + attempted[:count]) == found:
            return done + attempted[:count]
    raise AssertionError(f"acknowledged: {model(done)}\nfound: {found}")


def power_of_whole_run(
    batches: Sequence[Batch] = FIXED, settings: WalSettings = SMALL, disk: CrashDisk | None = None
) -> int:
    """Return the number of bytes and operations needed to open the log and append `batches`, on a copy of `disk`."""
    disk = disk.settled() if disk else CrashDisk()
    disk.power = 1 << 30
    assert write_until_cut(disk, batches, settings) == len(batches)
    return (1 << 30) - disk.power


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.soak)])
def test_power_loss_at_every_byte(seed: int) -> None:
    for power in range(power_of_whole_run()):
        disk = CrashDisk()
        disk.power = power
        acknowledged = write_until_cut(disk, FIXED, SMALL)
        assert acknowledged < len(FIXED)
        disk.crash(Random(power * 10 + seed))
        in_flight = FIXED[acknowledged : acknowledged + 1]
        matching_prefix(open_wal(disk, SMALL).restored, flat(FIXED[:acknowledged]), flat(in_flight))


@pytest.mark.parametrize("writes_again", [False, True])
def test_kill_during_a_write_then_power_loss(*, writes_again: bool) -> None:
    """After a kill, startup may read data that is only in the page cache. It must make that data durable."""
    for power in range(0, power_of_whole_run(), stride()):
        disk = CrashDisk()
        disk.power = power
        write_until_cut(disk, FIXED, SMALL)
        disk.power = None
        wal = open_wal(disk, SMALL)
        if writes_again:
            wal.append([vote(9, "z")])
            wal.restored.hard = HardState(9, "z")
        disk.crash(Random(power))
        assert open_wal(disk, SMALL).restored == wal.restored


@st.composite
def histories(draw: st.DrawFn) -> list[Batch]:
    """Generate realistic batches of writes, in which terms increase and the log grows and is sometimes truncated."""
    term, last, batches = 0, 0, list[Batch]()
    for _ in range(draw(st.integers(3, 8))):
        batch = Batch()
        for _ in range(draw(st.integers(1, 3))):
            cut = draw(st.sampled_from([0, 0, 0, 1, 2, 5]))
            term += 1 if cut else draw(st.integers(0, 1))
            hard = draw(st.sampled_from([None, HardState(term, "a"), HardState(term, None)]))
            sizes = draw(st.lists(st.integers(0, 150), max_size=4))
            first = max(1, last + 1 - cut) if sizes else 0
            batch.append(Write(0, hard, first, [Entry(term, COMMAND, b"d" * size) for size in sizes]))
            last = first + len(sizes) - 1 if sizes else last
        batches.append(batch)
    return batches


@given(
    histories(),
    st.integers(2, 4),
    st.integers(0, 2**32),
    st.sampled_from([SMALL, WalSettings(segment_bytes=1024, frame_bytes=512)]),
)
def test_power_loss_in_a_random_run(batches: list[Batch], failures: int, seed: int, settings: WalSettings) -> None:
    """Power is lost several times, including during recovery. Each startup recovers all acknowledged writes."""
    disk, rng, done, todo = CrashDisk(), Random(seed), Batch(), batches
    for fails in [True] * failures + [False]:
        disk.power = rng.randrange(power_of_whole_run(todo, settings, disk)) if fails else None
        acknowledged = write_until_cut(disk, todo, settings)
        if rng.random() < 0.5:
            disk.crash(rng)
        disk.power = None  # otherwise only the process was killed, and the page cache survives
        found = open_wal(disk, settings).restored
        in_flight = flat(todo[acknowledged : acknowledged + 1])
        known = done + flat(todo[:acknowledged])
        done = matching_prefix(found, known, in_flight)
        rest = in_flight[len(done) - len(known) :]
        todo = [batch for batch in (rest, *todo[acknowledged + 1 :]) if batch]
        disk.crash(rng)  # the state that a start reported must survive another power loss
        assert open_wal(disk, settings).restored == found
    assert found == model(flat(batches))


# A disk error in every operation.

RECEIVED = meta_of(30, 2)
SETUP: list[Op] = [
    [vote(1, "a")],
    *([put(index, "d" * 40)] for index in range(1, 21)),
    Save(meta_of(8, 1)),
    Save(meta_of(16, 1)),
    [Write(0, HardState(2), chunk=Chunk(RECEIVED, 0, state_of(RECEIVED)[:20], last=False))],
]
ACTIONS: dict[str, Op] = {
    "append": [put(21, "e")],
    "append to a new segment": [put(21, "e" * 200)],
    "save a snapshot": Save(meta_of(20, 1)),
    "receive the first of a snapshot": [Write(0, None, chunk=Chunk(RECEIVED, 0, b"anew", last=False))],
    "receive the last of a snapshot": [Write(0, None, chunk=Chunk(RECEIVED, 20, state_of(RECEIVED)[20:], last=True))],
    "compact": Compact(20),
}
FAILING_CALLS: dict[str, dict[str, int]] = {  # for each operation: the failing calls and their errors
    "append": {"write": errno.ENOSPC, "sync": errno.EIO},
    "append to a new segment": {"create": errno.EROFS, "write": errno.EIO, "sync": errno.EIO, "rename": errno.EIO},
    "save a snapshot": {"create": errno.EROFS, "write": errno.ENOSPC, "sync": errno.EIO, "rename": errno.EIO},
    "receive the first of a snapshot": {"create": errno.EROFS, "write": errno.ENOSPC, "remove": errno.EIO},
    "receive the last of a snapshot": {"write": errno.ENOSPC, "sync": errno.EIO, "rename": errno.EIO},
    "compact": {"remove": errno.EROFS, "sync": errno.EIO},
}


def populated_wal(disk: CrashDisk) -> tuple[Wal, Model]:
    wal, model = open_wal(disk, SMALL), Model()
    for op in SETUP:
        perform(wal, op)
        for step in steps(op):
            model.take(step)
    return wal, model


@pytest.mark.parametrize("power_loss", [False, True])
@pytest.mark.parametrize(
    ("action", "operation", "number"),
    [(action, operation, number) for action, needed in FAILING_CALLS.items() for operation, number in needed.items()],
)
def test_disk_failure(action: str, operation: str, number: int, *, power_loss: bool) -> None:
    disk = CrashDisk()
    wal, model = populated_wal(disk)
    disk.failing[operation] = number
    op = ACTIONS[action]
    with pytest.raises((StorageError, OSError), match=os.strerror(number)):
        perform(wal, op)
    disk.failing.clear()
    if isinstance(op, list):
        with pytest.raises(StorageError, match="the log takes no more writes"):
            wal.append([put(21, "after")])
    else:
        wal.append([put(21, "after")])
        model.take(put(21, "after"))
    wal.close()
    assert disk.open_files == 0
    if power_loss:
        disk.crash(Random(1))
    wal = open_wal(disk, SMALL)
    after_crash(model, [op], wal.restored)
    for meta, _ in wal.snapshots.list_with_sizes():
        assert b"".join(wal.snapshots.load(meta)) == state_of(meta)
    wal.append([vote(9, "z")])


@pytest.mark.parametrize(
    ("operation", "number"),
    [("open", errno.EROFS), ("write", errno.EIO), ("sync", errno.EIO), ("remove", errno.EROFS)],
)
def test_disk_failure_at_startup(operation: str, number: int) -> None:
    """Startup fails, and the next startup recovers everything."""
    disk = CrashDisk()
    wal, model = populated_wal(disk)
    wal.close()
    disk.failing[operation] = number
    with pytest.raises(StorageError, match=os.strerror(number)):
        open_wal(disk, SMALL)
    assert disk.open_files == 0
    disk.failing.clear()
    disk.crash(Random(2))
    after_crash(model, [], open_wal(disk, SMALL).restored)
