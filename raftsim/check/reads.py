"""The invariant for linearizable reads."""

from typing import Any, ClassVar

from raftsim.check.expected_state import ExpectedServer, ExpectedState, Invariant
from raftsim.check.violation import HELD


class ReadIndex(Invariant):
    """A read sees every entry that was committed on any server before the read was requested (dissertation 6.4)."""

    name: ClassVar[str] = "read index"
    description: ClassVar[str] = "a read sees every entry that was committed before the read was requested"

    def __init__(self, expected: ExpectedState) -> None:
        super().__init__(expected)
        self._floors: dict[str, dict[int, int]] = {}  # server -> request -> the commit index when it arrived
        self._indexes: dict[str, set[int]] = {}  # server -> ReadIndex requests from other servers

    def on_start(self, node: ExpectedServer, _: Any) -> str | None:
        self._floors[node.name] = {}
        self._indexes[node.name] = set()
        return None

    def on_request(self, node: ExpectedServer, subject: tuple[int, Any]) -> str | None:
        number, request = subject
        if getattr(request, "stale", True) is False:
            self._floors.setdefault(node.name, {})[number] = self._expected.committed.last
            if type(request).__name__ == "ReadIndex":
                self._indexes.setdefault(node.name, set()).add(number)
        return None

    def on_read(self, node: ExpectedServer, confirmed: tuple[int, int]) -> str | None:
        number, index = confirmed
        floor = self._floors.get(node.name, {}).get(number, 0)
        if index < floor:
            return (
                f"{node.name} confirmed a read at index {index}, but index {floor} was committed before the read was "
                "requested"
            )
        return HELD

    def on_outcome(self, node: ExpectedServer, subject: tuple[int, Any]) -> str | None:
        number, outcome = subject
        floor = self._floors.get(node.name, {}).pop(number, None)
        if number in self._indexes.get(node.name, ()):
            self._indexes[node.name].remove(number)
            # `on_read` checked the index, and the query's outcome is checked on the server that received the query.
            return None
        if floor is None or outcome.kind != "ok" or outcome.forwarded:
            return None
        if node.applied < floor:
            return (
                f"{node.name} served a read from its state at index {node.applied}, "
                f"but index {floor} was committed before the read was requested"
            )
        return HELD
