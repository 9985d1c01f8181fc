"""Send a snapshot to a follower that needs compacted entries (paper section 7). snapshots.py has the follower's side.

Chunks are pipelined, and the follower's window (window.py) sets their size. The follower only accepts them in order, so
after a loss, the leader resends everything from the first missing byte. It never resends after a timeout, because on a
slow link the copies would queue behind the original. There are two kinds of evidence for a loss:

- The follower rejects a chunk because earlier bytes are missing.
- The follower answers heartbeats that were sent after a chunk, but hasn't acknowledged that chunk.
"""

from typing import Final

from raftsim.raft import reads
from raftsim.raft.messages import Install, InstallReply
from raftsim.raft.output import ChunkRequest, StoredChunk
from raftsim.raft.progress import Progress, Transfer
from raftsim.raft.state import RaftState

MAX_INFLIGHT_CHUNKS: Final = 16  # unacknowledged chunks per follower
# A single heartbeat that overtakes a chunk may only have been reordered.
_ROUNDS_TO_LOSS: Final = 2


def send_snapshot(raft: RaftState, follower: str, progress: Progress, now: float) -> None:
    """Start or continue a transfer, by asking the disk for the next chunk if there's room for it."""
    window = progress.window
    if progress.transfer is None:
        _begin(raft, progress)
    elif _lost_chunk(progress):
        _rewind(raft, progress, progress.transfer.acknowledged, now)
    transfer = progress.transfer
    assert transfer is not None
    has_room = window.has_room(transfer.max_chunks, raft.settings.max_inflight_bytes)
    if has_room and transfer.reading is None and not transfer.sent_last:
        window.expire_estimate(now, raft.settings)
        transfer.reading = ChunkRequest(follower, transfer.meta.index, transfer.next_offset, window.message_bytes)
        raft.chunks.append(transfer.reading)


def _begin(raft: RaftState, progress: Progress) -> None:
    assert raft.snapshot is not None, "a compacted log must have a snapshot"
    progress.begin_snapshot(Transfer(raft.snapshot))


def _lost_chunk(progress: Progress) -> bool:
    inflight = progress.window.inflight
    return bool(inflight) and progress.ordered_round >= inflight[0].round + _ROUNDS_TO_LOSS


def _rewind(raft: RaftState, progress: Progress, offset: int, now: float) -> None:
    """Send everything from `offset` again. A follower that has no data yet gets the latest snapshot instead."""
    previous = progress.transfer
    assert previous is not None
    assert raft.snapshot is not None
    first_round = reads.advance_round(raft, now)
    if offset == 0:
        transfer = Transfer(raft.snapshot, first_round)
    else:
        transfer = Transfer(previous.meta, first_round, previous.size, acknowledged=offset, next_offset=offset)
    progress.begin_snapshot(transfer)


def send_chunk(raft: RaftState, request: ChunkRequest, chunk: StoredChunk | None, now: float) -> None:
    """Send a chunk that has been read from disk.

    If `chunk` is None, the snapshot has been deleted, so start over with the latest one. That's the only reason to
    switch partway through. Otherwise, a slow follower might never finish a snapshot (B52).
    """
    progress = raft.progress.get(request.follower)
    if progress is None or progress.transfer is None or progress.transfer.reading != request:
        return
    transfer = progress.transfer
    raft.entries_to_send = True
    if chunk is None:
        _begin(raft, progress)
        return
    end = request.offset + len(chunk.data)
    last = end >= chunk.snapshot_size
    transfer.reading = None
    transfer.size = progress.snapshot_bytes = chunk.snapshot_size
    transfer.next_offset = end
    transfer.sent_last = last
    progress.window.add(end, len(chunk.data), raft.round, now)
    install = Install(
        raft.term, raft.id, request.follower, transfer.meta, request.offset, chunk.data, last, raft.round, chunk.digest
    )
    raft.send(install)


def on_chunk_reply(raft: RaftState, message: InstallReply, progress: Progress, now: float) -> None:
    """Handle the reply of a follower that has the bytes before `message.offset` and needs more."""
    transfer = progress.transfer
    if transfer is None or transfer.meta.index != message.index:
        return
    is_first_reply = transfer.acknowledged == 0 and transfer.first_round == 0
    if is_first_reply and transfer.meta.index < raft.log.base_index:
        # The first chunk waited out an outage. After this snapshot, the follower would still need the latest one.
        _rewind(raft, progress, 0, now)
        return
    if message.offset > transfer.acknowledged:
        transfer.advance(message.offset)
        progress.window.acknowledge(message.offset, message, now, raft.settings)
        transfer.max_chunks = min(transfer.max_chunks + 1, MAX_INFLIGHT_CHUNKS)
    if message.offset < message.chunk_offset and message.round >= transfer.first_round:
        _rewind(raft, progress, message.offset, now)
