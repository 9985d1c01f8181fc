"""Collect the results of all inputs in a turn into a single `Output` (output.py).

This is where requests are batched. No matter how many proposals, reads, and replies arrive during a turn, they share
one disk write, one heartbeat round for all the reads, and as few Appends as the limits allow.
"""

from raftsim.raft import reads, replication
from raftsim.raft.output import Output, Write
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState


def drain(raft: RaftState, now: float) -> Output | None:
    if raft.role == LEADER:
        needs_round = bool(raft.new_reads) and not reads.serve_by_lease(raft, now)
        if needs_round:
            reads.begin_round(raft, now)
        if needs_round or raft.entries_to_send:
            replication.broadcast(raft, now, heartbeat=needs_round)
    needs_write = _needs_write(raft)
    if not (needs_write or _has_other_output(raft)):
        return None
    apply = (raft.applying, raft.commit) if raft.commit > raft.applying else None
    output = Output(  # Keywords would make this call three times as slow.
        _write(raft, now) if needs_write else None,
        raft.outbox,
        raft.messages_after_sync,
        raft.durable.last_seq,  # must be read after `_write`, which advances it
        raft.restore,
        apply,
        raft.chunks,
        raft.ready_reads,
        raft.events,
    )
    raft.outbox = []
    raft.messages_after_sync = []
    raft.chunks = []
    raft.ready_reads = []
    raft.events = []
    raft.restore = None
    raft.applying = raft.commit
    return output


def has_output(raft: RaftState) -> bool:
    """Return whether the inputs since the last turn require another turn. If they don't, `drain` would return None."""
    return raft.entries_to_send or bool(raft.new_reads) or _has_other_output(raft) or _needs_write(raft)


def _has_other_output(raft: RaftState) -> bool:
    """Return whether there's any output other than a write.

    There's no need to check for entries to apply, because they always come with a Committed event.
    """
    return bool(
        raft.messages_after_sync or raft.events or raft.outbox or raft.ready_reads or raft.chunks or raft.restore
    )


def _needs_write(raft: RaftState) -> bool:
    """Return whether there's anything to write: entries, a snapshot chunk, or a change to the hard state."""
    return (
        raft.unwritten_from is not None
        or raft.chunk_received is not None
        or (raft.hard is not raft.durable.written and raft.hard != raft.durable.written)  # usually identical
    )


def _write(raft: RaftState, now: float) -> Write:
    hard = raft.hard if raft.hard is not raft.durable.written else None
    first_index = raft.unwritten_from
    chunk = raft.chunk_received
    seq = raft.durable.begin(raft.hard, raft.log.last_index, now)
    write = Write(seq, hard, chunk=chunk)
    if first_index is not None:
        write.first_index = first_index
        write.entries = raft.log.slice(first_index - 1, raft.log.last_index)
    if chunk is not None and chunk.last:
        raft.installing = (seq, chunk.meta)
    raft.unwritten_from = raft.chunk_received = None
    return write
