"""my_raft.py with the design choices that differ between real implementations. Every combination is correct."""

from tests.grader.my_raft import Raft


class ShapedRaft(Raft):
    batch = None  # maximum number of entries per message, or None for no limit
    # Where the leader retries after a rejection: "one" entry earlier, at the follower's log "length", at the start of
    # the conflicting "term", after the leader's own last entry in that term ("shared term"), or after the follower's
    # "commit" index.
    backtrack = "length"
    has_no_op = False  # whether a new leader appends an entry
    is_eager = True  # whether commands and replies trigger messages, or only the heartbeat timer does
    is_optimistic = False  # whether nextIndex advances when entries are sent, rather than when they're acknowledged
    has_empty_heartbeats = False  # whether the timer sends no entries, and leaves them to the handler of the reply
    election_s = (0.15, 0.3)
    heartbeat_s = 0.05

    def wait_for_leader(self):
        self.node.set_timer(self.node.random.uniform(*self.election_s))

    def count_votes(self):
        super().count_votes()
        if self.role == "leader" and self.has_no_op:
            self.request(None)

    def request(self, command):
        if self.role != "leader":
            return False
        self.log.append((self.currentTerm, command))
        self.save()
        if self.is_eager:
            for peer in self.node.peers:
                self.append_to(peer)
        self.advance_commit()
        return True

    def replicate(self):
        self.node.set_timer(self.heartbeat_s)
        for peer in self.node.peers:
            self.append_to(peer, is_empty=self.has_empty_heartbeats)

    def append_to(self, peer, *, is_empty=False):
        previous = self.nextIndex[peer] - 1
        if previous < self.snapshotIndex:
            super().append_to(peer)
            return
        entries = [] if is_empty else self.entries_from(previous + 1)[: self.batch]
        position = {"prevLogIndex": previous, "prevLogTerm": self.term_at(previous)}
        self.send(peer, "AppendEntries", entries=entries, leaderCommit=self.commitIndex, **position)
        if self.is_optimistic:
            self.nextIndex[peer] += len(entries)

    def reject(self, leader, index):
        retry = min(index, self.last_index + 1)
        conflict = None
        if self.backtrack == "one":
            retry = index
        elif self.backtrack == "commit":
            retry = min(index, self.commitIndex + 1)
        elif self.backtrack.endswith("term") and index <= self.last_index:
            conflict = self.term_at(index)
            while retry > self.first_index and self.term_at(retry - 1) == conflict:
                retry -= 1
        self.send(leader, "AppendEntriesReply", success=False, nextIndex=retry, conflictTerm=conflict)

    def on_AppendEntriesReply(self, sender, message):  # noqa: N802
        if self.role != "leader" or message["term"] != self.currentTerm:
            return
        before = self.matchIndex[sender], self.nextIndex[sender]
        if message["success"]:
            self.matchIndex[sender] = max(self.matchIndex[sender], message["matchIndex"])
            self.nextIndex[sender] = max(self.nextIndex[sender], self.matchIndex[sender] + 1)
            self.advance_commit()
        elif message["nextIndex"]:  # 0 rejects a message from an earlier term
            retry = min(self.nextIndex[sender], self.retry_index(message))
            self.nextIndex[sender] = max(retry, self.matchIndex[sender] + 1)
        has_moved = before != (self.matchIndex[sender], self.nextIndex[sender])
        needs_entries = self.nextIndex[sender] <= self.last_index
        if needs_entries and (self.has_empty_heartbeats or (self.is_eager and has_moved)):
            self.append_to(sender)

    on_InstallSnapshotReply = on_AppendEntriesReply  # noqa: N815

    def retry_index(self, rejection):
        if self.backtrack == "shared term":
            for index in range(self.last_index, self.snapshotIndex, -1):
                if self.term_at(index) == rejection["conflictTerm"]:
                    return index + 1
        return rejection["nextIndex"]
