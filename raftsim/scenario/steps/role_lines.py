"""Decide which role changes appear in a run's output. Failed elections can repeat for minutes."""

from __future__ import annotations

from collections import Counter

from raftsim.raft.roles import FOLLOWER, LEADER


class RoleLines:
    """Reports each of a server's roles only once between two other output lines, and counts any further elections."""

    def __init__(self) -> None:
        self._reported: set[tuple[str, str]] = set()
        self._elections: Counter[str] = Counter()  # by server

    def should_report(self, name: str, role: str, previous_role: str) -> bool:
        """Record a role change, and return whether it gets its own output line."""
        if role == LEADER or (name, role) not in self._reported:
            self._reported.add((name, role))
            return True
        if previous_role == FOLLOWER:
            self._elections[name] += 1
        return False

    def summarize(self) -> str:
        """Summarize the elections omitted since the last call, or return "" if there were none.

        Call this before printing any other line.
        """
        summaries = []
        for name, count in sorted(self._elections.items()):
            times = "times" if count > 1 else "time"
            summaries.append(f"{name} campaigned {count} more {times}")
        self._reported.clear()
        self._elections.clear()
        return "; ".join(summaries)
