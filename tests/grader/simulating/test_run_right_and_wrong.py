"""A correct implementation passes, and each classic bug in it is found."""

import pytest

from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options, Run
from tests.grader.injected_bugs import CLASSIC_BUGS, MY_RAFT, OPTIMIZATIONS, modified_source

pytestmark = pytest.mark.integration


SEEDS = 200
OTHER_FORMS = MY_RAFT.with_name("other_forms.py")

each_seed_count = pytest.mark.parametrize("seeds", [4, pytest.param(10, marks=pytest.mark.soak)])


def first_failure(source, seeds, servers=3):
    """Return the first seed that violates an invariant, along with that invariant."""
    user = UserRaft(str(source), Options()).load()
    for seed in range(seeds):
        violation = Run(user, seed, Options(servers)).simulate().violation
        if violation is not None:
            return seed, violation.invariant
    return None


@pytest.mark.parametrize("source", [MY_RAFT, OTHER_FORMS], ids=lambda source: source.stem)
@each_seed_count
def test_correct_implementation_passes(source, seeds) -> None:
    assert first_failure(source, seeds) is None


@pytest.mark.parametrize("change", OPTIMIZATIONS)
@each_seed_count
def test_optimized_implementation_passes(tmp_path, change, seeds) -> None:
    source = tmp_path / "my_raft.py"
    source.write_text(modified_source(change))
    assert first_failure(source, seeds) is None


@pytest.mark.parametrize("bug", CLASSIC_BUGS)
def test_bug_is_found(tmp_path, bug) -> None:
    source = tmp_path / "my_raft.py"
    source.write_text(modified_source(bug))
    assert first_failure(source, SEEDS) is not None


# my_raft.py as other people write it. This class shows raftsim the state and the messages in another form.
TRANSLATED = """
import json
from tests.grader.my_raft import Raft

class Plain(Raft): ...

INDEXES, TERMS = ("lastLogIndex", "prevLogIndex"), ("lastLogTerm", "prevLogTerm")
FIRST = COMMIT = APPLY = 1  # the number of the first entry: in messages, as a commit index, and for `apply`
NO_INDEX = NO_COMMIT = NO_TERM = 0
NO_VOTE, NO_ENTRIES, VOTE, OLD_TERM, PACK, SNAPSHOTS, FIRST_INDEX = None, [], str, False, None, False, True
%s

class Node:
    def __init__(self, node):
        self.node = node

    def __getattr__(self, name):
        return getattr(self.node, name)

    def send(self, peer, message):
        shown = {key: (value or NO_TERM) if key in TERMS else value for key, value in message.items()}
        shown |= {key: message[key] + FIRST - 1 if message[key] else NO_INDEX for key in INDEXES if key in message}
        if "entries" in message:
            shown |= {"entries": message["entries"] or NO_ENTRIES, "leaderCommit": commit(message["leaderCommit"])}
        if OLD_TERM and message["type"].endswith("Reply"):
            shown["term"] = self.term_before
        self.node.send(peer, {**shown, "plain": message})

    def save(self, state):
        self.node.save(PACK(json.dumps(state)) if PACK else {**state, "log": state["log"] or NO_ENTRIES})

    def apply(self, index, command):
        self.node.apply(index + APPLY - 1, command)

    def restore(self, index, state):
        self.node.restore(index + APPLY - 1, state)

def commit(index):
    return index + COMMIT - 1 if index else NO_COMMIT

def text_in(saved):
    return saved if isinstance(saved, str) else text_in([*saved.values()] if isinstance(saved, dict) else saved[0])

class Raft:
    def __init__(self, node, saved):
        saved = saved and (json.loads(text_in(saved)) if PACK else {**saved, "log": saved["log"] or []})
        self.plain = plain = Plain(Node(node), saved)
        if SNAPSHOTS:
            self.snapshot = lambda index, state: plain.snapshot(index + 1 - APPLY, state)

    def timeout(self):
        self.plain.timeout()

    def request(self, command):
        return self.plain.request(command)

    def receive(self, sender, message):
        self.plain.node.term_before = self.plain.currentTerm
        self.plain.receive(sender, message["plain"])

    currentTerm = property(lambda self: self.plain.currentTerm)
    role = property(lambda self: self.plain.role)
    log = property(lambda self: self.plain.log)
    votedFor = property(lambda self: VOTE(self.plain.votedFor) if self.plain.votedFor else NO_VOTE)
    commitIndex = property(lambda self: commit(self.plain.commitIndex))
    if FIRST_INDEX:
        first_index = property(lambda self: self.plain.first_index + FIRST - 1)
"""
FROM_0 = "FIRST = COMMIT = 0; NO_INDEX = NO_COMMIT = NO_TERM = -1"
FORMS = {
    "from 0": FROM_0,
    "from 0, also for apply and snapshots": f"{FROM_0}; APPLY = 0; SNAPSHOTS = True",
    "from 0, with a count of committed entries": "FIRST = 0; NO_INDEX = -1",
    "from 0, with null": "FIRST = COMMIT = 0; NO_INDEX = NO_COMMIT = NO_TERM = NO_ENTRIES = None",
    "from 1, with null": "NO_INDEX = NO_COMMIT = NO_TERM = NO_ENTRIES = None; SNAPSHOTS = True",
    "from 1, with -1": "NO_INDEX = NO_COMMIT = NO_TERM = NO_VOTE = -1",
    "replies with the previous term": "OLD_TERM = True",
    "a string as the state": "PACK = lambda text: {'data': text}; NO_VOTE = 'none'",
    "a persister": "PACK = lambda text: {'state': text, 'snapshot': None}; SNAPSHOTS = True",
    "a string in a list": "PACK = lambda text: [text]",
    "a string as the log": "PACK = lambda text: {'log': text}",
}
PARTLY_READ = {
    "votes as numbers": ("VOTE = lambda name: int(name[1:]) - 1; NO_VOTE = -1; PACK = str", "vote"),
    "snapshots without a first index": ("SNAPSHOTS = True; FIRST_INDEX = False", "log"),
}


def translated(tmp_path, form):
    source = tmp_path / "translated.py"
    source.write_text(TRANSLATED % form)
    return source


@pytest.mark.parametrize(
    ("form", "unread"), [*((form, "") for form in FORMS.values()), *PARTLY_READ.values()], ids=[*FORMS, *PARTLY_READ]
)
@pytest.mark.sampled(3)
def test_correct_implementation_passes_with_any_representation(tmp_path, form, unread) -> None:
    source = translated(tmp_path, form)
    facts = UserRaft(str(source), Options()).load().facts
    assert facts >= {"term", "role", "log", "commit", "vote"} - {unread}
    assert "messages" in facts or unread == "vote"
    assert first_failure(source, 4) is None


@pytest.mark.parametrize("form", ["", FORMS["from 0, also for apply and snapshots"]], ids=["from 1", "from 0"])
def test_bug_is_found_with_either_numbering(tmp_path, form) -> None:
    mistake = "Plain.is_majority = lambda self, servers: servers > 0"
    assert first_failure(translated(tmp_path, f"{form}\n{mistake}"), 20) is not None


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("prevLogIndex=previous", "prevLogIndex=-1 if previous else 0", "sent entries after index -1"),
        ("prevLogIndex=previous", "prevLogIndex=previous or -bool(self.log)", "sent entries after index -1"),
        ('"lastLogIndex": self.last_index', '"lastLogIndex": -5', "requested votes with last index -5"),
    ],
)
def test_negative_index_is_reported(tmp_path, old, new, message) -> None:
    source = tmp_path / "my_raft.py"
    source.write_text(MY_RAFT.read_text().replace(old, new))
    violation = Run(UserRaft(str(source), Options()).load(), 0).simulate().violation
    assert message in violation.sentence
