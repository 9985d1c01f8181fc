"""Snapshots in the protocol: sending one to a follower, installing it, and compacting the log (paper section 7).

Snapshots travel in chunks, as in Figure 13. A server removes only log entries that a durable snapshot covers. It
accepts chunks in order, of one snapshot from one leader (B51). Installing a snapshot never lowers the commit index
(B46). Entries after the snapshot are kept only if the log has the same term at its index, otherwise they may contradict
it (B47).
"""

from __future__ import annotations

from raftsim.raft import election
from raftsim.raft.log import Log, SnapshotMeta
from raftsim.raft.messages import Install, InstallReply
from raftsim.raft.output import Chunk, ChunkWanted, Committed, ConfigChanged
from raftsim.raft.progress import SNAPSHOT, Progress
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState

# the leader's side


def send_snapshot(raft: RaftState, follower: str, progress: Progress, now: float) -> None:
    """Send the newest snapshot, one chunk at a time, to a follower that needs entries which are compacted."""
    assert raft.snapshot is not None, "a compacted log has a snapshot"
    lost = now - progress.chunk_asked > raft.settings.election_timeout_min_s  # the chunk or the reply to it
    if progress.state != SNAPSHOT or (lost and progress.offset == 0):  # it has no bytes yet, so it gets the newest
        progress.begin_snapshot(raft.snapshot)
        _want_chunk(raft, follower, progress, now)
    elif lost:
        _want_chunk(raft, follower, progress, now)


def _want_chunk(raft: RaftState, follower: str, progress: Progress, now: float) -> None:
    progress.chunk_asked = now
    raft.chunks.append(ChunkWanted(follower, progress.snapshot_index, progress.offset))


def send_chunk(raft: RaftState, wanted: ChunkWanted, data: bytes | None, *, last: bool, now: float) -> None:
    """Send the chunk that was read from the disk. If it is None, that snapshot was deleted: send the newest."""
    progress = raft.progress.get(wanted.follower)
    if progress is None or progress.state != SNAPSHOT or raft.snapshot is None:
        return
    if (progress.snapshot_index, progress.offset) != (wanted.index, wanted.offset):
        return
    if data is None:
        progress.begin_snapshot(raft.snapshot)
        _want_chunk(raft, wanted.follower, progress, now)
    else:
        # A newer snapshot does not interrupt this one. Otherwise a slow follower would never finish any (B52).
        assert progress.snapshot is not None
        install = Install(raft.term, raft.id, wanted.follower, progress.snapshot, wanted.offset, data, last, raft.round)
        raft.send(install)


def send_next_chunk(raft: RaftState, message: InstallReply, progress: Progress, now: float) -> None:
    """Read the next chunk for a follower that has confirmed the bytes before `message.offset`."""
    if progress.state == SNAPSHOT and progress.snapshot_index == message.index and progress.offset != message.offset:
        progress.offset = message.offset
        _want_chunk(raft, message.src, progress, now)


# the follower's side


def on_install(raft: RaftState, message: Install, now: float) -> None:
    meta = message.meta
    if message.term < raft.term:
        raft.send_after_sync(_install_reply(raft, message, 0, done=False, round=0))
        return
    election.hear_leader(raft, message.term, message.src, now)
    if meta.index > raft.commit:
        _take_chunk(raft, message)
    offset = raft.incoming[1] if raft.incoming is not None else 0
    done = meta.index <= raft.commit or _has_all_chunks(raft, meta)
    raft.send_after_sync(_install_reply(raft, message, offset, done=done, round=message.round))


def _install_reply(raft: RaftState, message: Install, offset: int, *, done: bool, round: int) -> InstallReply:
    return InstallReply(
        raft.term, raft.id, message.src, message.meta.index, offset, done, round, raft.founding.incarnation
    )


def _take_chunk(raft: RaftState, message: Install) -> None:
    source = (message.term, message.meta)
    if raft.incoming is None or raft.incoming[0] != source:
        raft.incoming = (source, 0)
    if message.offset != raft.incoming[1] or raft.chunk_received or raft.installing:
        return  # not the next chunk: the reply names the offset that is
    raft.incoming = (source, message.offset + len(message.data))
    raft.chunk_received = Chunk(message.meta, message.offset, message.data, message.last)


def _has_all_chunks(raft: RaftState, meta: SnapshotMeta) -> bool:
    """Whether all chunks have arrived. The last one may still be on its way to the disk; the reply waits for that."""
    chunk = raft.chunk_received
    if chunk is not None and chunk.last and chunk.meta == meta:
        return True
    return raft.installing is not None and raft.installing[1] == meta


def install_snapshot(raft: RaftState, meta: SnapshotMeta) -> None:
    """Replace the log and the state up to `meta.index` by a received snapshot, which is complete and durable."""
    raft.incoming = None
    if meta.index <= raft.commit:
        if raft.snapshot is None or meta.index > raft.snapshot.index:
            raft.snapshot = meta  # the newest on this disk; the commit index has passed it meanwhile
        return
    before = raft.config_index, raft.config
    later = []
    if raft.log.term_at(meta.index) == meta.term:
        later = [(index, config) for index, config in raft.configs if index > meta.index]
        raft.log.compact(meta.index)
        raft.durable.index = max(raft.durable.index, meta.index)
    else:
        raft.log = Log([], meta.index, meta.term)
        raft.durable.cut(meta.index)
        raft.durable.index = meta.index
    if raft.unwritten_from is not None:
        unwritten = max(raft.unwritten_from, meta.index + 1)
        raft.unwritten_from = unwritten if unwritten <= raft.log.last_index else None
    raft.configs = [(meta.config_index, meta.config), *later]
    if (raft.config_index, raft.config) != before:
        raft.events.append(ConfigChanged(raft.config_index, raft.config))
    raft.snapshot = raft.restore = meta
    raft.commit = raft.applying = meta.index
    raft.events.append(Committed(meta.index, raft.role, raft.term))


# every server


def compact(raft: RaftState, meta: SnapshotMeta, trailing: int) -> None:
    """This server's own snapshot `meta` is durable: remove the entries that it covers, except the last `trailing`."""
    assert meta.index <= raft.commit, (meta.index, raft.commit)
    if raft.snapshot is not None and meta.index <= raft.snapshot.index:
        return
    raft.snapshot = meta
    keep_from = max(raft.log.base_index, meta.index - trailing)
    if keep_from > raft.log.base_index:
        raft.log.compact(keep_from)
        raft.entries_to_send = raft.role == LEADER  # some follower may now need the snapshot
