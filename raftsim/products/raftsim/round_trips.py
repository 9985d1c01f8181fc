"""Find signs of a follower's slow disk in the leader's status. A follower's responses wait for its syncs."""

from typing import Final

from raftsim.server.status_types import ServerStatus

_DELAY_MS: Final = 250  # half of the sync time that a server reports as slow by default
_LONGEST_LINK_MS: Final = 250  # up to this much of the fastest round trip is attributed to distance


def delayed_followers(status: ServerStatus) -> set[str]:
    """Return the IDs of the followers that recently responded late. Only their own status can show the cause."""
    measured = status.get("measured")
    return {
        trips["id"]
        for trips in (measured["round_trips"] if measured else ())
        if (trips["p99_ms"] or 0) - min(trips["min_ms"] or 0, _LONGEST_LINK_MS) >= _DELAY_MS
    }
