"""A correct Raft for `raftsim test`: Figure 2 of the paper, and its snapshots (Figure 13) in one message."""

HEARTBEAT = 0.05  # seconds


class Raft:
    def __init__(self, node, saved):
        self.node = node
        saved = saved or {"currentTerm": 0, "votedFor": None, "log": [], "snapshot": (0, 0, None)}
        self.currentTerm = saved["currentTerm"]
        self.votedFor = saved["votedFor"]
        self.log = [(term, command) for term, command in saved["log"]]
        self.snapshotIndex, self.snapshotTerm, self.snapshotState = saved["snapshot"]
        self.commitIndex = self.lastApplied = self.snapshotIndex
        self.role = "follower"
        if self.snapshotIndex:
            node.restore(self.snapshotIndex, self.snapshotState)
        self.wait_for_leader()

    # The log. Its first entry is the one after the snapshot.

    @property
    def first_index(self):
        return self.snapshotIndex + 1

    @property
    def last_index(self):
        return self.snapshotIndex + len(self.log)

    def term_at(self, index):
        return self.snapshotTerm if index == self.snapshotIndex else self.log[index - self.first_index][0]

    def entries_from(self, index):
        return self.log[index - self.first_index :]

    def save(self):
        snapshot = (self.snapshotIndex, self.snapshotTerm, self.snapshotState)
        self.node.save(
            {"currentTerm": self.currentTerm, "votedFor": self.votedFor, "log": self.log, "snapshot": snapshot}
        )

    def send(self, peer, kind, **fields):
        self.node.send(peer, {"type": kind, "term": self.currentTerm, **fields})

    # What raftsim calls

    def timeout(self):
        if self.role == "leader":
            self.replicate()
        else:
            self.stand_for_election()

    def request(self, command):
        if self.role != "leader":
            return False
        self.log.append((self.currentTerm, command))
        self.save()
        self.replicate()
        self.advance_commit()
        return True

    def receive(self, sender, message):
        if message["term"] > self.currentTerm:
            self.currentTerm, self.votedFor, self.role = message["term"], None, "follower"
            self.save()
        getattr(self, "on_" + message["type"])(sender, message)

    def snapshot(self, index, state):
        """Replace the entries up to `index`, which is applied, by the state after them."""
        if index > self.snapshotIndex:
            self.keep_snapshot(index, self.term_at(index), state)

    # Elections

    def wait_for_leader(self):
        self.node.set_timer(self.node.random.uniform(0.15, 0.3))

    def stand_for_election(self):
        self.currentTerm += 1
        self.role, self.votedFor, self.votes = "candidate", self.node.id, {self.node.id}
        self.save()
        self.wait_for_leader()
        last = {"lastLogIndex": self.last_index, "lastLogTerm": self.term_at(self.last_index)}
        for peer in self.node.peers:
            self.send(peer, "RequestVote", candidateId=self.node.id, **last)
        self.count_votes()

    def on_RequestVote(self, sender, message):  # noqa: N802
        own = self.term_at(self.last_index), self.last_index
        up_to_date = (message["lastLogTerm"], message["lastLogIndex"]) >= own
        granted = message["term"] == self.currentTerm and self.votedFor in (None, sender) and up_to_date
        if granted:
            self.votedFor = sender
            self.save()
            self.wait_for_leader()
        self.send(sender, "RequestVoteReply", voteGranted=granted)

    def on_RequestVoteReply(self, sender, message):  # noqa: N802
        if self.role == "candidate" and message["term"] == self.currentTerm and message["voteGranted"]:
            self.votes.add(sender)
            self.count_votes()

    def count_votes(self):
        if self.is_majority(len(self.votes)):
            self.role = "leader"
            self.nextIndex = dict.fromkeys(self.node.peers, self.last_index + 1)
            self.matchIndex = dict.fromkeys(self.node.peers, 0)
            self.replicate()

    def is_majority(self, servers):
        return servers > (len(self.node.peers) + 1) // 2

    # Replication

    def replicate(self):
        self.node.set_timer(HEARTBEAT)
        for peer in self.node.peers:
            self.append_to(peer)

    def append_to(self, peer):
        previous = self.nextIndex[peer] - 1
        if previous < self.snapshotIndex:
            included = {"lastIncludedIndex": self.snapshotIndex, "lastIncludedTerm": self.snapshotTerm}
            self.send(peer, "InstallSnapshot", leaderId=self.node.id, data=self.snapshotState, **included)
            return
        self.send(
            peer,
            "AppendEntries",
            leaderId=self.node.id,
            prevLogIndex=previous,
            prevLogTerm=self.term_at(previous),
            entries=self.entries_from(previous + 1),
            leaderCommit=self.commitIndex,
        )

    def on_AppendEntries(self, sender, message):  # noqa: N802
        if message["term"] < self.currentTerm:
            self.send(sender, "AppendEntriesReply", success=False, nextIndex=0)  # the term tells the sender
            return
        self.role = "follower"
        self.wait_for_leader()
        index, entries = message["prevLogIndex"], message["entries"]
        if index < self.snapshotIndex:  # the snapshot has the first entries, and agrees with every leader
            entries = entries[self.snapshotIndex - index :]
            index = min(self.snapshotIndex, index + len(message["entries"]))
        elif index > self.last_index or self.term_at(index) != message["prevLogTerm"]:
            self.reject(sender, index)
            return
        for term, command in entries:
            index += 1
            if index <= self.last_index and self.term_at(index) != term:
                del self.log[index - self.first_index :]
            if index > self.last_index:
                self.log.append((term, command))
        if entries:
            self.save()
        self.commit(min(message["leaderCommit"], index))
        self.send(sender, "AppendEntriesReply", success=True, matchIndex=index)

    def reject(self, leader, index):
        self.send(leader, "AppendEntriesReply", success=False, nextIndex=min(index, self.last_index + 1))

    def on_AppendEntriesReply(self, sender, message):  # noqa: N802
        if self.role != "leader" or message["term"] != self.currentTerm:
            return
        if message["success"]:
            self.matchIndex[sender] = max(self.matchIndex[sender], message["matchIndex"])
            self.nextIndex[sender] = max(self.nextIndex[sender], self.matchIndex[sender] + 1)
            self.advance_commit()
        elif message["nextIndex"] > self.matchIndex[sender]:
            self.nextIndex[sender] = message["nextIndex"]
            self.append_to(sender)

    def advance_commit(self):
        for index in range(self.last_index, self.commitIndex, -1):
            holders = 1 + sum(match >= index for match in self.matchIndex.values())
            if self.is_majority(holders) and self.term_at(index) == self.currentTerm:
                self.commit(index)
                return

    def commit(self, index):
        self.commitIndex = max(self.commitIndex, index)
        while self.lastApplied < self.commitIndex:
            self.lastApplied += 1
            self.node.apply(self.lastApplied, self.log[self.lastApplied - self.first_index][1])

    # Snapshots

    def keep_snapshot(self, index, term, state):
        same = index <= self.last_index and self.term_at(index) == term
        self.log = self.entries_from(index + 1) if same else []
        self.snapshotIndex, self.snapshotTerm, self.snapshotState = index, term, state
        self.save()

    def on_InstallSnapshot(self, sender, message):  # noqa: N802
        index, term = message["lastIncludedIndex"], message["lastIncludedTerm"]
        if message["term"] < self.currentTerm:
            self.send(sender, "InstallSnapshotReply", success=False, nextIndex=0)
            return
        self.role = "follower"
        self.wait_for_leader()
        if index > self.commitIndex:
            self.keep_snapshot(index, term, message["data"])
            self.commitIndex = self.lastApplied = index
            self.node.restore(index, message["data"])
        self.send(sender, "InstallSnapshotReply", success=True, matchIndex=index)

    on_InstallSnapshotReply = on_AppendEntriesReply  # noqa: N815
