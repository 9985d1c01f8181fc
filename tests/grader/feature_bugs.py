"""Bugs in the optional features, each as a change to full_raft.py, with the invariant that catches it."""

from pathlib import Path

FULL_RAFT = Path(__file__).with_name("full_raft.py")


def _ignoring(action: str) -> str:
    return f"if {action!r} in dict(changes) or not self.accepts_entries() or is"


# name -> (invariant, text, replacement)
BUGS = {
    "a quorum is counted in the old configuration": (
        "commit quorum",
        "self.reached(self.match_index, index), self.config)",
        "self.reached(self.match_index, index), self.config_at(self.commit)[1])",
    ),
    "a joint quorum ignores the old voters": ("commit quorum", '("voters", "outgoing") if', '("voters",) if'),
    "a truncated configuration stays in effect": (
        "configuration safety",
        "self.config_index, self.config = self.config_at(self.last_index)",
        """if self.config_at(self.last_index)[0] >= getattr(self, "config_index", 0):
            self.config_index, self.config = self.config_at(self.last_index)""",
    ),
    "two changes run concurrently": ("configuration safety", "self.config_index > self.commit or ", ""),
    "a change precedes the first commit of the term": (
        "configuration safety",
        " or not self.has_committed_in_term():",
        ":",
    ),
    "several voters change without joint consensus": ("configuration safety", "len(changes) > 1 or ", ""),
    "a joint configuration never ends": ("changes complete", "                self.finish_change()\n", ""),
    "a removal is ignored": ("changes complete", "if not self.accepts_entries() or is", _ignoring("remove")),
    "a demotion is ignored": ("changes complete", "if not self.accepts_entries() or is", _ignoring("demote")),
    "a promotion is ignored": ("changes complete", "if not self.accepts_entries() or is", _ignoring("promote")),
    "a removal only demotes": ("changes complete", 'if action != "remove":', "if True:"),
    "a change of several voters returns to the old ones": (
        "changes complete",
        '{"voters": self.config["voters"], "nonvoters": self.config["nonvoters"]}',
        """{"voters": self.config["outgoing"]}
                if len({*self.config["voters"]} ^ {*self.config["outgoing"]}) > 1
                else {"voters": self.config["voters"], "nonvoters": self.config["nonvoters"]}""",
    ),
    "a non-voter campaigns": (
        "voters only",
        "not in voters_of(self.config) + ",
        'not in self.config.get("nonvoters", []) + voters_of(self.config) + ',
    ),
    "a non-voter's vote counts": (
        "voters only",
        "if is_quorum(self.votes, self.config):",
        "if is_quorum(self.votes, self.config) or len(self.votes) > max(len(voters_of(self.config)) / 2, 1):",
    ),
    "a non-voter gets no entries": ("catch-up", ', *self.config.get("nonvoters", ())}', "}"),
    "a read skips the quorum check": (
        "fresh reads",
        "if not is_quorum(self.reached(self.confirmed_round, round), self.config):",
        "if False:",
    ),
    "a read trusts an earlier round": ("fresh reads", "        self.round += 1\n", "        self.round = 1\n"),
    "a read precedes the first commit of the term": (
        "fresh reads",
        "while self.reads and self.has_committed_in_term():",
        "while self.reads:",
    ),
    "a failed transfer blocks commands forever": ("service", "self.node.now + TRANSFER_TIME", 'float("inf")'),
    "a transfer blocks commands after a reelection": (
        "service",
        "self.successor, self.transfer_end = None, 0.0",
        'self.successor, self.transfer_end = None, getattr(self, "transfer_end", 0.0) * 1e9',
    ),
    "a transfer does nothing": ("transfers complete", "            self.hand_over(sender)\n", ""),
}

# Other correct designs, each as a list of (text, replacement).
VARIANTS = {
    "unchanged": [],
    "datagrams": [('"connections": True', '"connections": False')],
    "single changes of voters": [('"nonvoters": True', '"nonvoters": False'), ('"joint": True', '"joint": False')],
    "no membership changes": [
        ('"membership": True,\n        "nonvoters": True,\n        "joint": True,', ""),
        ("node.voters", "[node.id, *node.peers]"),
    ],
    "a second request cancels a change": [
        (
            "        is_changing = ",
            """        committed = {"nonvoters": [], **self.config_at(self.commit)[1]}
        is_first_step = self.config_index > self.commit and self.config_at(self.config_index - 1)[0] <= self.commit
        if self.accepts_entries() and self.has_committed_in_term() and is_first_step and "outgoing" not in committed:
            self.append(committed)
            return
        is_changing = """,
        )
    ],
}


def modified_source(name: str) -> str:
    """Return the source of full_raft.py with this bug or variant."""
    source = FULL_RAFT.read_text()
    for old, new in VARIANTS[name] if name in VARIANTS else [BUGS[name][1:]]:
        assert source.count(old) == 1, name
        source = source.replace(old, new)
    return source
