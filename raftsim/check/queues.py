"""The invariant that uncommitted entries, command sizes, and pending requests are bounded."""

from collections import defaultdict, deque
from dataclasses import dataclass, field
from math import isinf
from typing import Any, ClassVar

from raftsim.check.expected_state import LEADER, ExpectedServer, ExpectedState, Invariant
from raftsim.check.violation import HELD


@dataclass(slots=True)
class Queues:
    """One server's queues."""

    requests: int = 0  # requests that have no outcome yet
    entries: deque[tuple[int, int]] = field(default_factory=deque)  # (index, size) of each uncommitted entry
    bytes: int = 0  # total size of the uncommitted entries


class BoundedQueues(Invariant):
    name: ClassVar[str] = "bounded queues"
    description: ClassVar[str] = (
        "a server's uncommitted entries, command sizes, and pending requests stay within their limits"
    )

    def __init__(self, expected: ExpectedState) -> None:
        self._limits = expected.limits
        self._queues: defaultdict[str, Queues] = defaultdict(Queues)  # keyed by server

    def on_start(self, node: ExpectedServer, restored: Any) -> str | None:
        queues = self._queues[node.name] = Queues()
        _append(queues, restored.base_index + 1, restored.entries)
        if restored.snapshot is not None:
            _commit(queues, restored.snapshot.index)
        return None

    def on_write(self, node: ExpectedServer, write: Any) -> str | None:
        if not write.first_index:
            return None
        queues = self._queues[node.name]
        added_bytes = _append(queues, write.first_index, write.entries)
        _commit(queues, node.commit)  # a follower's COMMIT event may precede the write
        uncommitted_bytes = queues.bytes
        limit = self._limits.uncommitted_bytes
        if not added_bytes or node.role != LEADER or isinf(limit):
            return None
        if uncommitted_bytes > limit:
            return (
                f"leader {node.name} has accepted {uncommitted_bytes} bytes of uncommitted entries, but the limit is "
                f"{limit}"
            )
        max_command_bytes = self._limits.command_bytes
        if added_bytes > max_command_bytes and any(
            len(entry.data) > max_command_bytes for entry in write.entries if type(entry.data) is bytes
        ):
            return f"leader {node.name} accepted a command larger than {max_command_bytes} bytes"
        return HELD

    def on_commit(self, node: ExpectedServer, commit: Any) -> str | None:
        _commit(self._queues[node.name], commit.index)
        return None

    def on_request(self, node: ExpectedServer, _: Any) -> str | None:
        queues = self._queues[node.name]
        queues.requests += 1
        limit = self._limits.pending_requests
        # The new request may exceed the limit by one, in which case it's rejected immediately.
        if queues.requests - 1 > limit:
            return f"{node.name} has more than {limit} pending requests"
        return None if isinf(limit) else HELD

    def on_outcome(self, node: ExpectedServer, _: Any) -> str | None:
        self._queues[node.name].requests -= 1
        return None


def _commit(queues: Queues, index: int) -> None:
    """Remove the entries up to `index`."""
    while queues.entries and queues.entries[0][0] <= index:
        queues.bytes -= queues.entries.popleft()[1]


def _append(queues: Queues, first_index: int, entries: Any) -> int:
    """Add `entries` to the uncommitted queue, and return their size in bytes."""
    while queues.entries and queues.entries[-1][0] >= first_index:
        queues.bytes -= queues.entries.pop()[1]
    added_bytes = 0
    for offset, entry in enumerate(entries):
        size = len(entry.data) if type(entry.data) is bytes else 0
        queues.entries.append((first_index + offset, size))
        added_bytes += size
    queues.bytes += added_bytes
    return added_bytes
