"""Durability mutants: a server sends or counts data that isn't fully on its disk."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace as changed
from typing import Any

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.durability import (
    power_loss_after_log_rollover,
    power_loss_drops_unsynced_data,
    sync_fails,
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
    "votes and acknowledgments are sent before they're durable",
    needs=("crash", "disk stall"),
    failed_check="durable before send",
)
def promise_before_sync() -> None:
    """A server sends its vote while the vote is still being written to disk.

    If the server crashes at that point, the vote is lost, and the server can vote for another candidate in the same
    term.

    Source: Raft Figure 2 (persistent state); PySyncObj#84, robustmq#2039
    """
    send_after_sync = RaftState.send_after_sync

    def send_early(raft: Raft, message: Message) -> None:
        (send_after_sync if isinstance(message, Vote) else RaftState.send)(raft, message)

    replace(RaftState, "send_after_sync", send_early)


@mutant(
    "B02",
    "the term and the vote aren't written atomically",
    needs=("power cut within a write",),
    failed_check="restored as written",
)
def term_and_vote_apart() -> None:
    """A server writes a new term first and its vote afterward.

    A crash between the two writes leaves the old term's vote stored with the new term. The server never cast that vote,
    yet it can't vote for any other candidate.

    Source: Raft Figure 2; hashicorp/raft#661
    """
    append: Any = Wal._append_frame

    def append_in_two_writes(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            before = wal._position.hard
            if write.hard is not None and write.hard.term > before.term:
                append(wal, [Write(write.seq, changed(before, term=write.hard.term))])
        append(wal, writes)

    replace(Wal, "_append_frame", append_in_two_writes)


@mutant(
    "B38",
    "a leader counts its own copy before it's durable",
    needs=("disk stall", "partition"),
    failed_check="commit quorum",
)
def count_own_unsynced() -> None:
    """A leader counts its own copy of an entry as soon as the entry is in memory.

    The entry is then one disk short of a majority, so a single power loss can destroy a committed entry.

    Source: Raft section 5.3, dissertation 10.2.1; d-engine#447, goraft#150
    """
    edit(RaftState, "append_own", ("return index", "self.durable.index = index\n    return index"))


@with_reproducer(power_loss_drops_unsynced_data)
@mutant("B38", "log writes are never synced", needs=("power cut",), failed_check="restored as written")
def append_without_sync() -> None:
    """A server treats entries as durable after writing them, without syncing the file.

    The entries may exist only in the page cache. Killing the process doesn't lose them, so the bug goes unnoticed until
    the machine loses power.

    Source: Raft Figure 2; PySyncObj#84, dragonboat#201
    """
    edit(Segment, "append", ("self._file.sync()", ""))


@mutant(
    "B39", "a single voter applies entries before they're durable", needs=("disk stall",), failed_check="commit quorum"
)
def apply_before_durable() -> None:
    """A single voter commits and applies an entry, and responds to the client, before the disk write completes.

    It doesn't need acknowledgments from other servers, so nothing else makes it wait. A crash at that point loses an
    acknowledged write.

    Source: etcd#14370, etcd#10508
    """
    propose = Raft.propose

    def propose_and_commit(raft: Raft, data: bytes, kind: int = COMMAND) -> tuple[int, int]:
        index, term = propose(raft, data, kind)
        if raft.config.voters == (raft.id,):
            raft.durable.index = index
            commitment.advance_commit(raft, raft.heartbeat_deadline)
        return index, term

    replace(Raft, "propose", propose_and_commit)


@with_reproducer(sync_fails)
@mutant("B40", "a failed sync is ignored", needs=("disk failure", "power cut"), failed_check="restored as written")
def sync_error_swallowed() -> None:
    """A write or sync fails, and the server continues as if it had succeeded.

    It then acknowledges entries that aren't on its disk.

    Source: rostam#94; Rebello et al., USENIX ATC 2020
    """
    append = Segment.append

    def append_ignoring_errors(segment: Segment, payload: bytes) -> None:
        with suppress(OSError):
            append(segment, payload)

    replace(Segment, "append", append_ignoring_errors)


@with_reproducer(sync_fails)
@mutant("B40", "a failed sync is retried", needs=("disk failure", "power cut"), failed_check="restored as written")
def sync_tried_again() -> None:
    """A server retries a failed sync and trusts the result.

    The second sync succeeds without writing anything, because the kernel marked the pages as clean after the first
    failure.

    Source: PostgreSQL's fsyncgate, 2018; Rebello et al., USENIX ATC 2020
    """
    append = Segment.append

    def append_and_retry_sync(segment: Segment, payload: bytes) -> None:
        try:
            append(segment, payload)
        except OSError:
            segment._file.sync()
            segment._offset += frames.frame_size(len(payload))

    replace(Segment, "append", append_and_retry_sync)


@mutant(
    "B41",
    "entries are written before their term",
    needs=("power cut within a write",),
    failed_check="restored as written",
)
def entries_before_term() -> None:
    """A server writes a new term's entries before it writes the term itself.

    After a crash between the two writes, its log has entries from a term that it has no record of. It may then follow
    or elect a leader from an older term.

    Source: Raft Figure 2; openraft, docs/protocol/io_ordering.md
    """
    append: Any = Wal._append_frame

    def append_in_two_writes(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            if write.hard is not None and write.entries:
                append(wal, [changed(write, hard=None)])
                append(wal, [Write(write.seq, write.hard)])
            else:
                append(wal, [write])

    replace(Wal, "_append_frame", append_in_two_writes)


@mutant(
    "B45",
    "truncating and appending aren't atomic",
    needs=("duplicate", "power cut within a write"),
    failed_check="restored as written",
)
def rewrite_in_parts() -> None:
    """A follower rewrites every entry in an Append, including the entries that it already has.

    It truncates its log and then appends the entries one at a time. If it loses power between these writes, it loses
    entries that it acknowledged long ago.

    Source: Raft section 5.3; hashicorp/raft#113 and raft.go:1564
    """
    append_entries: Any = replication._append_entries
    append: Any = Wal._append_frame

    def rewrite(raft: Raft, message: Append) -> Any:
        prev, end = message.prev_index, message.prev_index + len(message.entries)
        if prev >= raft.commit and raft.log.term_at(prev) == message.prev_term and end >= raft.log.last_index > prev:
            raft.append(prev + 1, message.entries)
        return append_entries(raft, message)

    def append_one_at_a_time(wal: Wal, writes: Sequence[Write]) -> None:
        for write in writes:
            append(wal, [changed(write, entries=write.entries[:1])])
            for index, entry in enumerate(write.entries[1:], write.first_index + 1):
                append(wal, [Write(write.seq, None, index, [entry])])

    replace(replication, "_append_entries", rewrite)
    replace(Wal, "_append_frame", append_one_at_a_time)


@with_reproducer(power_loss_after_log_rollover)
@mutant("B38", "a new log file's directory isn't synced", needs=("power cut",), failed_check="convergence")
def new_name_not_synced() -> None:
    """When a log file fills up, the server creates a new one and syncs the file but not its directory.

    After a power loss, the new file is missing along with all of its entries, and the server refuses to start.

    Source: Pillai et al., OSDI 2014
    """
    edit(files, "publish", ("directory.sync()", 'if not name.endswith(".wal"): directory.sync()'))
