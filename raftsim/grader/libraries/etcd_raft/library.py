"""The catalog's entry for etcd-io/raft, and its known issues."""

from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import GoAdapter, GoModule, Library
from raftsim.grader.libraries.known_issues import KnownIssue, Symptom
from raftsim.grader.libraries.versions import Versions
from raftsim.grader.progress.blockage import Cause

_NAME: Final = "etcd-io/raft"
_MODULE: Final = "go.etcd.io/raft/v3"
_ENTRY_TERM: Final = r"^type Entry struct \{[^}]*\bTerm +"
_LATER: Final = r"[\s\S]*"


def _stale_read(confirmation: str) -> Symptom:
    """Match a stale read by the log line of the leader that confirmed it, which captures its ID as `read`."""
    violation = r"\A(?P<server>n\d+) answered a read from its state at index (?P<index>\d+)\b"
    answer = r"^(?P=server) ADAPTER: answering read (?P=read) at index (?P=index)$"
    return Symptom(("fresh reads",), (f"{violation}{_LATER}{confirmation}{_LATER}{answer}",))


_KNOWN_ISSUES: Final = (
    KnownIssue(
        f"{_NAME}#397",
        f"https://github.com/{_NAME}/pull/397",
        "A delayed heartbeat response for a repeated ReadIndex request confirms newer reads",
        (_stale_read(r'confirms (?=.* again\b).*\bread (?P<read>\d+)(?:,.*)? while handling "MsgHeartbeatResp"'),),
        Versions(before="v3.7.0"),
    ),
    KnownIssue(
        f"{_NAME}#534",
        f"https://github.com/{_NAME}/issues/534",
        "A removed leader confirms reads without a quorum if only one voter remains",
        (_stale_read(r"isn't a voter, and confirms .*\bread (?P<read>\d+)\b.* while handling .(?!MsgHeartbeatResp)"),),
    ),
    KnownIssue(
        "etcd-io/etcd#12359",
        "https://github.com/etcd-io/etcd/issues/12359",
        "Membership changes that take effect when they're applied can leave no electable server",
        (Symptom(("service", "catch-up"), blockages=(Cause.NEWER_LOG_ON_NONVOTER,)),),
    ),
)

LIBRARY: Final = Library(
    _NAME,
    Path(__file__).parent,
    GoAdapter(
        modules=(GoModule(_MODULE),),
        tags={"v3_6": rf"{_ENTRY_TERM}uint64", "v3_7": rf"{_ENTRY_TERM}\*uint64"},
    ),
    aliases=("etcd", _MODULE, f"github.com/{_NAME}"),
    known_issues=_KNOWN_ISSUES,
    untested=("the Node wrapper", "delayed writes with AsyncStorageWrites", "lease-based reads", "forwarded proposals"),
)
