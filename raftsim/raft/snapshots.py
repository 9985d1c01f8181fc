"""Receive and install snapshots, and compact the log (paper section 7).

Snapshots arrive in chunks, as in Figure 13. snapshot_transfer.py has the leader's side.

Invariants:

- A server only removes log entries that are covered by a durable snapshot.
- A follower only accepts chunks in order, and they must all belong to the same sequence of bytes (B51). Two servers
  may encode the same state differently, so a transfer only continues in a new term if the digests match.
- Installing a snapshot never lowers the commit index (B46).
- Entries after the snapshot are only kept if the log has the same term at the snapshot's index. Otherwise, they might
  contradict the snapshot (B47).
"""

from raftsim.raft import election
from raftsim.raft.log import Log, SnapshotMeta
from raftsim.raft.messages import Install, InstallReply
from raftsim.raft.output import Chunk, Committed, ConfigChanged
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState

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
    incarnation = raft.bootstrap.incarnation
    return InstallReply(
        raft.term, raft.id, message.src, message.meta.index, offset, done, round, incarnation, message.offset
    )


def _accept_chunk(raft: RaftState, message: Install) -> None:
    source = (message.digest or message.term, message.meta)  # Without a digest, another leader's bytes may differ.
    if raft.incoming is None or raft.incoming[0] != source:
        raft.incoming = (source, 0)
    received = raft.incoming[1]
    end = message.offset + len(message.data)
    # A chunk that was resent may have a different size, and then overlaps the bytes that have already arrived.
    if message.offset != received and not message.offset < received < end:
        return  # the reply reports the expected offset
    unwritten = raft.chunk_received
    if raft.installing or (unwritten is not None and (unwritten.last or received == 0)):
        return  # an earlier transfer must reach the disk first
    raft.incoming = (source, end)
    data = message.data[received - message.offset :]
    if unwritten is None:
        raft.chunk_received = Chunk(message.meta, received, data, message.last)
    else:
        raft.chunk_received = Chunk(message.meta, unwritten.offset, unwritten.data + data, message.last)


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
