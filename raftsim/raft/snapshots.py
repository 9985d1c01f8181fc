"""Send snapshots to followers, install them, and compact the log (paper section 7).

Snapshots are sent in chunks, as in Figure 13.

Invariants:

- A server only removes log entries that are covered by a durable snapshot.
- A follower only accepts chunks in order, and they must all belong to one snapshot from one leader (B51).
- Installing a snapshot never lowers the commit index (B46).
- Entries after the snapshot are only kept if the log has the same term at the snapshot's index. Otherwise, they might
  contradict the snapshot (B47).
"""

from __future__ import annotations

from raftsim.raft import election
from raftsim.raft.log import Log, SnapshotMeta
from raftsim.raft.messages import Install, InstallReply
from raftsim.raft.output import Chunk, ChunkRequest, Committed, ConfigChanged
from raftsim.raft.progress import SNAPSHOT, Progress
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState

# Leader side


def send_snapshot(raft: RaftState, follower: str, progress: Progress, now: float) -> None:
    """Send the latest snapshot, one chunk at a time, to a follower that needs compacted entries."""
    assert raft.snapshot is not None, "a compacted log must have a snapshot"
    lost = now - progress.chunk_asked > raft.settings.election_timeout_min_s  # The chunk or its reply was lost.
    # If the follower hasn't received any data yet, start over with the latest snapshot.
    if progress.state != SNAPSHOT or (lost and progress.offset == 0):
        progress.begin_snapshot(raft.snapshot)
        _request_chunk(raft, follower, progress, now)
    elif lost:
        _request_chunk(raft, follower, progress, now)


def _request_chunk(raft: RaftState, follower: str, progress: Progress, now: float) -> None:
    progress.chunk_asked = now
    raft.chunks.append(ChunkRequest(follower, progress.snapshot_index, progress.offset))


def send_chunk(raft: RaftState, request: ChunkRequest, data: bytes | None, *, last: bool, now: float) -> None:
    """Send a chunk that has been read from disk.

    If `data` is None, the snapshot has been deleted, so start over with the latest snapshot.
    """
    progress = raft.progress.get(request.follower)
    if progress is None or progress.state != SNAPSHOT or raft.snapshot is None:
        return
    if (progress.snapshot_index, progress.offset) != (request.index, request.offset):
        return
    if data is None:
        progress.begin_snapshot(raft.snapshot)
        _request_chunk(raft, request.follower, progress, now)
    else:
        # Don't switch to a newer snapshot partway through, or a slow follower might never finish one (B52).
        assert progress.snapshot is not None
        install = Install(
            raft.term, raft.id, request.follower, progress.snapshot, request.offset, data, last, raft.round
        )
        raft.send(install)


def send_next_chunk(raft: RaftState, message: InstallReply, progress: Progress, now: float) -> None:
    """Request the next chunk for a follower that has acknowledged the bytes before `message.offset`."""
    if progress.state == SNAPSHOT and progress.snapshot_index == message.index and progress.offset != message.offset:
        progress.offset = message.offset
        _request_chunk(raft, message.src, progress, now)


# Follower side


def on_install(raft: RaftState, message: Install, now: float) -> None:
    meta = message.meta
    if message.term < raft.term:
        raft.send_after_sync(_install_reply(raft, message, 0, done=False, round=0))
        return
    raft.check_descent(message.src, meta.index, meta.term)
    election.on_leader_contact(raft, message.term, message.src, now)
    if meta.index > raft.commit:
        _accept_chunk(raft, message)
    offset = raft.incoming[1] if raft.incoming is not None else 0
    done = meta.index <= raft.commit or _has_all_chunks(raft, meta)
    raft.send_after_sync(_install_reply(raft, message, offset, done=done, round=message.round))


def _install_reply(raft: RaftState, message: Install, offset: int, *, done: bool, round: int) -> InstallReply:
    return InstallReply(
        raft.term, raft.id, message.src, message.meta.index, offset, done, round, raft.bootstrap.incarnation
    )


def _accept_chunk(raft: RaftState, message: Install) -> None:
    source = (message.term, message.meta)
    if raft.incoming is None or raft.incoming[0] != source:
        raft.incoming = (source, 0)
    if message.offset != raft.incoming[1] or raft.chunk_received or raft.installing:
        return  # this isn't the next chunk; the reply reports the expected offset
    raft.incoming = (source, message.offset + len(message.data))
    raft.chunk_received = Chunk(message.meta, message.offset, message.data, message.last)


def _has_all_chunks(raft: RaftState, meta: SnapshotMeta) -> bool:
    """Return whether all chunks have arrived.

    The last chunk may not be on disk yet, but the reply isn't sent until it is.
    """
    chunk = raft.chunk_received
    if chunk is not None and chunk.last and chunk.meta == meta:
        return True
    return raft.installing is not None and raft.installing[1] == meta


def install_snapshot(raft: RaftState, meta: SnapshotMeta) -> None:
    """Replace the log and state up to `meta.index` with a received snapshot, which must be complete and durable."""
    raft.incoming = None
    if meta.index <= raft.commit:
        if raft.snapshot is None or meta.index > raft.snapshot.index:
            # This is still the latest snapshot on disk, even though the commit index has passed it.
            raft.snapshot = meta
        return
    old_config = raft.config_index, raft.config
    later_configs = []
    if raft.log.term_at(meta.index) == meta.term:
        later_configs = [(index, config) for index, config in raft.configs if index > meta.index]
        raft.log.compact(meta.index)
        raft.durable.index = max(raft.durable.index, meta.index)
    else:
        raft.log = Log([], meta.index, meta.term)
        raft.durable.cut(meta.index)
        raft.durable.index = meta.index
    if raft.unwritten_from is not None:
        first_unwritten = max(raft.unwritten_from, meta.index + 1)
        raft.unwritten_from = first_unwritten if first_unwritten <= raft.log.last_index else None
    raft.configs = [(meta.config_index, meta.config), *later_configs]
    if (raft.config_index, raft.config) != old_config:
        raft.events.append(ConfigChanged(raft.config_index, raft.config))
    raft.snapshot = raft.restore = meta
    raft.commit = raft.applying = meta.index
    raft.events.append(Committed(meta.index, raft.role, raft.term))


# All servers


def compact(raft: RaftState, meta: SnapshotMeta, trailing: int) -> None:
    """Remove the entries covered by `meta`, except for the last `trailing`.

    `meta` describes a snapshot that this server took itself, and that snapshot must be durable.
    """
    assert meta.index <= raft.commit, (meta.index, raft.commit)
    if raft.snapshot is not None and meta.index <= raft.snapshot.index:
        return
    raft.snapshot = meta
    keep_from = max(raft.log.base_index, meta.index - trailing)
    if keep_from > raft.log.base_index:
        raft.log.compact(keep_from)
        raft.entries_to_send = raft.role == LEADER  # a follower may now need the snapshot
