"""The reasons why a cluster can be stuck."""

from enum import StrEnum, auto
from typing import NamedTuple


class Cause(StrEnum):
    """A blockage without its servers, terms, and indexes. Baselines store these values, so they must not change."""

    # There's no stable leader.
    NEWER_LOG_ON_NONVOTER = auto()
    VOTERS_DOWN = auto()
    NO_CAMPAIGN = auto()
    NO_CAMPAIGN_DURING_REMOVAL = auto()
    CAMPAIGNS_FAIL = auto()
    VOTES_NOT_COUNTED = auto()
    VOTE_NOT_REQUESTED = auto()
    VOTE_REQUEST_IGNORED = auto()
    VOTE_DENIED = auto()
    VOTER_EXCLUDES_CANDIDATE = auto()
    VOTER_EXCLUDES_ITSELF = auto()
    VOTER_HAS_HIGHER_TERM = auto()
    LEADERS_DEPOSED = auto()

    # The leader doesn't serve.
    COMMANDS_REJECTED = auto()
    REMOVED_LEADER_REMAINS = auto()
    QUORUM_NOT_COMMITTED = auto()
    COMMITTED_NOT_APPLIED = auto()

    # A follower doesn't catch up.
    FOLLOWER_HAS_HIGHER_TERM = auto()
    FOLLOWER_NOT_CONTACTED = auto()
    FOLLOWER_SILENT = auto()
    COMMIT_NOT_LEARNED = auto()
    SNAPSHOT_REPEATS = auto()
    COMPACTED_ENTRY_REJECTED = auto()
    MISSING_ENTRY_REJECTED = auto()
    CONFLICTING_ENTRY_REJECTED = auto()
    MATCHING_ENTRY_REJECTED = auto()
    ENTRIES_NOT_SENT = auto()
    ENTRIES_NOT_STORED = auto()


class Blockage(NamedTuple):
    """What keeps `server` from making progress. `peer` is the server that it's waiting for, if there is one."""

    cause: Cause
    sentence: str
    server: str
    peer: str = ""
