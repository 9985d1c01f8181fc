"""The invariants that an implementation is checked against, and the facts that each invariant needs."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, ClassVar, Final, NamedTuple

from raftsim.check import logs
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.commitment import CommitQuorum, CommittedImmutable, CommittedIsDurable, Durability, DurableBeforeSend
from raftsim.check.elections import ElectionSafety, LeaderCompleteness, OneVotePerTerm, UpToDateVotes, VotersOnly
from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.check.messages import MessageSanity
from raftsim.check.server_errors import NoException
from raftsim.check.violation import HELD
from raftsim.grader.contract import SNAPSHOT
from raftsim.grader.state_facts import COMMIT, LOG, ROLE, TERM, VOTE

SERVICE: Final = "service"

MESSAGES: Final = "messages"


class ApplyOrder:
    """Each server applies every entry, in order. It starts over after a restart because its state machine is empty."""

    name: ClassVar[str] = "apply order"
    says: ClassVar[str] = "a server applies index 1 first after each start, then each next one"

    def __init__(self, _: ExpectedState) -> None: ...

    def on_apply(self, node: ExpectedServer, applied: Any) -> str | None:
        index, _ = applied
        if index == node.applied + 1:
            return HELD
        if not node.applied:
            return f"{node.name} applied index {index} first after its start; its state machine is empty, so 1 is due"
        return f"{node.name} applied index {index} after index {node.applied}; all entries are applied, also empty ones"


class TermsRise:
    """The part of `Ordering` that can be checked using only the term."""

    name: ClassVar[str] = "terms rise"
    says: ClassVar[str] = "the term of a server never falls"

    def __init__(self, _: ExpectedState) -> None: ...

    def on_role(self, node: ExpectedServer, role: Any) -> str | None:
        if role.term < node.term:
            return f"{node.name} went back from term {node.term} to {role.term}"
        return HELD


class Rule(NamedTuple):
    """An invariant and the facts that it needs."""

    invariant: type[Any]
    facts: frozenset[str]


_LOG: Final = frozenset({TERM, ROLE, LOG, COMMIT})
_ALL: Final = _LOG | {VOTE, MESSAGES}
RULES: Final = (
    Rule(ApplyOrder, frozenset()),
    Rule(logs.StateMachineSafety, frozenset()),
    Rule(Durability, frozenset()),
    Rule(NoException, frozenset()),
    Rule(ElectionSafety, frozenset({TERM, ROLE})),
    Rule(TermsRise, frozenset({TERM, ROLE})),
    Rule(OneVotePerTerm, frozenset({TERM, VOTE})),
    Rule(logs.LeaderAppendOnly, _LOG),
    Rule(logs.LogMatching, _LOG),
    Rule(LeaderCompleteness, _LOG),
    Rule(CommitQuorum, _LOG),
    Rule(CommittedIsDurable, _LOG),
    Rule(CommittedImmutable, _LOG),
    Rule(logs.Ordering, _LOG),
    Rule(logs.SnapshotsCommitted, _LOG | {SNAPSHOT}),
    Rule(logs.EqualSnapshots, frozenset({SNAPSHOT})),
    Rule(VotersOnly, frozenset({TERM, ROLE, VOTE, MESSAGES})),
    Rule(UpToDateVotes, _ALL),
    Rule(DurableBeforeSend, _ALL),
    Rule(MessageSanity, _ALL),
)
SAYS: Final[Mapping[str, str]] = {
    **HISTORY_RULES,
    **{rule.invariant.name: rule.invariant.says for rule in RULES},
    SERVICE: "when all faults are over, a leader is elected and requests are answered",
}
# How to expose each fact, in the order that an implementation typically adds them.
ENABLED_BY: Final[Mapping[str, str]] = {
    TERM: "the attribute currentTerm",
    ROLE: "the attribute role ('follower', 'candidate' or 'leader')",
    VOTE: "the attribute votedFor",
    LOG: "the attribute log, a list of (term, command), and with snapshots first_index",
    COMMIT: "the attribute commitIndex",
    MESSAGES: "messages with the names and all keys of Figure 2 of the paper, such as"
    " {'type': 'RequestVoteReply', 'term': 3, 'voteGranted': True}",
    SNAPSHOT: "the method snapshot(index, state)",
}

ENABLED_BY_PROGRAMS: Final[Mapping[str, str]] = {
    TERM: '"term" in "state"',
    ROLE: '"role" in "state" ("follower", "candidate" or "leader")',
    VOTE: '"vote" in "state"',
    LOG: '"log" in "state"',
    COMMIT: '"commit" in "state"',
    MESSAGES: "messages with the names and all keys of Figure 2 of the paper, such as"
    ' {"type":"RequestVoteReply","term":3,"voteGranted":true}',
    SNAPSHOT: '"snapshots":true in the answer to "start"',
}

ENABLED_BY_LABS: Final[Mapping[str, str]] = {
    TERM: "GetState",
    ROLE: "GetState",
    VOTE: "the field votedFor",
    LOG: "a log that is a slice of structs with a term and a command, and has only the commands of Start",
    COMMIT: "the field commitIndex",
    MESSAGES: "the fields of Figure 2 of the paper in the arguments and replies of RPCs",
    SNAPSHOT: "a method Snapshot that shortens the log",
}


class Unchecked(NamedTuple):
    """A group of unchecked invariants and the facts that they're missing.

    `lacks` is empty if all the facts were available but no run exercised the invariants.
    """

    rules: tuple[str, ...]
    lacks: tuple[str, ...]


def invariants(facts: Collection[str]) -> list[type[Any]]:
    """Return the invariants that can be checked with these facts.

    Snapshot invariants are included even without snapshot support, in which case they never trigger.
    """
    return [rule.invariant for rule in RULES if rule.facts <= {*facts, SNAPSHOT}]


def unchecked(facts: Collection[str], judged: Collection[str]) -> list[Unchecked]:
    """Group the invariants that aren't in `judged` by their missing facts, which are listed in ENABLED_BY order."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for invariant, needed in RULES:
        if invariant.name not in judged:
            lacks = tuple(fact for fact in ENABLED_BY if fact in needed - {*facts})
            groups.setdefault(lacks, []).append(invariant.name)
    return [Unchecked((*rules,), lacks) for lacks, rules in groups.items()]
