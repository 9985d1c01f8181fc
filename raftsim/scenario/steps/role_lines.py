"""Filter the role changes in a run's output, because failed elections can repeat for minutes."""

from collections import Counter

from raftsim.raft.roles import FOLLOWER, LEADER


class RoleLines:
    """Suppresses a server's repeated roles until the next unrelated output line, and counts the omitted elections."""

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
