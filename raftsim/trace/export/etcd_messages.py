"""Convert raftsim's messages to the format of etcd's TLA+ specification."""

from collections.abc import Mapping
from typing import Any, Final

NO_VOTE: Final = "0"

Json = dict[str, Any]


def spec_term(term: int) -> int:
    """Convert a term to the specification's numbering, which starts at 1."""
    return term + 1


def convert_message(message: Mapping[str, Any], sender: str, receiver: str, floor: int) -> tuple[str, Json] | None:
    """Return the message kind, as it appears in event names, and the message's fields.

    Returns None if the specification has no equivalent message. A snapshot is treated as sent, received, and
    acknowledged with its last chunk. `floor` is the minimum commit index.
    """
    form = _FORMS.get(message["type"])
    if form is None or message.get("pre") or not message.get("last", True) or not message.get("done", True):
        return None
    kind, type, convert = form
    fields = convert(message)
    if "commit" in fields:
        fields["commit"] = min(max(fields["commit"], floor), fields["index"] + fields["entries"])
    return kind, message_fields(type, spec_term(message["term"]), sender, receiver, **fields)


def message_fields(type: str, term: int, sender: str, receiver: str, **fields: int) -> Json:
    """Build a message's fields the way etcd's `state_trace.go` writes them, including the unused ones."""
    unused = {"entries": 0, "logTerm": 0, "index": 0, "commit": 0, "vote": NO_VOTE, "reject": False, "rejectHint": 0}
    return {"type": type, "term": term, "from": sender, "to": receiver, **unused, **fields}


def _term_at(index: int, term: int) -> int:
    """Return an entry's term in the specification's numbering. The term at index 0 is always 0."""
    return spec_term(term) if index else 0


def _vote(message: Mapping[str, Any]) -> Json:
    return {"index": message["last_index"], "logTerm": _term_at(message["last_index"], message["last_term"])}


def _append(message: Mapping[str, Any]) -> Json:
    log_term = _term_at(message["prev_index"], message["prev_term"])
    place = {"index": message["prev_index"], "logTerm": log_term}
    return {**place, "entries": len(message["entries"]), "commit": message["commit"]}


def _append_reply(message: Mapping[str, Any]) -> Json:
    if message["ok"]:
        return {"index": message["index"]}
    log_term = _term_at(message["hint_index"], message["hint_term"])
    return {"index": message["index"], "reject": True, "rejectHint": message["hint_index"], "logTerm": log_term}


_FORMS: Final = {
    "Vote": ("RequestVoteRequest", "MsgVote", _vote),
    "VoteReply": ("RequestVoteResponse", "MsgVoteResp", lambda message: {"reject": not message["granted"]}),
    "Append": ("AppendEntriesRequest", "MsgApp", _append),
    "AppendReply": ("AppendEntriesResponse", "MsgAppResp", _append_reply),
    "Install": ("AppendEntriesRequest", "MsgSnap", lambda message: {"entries": message["meta"]["index"]}),
    "InstallReply": ("AppendEntriesResponse", "MsgAppResp", lambda message: {"index": message["index"]}),
}
