"""Bugs that production libraries have fixed, as extensions of full_raft.py. Each bug's base class is its fix.

Three bugs in etcd-io/raft have no model. To find one, edit a copy of v3.7.0, and run `raftsim test -library=./copy`:

- e6ce296 fails `applied configuration safety`. On MsgTimeoutNow, make a promotable follower call `campaign` instead of
  `hup`, so that a transfer's target campaigns with an unapplied membership change.
- e419ba5 fails `catch-up`. Make `Inflights.reset` keep `bytes`, so that a stale count stalls replication.
- 76f1249 fails `message sanity`. Make `raftLog.term` return 0 and no error for an index outside the log, so that a
  leader sends term 0 for a compacted entry.

For e6ce296 and 76f1249, the check stops the run at the bad message, before any damage follows.

Two rare findings in hashicorp/raft have neither a model nor a known seed. `VerifyLeader` counts a non-voter's response,
which allows a stale read, and installing a snapshot can replace a newer configuration from the log.
"""

from tests.grader import full_raft

FEATURES = full_raft.Raft.raftsim_features


class PreVoting(full_raft.Raft):
    raftsim_features = FEATURES | {"stable_leader": True}
    leader = None
    pre_votes = None

    def follows(self, sender, message):
        if is_current := super().follows(sender, message):
            self.leader, self.pre_votes = sender, None
        return is_current

    def campaign(self, *, transfer=False):
        if transfer or self.node.id not in full_raft.voters_of(self.config):
            super().campaign(transfer=transfer)
            return
        self.wait_for_leader()
        self.pre_votes = set()
        last = {"lastLogIndex": self.last_index, "lastLogTerm": self.term_at(self.last_index)}
        for peer in self.peers():
            self.send(peer, "RequestVote", preVote=True, term=self.term + 1, **last)
        self.count_pre_vote(self.node.id)

    def count_pre_vote(self, voter):
        if self.pre_votes is not None and self.role != "leader":
            self.pre_votes.add(voter)
            if full_raft.is_quorum(self.pre_votes, self.config):
                self.pre_votes = None
                super().campaign()

    def receive(self, sender, message):
        if not message.get("preVote"):
            super().receive(sender, message)
        elif message["type"] == "RequestVote":
            own = self.term_at(self.last_index), self.last_index
            granted = (message["lastLogTerm"], message["lastLogIndex"]) >= own and not self.protects_leader_from(sender)
            term = message["term"] if granted else self.term
            self.send(sender, "RequestVoteReply", preVote=True, voteGranted=granted, term=term)
        elif message["voteGranted"]:
            self.count_pre_vote(sender)

    def protects_leader_from(self, candidate):
        return self.node.now < self.leader_heard_until and candidate != self.leader


class DeniesOwnLeader(PreVoting):
    """hashicorp/raft before 497108f. Followers deny their own leader's pre-vote."""

    def protects_leader_from(self, _candidate):
        return self.node.now < self.leader_heard_until


class FailingWrites(full_raft.Raft):
    raftsim_features = FEATURES | {"failed_writes": True}

    def on_AppendEntries(self, sender, message):  # noqa: N802
        if not (self.node.fail_writes and message["entries"]):
            super().on_AppendEntries(sender, message)


class CachesFailedWrites(FailingWrites):
    """hashicorp/raft before f810f43. A retry finds its entries in the cache, so it doesn't write them."""

    cached = None

    def on_AppendEntries(self, sender, message):  # noqa: N802
        request = message["term"], message["prevLogIndex"], message["entries"]
        if request == self.cached and self.follows(sender, message):
            index = message["prevLogIndex"] + len(message["entries"])
            self.send(sender, "AppendEntriesReply", success=True, matchIndex=index, round=message["round"])
            return
        if self.node.fail_writes and message["entries"] and message["prevLogIndex"] == self.last_index:
            self.cached = request
        super().on_AppendEntries(sender, message)


class NonvoterNeverVotes(full_raft.Raft):
    """etcd-io/raft before abb533c. A non-voter that missed its promotion doesn't vote."""

    def on_RequestVote(self, sender, message):  # noqa: N802
        if self.node.id in full_raft.voters_of(self.config) or self.node.id not in self.config.get("nonvoters", ()):
            super().on_RequestVote(sender, message)
