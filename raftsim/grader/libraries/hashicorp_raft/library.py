"""The catalog's entry for hashicorp/raft, and its known issues."""

from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import GoAdapter, GoModule, Library
from raftsim.grader.libraries.known_issues import KnownIssue, Symptom
from raftsim.grader.libraries.versions import Versions
from raftsim.grader.progress.blockage import Cause

_NAME: Final = "hashicorp/raft"
_LATER: Final = r"[\s\S]*"
_CONTESTED_TERM: Final = r"(?:elected leader in|sent entries in|\(index \d+,) term (\d+)\b"
_REJECTS_COMMANDS: Final = ("is the leader but didn't accept a command", "leadership transfer in progress")
_STUCK_TRANSFER: Final = r"\[chan send\]: \S+ in leadershipTransfer"
_SUPERSEDED_ENTRY: Final = "which conflicts with the snapshot"
_REJECTS_COMPACTED: Final = Symptom(
    ("service", "catch-up"), ("failed to get previous log",), blockages=(Cause.COMPACTED_ENTRY_REJECTED,)
)


def _issue(number: int, title: str, *symptoms: Symptom, fixed_in: str = "") -> KnownIssue:
    url = f"https://github.com/{_NAME}/issues/{number}"  # GitHub redirects this for a pull request
    return KnownIssue(f"{_NAME}#{number}", url, title, symptoms, Versions(before=fixed_in))


_KNOWN_ISSUES: Final = (
    _issue(
        695,
        "A heartbeat changes the term while the main goroutine is using it",
        # The racing heartbeat must be from a term that the violation mentions.
        Symptom(
            ("ordering", "terms rise"),
            (rf"went back from term (\d+) to (\d+)\b{_LATER}heartbeat from term (?:\1|\2) bypasses",),
        ),
        Symptom(
            ("election safety", "log matching", "message sanity"),
            (rf"{_CONTESTED_TERM}{_LATER}heartbeat from term \1 bypasses",),
        ),
    ),
    _issue(
        696,
        "A leader rejects every command after an interrupted leadership transfer",
        Symptom(("service",), (*_REJECTS_COMMANDS, _STUCK_TRANSFER)),
    ),
    _issue(
        697,
        "A follower keeps the entries that conflict with a snapshot, and installs the snapshot endlessly",
        Symptom(("catch-up",), (rf"(n\d+) (?:stopped at|applied nothing){_LATER}\b\1 .*{_SUPERSEDED_ENTRY}\s*$",)),
        Symptom(("service",), ("didn't apply a new command", _SUPERSEDED_ENTRY), unless=(_STUCK_TRANSFER,)),
        Symptom(
            ("durable before send",),
            (rf"(n\d+) requested votes .* before its last log entry{_LATER}\b\1 .*{_SUPERSEDED_ENTRY}",),
        ),
    ),
    _issue(
        635,
        "A server doesn't campaign while its own removal or demotion is uncommitted",
        Symptom(("service", "catch-up"), blockages=(Cause.NO_CAMPAIGN_DURING_REMOVAL,)),
    ),
    _issue(205, "A follower rejects entries that follow one that it has compacted", _REJECTS_COMPACTED),
    _issue(86, "With few trailing logs, a server looks up an entry that it has compacted", _REJECTS_COMPACTED),
    _issue(
        483,
        "A non-voter becomes a candidate",
        # A timeout, and not a transfer, started the election with which the log ends.
        Symptom(("voters only",), ("but it isn't a voter", r"heartbeat timeout reached, starting.*(?:\n.*){0,8}\Z")),
        fixed_in="v1.3.3",
    ),
    _issue(
        493,
        "A failed leadership transfer blocks commands",
        Symptom(("service",), _REJECTS_COMMANDS, unless=(_STUCK_TRANSFER,)),
        fixed_in="v1.3.7",
    ),
)

LIBRARY: Final = Library(
    _NAME,
    Path(__file__).parent,
    GoAdapter(
        modules=(GoModule(f"github.com/{_NAME}", requires=("github.com/hashicorp/go-hclog@v1.6.3",)),),
        # The second tag also makes v1.7.2 and v1.7.3 use that metrics package, rather than its predecessor.
        tags={"prevote": "type RequestPreVoteRequest struct", "hashicorpmetrics": '"github.com/hashicorp/go-metrics'},
        has_goroutines=True,
    ),
    aliases=("hashicorp", f"github.com/{_NAME}"),
    known_issues=_KNOWN_ISSUES,
    untested=("pipelined replication", "MonotonicLogStore", "BatchingFSM", "Restore", "the TCP transport"),
)
