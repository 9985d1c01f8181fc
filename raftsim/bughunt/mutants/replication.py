"""Replication mutants: how followers accept entries, how leaders track and commit them, and mixed-version clusters."""

from typing import Final
from weakref import WeakKeyDictionary

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.durability import old_release_follower_loses_entries
from raftsim.raft import commitment, membership, quorum, replication
from raftsim.raft.log import COMMAND, Entry, Log
from raftsim.raft.messages import Append, AppendReply, Message
from raftsim.raft.output import Committed
from raftsim.raft.pending_writes import Durable
from raftsim.raft.progress import REPLICATE, Progress
from raftsim.raft.quorum import committed_index
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState
from raftsim.server.node import Node

SEARCH_DEPTH: Final = 4  # maximum number of entries that `probe_stops` searches backward


@mutant(
    "B25",
    "a delayed Append truncates newer entries",
    needs=("hold", "duplicate"),
    failed_check="committed is immutable",
)
def any_append_cuts() -> None:
    """A follower truncates its log at the start of every Append instead of at the first conflicting entry.

    A delayed Append then deletes entries that the follower has since acknowledged, possibly including copies that a
    majority depends on.

    Source: Raft section 5.3, Figure 2; hashicorp/raft#113, akka-raft#66, old-raft-rs#113, openraft 9540c904
    """
    edit(Log, "first_conflict", ("self.term_at(first_index + offset) != entry.term", "True"))


@mutant(
    "B26",
    "a follower commits beyond the verified entries",
    needs=("partition", "hold"),
    failed_check="state machine safety",
)
def commit_beyond_verified() -> None:
    """A follower commits up to the leader's commit index or the end of its own log, whichever comes first.

    Entries after the last one that the Append verified may be from an earlier leader, but the follower applies them
    anyway.

    Source: Raft Figure 2, AppendEntries rule 5; etcd#1203, copycat#265, scylladb#9965, rabbitmq/ra#508, CCF#8172
    """
    edit(
        replication,
        "_append_entries",
        (" and verified > raft.commit", ""),
        ("min(message.commit, verified)", "min(message.commit, raft.log.last_index)"),
    )


@mutant("B27", "a follower acknowledges its whole log", needs=("partition", "hold"), failed_check="message sanity")
def ack_last_index() -> None:
    """A follower acknowledges its whole log instead of only the entries that the Append verified.

    The leader counts an earlier leader's entries as copies of its own, and commits entries that hardly any server has.

    Source: Raft Figure 2, matchIndex; RavenDB#9330, CCF#6016, raftos
    """
    edit(replication, "_append_entries", ("index=verified", "index=raft.log.last_index"))


@mutant(
    "B28", "a heartbeat's commit index is applied to any log", needs=("partition",), failed_check="state machine safety"
)
def heartbeat_commits() -> None:
    """A follower adopts a heartbeat's commit index without checking that its log matches the leader's.

    If it has entries that no other server has, it applies them before the leader discovers the conflict.

    Source: etcd#1737, and the comment on etcd's bcastHeartbeat; etcd#16220, #13509, #10166
    """
    on_append = replication.on_append

    def commit_on_heartbeat(raft: Raft, message: Append, now: float) -> None:
        on_append(raft, message, now)
        if not message.entries and message.term == raft.term:
            raft.commit_to(max(raft.commit, min(message.commit, raft.log.last_index)))

    replace(replication, "on_append", commit_on_heartbeat)


@mutant(
    "B32", "the search for the last common entry stops too early", needs=("partition", "crash"), failed_check="liveness"
)
def probe_stops() -> None:
    """A leader searches back only a few entries for the last entry that it shares with a follower.

    If the follower's log diverges further back than that, the search restarts from the same point indefinitely.

    Source: Raft section 5.3 (nextIndex is decremented until the logs match); openraft 6d53aa12, etcd-io/raft#149
    """
    hint = Log.agreement_hint

    def bounded(log: Log, index: int, term: int) -> tuple[int, int]:
        full_hint = hint(log, index, term)
        start = min(index, log.last_index)
        return full_hint if start - full_hint[0] <= SEARCH_DEPTH else (start, log.term_at(start) or 0)

    replace(Log, "agreement_hint", bounded)
    edit(Progress, "refused", ("min(prev_index, hint + 1)", "hint + 1"))


@mutant("B33", "a full in-flight window is never reset", needs=("drop",), failed_check="liveness")
def full_window_stays_full() -> None:
    """While a follower's window is full, the leader's heartbeats don't include the index of the in-flight entries.

    If all of those entries were lost, neither side notices, and the follower never receives another entry.

    Source: Dissertation section 10.2.1 (pipelining); etcd#14633
    """
    send = replication._send_append

    def send_without_inflight_index(raft: Raft, follower: str, prev: int, entries: list[Entry]) -> None:
        progress, settings = raft.progress[follower], raft.settings
        full = progress.state == REPLICATE and not progress.may_send(
            settings.max_inflight_appends, settings.max_inflight_bytes
        )
        known = max(progress.match, raft.log.base_index)
        send(raft, follower, known if full and not entries else prev, entries)

    replace(replication, "_send_append", send_without_inflight_index)


@mutant("B34", "a deposed leader's entry gets the new term", needs=("disk", "partition"), failed_check="log matching")
def late_stamp() -> None:
    """A leader with a busy disk defers appending a request, and doesn't read the term until it appends.

    If another server has become leader by then, two servers create different entries with the same term and index.

    Source: Raft section 5.4 (only one leader creates entries in each term); camunda#5360
    """
    deferred: WeakKeyDictionary[Raft, list[tuple[bytes, int]]] = WeakKeyDictionary()
    propose, persisted = Raft.propose, Raft.persisted

    def defer(raft: Raft, data: bytes, kind: int = COMMAND) -> tuple[int, int]:
        if raft.role != LEADER or not raft.durable.pending:
            return propose(raft, data, kind)
        waiting = deferred.setdefault(raft, [])
        waiting.append((data, kind))
        return raft.log.last_index + len(waiting), raft.term

    def append_deferred(raft: Raft, seq: int, now: float) -> None:
        persisted(raft, seq, now)
        if not raft.durable.pending:
            for data, kind in deferred.pop(raft, []):
                raft.append_own(Entry(raft.term, kind, data))

    replace(Raft, "propose", defer)
    replace(Raft, "persisted", append_deferred)


@mutant(
    "B35",
    "completing an old write confirms a new entry",
    needs=("disk", "crash", "hold"),
    failed_check="durable before send",
)
def stale_write_completion() -> None:
    """When a write completes, a follower treats its log as durable up to the write's last index.

    If the entry at that index was replaced during the write, the follower acknowledges a new entry that isn't on its
    disk yet.

    Source: etcd, async storage writes (ABA); openraft#1964, canonical/raft#352
    """
    synced = Node.synced

    def acknowledge(node: Node, seq: int) -> None:
        synced(node, seq)
        for _, _, promised in node.messages_after_sync:
            due: list[Message] = [
                message
                for message in promised
                if isinstance(message, AppendReply) and message.ok and message.index <= node.raft.durable.index
            ]
            promised[:] = [message for message in promised if message not in due]
            node._send(due)

    edit(Durable, "cut", ("write.last_index = min(write.last_index, index)", "pass"))
    replace(Node, "synced", acknowledge)


@with_reproducer(old_release_follower_loses_entries)
@mutant(
    "B74", "a leader reports lost entries after every rejection", needs=("disk", "power cut"), failed_check="liveness"
)
def loss_told_without_end() -> None:
    """When a follower has lost acknowledged entries, the leader notifies it after every rejected Append.

    A follower running an earlier release doesn't understand the notification and immediately rejects it too. Every
    heartbeat starts another endless exchange.

    Source: Raft section 5.3 (a retry must change something); a 0.1.0 follower with a 0.2.0 leader
    """
    edit(Progress, "has_lost_entries", ("= self.match, next_round", "= self.match, round if proven else next_round"))


@mutant(
    "B24",
    "an entry from an older term is committed by counting replicas",
    needs=("crash", "hold"),
    failed_check="commit quorum",
)
def commit_prior_term() -> None:
    """A leader treats an entry from an earlier term as committed because a majority of the servers have it.

    A server that doesn't have the entry can still be elected and overwrite it.

    Source: Raft section 5.4.2, Figure 8; nebula#685
    """
    edit(commitment, "advance_commit", (" and raft.log.term_at(index) == raft.term", ""))


@mutant(
    "B29",
    "the latest acknowledgment wins instead of the highest",
    needs=("partition", "duplicate", "hold"),
    failed_check="ordering",
)
def match_goes_back() -> None:
    """A leader stores the index from the latest acknowledgment, even if it's lower than an earlier one.

    A delayed acknowledgment moves the sender's match index backward, and the leader's commit index along with it.

    Source: Raft section 5.3 (matchIndex increases monotonically); CCF#5326, #5991, etcd#1207, raft.tla#18
    """
    matched = Progress.matched

    def overwrite_match(progress: Progress, index: int, round: int) -> None:
        matched(progress, index, round)
        progress.match, progress.next = index, index + 1

    def advance(raft: Raft, now: float) -> None:
        copies = {id: progress.match for id, progress in raft.progress.items()} | {raft.id: raft.durable.index}
        index = min(committed_index(raft.config.voters, raft.config.outgoing, copies) or 0, raft.durable.index)
        if index != raft.commit and raft.log.term_at(index) == raft.term:
            raft.commit = index
            raft.events.append(Committed(index, raft.role, raft.term))
            raft.heartbeat_deadline = min(raft.heartbeat_deadline, now + raft.settings.commit_delay_s)
            membership.on_commit(raft, now)

    replace(Progress, "matched", overwrite_match)
    replace(commitment, "advance_commit", advance)


@mutant("B30", "a new leader assumes that followers have its log", needs=("hold",), failed_check="commit quorum")
def match_seeded() -> None:
    """A new leader assumes that every follower has its whole log until the follower reports otherwise.

    It commits the first entry of its term as soon as that entry is on its own disk.

    Source: Raft Figure 2 (matchIndex is initialized to 0); Truxify#10682
    """
    edit(RaftState, "lead", ("Progress(next_index, now)", "Progress(next_index, now, match=next_index)"))


@mutant("B31", "half of the voters count as a majority", needs=("partition",), failed_check="commit quorum")
def half_is_enough() -> None:
    """A leader commits an entry once half of the voters have it.

    With an odd number of voters, half is rounded up and the bug has no effect. With an even number, the two sides of a
    partition can commit different entries.

    Source: Raft section 5.2; akka-raft, found by fuzzing as raft-42
    """
    edit(quorum, "_majority_ack", ("(len(acknowledged) - 1) // 2", "len(acknowledged) // 2"))
    replace(quorum, "can_be_majority", lambda *_: True)


@mutant("B31", "the median match index is taken without sorting", needs=("partition",), failed_check="commit quorum")
def unsorted_quorum() -> None:
    """A leader picks the middle match index without sorting the list first.

    The highest index that a majority has is the median of the match indexes. The middle of an unsorted list is just an
    arbitrary voter's index, so the leader can commit entries that only one server has.

    Source: openraft#1802, found by simulation
    """
    edit(quorum, "_majority_ack", ("acknowledged.sort()", "pass"))
    replace(quorum, "can_be_majority", lambda *_: True)


@mutant(
    "B36", "a write from an earlier term confirms a candidate's own vote", needs=("disk",), failed_check="voters only"
)
def stale_self_vote() -> None:
    """A candidate counts its own vote as soon as any disk write completes, even a write from an earlier term.

    A single voter then becomes leader before its vote is durable. After a crash, it could vote again in the same term.

    Source: Raft Figure 2 (votedFor is durable before responding); etcd TestCandidateSelfVoteAfterLostElection
    """
    edit(Raft, "persisted", (" and self.durable.hard == self.hard", ""))


@mutant("B37", "a new leader doesn't append a no-op entry", needs=("crash", "hold"), failed_check="liveness")
def no_opening_entry() -> None:
    """A new leader doesn't append an entry at the start of its term.

    Entries from earlier leaders stay uncommitted, and reads are blocked, until a client writes again.

    Source: Raft section 8; redisraft#22, adjoint-io/raft#41
    """
    edit(RaftState, "lead", ("self.append_own(Entry(self.term, NOOP))", "self.log.last_index"))
