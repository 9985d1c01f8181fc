"""A fixture's request history, which lacks the requests of the program under test.

That program may write the same variables, so the checks skip the reads that its writes could explain. Skipping a read
never makes a correct history look incorrect.
"""

from collections import defaultdict
from collections.abc import Callable
from math import inf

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
        writes = (operation for operation in self.operations() if operation.function != "get")
        return sorted({write.key for write in writes if write.returned is not None})

    def without_foreign_values(self) -> list[Operation]:
        """Return the operations, except for reads of values that another client may have written last."""

        def is_checked(read: Operation, write: Operation) -> bool:
            is_outdated = _returned(write) < read.called and read.index < write.index
            return is_outdated or (write.called < _returned(read) and read.output in (None, write.argument))

        return self._filter_reads(is_checked)

    def missing_variable_indexes(self) -> range:
        """Return the indexes at which a deletion could explain that an acknowledged variable was later missing."""
        first_writes: dict[str, int] = {}
        reads = []
        for operation in self.operations():
            if operation.function == "get" and operation.output is None:
                reads.append(operation)
            elif operation.function != "get" and operation.returned is not None:
                version = self._version(operation)
                first_writes[operation.key] = min(first_writes.get(operation.key, version), version)
        spans = [(first_writes[read.key], self._version(read)) for read in reads if read.key in first_writes]
        spans = [(written, missing) for written, missing in spans if written < missing]
        return range(min(span[0] for span in spans), max(span[1] for span in spans) + 1) if spans else range(0)

    def without_newer_versions(self, deletions: Deletions) -> list[Operation]:
        """Return the operations, except for reads of a version that's newer than every write acknowledged by then.

        This allows for any change by another client, because deletions and snapshot restores also raise the index. A
        missing variable has the index of the last change to any, so that read is kept if nothing can have deleted it.
        """

        def is_checked(read: Operation, write: Operation) -> bool:
            if _returned(write) >= read.called:
                return False
            written, found = self._version(write), self._version(read)
            return found <= written or (read.output is None and deletions.rule_out(read.key, range(written, found + 1)))

        return self._filter_reads(is_checked)

    def _filter_reads(self, is_checked: Callable[[Operation, Operation], bool]) -> list[Operation]:
        """Return the writes, and each read that `is_checked` against some write to its path."""
        operations = self.operations()
        writes = defaultdict(list)
        for operation in operations:
            if operation.function != "get":
                writes[operation.key].append(operation)
        return [
            operation
            for operation in operations
            if operation.function != "get" or any(is_checked(operation, write) for write in writes[operation.key])
        ]

    def _version(self, operation: Operation) -> int:
        """Return the modify index in a response. For a missing variable, that's the index of the last change to any."""
        outcome = self._tickets[operation.called].outcome
        assert outcome is not None
        variable = outcome.value["variable"]
        return int(outcome.value["index"] if variable is None else variable["ModifyIndex"])


def _returned(operation: Operation) -> float:
    return inf if operation.returned is None else operation.returned
