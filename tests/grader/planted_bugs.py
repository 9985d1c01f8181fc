"""Classic bugs and optimisations, each as one change of my_raft.py: a text in it and its replacement."""

from __future__ import annotations

from pathlib import Path

MY_RAFT = Path(__file__).with_name("my_raft.py")

BUGS = {
    "votes without a look at the log": (" and up_to_date", ""),
    "votes for longer logs, whatever their terms": (
        '(message["lastLogTerm"], message["lastLogIndex"]) >= own',
        'message["lastLogIndex"] >= self.last_index',
    ),
    "forgotten votes": ("self.votedFor = sender\n            self.save()", "self.votedFor = sender"),
    "a vote anew after each heartbeat": (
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
    "replies count for later entries, too": (
        'max(self.matchIndex[sender], message["matchIndex"])',
        "self.last_index",
    ),
    "entries acknowledged before they are saved": (
        "if entries:\n            self.save()",
        "if entries:\n            pass",
    ),
    "a refused follower gets no earlier entries": (
        'self.nextIndex[sender] = message["nextIndex"]\n            self.append_to(sender)',
        "pass",
    ),
    "a leader of an older term goes on": (
        'self.currentTerm, self.votedFor, self.role = message["term"], None, "follower"',
        'self.currentTerm, self.votedFor = message["term"], None',
    ),
}

# changes that keep all rules
OPTIMISATIONS = {
    "a leader sends entries while it saves them": (
        "self.save()\n        self.replicate()",
        "self.replicate()\n        self.save()",
    ),
}


def planted(name: str) -> str:
    """The source of my_raft.py with this change."""
    old, new = (BUGS | OPTIMISATIONS)[name]
    source = MY_RAFT.read_text()
    assert source.count(old) == 1, name
    return source.replace(old, new)
