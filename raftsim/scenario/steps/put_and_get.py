"""Send the writes and reads for the `put` and `get` steps, and record every outcome.

Within one `put`, every variable has exactly one writer, which sends the next value only after the previous write has
finished. So a variable must hold either its last acknowledged value or a value whose write had an unknown outcome,
because such a write may still take effect later. Several steps can write to the same named variable, even concurrently.

`get` sends its reads at fixed times, without waiting for earlier ones.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from math import inf

from raftsim.scenario.model.direct_writes import DirectWrite, write_outcome, written_value
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ReadVariable, WriteVariable
from raftsim.scenario.steps.timed_actions import ROUNDING_S
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Outcome

PATH = "scenario/put-1/key-0"  # a variable that the first `put` writes
NOT_SENT = "not sent"
Send = Callable[[WriteVariable], Ticket | None]  # returns None if no server is available
SendRead = Callable[[ReadVariable], Ticket | None]  # returns None if no server is available
Outstanding = tuple[WriteVariable, Ticket]
Expected = dict[str, list[str | None]]  # the possible values of each path, with None for a deleted variable
Acknowledged = dict[tuple[str, str | None], int]  # numbers each path and value in the order of its first acknowledgment


@dataclass(slots=True)
class Client:
    queue: deque[WriteVariable]
    outstanding: Outstanding | None = None


def numbered_writes(number: int, count: int, keys: int) -> list[WriteVariable]:
    """Return the writes for the `put` step with this number. Each step writes to a separate set of variables."""
    return [
        WriteVariable(f"scenario/put-{number}/key-{write_number % keys}", f"{number}-{write_number}")
        for write_number in range(count)
    ]


class Batch:
    """The writes of one `put` step, spread across several clients.

    A run's batches share `acknowledged`. This batch overwrites the values that were acknowledged before it
    started. `has_variables` is false for a custom state machine, which receives sample commands instead.
    """

    def __init__(
        self,
        writes: Sequence[WriteVariable],
        clients: int,
        send: Send,
        acknowledged: Acknowledged,
        *,
        has_variables: bool = True,
    ) -> None:
        self._has_variables = has_variables
        self._send = send
        self._clients = [Client(deque()) for _ in range(clients)]
        self._results: dict[str, list[tuple[str | None, str]]] = {}  # path -> (value, outcome), in order
        self.failures: Counter[str] = Counter()  # by reason, for messages
        paths = {path: position for position, path in enumerate(dict.fromkeys(write.path for write in writes))}
        for write in writes:
            self._clients[paths[write.path] % clients].queue.append(write)
        self._clients = [client for client in self._clients if client.queue]  # a client is removed after its last write
        self._acknowledged = acknowledged
        self._acknowledged_before = dict.fromkeys(paths, len(acknowledged))
        self._completed_at_restore: dict[
            str, int
        ] = {}  # path -> number of writes completed at the last snapshot restore
        self._in_flight_at_restore: set[tuple[str, str | None]] = set()  # as (path, value) pairs

    def pump(self) -> None:
        """Record the outcomes of completed writes, and send the next writes."""
        for client in self._clients:
            if client.outstanding is not None:
                write, ticket = client.outstanding
                if ticket.outcome is None:
                    continue
                self._record(write, ticket.outcome)
                client.outstanding = None
            if not client.queue:
                self._clients = [other for other in self._clients if other is not client]
            elif (new_ticket := self._send(client.queue[0])) is not None:
                client.outstanding = client.queue.popleft(), new_ticket

    @property
    def done(self) -> bool:
        return not self._clients

    def give_up(self, on_abandoned: Callable[[Ticket], None] = lambda _: None) -> None:
        """Stop sending writes, and record the outcome of any write that has no response yet as unknown."""
        for client in self._clients:
            if client.outstanding is not None:
                write, ticket = client.outstanding
                outcome = ticket.outcome  # It may have arrived since the last `pump`.
                if outcome is None:
                    on_abandoned(ticket)
                self._record(write, outcome or Outcome(UNKNOWN, reason="timed out"))
            for write in client.queue:
                self._add_result(write.path, write.value, NOT_SENT)
        self._clients = []

    def counts(self) -> Counter[str]:
        """Return the number of writes with each outcome."""
        return Counter(kind for results in self._results.values() for _, kind in results)

    def acknowledged_since_restore(self) -> int:
        """Return the number of acknowledged writes that no snapshot restore can have discarded."""
        return sum(
            kind == OK and (path, value) not in self._in_flight_at_restore
            for path, results in self._results.items()
            for value, kind in results[self._completed_at_restore.get(path, 0) :]
        )

    def expect(self, values: Expected) -> None:
        """Add to `values` the possible values of every path that has an acknowledged write.

        The last acknowledged value comes first in each list.
        """
        for path, results in sorted(self._results.items()):
            later = results[self._completed_at_restore.get(path, 0) :]
            in_flight = self._in_flight_at_restore
            acked = [value for value, kind in later if kind == OK and (path, value) not in in_flight]
            unknown = [value for value, kind in results if kind == UNKNOWN or (path, value) in in_flight]
            previous = values.get(path, [])
            if acked:
                still_possible = [value for value in previous if not self._overwrites(path, value)]
                values[path] = [acked[-1], *unknown, *still_possible]
            elif previous:
                values[path] = [*previous, *unknown]

    def unknown_writes(self) -> Iterator[tuple[str, str | None]]:
        """Yield the path and value of each write that may still take effect."""
        for path, results in self._results.items():
            yield from ((path, value) for value, kind in results if kind == UNKNOWN)

    def completed_counts(self) -> dict[str, int]:
        """Return the number of completed writes for each path."""
        return {path: len(results) for path, results in self._results.items()}

    def restored(self, counts_before: dict[str, int]) -> None:
        """Record that a snapshot restore discarded the writes that had already completed.

        `counts_before` is what `completed_counts` returned when the restore started. Any write in flight since then may
        be ordered either before or after the restore.
        """
        self._completed_at_restore = counts_before
        self._in_flight_at_restore = {
            (path, value)
            for path, results in self._results.items()
            for value, _ in results[counts_before.get(path, 0) :]
        }
        outstanding = [client.outstanding[0] for client in self._clients if client.outstanding is not None]
        self._in_flight_at_restore.update((write.path, write.value) for write in outstanding)

    def _add_result(self, path: str, value: str | None, kind: str) -> None:
        self._results.setdefault(path, []).append((value, kind))
        if kind == OK:
            self._acknowledged.setdefault((path, value), len(self._acknowledged))

    def _overwrites(self, path: str, value: str | None) -> bool:
        return self._acknowledged.get((path, value), inf) < self._acknowledged_before[path]

    def _record(self, write: WriteVariable, outcome: Outcome) -> None:
        kind = write_outcome(DirectWrite(write.path, write.value), outcome) if self._has_variables else outcome.kind
        self._add_result(write.path, write.value, kind)
        if kind != OK:
            self.failures["the variable is locked" if outcome.kind == OK else outcome.reason] += 1


class DirectWrites(Batch):
    """The writes that a scenario sent one at a time between two `put` steps, such as with `operator` steps."""

    def __init__(self, acknowledged: Acknowledged) -> None:
        super().__init__((), 0, lambda _: None, acknowledged)

    def add(self, write: DirectWrite, outcome: str) -> None:
        """Record a write that has finished."""
        self._add_result(write.path, write.value, outcome)
        if outcome == OK:  # The count includes this value, because a restored snapshot may bring it back.
            self._acknowledged_before[write.path] = len(self._acknowledged)


class Batches:
    """All batches of a run, in order. The work for an event or a new batch doesn't depend on the finished ones."""

    def __init__(self) -> None:
        self.put_count = 0
        self._all: list[Batch] = []
        self._active: list[Batch] = []
        self._acknowledged: Acknowledged = {}

    def __iter__(self) -> Iterator[Batch]:
        return iter(self._all)

    def __getitem__(self, position: int) -> Batch:
        return self._all[position]

    def start(self, writes: Sequence[WriteVariable], clients: int, send: Send, *, has_variables: bool) -> Batch:
        """Add the batch for a `put` step."""
        batch = Batch(writes, clients, send, self._acknowledged, has_variables=has_variables)
        self.put_count += 1
        self._all.append(batch)
        self._active.append(batch)
        return batch

    def add_direct(self, write: DirectWrite, outcome: str) -> None:
        """Record a finished write that isn't part of a `put` step."""
        batch = self._all[-1] if self._all else None
        if not isinstance(batch, DirectWrites):
            batch = DirectWrites(self._acknowledged)
            self._all.append(batch)
        batch.add(write, outcome)

    def pump(self) -> None:
        """Record the outcomes of completed writes, and send the next writes."""
        for batch in self._active:
            batch.pump()
            if batch.done:
                self._active = [other for other in self._active if other is not batch]

    @property
    def done(self) -> bool:
        return all(batch.done for batch in self._active)


def describe_writes(counts: Counter[str]) -> str:
    """Summarize write outcomes, as in `20 writes: 18 acknowledged, 1 refused, 1 unknown`."""
    labels = ((OK, "acknowledged"), (REFUSED, "refused"), (UNKNOWN, "unknown"), (NOT_SENT, "not sent"))
    parts = [f"{counts[kind]} {label}" for kind, label in labels if counts[kind]]
    total = counts.total()
    noun = "writes" if total > 1 else "write"
    return f"{total} {noun}: {', '.join(parts)}" if parts else "no writes"


class Reads:
    """The reads of one `get` step. `next_at` is when the next read is due."""

    def __init__(self, count: int, every_s: float, now: float, send: SendRead, path: str = PATH) -> None:
        self.next_at = now
        self._count = count
        self._every_s = every_s
        self._send = send
        self._path = path
        self._sent_count = 0
        self._tickets: list[Ticket] = []

    def pump(self, now: float) -> None:
        """Send the reads that are due."""
        while self.next_at <= now + ROUNDING_S:
            ticket = self._send(ReadVariable(self._path))
            if ticket is not None:
                self._tickets.append(ticket)
            self._sent_count += 1
            self.next_at = self.next_at + self._every_s if self._sent_count < self._count else inf

    @property
    def done(self) -> bool:
        return self.next_at == inf and all(ticket.outcome is not None for ticket in self._tickets)

    @property
    def values(self) -> list[str | None]:
        """The values that were read, with None for a variable that didn't exist or had no value."""
        variables = [
            ticket.outcome.value["variable"] for ticket in self._tickets if ticket.outcome and ticket.outcome.kind == OK
        ]
        return [written_value(variable) for variable in variables]

    @property
    def acked(self) -> int:
        """The number of successful reads."""
        return sum(ticket.outcome is not None and ticket.outcome.kind == OK for ticket in self._tickets)
