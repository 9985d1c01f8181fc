"""Describe the library's entries and messages in the terms of Figure 2 of the Raft paper, which the checkers read.

Every PySyncObj log starts with the same placeholder at index 1, so raftsim's indexes are one less than the library's.
"""

import json
import pickle
from functools import lru_cache
from typing import Any, Final

INDEX_SHIFT: Final = 1
REGULAR_COMMAND: Final = 0  # the first byte of an entry that calls a replicated method

JournalEntry = tuple[bytes, int, int]  # the command, the index, and the term


@lru_cache(maxsize=4096)
def term_and_command(entry: JournalEntry) -> tuple[int, Any]:
    """Return an entry's term and its client command, which is None for a no-op."""
    data, _, term = entry
    if data[0] != REGULAR_COMMAND:
        return term, None
    _, (command,) = pickle.loads(data[1:])
    return term, json.loads(command)


def describe(message: dict[str, Any], term: int) -> dict[str, Any]:
    """Translate a message. `term` is the sender's, which the library omits from its replies to entries."""
    match message:
        case {"type": "request_vote"}:
            return {
                "type": "RequestVote",
                "term": message["term"],
                "lastLogIndex": message["last_log_index"] - INDEX_SHIFT,
                "lastLogTerm": message["last_log_term"],
            }
        case {"type": "response_vote"}:
            return {"type": "RequestVoteReply", "term": message["term"], "voteGranted": True}
        case {"type": "append_entries", "entries": entries, "prevLogIdx": int(previous_index)}:
            return {
                "type": "AppendEntries",
                "term": message["term"],
                "prevLogIndex": previous_index - INDEX_SHIFT,
                "prevLogTerm": message["prevLogTerm"],
                "entries": [*map(term_and_command, entries)],
                "leaderCommit": message["commit_index"] - INDEX_SHIFT,
            }
        case {"type": "append_entries", "serialized": (_, is_first, is_last)}:
            return {
                "type": "SnapshotChunk",
                "term": message["term"],
                "first": is_first,
                "last": is_last,
                "leaderCommit": message["commit_index"] - INDEX_SHIFT,
            }
        case {"type": "append_entries", "transmission": part, "prevLogIdx": int(previous_index)}:
            return {
                "type": "EntryChunk",
                "term": message["term"],
                "index": previous_index + 1 - INDEX_SHIFT,
                "transmission": part,
                "bytes": len(message["data"]),
            }
        case {"type": "next_node_idx"}:
            match_index = message["next_node_idx"] - 1 - INDEX_SHIFT
            return {
                "type": "AppendEntriesReply",
                "term": term,
                "success": message["success"],
                "matchIndex": match_index,
            }
    return {key: _without_bytes(value) for key, value in message.items()}


def _without_bytes(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [*map(_without_bytes, value)]
    return f"{len(value)} bytes" if isinstance(value, bytes) else value
