"""Bugs in Rafts that share no code with my_raft.py."""

from pathlib import Path
from typing import Final

from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options

HELD_OUT: Final = {
    "ticking_raft.py": {
        "commits up to the end of its log": (
            'message["leader_commit"], last_new',
            'message["leader_commit"], len(self.log) - 1',
        ),
        "commits older terms": ('if self.log[index]["term"] == self.term:', "if True:"),
        "always truncates": ('if index >= len(self.log) or self.log[index]["term"] != entry["term"]:', "if True:"),
        "counts old votes": ('"request_vote_response" if is_current and', '"request_vote_response" if'),
        "counts old replies": ('"append_entries_response" if is_current and', '"append_entries_response" if'),
        "ignores the log when voting": ("is_current and is_fresh", "is_current"),
        "doesn't save its vote": ("self.vote = sender\n            self.persist()", "self.vote = sender"),
        "acknowledges its whole log": ("index=last_new)", "index=len(self.log) - 1)"),
        "keeps progress between terms": ("{peer: Progress(", "self.progress or {peer: Progress("),
        "heartbeats skip the log check": (
            'or self.log[previous]["term"] != message["prev_log_term"]:',
            'or (message["entries"] and self.log[previous]["term"] != message["prev_log_term"]):',
        ),
    },
    "terse_raft.py": {
        "commits up to the end of its log": ("min(leader_commit, end)", "min(leader_commit, len(self.log))"),
        "commits older terms": ("if self.term_of(length) == self.current_term:", "if True:"),
        "always truncates": (
            "if overlap > start and self.term_of(overlap) != suffix[overlap - start - 1][0]:",
            "if True:",
        ),
        "counts old votes": ('"candidate" and term == self.current_term', '"candidate"'),
        "counts old replies": ('"leader" and term == self.current_term:', '"leader":'),
        "ignores the log when voting": (" and not is_behind", ""),
        "doesn't save its vote": ("self.voted_for = sender\n            self.flush()", "self.voted_for = sender"),
        "acknowledges its whole log": ('"ack", end', '"ack", len(self.log)'),
        "counts a vote twice": (" and sender not in self.ayes", ""),
        "doesn't save entries": ("self.flush()\n        self.deliver", "self.deliver"),
    },
    "cautious_raft.py": {
        "commits up to the end of its log": ("min(commit, after + len(entries))", "min(commit, self.end())"),
        "commits older terms": (" and self.term_at(index) == self.term:", ":"),
        "doesn't save its vote": ("self.vote = sender\n            self.store()", "self.vote = sender"),
        "forgets its vote on hearing from a leader": (
            "def follow(self):\n",
            "def follow(self):\n        self.vote = None\n",
        ),
        "saves only full batches": (
            "self.store()\n            self.advance(",
            "len(entries) < BATCH or self.store()\n            self.advance(",
        ),
        "compacts up to its commit index": (
            "self.compact(index, self.term_at(index), state)",
            "self.compact(self.commit, self.term_at(self.commit), state)",
        ),
        "installs a snapshot of applied entries": ("if index > self.commit:\n", "if index > self.base:\n"),
    },
}


def held_out(directory: Path, file: str, bug: str = "") -> Implementation:
    """Write a copy of a held-out Raft, optionally with a bug, and load it as `raftsim test` does."""
    source = Path(__file__).with_name(file).read_text()
    if bug:
        old, new = HELD_OUT[file][bug]
        assert source.count(old) == 1, bug
        source = source.replace(old, new)
    (directory / file).write_text(source)
    return UserRaft(str(directory / file), Options()).load()
