"""Reads the log at the start, and tells a torn write at its end from damage in the middle (B42).

Every group commit is one frame, written after the sync of the frame before it. So a crash can leave only the last frame
incomplete. A place without a valid frame therefore means one of these:

- a frame header after it, a later segment, or a noted end of the log (durable_end.py) that is later: this frame was
  durable once. The start is refused, nothing is cut off;
- only zeros up to the end of the file: the end of the log in this segment;
- in the last segment, other bytes than zeros: a torn write. It was never acknowledged: it is cut off, noted;
- a frame with valid checksums that no server can have written: it is not torn, so the start is refused as well.

Segments are allocated whole, so a shorter one is refused, too. Losses after the noted end cannot be detected: after a
power cut it may be older than the last frames, and logs of 0.1.0 have none. A disk is expected to write a sector (512
bytes) completely or not at all, and to leave the bytes beside it unchanged.

Snapshots are used by these rules, from the data alone:

1. The newest valid snapshot is used. The log need not have the entries that it covers.
2. The segments are replayed. Where segments are missing, or a record restarts the log, the base of the log moves up to
   that index. This is allowed only up to the snapshot's index: entries after it were promised and are lost.
3. If the log has the snapshot's last entry (index and term), all entries are kept, also those before it. Otherwise none
   of them can be trusted (B47): the server has only the snapshot, and the log begins after it.
4. For each newer, damaged snapshot the log must have its last entry, known from the file name. A received snapshot was
   acknowledged though the log never had its entries; without it that promise would be broken.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from raftsim.raft.log import Restored
from raftsim.server.storage import durable_end
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import REMEDY, LogRefused, StorageError
from raftsim.server.storage.files import TEMPORARY, Directory
from raftsim.server.storage.gc_pause import collector_paused
from raftsim.server.storage.log_records import BadRecord, NotCovered, Position, begin_anew, replay
from raftsim.server.storage.segment import SEGMENT_BYTES, Image, Segment, name_of, number_of
from raftsim.server.storage.snapshot_file import name_of as snapshot_name
from raftsim.server.storage.snapshots import Snapshots


@dataclass(slots=True)
class DiskContent:
    """The content of a disk. `image` is the last segment, or None in an empty directory."""

    restored: Restored
    position: Position = field(default_factory=Position)  # the end of the log, without the snapshot
    begins: list[tuple[int, int]] = field(default_factory=list)  # of each segment: number, last index before it
    image: Image | None = None
    notes: list[str] = field(default_factory=list)
    torn: bool = False  # the last segment ends with an unfinished write


def look(directory: Directory, snapshots: Snapshots, segment_bytes: int = SEGMENT_BYTES) -> DiskContent:
    """Read all segments without changing them. Raises StorageError by the rules above, and OSError.

    `segment_bytes`: the least size of a segment if the log has no noted end, as in releases before it was noted.
    """
    restored = Restored(snapshot=snapshots.newest)
    content = DiskContent(restored)
    end = durable_end.read(directory)  # first, because a running server may append meanwhile
    try:
        with collector_paused():
            _read_segments(directory, content)
        _check_end(directory, content.image, end, segment_bytes)
        content.position = Position.after(restored)
        if snapshots.newest is not None:
            content.position.offer(snapshots.newest)
        for (term, index), _ in snapshots.damaged:
            if _term_at(restored, index) != term:
                raise NotCovered(f"the log does not hold all that {snapshot_name(term, index)} stood for")
    except NotCovered as error:
        reasons = [str(damage) for _, damage in snapshots.damaged] + [str(error)]
        raise StorageError(f"{'; '.join(reasons)}. {REMEDY}") from None
    for _, damage in snapshots.damaged:
        content.notes.append(f"{damage}; not used, an older state and the log stand in for it")
    _stand_on_snapshot(restored)
    return content


def settle(directory: Directory, content: DiskContent) -> Segment | None:
    """Make the log durable as it was read, and cut off the rest. Returns the segment to continue. Raises OSError.

    The last frame may be only in the page cache, because its writer was killed before the sync or the sync failed.
    After a failed sync the kernel may mark a page as clean, so that another sync would do nothing. Therefore the frame
    is written again.
    """
    for name in directory.names():
        if name.endswith(TEMPORARY) and name != durable_end.FILE:
            directory.remove(name)
    image = content.image
    if image is None:
        return None
    file = directory.open(name_of(image.number), writable=True)
    try:
        if rest := image.rest():
            file.pwrite(bytes(rest), image.offset)
        file.pwrite(image.data[image.last : image.offset], image.last)
        file.sync()
        directory.sync()
    except BaseException:
        file.close()
        raise
    return Segment(file, image.path, image.number, image.offset, len(image.data))


def segment_numbers(directory: Directory) -> list[int]:
    """The numbers of all segments, ascending. Raises StorageError for a foreign file."""
    numbers = []
    for name in directory.names():
        number = number_of(name)
        if number is not None:
            numbers.append(number)
        elif not name.endswith(TEMPORARY):
            raise StorageError(f"{directory.path}/{name}: not part of the log; move it away")
    return numbers


def _read_segments(directory: Directory, content: DiskContent) -> None:
    numbers = segment_numbers(directory)
    expected = 1
    for number in numbers:
        image = content.image = Image.read(directory, number)
        content.begins.append((number, image.position.index))
        if number != expected:
            _leap(directory, expected, image, content.restored)
        expected = number + 1
        _replay(image, content.restored)
        if not image.rest():
            continue
        if number != numbers[-1]:
            raise image.damaged("no valid frame, and this is not the last segment")
        if image.frame_begun_later():
            raise image.damaged("no valid frame, but a later one follows")
        content.torn = True
        content.notes.append(f"{image.path}: cut an unfinished write, never acknowledged, at {image.offset}")


def _check_end(directory: Directory, last: Image | None, end: End, segment_bytes: int) -> None:
    """Refuse a log that ends before the place up to which it was durable."""
    if end.refusal:
        raise LogRefused(directory.path, end.refusal)
    if end.number > (last.number if last else 0):
        raise StorageError(f"{directory.path}/{name_of(end.number)}: missing, though the log went on there. {REMEDY}")
    if last is None:
        return
    size = end.size if end.number else segment_bytes
    if len(last.data) < size and end.number in (0, last.number):
        raise last.damaged(f"the file ends here, but it was allocated with {size} bytes", len(last.data))
    if (last.number, last.offset) < end[:2]:
        raise last.damaged(f"no valid frame, but the log was durable up to offset {end.offset}")


def _leap(directory: Directory, expected: int, image: Image, restored: Restored) -> None:
    """Segments before this one are missing: removed because a snapshot covers them, or lost."""
    try:
        begin_anew(restored, image.position.index, image.position.term)
    except NotCovered as error:
        missing = f"{directory.path}/{name_of(expected)}"
        raise NotCovered(f"{missing}: missing, though {name_of(image.number)} is there, and {error}") from None
    restored.hard = image.position.hard


def _replay(image: Image, restored: Restored) -> None:
    if image.position != Position.after(restored):
        raise image.damaged("the log before this segment does not end where the segment begins", 0)
    while (payload := image.next_payload()) is not None:
        try:
            replay(payload, restored)
        except BadRecord as error:
            raise image.damaged(str(error), image.last) from None
        except NotCovered as error:
            raise NotCovered(f"{image.path}: the log begins anew at offset {image.last}, but {error}") from None


def _term_at(restored: Restored, index: int) -> int | None:
    place = index - restored.base_index
    if place == 0:
        return restored.base_term
    return restored.entries[place - 1].term if 0 < place <= len(restored.entries) else None


def _stand_on_snapshot(restored: Restored) -> None:
    snapshot = restored.snapshot
    if snapshot is None:
        return
    if _term_at(restored, snapshot.index) != snapshot.term:
        restored.entries = []
        restored.base_index, restored.base_term = snapshot.index, snapshot.term
    if restored.hard.term < snapshot.term:
        # This server's snapshot was saved before the write of its term. No vote in that term can have been sent.
        restored.hard = replace(restored.hard, term=snapshot.term, vote=None)
