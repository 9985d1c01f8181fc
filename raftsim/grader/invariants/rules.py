"""The invariants that an implementation is checked against, and the facts that each invariant needs."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple

from raftsim.check import logs
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.commitment import CommitQuorum, CommittedImmutable, Durability
from raftsim.check.elections import ElectionSafety, LeaderCompleteness, UpToDateVotes, VotersOnly
from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.check.messages import MessageSanity
from raftsim.check.server_errors import NoException
from raftsim.check.violation import HELD
from raftsim.grader.invariants.applied_membership import AppliedCommitQuorum, SafeAppliedChanges
from raftsim.grader.invariants.feature_invariants import ChangingCommitQuorum, FreshReads, SafeChanges
from raftsim.grader.invariants.own_votes import DurableBeforePromise, OneBindingVotePerTerm
from raftsim.grader.loading.contract import SNAPSHOT
from raftsim.grader.loading.feature_declaration import MEMBERSHIP, MONOTONIC, ON_APPLY, READS, STABLE_LEADER, TRANSFER
from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM, VOTE

SERVICE: Final = "service"
CATCH_UP: Final = "catch-up"
LAB_CHECKS: Final = "lab checks"
LIVENESS: Final = (SERVICE, CATCH_UP)
CHANGES_COMPLETE: Final = "changes complete"
TRANSFERS_COMPLETE: Final = "transfers complete"
COMMIT_RISES: Final = "commit index rises"
MATCH_RISES: Final = "match index rises"
STABLE_LEADERSHIP: Final = "stable leadership"
INDEXES_RISE: Final = (COMMIT_RISES, MATCH_RISES)
OPERATION_LIVENESS: Final = {MEMBERSHIP: CHANGES_COMPLETE, TRANSFER: TRANSFERS_COMPLETE}  # keyed by feature
OPT_IN_CHECKS: Final = {STABLE_LEADER: (STABLE_LEADERSHIP,), MONOTONIC: INDEXES_RISE}  # keyed by feature
ALL_LIVENESS: Final = (*LIVENESS, *OPERATION_LIVENESS.values())

MESSAGES: Final = "messages"


class ApplyOrder:
    """Each server applies every entry, in order. It starts over after a restart because its state machine is empty."""

    name: ClassVar[str] = "apply order"
    description: ClassVar[str] = (
        "after every start, a server applies entries in order from index 1, without skipping any"
    )

    def __init__(self, _: ExpectedState) -> None: ...

    def on_apply(self, node: ExpectedServer, applied: Any) -> str | None:
        index, _ = applied
        if index == node.applied + 1:
            return HELD
        if not node.applied:
            return (
                f"{node.name} applied index {index} first after starting, but its state machine is empty, so it must "
                "apply index 1 first"
            )
        return (
            f"{node.name} applied index {index} after index {node.applied}, but every entry must be applied in "
            "order, including no-ops"
        )


class TermsRise:
    """The part of `Ordering` that can be checked using only the term."""

    name: ClassVar[str] = "terms rise"
    description: ClassVar[str] = "a server's term never decreases"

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
    Rule(OneBindingVotePerTerm, frozenset({TERM, VOTE})),
    Rule(logs.LeaderAppendOnly, _LOG),
    Rule(logs.LogMatching, _LOG),
    Rule(LeaderCompleteness, _LOG),
    Rule(CommitQuorum, _LOG),  # the durable majority needn't include the leader (dissertation 10.2.1)
    Rule(CommittedImmutable, _LOG),
    Rule(logs.Ordering, _LOG),
    Rule(logs.SnapshotsCommitted, _LOG | {SNAPSHOT}),
    Rule(logs.EqualSnapshots, frozenset({SNAPSHOT})),
    Rule(VotersOnly, frozenset({TERM, ROLE, VOTE, MESSAGES})),
    Rule(UpToDateVotes, _ALL),
    Rule(DurableBeforePromise, _ALL),
    Rule(MessageSanity, _ALL),
)
FEATURE_INVARIANTS: Final[Mapping[str, type[Any]]] = {  # keyed by feature
    MEMBERSHIP: SafeChanges,
    ON_APPLY: SafeAppliedChanges,
    READS: FreshReads,
}
DESCRIPTIONS: Final[Mapping[str, str]] = {
    **HISTORY_RULES,
    **{rule.invariant.name: rule.invariant.description for rule in RULES},
    **{invariant.name: invariant.description for invariant in FEATURE_INVARIANTS.values()},
    CHANGES_COMPLETE: "once all faults have ended, the leader commits a requested membership change",
    TRANSFERS_COMPLETE: "once all faults have ended, the leader transfers leadership to the requested voter",
    COMMIT_RISES: "a server's commit index never decreases while the server is running",
    MATCH_RISES: "a leader's match index for a follower never decreases within a term",
    STABLE_LEADERSHIP: "servers don't replace a healthy leader, or deny a pre-vote to their own leader",
    NoException.name: "a server never raises an exception, crashes, or hangs",
    SERVICE: "a connected majority without faults elects a leader and serves requests",
    LAB_CHECKS: "a solution meets the requirements and limits of the MIT lab's own tests",
    CATCH_UP: "once all faults have ended, every server applies every committed entry",
}
# How to expose each fact, in the order that an implementation typically adds them.
ENABLED_BY: Final[Mapping[str, str]] = {
    TERM: "a currentTerm attribute",
    ROLE: "a role attribute ('follower', 'candidate', or 'leader')",
    VOTE: "a votedFor attribute",
    LOG: "a log attribute (a list of (term, command) pairs, plus first_index if you use snapshots)",
    COMMIT: "a commitIndex attribute",
    MESSAGES: (
        "messages that use the names and all the fields from Figure 2 of the Raft paper, such as "
        "{'type': 'RequestVoteReply', 'term': 3, 'voteGranted': True}"
    ),
    SNAPSHOT: "a snapshot(index, state) method",
}

ENABLED_BY_PROGRAMS: Final[Mapping[str, str]] = {
    TERM: '"term" in "state"',
    ROLE: '"role" in "state" ("follower", "candidate", or "leader")',
    VOTE: '"vote" in "state"',
    LOG: '"log" in "state"',
    COMMIT: '"commit" in "state"',
    MESSAGES: "messages that use the names and all the fields from Figure 2 of the Raft paper, such as"
    ' {"type":"RequestVoteReply","term":3,"voteGranted":true}',
    SNAPSHOT: '"snapshots":true in the response to "start"',
}

ENABLED_BY_LABS: Final[Mapping[str, str]] = {
    TERM: "GetState",
    ROLE: "GetState",
    VOTE: "an integer votedFor field",
    LOG: "a log that's a slice of structs with a term and a command, containing only commands passed to Start",
    COMMIT: "an integer commitIndex field",
    MESSAGES: "RPC arguments and replies with the fields from Figure 2 of the Raft paper",
    SNAPSHOT: "a Snapshot method that trims the log",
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
    return with_feature_invariants([rule.invariant for rule in RULES if rule.facts <= {*facts, SNAPSHOT}], facts)


def with_feature_invariants(basic: Sequence[type[Any]], features: Collection[str]) -> list[type[Any]]:
    """Adapt a list of the invariants in RULES to an implementation's optional features."""
    replacements: dict[Any, Any] = {CommitQuorum: ChangingCommitQuorum} if MEMBERSHIP in features else {}
    if ON_APPLY in features:
        replacements = {CommitQuorum: AppliedCommitQuorum}
    return [*(replacements.get(invariant, invariant) for invariant in basic), *_added_invariants(features)]


def _added_invariants(features: Collection[str]) -> list[type[Any]]:
    superseded = {MEMBERSHIP} if ON_APPLY in features else set()
    return [invariant for feature, invariant in FEATURE_INVARIANTS.items() if feature in {*features} - superseded]


def unchecked(facts: Collection[str], exercised: Collection[str]) -> list[Unchecked]:
    """Group the invariants that aren't in `exercised` by their missing facts, which are listed in ENABLED_BY order."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for invariant, needed in RULES:
        if invariant.name not in exercised:
            lacks = tuple(fact for fact in ENABLED_BY if fact in needed - {*facts})
            groups.setdefault(lacks, []).append(invariant.name)
    liveness = [name for feature, name in OPERATION_LIVENESS.items() if feature in facts]
    opted_in = [name for feature, names in OPT_IN_CHECKS.items() if feature in facts for name in names]
    for name in (*(invariant.name for invariant in _added_invariants(facts)), *liveness, *opted_in):
        if name not in exercised:
            groups.setdefault((), []).append(name)
    return [Unchecked((*rules,), lacks) for lacks, rules in groups.items()]
