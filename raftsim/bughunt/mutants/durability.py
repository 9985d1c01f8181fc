"""Planted bugs of durability: a server sends or counts data that its disk does not hold, or holds only in part."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace as changed
from typing import Any

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.durability import (
    a_sync_fails,
    power_cut_after_a_new_file,
    power_cut_at_its_worst,
)
from raftsim.raft import commitment, replication
from raftsim.raft.log import COMMAND
from raftsim.raft.messages import Append, Message, Vote
from raftsim.raft.output import Write
from raftsim.raft.raft import Raft
from raftsim.raft.state import RaftState
from raftsim.server.storage import files, frames
from raftsim.server.storage.segment import Segment
from raftsim.server.storage.wal import Wal


@mutant(
    "B01",
    "votes and acknowledgements sent before they are durable",
    needs=("crash", "disk stall"),
    judge="durable before send",
)
def promise_before_sync() -> None:
    """A server sends its vote while its disk is still writing it. If the server crashes now, it forgets the vote, and
    votes for another candidate in the same term.

    Source: Raft Figure 2 (persistent state); PySyncObj#84, robustmq#2039
    """
    promise = RaftState.send_after_sync

    def answer(raft: Raft, message: Message) -> None:
        (promise if isinstance(message, Vote) else RaftState.send)(raft, message)

    replace(RaftState, "send_after_sync", answer)


@mutant(
    "B02", "term and vote written one after the other", needs=("power cut within a write",), judge="restored as written"
)
def term_and_vote_apart() -> None:
    """A server writes a new term first and its vote afterwards. After a crash between the two writes, the vote of the
    old term is stored with the new term. The server never gave that vote, and it cannot vote for another candidate.

    Source: Raft Figure 2; hashicorp/raft#661
    """
    append: Any = Wal._append_frame

    def in_two(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            before = wal._position.hard
            if write.hard is not None and write.hard.term > before.term:
                append(wal, [Write(write.seq, changed(before, term=write.hard.term))])
        append(wal, writes)

    replace(Wal, "_append_frame", in_two)


@mutant(
    "B38",
    "a leader counts its own copy before it is on its disk",
    needs=("disk stall", "partition"),
    judge="commit quorum",
)
def count_own_unsynced() -> None:
    """A leader counts its own copy of an entry as soon as the entry is in memory. So one disk of the majority lacks the
    entry, and a single power cut can lose a committed entry.

    Source: Raft section 5.3, dissertation 10.2.1; d-engine#447, goraft#150
    """
    edit(RaftState, "append_own", ("return index", "self.durable.index = index\n    return index"))


@with_trap(power_cut_at_its_worst)
@mutant("B38", "the log written without a sync", needs=("power cut",), judge="restored as written")
def append_without_sync() -> None:
    """A server treats entries as durable after a write without a sync. They may be only in the page cache. A killed
    process loses nothing, so the bug stays unnoticed until a power cut loses them.

    Source: Raft Figure 2; PySyncObj#84, dragonboat#201
    """
    edit(Segment, "append", ("self._file.sync()", ""))


@mutant("B39", "a single voter applies entries before they are durable", needs=("disk stall",), judge="commit quorum")
def apply_before_durable() -> None:
    """A single voter needs no acknowledgement from other servers. It commits and applies an entry, and answers the
    client, while its disk is still writing. A crash then loses an acknowledged write.

    Source: etcd#14370, etcd#10508
    """
    propose = Raft.propose

    def hasty(raft: Raft, data: bytes, kind: int = COMMAND) -> tuple[int, int]:
        index, term = propose(raft, data, kind)
        if raft.config.voters == (raft.id,):
            raft.durable.index = index
            commitment.advance_commit(raft, raft.heartbeat_deadline)
        return index, term

    replace(Raft, "propose", hasty)


@with_trap(a_sync_fails)
@mutant("B40", "a failed sync ignored", needs=("disk failure", "power cut"), judge="restored as written")
def sync_error_swallowed() -> None:
    """A write or sync fails, and the server continues as if it had succeeded. It acknowledges entries that are not on
    its disk.

    Source: rostam#94; Rebello et al., USENIX ATC 2020
    """
    append = Segment.append

    def careless(segment: Segment, payload: bytes) -> None:
        with suppress(OSError):
            append(segment, payload)

    replace(Segment, "append", careless)


@with_trap(a_sync_fails)
@mutant("B40", "a failed sync tried again", needs=("disk failure", "power cut"), judge="restored as written")
def sync_tried_again() -> None:
    """A server repeats a failed sync, and the second sync succeeds without writing anything: after the first one, the
    kernel had marked the pages as clean.

    Source: PostgreSQL's fsyncgate, 2018; Rebello et al., USENIX ATC 2020
    """
    append = Segment.append

    def stubborn(segment: Segment, payload: bytes) -> None:
        try:
            append(segment, payload)
        except OSError:
            segment._file.sync()
            segment._offset += frames.frame_size(len(payload))

    replace(Segment, "append", stubborn)


@mutant("B41", "entries written before their term", needs=("power cut within a write",), judge="restored as written")
def entries_before_term() -> None:
    """A server writes the entries of a new term before the term itself. After a crash between the two writes, it has
    entries of a term that it does not know. It may then follow or elect a leader of an older term.

    Source: Raft Figure 2; openraft, docs/protocol/io_ordering.md
    """
    append: Any = Wal._append_frame

    def in_two(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            if write.hard is not None and write.entries:
                append(wal, [changed(write, hard=None)])
                append(wal, [Write(write.seq, write.hard)])
            else:
                append(wal, [write])

    replace(Wal, "_append_frame", in_two)


@mutant(
    "B45",
    "cutting and appending are two writes",
    needs=("duplicate", "power cut within a write"),
    judge="restored as written",
)
def rewrite_in_parts() -> None:
    """A follower rewrites every entry of an Append, also entries that it already has: it cuts its log and appends the
    entries one by one. A power cut between these writes loses entries that it acknowledged long ago.

    Source: Raft section 5.3; hashicorp/raft#113 and raft.go:1564
    """
    take: Any = replication._append_entries
    append: Any = Wal._append_frame

    def rewrite(raft: Raft, message: Append) -> Any:
        prev, end = message.prev_index, message.prev_index + len(message.entries)
        if prev >= raft.commit and raft.log.term_at(prev) == message.prev_term and end >= raft.log.last_index > prev:
            raft.append(prev + 1, message.entries)
        return take(raft, message)

    def one_by_one(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            append(wal, [changed(write, entries=write.entries[:1])])
            for index, entry in enumerate(write.entries[1:], write.first_index + 1):
                append(wal, [Write(write.seq, None, index, [entry])])

    replace(replication, "_append_entries", rewrite)
    replace(Wal, "_append_frame", one_by_one)


@with_trap(power_cut_after_a_new_file)
@mutant("B38", "the name of a new file not synced", needs=("power cut",), judge="convergence")
def new_name_not_synced() -> None:
    """When a log file is full, the server begins a new one and syncs its content, but not its directory. After a power
    cut the new file is missing, with all entries in it, and the server refuses to start.

    Source: Pillai et al., OSDI 2014
    """
    edit(files, "publish", ("directory.sync()", 'if not name.endswith(".wal"): directory.sync()'))
