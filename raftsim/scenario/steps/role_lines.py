"""Decides which role changes appear in a run's output. An election that no server wins can repeat for minutes."""

from __future__ import annotations

from collections import Counter

from raftsim.raft.roles import FOLLOWER, LEADER


class RoleLines:
    """Between two other lines, each role of a server is told once. The elections that follow are counted."""

    def __init__(self) -> None:
        self._told: set[tuple[str, str]] = set()
        self._elections: Counter[str] = Counter()  # by server

    def tells(self, name: str, role: str, before: str) -> bool:
        """Whether this change has a line of its own."""
        if role == LEADER or (name, role) not in self._told:
            self._told.add((name, role))
            return True
        if before == FOLLOWER:
            self._elections[name] += 1
        return False

    def sum_up(self) -> str:
        """The elections without lines since the last call, "" if there were none. Call it before any other line."""
        sentences = []
        for name, count in sorted(self._elections.items()):
            times = "times" if count > 1 else "time"
            sentences.append(f"{name} stands for election {count} more {times}")
        self._told.clear()
        self._elections.clear()
        return "; ".join(sentences)
