"""Classic bugs and optimizations. Each is a string in my_raft.py and its replacement."""

from pathlib import Path

MY_RAFT = Path(__file__).with_name("my_raft.py")

CLASSIC_BUGS = {
    "votes without a look at the log": (" and up_to_date", ""),
    "votes for longer logs, whatever their terms": (
        '(message["lastLogTerm"], message["lastLogIndex"]) >= own',
        'message["lastLogIndex"] >= self.last_index',
    ),
    "forgotten votes": ("self.votedFor = sender\n            self.save()", "self.votedFor = sender"),
    "each heartbeat clears the vote": (
        'self.role = "follower"\n        self.wait_for_leader()\n        index, entries',
        'self.role, self.votedFor = "follower", None\n        self.wait_for_leader()\n        index, entries',
    ),
    "votes of older terms count": ('"candidate" and message["term"] == self.currentTerm', '"candidate"'),
    "half of the servers is a majority": ("servers > (len", "servers >= (len"),
    "commits of older terms": (" and self.term_at(index) == self.currentTerm", ""),
    "applied before the commit": ('min(message["leaderCommit"], index)', "index"),
    "always truncated": (
        "if index <= self.last_index and self.term_at(index) != term:",
        "if index <= self.last_index:",
    ),
    "the term before the entries is not compared": (' or self.term_at(index) != message["prevLogTerm"]', ""),
    "replies also count for later entries": (
        'max(self.matchIndex[sender], message["matchIndex"])',
        "self.last_index",
    ),
    "entries acknowledged before they are saved": (
        "if entries:\n            self.save()",
        "if entries:\n            pass",
    ),
    "a refused follower gets no earlier entries": ("self.reject(sender, index)", "pass"),
    "a stale leader doesn't step down": (
        'self.currentTerm, self.votedFor, self.role = message["term"], None, "follower"',
        'self.currentTerm, self.votedFor = message["term"], None',
    ),
}
# Many of these are from the Students' Guide to Raft. Only the soak tests try them all.
BUGS = CLASSIC_BUGS | {
    "votes compare only the last terms": (
        '(message["lastLogTerm"], message["lastLogIndex"]) >= own',
        'message["lastLogTerm"] >= own[0]',
    ),
    "votes go to a later term or a longer log": (
        '(message["lastLogTerm"], message["lastLogIndex"]) >= own',
        'message["lastLogTerm"] > own[0] or message["lastLogIndex"] >= own[1]',
    ),
    "a duplicated vote counts twice": ("self.votes.add(sender)", "self.votes.add(len(self.votes))"),
    "half of an even cluster is a majority": (
        "servers > (len(self.node.peers) + 1) // 2",
        "servers > len(self.node.peers) // 2",
    ),
    "a candidate votes for a rival and keeps running": ("in (None, sender)", "in (None, sender, self.node.id)"),
    "a vote outlives its term": (
        'self.currentTerm, self.votedFor, self.role = message["term"], None, "follower"',
        'self.currentTerm, self.role = message["term"], "follower"',
    ),
    "a candidate doesn't save its vote": ("{self.node.id}\n        self.save()", "{self.node.id}"),
    "a candidate never starts another election": (
        "        else:\n            self.stand",
        '        elif self.role == "follower":\n            self.stand',
    ),
    "requests for votes in older terms are granted": ('granted = message["term"] == self.currentTerm and', "granted ="),
    "entries from older terms are accepted": (
        'if message["term"] < self.currentTerm:\n            self.send(sender, "AppendEntriesReply"',
        'if False:\n            self.send(sender, "AppendEntriesReply"',
    ),
    "heartbeats skip the log check": (
        'elif index > self.last_index or self.term_at(index) != message["prevLogTerm"]:',
        'elif index > self.last_index or (entries and self.term_at(index) != message["prevLogTerm"]):',
    ),
    "everything after prevLogIndex is truncated": (
        "        for term, command in entries:",
        "        del self.log[max(0, index - self.snapshotIndex) :]\n        for term, command in entries:",
    ),
    "a conflict replaces one entry and keeps the rest": (
        "del self.log[index - self.first_index :]",
        "self.log[index - self.first_index] = term, command",
    ),
    "conflicting entries are kept": ("del self.log[index - self.first_index :]", "pass"),
    "repeated entries are appended again": ("            if index > self.last_index:\n", "            if True:\n"),
    "a follower commits up to the end of its log": (
        'min(message["leaderCommit"], index)',
        'min(message["leaderCommit"], self.last_index)',
    ),
    "a follower takes the leader's commit index": ('min(message["leaderCommit"], index)', 'message["leaderCommit"]'),
    "a follower acknowledges its whole log": (
        '"AppendEntriesReply", success=True, matchIndex=index',
        '"AppendEntriesReply", success=True, matchIndex=self.last_index',
    ),
    "replies from older terms count": ('"leader" or message["term"] != self.currentTerm:', '"leader":'),
    "matchIndex starts at the end of the log": (
        "fromkeys(self.node.peers, 0)",
        "fromkeys(self.node.peers, self.last_index)",
    ),
    "matchIndex survives an election": (
        "self.matchIndex = dict.fromkeys(self.node.peers, 0)",
        'self.matchIndex = getattr(self, "matchIndex", dict.fromkeys(self.node.peers, 0))',
    ),
    "a leader doesn't save its entries": ("command))\n        self.save()", "command))"),
    "only leaders apply": ("while self.lastApplied <", 'while self.role == "leader" and self.lastApplied <'),
    "one entry is applied per commit": (
        "self.commitIndex = max(self.commitIndex, index)\n        while self.lastApplied < self.commitIndex:",
        "is_new, self.commitIndex = index > self.commitIndex, max(self.commitIndex, index)\n        if is_new:",
    ),
    "an old snapshot is installed": (
        "if index > self.commitIndex:\n            self.keep",
        "if True:\n            self.keep",
    ),
    "a snapshot of applied entries is installed": (
        "if index > self.commitIndex:\n            self.keep",
        "if index > self.snapshotIndex:\n            self.keep",
    ),
    "a received snapshot discards the whole log": (
        'self.keep_snapshot(index, term, message["data"])',
        'self.log = []\n            self.keep_snapshot(index, term, message["data"])',
    ),
    "a snapshot keeps conflicting entries": ("index + 1) if same else []", "index + 1)"),
    "a snapshot isn't restored on startup": ("if self.snapshotIndex:\n", "if False:\n"),
    "a snapshot is never sent": ('self.send(peer, "InstallSnapshot", leaderId', "dict(leaderId"),
}

_REQUEST_VOTES = """\
        self.wait_for_leader()
        last = {"lastLogIndex": self.last_index, "lastLogTerm": self.term_at(self.last_index)}
        for peer in self.node.peers:
            self.send(peer, "RequestVote", candidateId=self.node.id, **last)
"""

# Changes that preserve every invariant
OPTIMIZATIONS = {
    "a leader sends entries while it saves them": (
        "self.save()\n        self.replicate()",
        "self.replicate()\n        self.save()",
    ),
    "a candidate requests votes while it saves its own": (
        "        self.save()\n" + _REQUEST_VOTES,
        _REQUEST_VOTES + "        self.save()\n",
    ),
    "a candidate withdraws and votes for a rival": (
        '        granted = message["term"]',
        (
            '        if self.role == "candidate" and message["term"] == self.currentTerm and sender < self.node.id:\n'
            '            self.role, self.votedFor = "follower", None\n'
            '        granted = message["term"]'
        ),
    ),
}


def modified_source(name: str) -> str:
    """Return the source of my_raft.py with this change."""
    old, new = (BUGS | OPTIMIZATIONS)[name]
    source = MY_RAFT.read_text()
    assert source.count(old) == 1, name
    return source.replace(old, new)
