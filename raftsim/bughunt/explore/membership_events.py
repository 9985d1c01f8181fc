"""The situations that a search with membership changes should reach. Each name is a JSON key and its display text."""

from typing import Final

from raftsim.bughunt.explore.server_transitions import Membership, ServerSummary
from raftsim.raft.roles import LEADER

FOLLOWER_REMOVED: Final = "a follower's removal is committed"
LEADER_REMOVED: Final = "a leader commits its own removal"
CHANGE_INHERITED: Final = "a leader is elected with an uncommitted change"
LEAVING_ELECTED: Final = "a server is elected while it's being removed"
CHANGE_TRUNCATED: Final = "a change is truncated"
REMOVAL_ROLLED_BACK: Final = "a removal's rollback is committed"
WITH_CHANGES: Final = (
    FOLLOWER_REMOVED,
    LEADER_REMOVED,
    CHANGE_INHERITED,
    LEAVING_ELECTED,
    CHANGE_TRUNCATED,
    REMOVAL_ROLLED_BACK,
)

ADDED: Final = "a non-voter's addition is committed"
PROMOTED: Final = "a promotion is committed"
SPARE_ELECTED: Final = "a new server is elected"
PROMOTION_ROLLED_BACK: Final = "a promotion's rollback is committed"
WITH_SPARES: Final = (ADDED, PROMOTED, SPARE_ELECTED, PROMOTION_ROLLED_BACK)


def membership_events(old: ServerSummary, new: ServerSummary, position: int) -> list[str]:
    """Return the situations that occur when the server at `position` steps from `old` to `new`."""
    events = []
    latest = new.latest
    is_changed = len(new.configs) > 1
    if is_changed and old.role == LEADER and old.commit < latest.index <= new.commit and new.term == old.term:
        events.append(_committed_change(new.configs[-2], latest, position))
    if is_changed and old.role != LEADER and new.role == LEADER:
        if latest.index > old.commit:
            events.append(CHANGE_INHERITED if position in latest.members else LEAVING_ELECTED)
        if position not in new.configs[0].members:
            events.append(SPARE_ELECTED)
    if len(old.configs) > 1 and new.log[: old.latest.index] != old.log[: old.latest.index]:
        events.append(CHANGE_TRUNCATED)
    return events


def _committed_change(before: Membership, after: Membership, leader: int) -> str:
    """Name a change. Only a rollback makes a non-member a voter in one step, or a voter a non-voter."""
    if after.members < before.members:
        return FOLLOWER_REMOVED if leader in after.members else LEADER_REMOVED
    if after.members > before.members:
        return REMOVAL_ROLLED_BACK if after.voters > before.voters else ADDED
    return PROMOTED if after.voters > before.voters else PROMOTION_ROLLED_BACK
