"""Log recovery at startup, which distinguishes a torn write at the end of the log from corruption within it (B42).

Every group commit is one frame, and it's written only after the previous frame has been synced. A crash can therefore
leave only the last frame incomplete. An offset without a valid frame falls into one of these cases:

- It's followed by a frame header, a later segment, or the recorded end of the log (durable_end.py). The frame was once
  durable, so startup fails and nothing is truncated.
- It's followed only by zeros up to the end of the file. This is the end of the log in this segment.
- It's in the last segment and is followed by nonzero bytes. This is a torn write. It was never acknowledged, so it's
  truncated and reported.
- It holds a frame that has valid checksums but that no server could have written. The frame isn't torn, so startup
  fails here as well.

Segments are preallocated in full, so a short segment also makes startup fail. Data lost after the recorded end can't be
detected. After power loss, the recorded end may be older than the last frames, and logs written by 0.1.0 don't have
one. Recovery assumes that a disk writes a sector (512 bytes) either completely or not at all, and leaves neighboring
bytes unchanged.

Snapshots are handled by the following rules, which rely only on the data on disk:

1. The newest valid snapshot is used. The log doesn't need to contain the entries that it covers.
2. The segments are replayed. Where segments are missing or a record restarts the log, the base of the log moves up to
   that index. This is allowed only up to the snapshot's index, because any entries after that were promised and have
   been lost.
3. If the log contains the snapshot's last entry (same index and term), all entries are kept, including earlier ones.
   Otherwise, none of them can be trusted (B47), so the server keeps only the snapshot and the log starts after it.
4. For each newer snapshot that is corrupt, the log must contain that snapshot's last entry, which is known from the
   filename. A received snapshot was acknowledged even though its entries were never in the log, so continuing without
   it would break that promise.
"""

from dataclasses import dataclass, field, replace

from raftsim.raft.log import Restored
from raftsim.server.storage import commit_marker, durable_end, peer_protocols
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import REMEDY, DataLost, LogRefused, StorageError
from raftsim.server.storage.files import TEMPORARY, Directory
from raftsim.server.storage.log_records import BadRecord, NotCovered, Position, replay, restart_log
from raftsim.server.storage.segment import SEGMENT_BYTES, Image, Segment, name_of, number_of
from raftsim.server.storage.snapshot_file import name_of as snapshot_name
from raftsim.server.storage.snapshots import Snapshots


@dataclass(slots=True)
class DiskContent:
    """The state read from disk. `image` is the last segment, or None if the directory is empty."""

    restored: Restored
    position: Position = field(default_factory=Position)  # the end of the log, ignoring the snapshot
    # The number of each segment, and the last log index before it.
    segment_starts: list[tuple[int, int]] = field(default_factory=list)
    image: Image | None = None
    notes: list[str] = field(default_factory=list)
    torn: bool = False  # whether the last segment ends with an unfinished write


def read_log(directory: Directory, snapshots: Snapshots, segment_bytes: int = SEGMENT_BYTES) -> DiskContent:
    """Read all segments without modifying them. Raises StorageError according to the rules above, or OSError.

    `segment_bytes` is the minimum size of a segment if the log has no recorded end, as in logs from older releases.
    """
    restored = Restored(snapshot=snapshots.newest)
    content = DiskContent(restored)
    end = durable_end.read(directory)  # read this first, because a running server may append concurrently
    try:
        _read_segments(directory, content)
        _check_end(directory, content.image, end, segment_bytes)
        content.position = Position.after(restored)
        if snapshots.newest is not None:
            content.position.offer(snapshots.newest)
        for (term, index), _ in snapshots.damaged:
            if _term_at(restored, index) != term:
                raise NotCovered(f"the log doesn't contain everything that {snapshot_name(term, index)} covered")
    except NotCovered as error:
        reasons = [str(corruption) for _, corruption in snapshots.damaged] + [str(error)]
        raise DataLost(f"{'; '.join(reasons)}. {REMEDY}") from None
    for _, corruption in snapshots.damaged:
        content.notes.append(f"{corruption}; recovering from older data and the log instead")
    _reconcile_with_snapshot(restored)
    if content.image is not None:
        restored.commit = _stored_commit(directory, content.image, restored)
    return content


def settle(directory: Directory, content: DiskContent) -> Segment | None:
    """Make the recovered log durable and truncate the rest. Return the segment to append to. Raises OSError.

    The last frame may exist only in the page cache, if its writer was killed before the sync or the sync failed. After
    a failed sync, the kernel may mark the page as clean, in which case another sync would do nothing. That's why the
    frame is rewritten.

    The temporary files include the commit marker, whose removal must be durable before the server applies anything.
    """
    for name in directory.names():
        if name.endswith(TEMPORARY) and name not in (durable_end.FILE, peer_protocols.FILE):
            directory.remove(name)
    image = content.image
    if image is None:
        return None
    file = directory.open(name_of(image.number), writable=True)
    try:
        if trailing_bytes := image.rest():
            file.pwrite(bytes(trailing_bytes), image.offset)
        file.pwrite(image.data[image.last : image.offset], image.last)
        file.sync()
        directory.sync()
    except BaseException:
        file.close()
        raise
    return Segment(file, image.path, image.number, image.offset, len(image.data))


def segment_numbers(directory: Directory) -> list[int]:
    """Return all segment numbers in ascending order. Raises StorageError if there's an unrecognized file."""
    numbers = []
    for name in directory.names():
        number = number_of(name)
        if number is not None:
            numbers.append(number)
        elif not name.endswith(TEMPORARY):
            raise StorageError(f"{directory.path}/{name}: not part of the log; move it out of this directory")
    return numbers


def _read_segments(directory: Directory, content: DiskContent) -> None:
    numbers = segment_numbers(directory)
    expected = 1
    for number in numbers:
        image = content.image = Image.read(directory, number)
        content.segment_starts.append((number, image.position.index))
        if number != expected:
            _skip_missing_segments(directory, expected, image, content.restored)
        expected = number + 1
        _replay(image, content.restored)
        if not image.rest():
            continue
        if number != numbers[-1]:
            raise image.damaged("invalid frame in a segment that isn't the last")
        if image.frame_begun_later():
            raise image.damaged("invalid frame followed by a later frame")
        content.torn = True
        content.notes.append(f"{image.path}: truncated an unfinished, unacknowledged write at offset {image.offset}")


def _check_end(directory: Directory, last: Image | None, end: End, segment_bytes: int) -> None:
    """Reject a log that ends before its recorded durable end."""
    if end.refusal:
        raise LogRefused(directory.path, end.refusal)
    if end.number > (last.number if last else 0):
        raise DataLost(
            f"{directory.path}/{name_of(end.number)}: missing, although the log continued in this file. {REMEDY}"
        )
    if last is None:
        return
    size = end.size if end.number else segment_bytes
    if len(last.data) < size and end.number in (0, last.number):
        raise last.damaged(f"the file ends here, but it was allocated with {size} bytes", len(last.data))
    if (last.number, last.offset) < end[:2]:
        raise last.damaged(f"no valid frame here, but the log was durable up to offset {end.offset}")


def _skip_missing_segments(directory: Directory, expected: int, image: Image, restored: Restored) -> None:
    """Skip over missing segments, which were either removed because a snapshot covers them or lost."""
    try:
        restart_log(restored, image.position.index, image.position.term)
    except NotCovered as error:
        missing = f"{directory.path}/{name_of(expected)}"
        raise NotCovered(f"{missing}: missing, although {name_of(image.number)} exists, and {error}") from None
    restored.hard = image.position.hard


def _replay(image: Image, restored: Restored) -> None:
    if image.position != Position.after(restored):
        raise image.damaged("this segment doesn't start where the preceding log ends", 0)
    while (payload := image.next_payload()) is not None:
        try:
            replay(payload, restored)
        except BadRecord as error:
            raise image.damaged(str(error), image.last) from None
        except NotCovered as error:
            raise NotCovered(f"{image.path}: the log restarts at offset {image.last}, but {error}") from None


def _stored_commit(directory: Directory, last: Image, restored: Restored) -> int | None:
    """Return the commit index from a clean shutdown, if there is one and the recovered data reaches it."""
    marker = commit_marker.read(directory, last.number, last.offset)
    if marker is None:
        return None
    term, index = marker
    if restored.snapshot is not None and index <= restored.snapshot.index:
        return restored.snapshot.index  # a leader's snapshot can become durable during the shutdown
    return index if _term_at(restored, index) == term else None


def _term_at(restored: Restored, index: int) -> int | None:
    offset = index - restored.base_index
    if offset == 0:
        return restored.base_term
    return restored.entries[offset - 1].term if 0 < offset <= len(restored.entries) else None


def _reconcile_with_snapshot(restored: Restored) -> None:
    snapshot = restored.snapshot
    if snapshot is None:
        return
    if _term_at(restored, snapshot.index) != snapshot.term:
        restored.entries = []
        restored.base_index, restored.base_term = snapshot.index, snapshot.term
    if restored.hard.term < snapshot.term:
        # This server's snapshot was saved before its term was written. No vote can have been sent in that term.
        restored.hard = replace(restored.hard, term=snapshot.term, vote=None)
