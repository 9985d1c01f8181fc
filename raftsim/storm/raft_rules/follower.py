"""How a server must handle a leader's Appends and snapshots (paper Figures 2 and 13)."""

from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply
from raftsim.raft.roles import FOLLOWER
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server


class Follower:
    def __init__(self, server: Server) -> None:
        self._server = server
        self._has_prev = False  # whether the log had the entry before those in the current Append
        self._has_entries = False  # whether it also had all of the entries
        self._source: tuple[bytes | int, SnapshotMeta] | None = None  # the snapshot that's being received
        self._received = 0  # its bytes so far
        self._complete: SnapshotMeta | None = None  # a snapshot that has arrived, but isn't installed yet
        self._continues_log = False  # whether the log has that snapshot's last entry

    def _check_sender(self, request: Append | Install, reply: AppendReply | InstallReply, now: float) -> bool:
        """Check the effects of the request's term, and return whether it's from the current leader."""
        server = self._server
        raft, before = server.raft, server.before
        is_current = request.term >= before.term
        if is_current:
            vote = before.vote if request.term == before.term else None
            server.leader_contact, server.leader_exited = now, False
            server.require_state(rule.FOLLOW_LEADER, request, FOLLOWER, request.term, vote, request.src)
            if not (raft.settings.own_timeout and before.role == FOLLOWER):
                server.require_new_timer(request, now)
        else:
            is_accepted = reply.ok if isinstance(reply, AppendReply) else reply.done or reply.offset > 0
            if is_accepted or raft.log.last_index != before.last_index or raft.commit != before.commit:
                raise RuleBroken(rule.REJECT_STALE, f"accepted {server.describe(request)} in term {before.term}")
            server.require_same_state(rule.REJECT_STALE, request)
            server.require_same_timer(request)
        # A stale request's sender may become the leader again, and would then mistake its old round for a new one.
        round = request.round if is_current else 0
        if reply.term != raft.term or reply.round != round:
            actual, expected = f"term {reply.term} and round {reply.round}", f"term {raft.term} and round {round}"
            raise RuleBroken(rule.REPLY, f"answered {server.describe(request)} with {actual}, instead of {expected}")
        return is_current

    # Appends

    def expect_append(self, request: Append) -> None:
        """Compare the log with a request that's about to change it. Committed entries always match."""
        raft, entries, prev = self._server.raft, request.entries, request.prev_index
        end = prev + len(entries)
        self._has_prev = prev < raft.commit or raft.log.term_at(prev) == request.prev_term
        self._has_entries = not entries or end <= raft.commit or raft.log.term_at(end) == entries[-1].term

    def check_append(self, request: Append, now: float) -> None:
        server = self._server
        raft, before = server.raft, server.before
        reply = server.reply_to(request)
        assert isinstance(reply, AppendReply)
        if not self._check_sender(request, reply, now):
            return
        prev = request.prev_index
        if reply.ok != self._has_prev:
            verdict = "accepted" if reply.ok else "rejected"
            own = f"its own entry there is from term {raft.log.term_at(prev)} (commit index: {before.commit})"
            raise RuleBroken(rule.CONSISTENCY, f"{verdict} {self._describe(request)}, but {own}")
        end = prev + len(request.entries)
        last_index = end if reply.ok and not self._has_entries else before.last_index
        is_stored = not reply.ok or self._has_entries or raft.log.term_at(end) == request.entries[-1].term
        if raft.log.last_index != last_index or not is_stored:
            actual = f"index {raft.log.last_index} (term {server.log_end()[0]})"
            expected = f"{'its old' if last_index == before.last_index and is_stored else 'the new'} index {last_index}"
            problem = f"has a log that ends at {actual} after {self._describe(request)}, instead of {expected}"
            raise RuleBroken(rule.APPEND, problem)
        commit = before.commit
        if reply.ok and request.commit > commit and end > commit:
            commit = min(request.commit, end)
        if raft.commit != commit:
            cause = f"{self._describe(request)} with commit index {request.commit}"
            raise RuleBroken(rule.FOLLOWER_COMMIT, f"has commit index {raft.commit} instead of {commit} after {cause}")
        index = end if reply.ok else prev
        if reply.index != index or reply.urgent != request.urgent:
            actual = f"index {reply.index} (urgent: {reply.urgent}) instead of {index} (urgent: {request.urgent})"
            raise RuleBroken(rule.REPLY, f"answered {self._describe(request)} with {actual}")
        if not reply.ok:
            self._check_rejection(request, reply)

    def _check_rejection(self, request: Append, reply: AppendReply) -> None:
        """The hint must be the last entry at which the logs can still match."""
        server = self._server
        if request.lost_by == server.incarnation:
            problem = f"keeps running without index {request.prev_index}, which it had acknowledged"
            raise RuleBroken(rule.LOST_ENTRIES, f"{problem} to {server.name(request.src)}")
        log = server.raft.log
        hint = min(request.prev_index, log.last_index)
        while hint > log.base_index and (log.term_at(hint) or 0) > request.prev_term:
            hint -= 1
        if reply.hint_index != hint or reply.hint_term != log.term_at(hint):
            actual = f"index {reply.hint_index} (term {reply.hint_term})"
            problem = f"with a hint of {actual}, instead of index {hint} (term {log.term_at(hint)})"
            raise RuleBroken(rule.CONSISTENCY, f"rejected {self._describe(request)} {problem}")

    def _describe(self, request: Append) -> str:
        position = f"index {request.prev_index} (term {request.prev_term})"
        return f"{self._server.name(request.src)}'s Append of {len(request.entries)} entries after {position}"

    # Snapshots

    def check_install(self, request: Install, now: float, *, had_unwritten_chunk: bool) -> None:
        server = self._server
        reply = server.reply_to(request)
        assert isinstance(reply, InstallReply)
        if not self._check_sender(request, reply, now):
            return
        meta = request.meta
        is_needed = meta.index > server.before.commit
        if is_needed:
            self._receive(request, had_unwritten_chunk=had_unwritten_chunk)
        done = not is_needed or self._complete == meta
        if reply.done != done or reply.index != meta.index or not (done or reply.offset == self._received):
            actual = f"all of the snapshot at index {reply.index}" if reply.done else f"{reply.offset} bytes"
            chunk = f"bytes {request.offset} to {request.offset + len(request.data)}"
            expected = "all of it" if done else f"{self._received} bytes"
            problem = f"acknowledged {actual} for {chunk} of the snapshot at index {meta.index}, but has {expected}"
            raise RuleBroken(rule.RECEIVE_CHUNKS, problem)

    def _receive(self, request: Install, *, had_unwritten_chunk: bool) -> None:
        source = (request.digest or request.term, request.meta)
        if self._source != source:
            self._source, self._received = source, 0
        end = request.offset + len(request.data)
        is_next = request.offset == self._received or request.offset < self._received < end
        is_busy = self._complete is not None or (had_unwritten_chunk and self._received == 0)
        if is_next and not is_busy:
            self._received = end
            self._complete = request.meta if request.last else None

    def expect_snapshot(self, meta: SnapshotMeta) -> None:
        self._continues_log = self._server.raft.log.term_at(meta.index) == meta.term

    def check_snapshot(self, meta: SnapshotMeta) -> bool:
        """Check the sync that made a received snapshot durable, and return whether the snapshot was still needed."""
        raft, before = self._server.raft, self._server.before
        self._source = self._complete = None
        is_needed = meta.index > before.commit
        commit = max(meta.index, before.commit)
        last_index = meta.index if is_needed and not self._continues_log else before.last_index
        has_base = not is_needed or raft.log.term_at(meta.index) == meta.term
        if raft.commit != commit or raft.log.last_index != last_index or not has_base:
            actual = f"commit index {raft.commit} and last index {raft.log.last_index}"
            entry = f"term {meta.term}, and term {raft.log.term_at(meta.index)} in its log"
            problem = f"has {actual} after the snapshot at index {meta.index} ({entry})"
            raise RuleBroken(rule.INSTALL, f"{problem}, instead of {commit} and {last_index}")
        if raft.snapshot is None or raft.snapshot.index < meta.index or (is_needed and raft.restore != meta):
            raise RuleBroken(rule.INSTALL, f"doesn't use the snapshot at index {meta.index} that it has stored")
        return is_needed
