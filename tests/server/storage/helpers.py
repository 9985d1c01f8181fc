"""Helpers for small writes, a model of their result, and the places of frames."""

from collections.abc import Iterable, Sequence
from pathlib import Path

from raftsim.raft.log import COMMAND, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.output import Chunk, Write
from raftsim.server.storage import durable_end
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.files import Directory, OsDirectory
from raftsim.server.storage.segment import Image
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings
from raftsim.sim.simulated_files import ENDLESS, SimFiles


class CrashDisk(SimFiles):
    """A simulated disk with the two directories of a server."""

    def __init__(self, *, capacity: int = ENDLESS) -> None:
        super().__init__(capacity=capacity)
        self.wal = self.directory("wal")
        self.snapshots = self.directory("snapshots")

    def settled(self) -> CrashDisk:
        """A copy of this disk on which all content is durable."""
        disk = CrashDisk(capacity=self.capacity)
        for ours, copied in ((self.wal, disk.wal), (self.snapshots, disk.snapshots)):
            for name in ours.names():
                copied.create(name, 0).pwrite(ours.open(name).read(), 0)
                copied.open(name).sync()
            copied.sync()
        disk.open_files = disk.syncs = 0
        return disk


BLOCK_BYTES = 32
STATE = bytes(range(1, 101))
SMALL = WalSettings(segment_bytes=256, frame_bytes=128)


def put(first: int, *data: str, term: int = 1, hard: HardState | None = None) -> Write:
    """A write of commands from index `first` on."""
    return Write(0, hard, first, [Entry(term, COMMAND, value.encode()) for value in data])


def vote(term: int, name: str | None) -> Write:
    return Write(0, HardState(term, name))


def model(writes: Iterable[Write]) -> Restored:
    """The expected log after `writes`, computed in the simplest way."""
    hard, log = HardState(), list[Entry]()
    for write in writes:
        hard = write.hard or hard
        if write.entries:
            log = log[: write.first_index - 1] + write.entries
    return Restored(hard, log)


def chunks(meta: SnapshotMeta, *parts: bytes) -> list[Write]:
    """The writes of a server that receives a complete snapshot in these parts."""
    writes, offset = list[Write](), 0
    for number, part in enumerate(parts, 1):
        writes.append(Write(0, None, chunk=Chunk(meta, offset, part, last=number == len(parts))))
        offset += len(part)
    return writes


def flat(batches: Sequence[Sequence[Write]]) -> list[Write]:
    return [write for batch in batches for write in batch]


def open_dir(path: Path, *, cluster_id: str = "c1", server_id: str = "n1") -> DataDir:
    settings = WalSettings(segment_bytes=4096)
    return DataDir.open(path, cluster_id=cluster_id, server_id=server_id, settings=settings)


def open_wal(place: CrashDisk | Directory, settings: WalSettings | None = None) -> Wal:
    """The log on a disk with its snapshots, in blocks so small that each has several; or a log without snapshots."""
    if isinstance(place, CrashDisk):
        return Wal.open(place.wal, Snapshots(place.snapshots, BLOCK_BYTES), settings)
    return Wal.open(place, Snapshots(CrashDisk().snapshots), settings)


def fill(place: CrashDisk | Directory, batches: Sequence[Sequence[Write]], settings: WalSettings | None = None) -> None:
    wal = open_wal(place, settings)
    for batch in batches:
        wal.append(batch)
    wal.close()


def reopened(place: CrashDisk | Directory, settings: WalSettings | None = None) -> tuple[Restored, list[str]]:
    wal = open_wal(place, settings)
    wal.close()
    return wal.restored, wal.notes


def segments_in(path: Path) -> list[Path]:
    """The files of the log in the directory `path`, without its noted end."""
    return sorted(path.glob("*.wal"))


def forget_last_sync(path: Path) -> None:
    """Note the end of the log in `path` as it is noted while the last frame is being written."""
    directory, number = OsDirectory(path), len(segments_in(path))
    (start, _), size = frames_in(directory, number)[-1], durable_end.read(directory).size
    durable_end.write(directory, End(number, start, size))


def frames_in(directory: Directory, number: int) -> list[tuple[int, int]]:
    """The start of each frame of a segment and the end of its payload; the header comes first."""
    image = Image.read(directory, number)
    header = image.offset
    found = [(image.last, image.last + 12 + int.from_bytes(image.data[image.last : image.last + 4], "little"))]
    while (payload := image.next_payload()) is not None:
        found.append((image.last, image.last + 12 + len(payload)))
    assert found[0][1] <= header
    return found
