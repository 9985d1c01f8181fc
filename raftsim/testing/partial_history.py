"""A fixture's request history, which lacks the requests of the program under test.

That program may write the same variables, so the checks skip the reads that its writes could explain. Skipping a read
never makes a correct history look incorrect.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable
from math import inf
from operator import itemgetter

from raftsim.check import Operation
from raftsim.scenario.model.deletions import Deletions
from raftsim.scenario.model.request_history import RequestHistory
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest


class PartialHistory(RequestHistory):
    def __init__(self, now: Callable[[], float]) -> None:
        super().__init__(now)
        self._tickets: dict[float, Ticket] = {}  # by the request's timestamp, which is unique

    def add(self, request: ClientRequest, called: float, ticket: Ticket) -> None:
        super().add(request, called, ticket)
        self._tickets[called] = ticket

    def written_paths(self) -> list[str]:
        """Return the paths that have an acknowledged write."""
        return sorted({write.key for write in _acknowledged_writes(self.operations())})

    def without_foreign_values(self) -> list[Operation]:
        """Return the operations, except for reads of values that another client may have written last."""
        operations = self.operations()
        versions = _AcknowledgedVersions((write, write.index) for write in _acknowledged_writes(operations))
        first_calls: dict[tuple[str, object], float] = {}  # by path and value, where None stands for any value
        for write in (operation for operation in operations if operation.function != "get"):
            for key in ((write.key, write.argument), (write.key, None)):
                first_calls[key] = min(first_calls.get(key, inf), write.called)

        def is_checked(read: Operation) -> bool:
            is_outdated = read.index < (versions.newest_before(read) or 0)
            return is_outdated or first_calls.get((read.key, read.output), inf) < _returned(read)

        return [operation for operation in operations if operation.function != "get" or is_checked(operation)]

    def missing_variable_indexes(self) -> range:
        """Return the indexes at which a deletion could explain that an acknowledged variable was later missing."""
        operations = self.operations()
        first_writes: dict[str, int] = {}
        for write, version in self._with_versions(_acknowledged_writes(operations)):
            first_writes[write.key] = min(first_writes.get(write.key, version), version)
        reads = self._with_versions(read for read in operations if read.function == "get" and read.output is None)
        spans = [(first_writes[read.key], version) for read, version in reads if read.key in first_writes]
        spans = [(written, missing) for written, missing in spans if written < missing]
        return range(min(span[0] for span in spans), max(span[1] for span in spans) + 1) if spans else range(0)

    def without_newer_versions(self, deletions: Deletions) -> list[Operation]:
        """Return the operations, except for reads of a version that's newer than every write acknowledged by then.

        This allows for any change by another client, because deletions and snapshot restores also raise the index. A
        missing variable has the index of the last change to any, so that read is kept if nothing can have deleted it.
        """
        operations = self.operations()
        versions = _AcknowledgedVersions(self._with_versions(_acknowledged_writes(operations)))

        def is_checked(read: Operation) -> bool:
            written, found = versions.newest_before(read), self._version(read)
            if written is None or found is None:
                return False
            return found <= written or (read.output is None and deletions.rule_out(read.key, range(written, found + 1)))

        return [operation for operation in operations if operation.function != "get" or is_checked(operation)]

    def _with_versions(self, operations: Iterable[Operation]) -> list[tuple[Operation, int]]:
        """Return the operations whose version is known, each with that version."""
        return [(operation, version) for operation in operations if (version := self._version(operation)) is not None]

    def _version(self, operation: Operation) -> int | None:
        """Return the modify index in a response. For a missing variable, that's the index of the last change to any.

        An `operator` step doesn't record the latter, so this returns None.
        """
        if operation.index or (ticket := self._tickets.get(operation.called)) is None:
            return operation.index or None
        assert ticket.outcome is not None
        return int(ticket.outcome.value["index"])


class _AcknowledgedVersions:
    """Finds a variable's newest acknowledged version at any time, without visiting all of its writes."""

    def __init__(self, writes: Iterable[tuple[Operation, int]]) -> None:
        self._by_path: defaultdict[str, list[tuple[float, int]]] = defaultdict(list)  # Times and versions both rise.
        for returned, path, version in sorted((_returned(write), write.key, version) for write, version in writes):
            earlier = self._by_path[path]
            if not earlier or version > earlier[-1][1]:
                earlier.append((returned, version))

    def newest_before(self, read: Operation) -> int | None:
        versions = self._by_path[read.key]
        count = bisect_left(versions, read.called, key=itemgetter(0))
        return versions[count - 1][1] if count else None


def _acknowledged_writes(operations: Iterable[Operation]) -> list[Operation]:
    return [operation for operation in operations if operation.function != "get" and operation.returned is not None]


def _returned(operation: Operation) -> float:
    return inf if operation.returned is None else operation.returned
