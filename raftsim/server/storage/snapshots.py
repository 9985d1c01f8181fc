"""A server's snapshots. The two newest are kept, in files named after their term and index.

A snapshot gets its final name only once it's complete and durable, so a crash never leaves a partial snapshot under
such a name. One thread saves local snapshots, while another appends to the log and receives snapshots from the leader.
A lock guards the data that they share.
"""

from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from threading import Lock
from typing import Final

from raftsim.raft.log import SnapshotMeta
from raftsim.raft.output import Chunk, StoredChunk
from raftsim.server.storage.errors import CorruptSnapshot, StorageError
from raftsim.server.storage.files import TEMPORARY, Directory
from raftsim.server.storage.snapshot_file import BLOCK_BYTES, Reader, Writer, name_of, parse_name

KEPT: Final = 2
RECEIVING: Final = ".receiving"


class Snapshots:
    """The snapshots in `directory`.

    Reading doesn't modify anything. Call `clean` before writing. `newest` is the newest valid snapshot, and `damaged`
    lists any newer, corrupt snapshots as ((term, index), error), newest first. Methods can raise OSError or
    StorageError.
    """

    def __init__(self, directory: Directory, block_bytes: int = BLOCK_BYTES) -> None:
        self.path = directory.path
        self.newest: SnapshotMeta | None = None
        self.damaged: list[tuple[tuple[int, int], CorruptSnapshot]] = []
        self._directory = directory
        self._block_bytes = block_bytes
        self._receiving: Writer | None = None
        self._lock = Lock()
        self._kept = _stored(directory)  # (term, index), oldest first
        while self._kept and self.newest is None:
            try:
                self.newest = _verified(directory, *self._kept[-1])
            except CorruptSnapshot as error:
                self.damaged.append((self._kept.pop(), error))
        self._kept = self._kept[-KEPT:]

    def clean(self) -> list[str]:
        """Remove incomplete files left by a crash and make the filenames durable. Return messages for the operator."""
        notes = []
        for name in self._directory.names():
            if parse_name(name) is None:
                self._directory.remove(name)
                if name.endswith(RECEIVING):
                    notes.append(f"{self.path}/{name}: removed a partially received snapshot")
        self._directory.sync()  # a snapshot's filename may exist only in the page cache
        return notes

    @property
    def covered(self) -> int:
        """The index up to which the log can be discarded, even if the newest snapshot turns out to be corrupt."""
        with self._lock:
            return self._kept[0][1] if len(self._kept) == KEPT else 0

    def list_with_sizes(self) -> list[tuple[SnapshotMeta, int]]:
        """Return the retained snapshots, oldest first, each with the size of its state."""
        snapshots = []
        for term, index in self._kept:
            with suppress(CorruptSnapshot):
                reader = Reader(self._directory, term, index)
                snapshots.append((reader.meta, reader.length))
                reader.close()
        return snapshots

    # Writing

    def save(self, meta: SnapshotMeta, state: Iterable[bytes]) -> None:
        """Durably save a local snapshot. A failure leaves nothing behind."""
        final_name = name_of(meta.term, meta.index)
        name = final_name + TEMPORARY
        try:
            with closing(Writer(self._directory, name, meta, self._block_bytes)) as writer:
                for part in state:
                    writer.write(part)
                writer.finish()
            self._publish(writer)
        except BaseException:
            with suppress(OSError):
                self._directory.remove(name)
            # If the directory couldn't be synced, the file has a final name that may not be durable.
            with self._lock, suppress(OSError):
                if (meta.term, meta.index) not in self._kept and final_name in self._directory.names():
                    self._directory.remove(final_name)
            raise

    def receive(self, chunk: Chunk) -> bool:
        """Append a chunk of the leader's snapshot, and return whether the snapshot is complete.

        A chunk at offset 0 restarts the transfer.
        """
        if chunk.offset == 0:
            self._abandon()
            name = name_of(chunk.meta.term, chunk.meta.index) + RECEIVING
            self._receiving = Writer(self._directory, name, chunk.meta, self._block_bytes)
        writer = self._receiving
        assert writer is not None, "no snapshot is being received"
        assert (writer.meta, writer.length) == (chunk.meta, chunk.offset), "chunk out of sequence (B51)"
        writer.write(chunk.data)
        if chunk.last:
            writer.finish()
            self.close()
            self._publish(writer)
        return chunk.last

    def close(self) -> None:
        """Close the file of any snapshot that is being received."""
        if self._receiving is not None:
            self._receiving.close()
            self._receiving = None

    def _abandon(self) -> None:
        if self._receiving is not None:
            name = self._receiving.name
            self.close()
            self._directory.remove(name)

    def _publish(self, writer: Writer) -> None:
        meta = writer.meta
        directory = self._directory
        with self._lock:
            directory.rename(writer.name, name_of(meta.term, meta.index))
            directory.sync()
            self._kept = sorted({*self._kept, (meta.term, meta.index)})[-KEPT:]
            for name in directory.names():
                position = parse_name(name)
                if position is not None and position not in self._kept:
                    directory.remove(name)

    # Reading

    def read_chunk(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        """Return state data starting at `offset`, or None if the snapshot is gone."""
        with self._lock:
            position = next((position for position in self._kept if position[1] == index), None)
        if position is None:
            return None
        try:
            reader = Reader(self._directory, *position)
        except FileNotFoundError:  # newer snapshots have just replaced it
            return None
        with closing(reader):
            return StoredChunk(reader.read(offset, max_bytes), reader.length, reader.digest)

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """Yield the state stored in the snapshot `meta`."""
        with closing(Reader(self._directory, meta.term, meta.index)) as reader:
            yield from reader.blocks()


def _stored(directory: Directory) -> list[tuple[int, int]]:
    """Return the (term, index) of every snapshot file, oldest first."""
    positions = []
    for name in directory.names():
        position = parse_name(name)
        if position is not None:
            positions.append(position)
        elif not name.endswith((TEMPORARY, RECEIVING)):
            raise StorageError(f"{directory.path}/{name}: not a snapshot; move it out of this directory")
    return positions


def _verified(directory: Directory, term: int, index: int) -> SnapshotMeta:
    with closing(Reader(directory, term, index)) as reader:
        for _ in reader.blocks():
            pass
        return reader.meta
