"""The client part of a report, from the requests in a trace."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from math import ceil, inf
from typing import Any, Final, NamedTuple

from raftsim.check import Judgement, Map, Operation, linearizable
from raftsim.check.client_history.linearizable import fewest
from raftsim.report import report_model
from raftsim.report.html import count
from raftsim.report.report_model import Client, Clients, Latency, Standstill
from raftsim.trace.events import APPLY, CRASH, OUTCOME, REQUEST, compact
from raftsim.trace.export.histories import SESSION, Decode, items_in
from raftsim.trace.file import Record
from raftsim.trace.sentences import inner

# Converts the requests of a trace into a history of variables for the linearizability check.
#
# A trace may begin in the middle of a cluster's life, and the trace of a busy server may lack requests. A write without
# a request is still known if it was applied or a client read it. It becomes an operation without a return, which may
# take effect at any time. So missing requests can hide a violation, but never cause one. A complete trace has every
# apply: there a version that no entry wrote is a phantom.

UNSEEN: Final = "somebody unseen"
BEFORE: Final = 0  # before the first event, where unseen operations may have begun

_COMMAND, _RESTORE = 1, 3  # kinds of log entries

Version = tuple[str, int]  # a variable, and the index of the entry that wrote it


class NotJudged(ValueError):
    """The history contains operations that the check does not support. The message names them."""


@dataclass(slots=True)
class Call:
    """A request of a client. `answer`: its outcome, or the crash of the server."""

    client: str
    asked: Record
    answer: Record | None = None

    @property
    def command(self) -> str:
        """In hexadecimal; empty for a query."""
        return str(self.asked.fields[1].get("data", ""))

    @property
    def ended(self) -> str:
        if self.answer is None or self.answer.kind != OUTCOME:
            return UNKNOWN
        return str(self.answer.fields[1]["kind"])

    @property
    def told(self) -> tuple[int, Mapping[str, Any]] | None:
        """The event of the answer, and the result. None if the result is unknown, for example after the session
        expired.
        """
        if self.answer is None or self.ended != OK:
            return None
        value = self.answer.fields[1]["value"]
        if isinstance(value, dict) and "outcome" in value:
            value = value.get("value")
        return (self.answer.seq, value) if isinstance(value, dict) else None


class _Change(NamedTuple):
    """`expected`: the entry that must have written the present value, 0 if the variable must not exist, None for any
    value.
    """

    key: str
    value: str | None
    expected: int | None


def variable_history(calls: Sequence[Call], applied: Iterable[Record], decode: Decode, whole: bool) -> list[Operation]:
    """Operations for a `Map`, with event numbers as times. `decode` splits a command into its parts.

    `applied`: the first apply of each entry; `whole`: of all entries since the cluster began. Raises NotJudged.
    """
    changes = {call.command: _change(call.asked, call.command, decode) for call in calls if call.command}
    written: dict[Version, str | None] = {}
    unseen = []
    for record in applied:
        index, entry = record.fields
        if entry["kind"] == _RESTORE:
            raise NotJudged(f"the whole state was replaced, at event {record.seq}")
        data = str(entry["data"]) if entry["kind"] == _COMMAND else ""
        change = changes[data] if data in changes else _change(record, data, decode)
        if change is not None:
            written[change.key, index] = change.value
            unseen += [] if data in changes else [(change.key, change.value)]
    for version, value in _known(calls, changes.values()):
        if version not in written:
            written[version] = value
            unseen += [] if whole else [(version[0], value)]
    operations = [_operation(UNSEEN, _Change(key, value, None), BEFORE) for key, value in unseen]
    for tries in _deeds(calls):
        change = changes.get(tries[0].command)
        operations += _read(tries[0]) if change is None else _changed(tries, change, written)
    return operations


def _change(record: Record, data: str, decode: Decode) -> _Change | None:
    """None for a command that does not concern variables."""
    try:
        command = inner(bytes.fromhex(data))
        parts = decode(command) if command else None
    except ValueError as error:
        raise NotJudged(f"event {record.seq} is a command that the judge does not know: {error}") from None
    match parts:
        case None:
            return None
        case ("put", str(space), str(path), dict(items), (int() | None) as expected, _):
            return _Change(f"{space}/{path}", _text(items), expected)
        case ("delete", str(space), str(path), (int() | None) as expected):
            return _Change(f"{space}/{path}", None, expected)
    raise NotJudged(f"event {record.seq} is about a lock, of which the judge knows nothing")


def _known(calls: Iterable[Call], changes: Iterable[_Change | None]) -> Iterator[tuple[Version, str]]:
    """The values that clients read, and the versions on which their changes depended."""
    for call in calls:
        match call.told:
            case _, {"variable": {"Namespace": space, "Path": path, "ModifyIndex": int(index), "Items": dict(items)}}:
                yield (f"{space}/{path}", index), _text(items)
    for change in changes:
        if change is not None and change.expected:
            yield (change.key, change.expected), f"what entry {change.expected} wrote"


def _deeds(calls: Iterable[Call]) -> Iterable[list[Call]]:
    """Group the calls by operation. Repeated commands of a session are one operation, since they are applied once."""
    deeds: dict[str | int, list[Call]] = {}
    for number, call in enumerate(calls):
        deeds.setdefault(call.command if call.command.startswith(SESSION) else number, []).append(call)
    return deeds.values()


def _read(call: Call) -> list[Operation]:
    """A read of one variable. Empty for other queries, for stale reads, and without an answer."""
    match call.asked.fields[1], call.told:
        case {"query": ["get", str(space), str(path)], "stale": False}, (answered, answer):
            return [_saw(call, f"{space}/{path}", answered, answer)]
    return []


def _changed(tries: Sequence[Call], change: _Change, written: Mapping[Version, str | None]) -> list[Operation]:
    """A write as an operation. Empty if it had no effect and its answer says nothing about the value."""
    if all(call.ended == REFUSED for call in tries):
        return []
    asked = tries[0]
    operation = _operation(asked.client, change, asked.asked.seq)
    if change.expected is not None:
        expected = written[change.key, change.expected] if change.expected else None
        operation.function, operation.argument = "cas", (expected, change.value)
    answers = [call.told for call in tries if call.told is not None]
    if answers:
        answered, answer = answers[-1]  # the client had given up on the earlier answers
        if answer.get("result") == "conflict":
            return [_saw(asked, change.key, answered, answer)]
        if answer.get("result") == "locked":
            return []
        operation.returned, operation.output = answered, operation.function == "cas" or None
    return [operation]


def _operation(client: str, change: _Change, asked: int) -> Operation:
    """An unconditional change without a return."""
    return Operation(client, "delete" if change.value is None else "put", change.key, change.value, None, asked)


def _saw(call: Call, key: str, answered: int, answer: Mapping[str, Any]) -> Operation:
    items = items_in(answer)
    return Operation(call.client, "get", key, None, None if items is None else _text(items), call.asked.seq, answered)


def _text(items: Mapping[str, Any]) -> str:
    """The value of a variable with a single item, or else all items."""
    return str(*items.values()) if len(items) == 1 else compact(items)


MAX_JUDGED: Final = 50_000
_FUNCTIONS: Final = {"Query": "read", "Command": "write"}


class Requests:
    """Collects the requests of clients. A trace does not name clients, but each has one open request at a time. So
    there are as many clients as requests were open at once.
    """

    def __init__(self) -> None:
        self._calls: list[Call] = []
        self._new_clients = itertools.count(1)
        self._free: list[int] = []
        self._waiting: dict[tuple[str, int], tuple[int, Call]] = {}
        self._applied: dict[int, Record] = {}  # the first apply of each index
        self._has_all_entries = True  # after a recovery, an index can get a second entry

    def note(self, record: Record) -> None:
        if record.kind == REQUEST:
            if record.cause is None and record.fields[1]["type"] in _FUNCTIONS:  # else relayed, or of an operator
                self._ask(record)
        elif record.kind == OUTCOME:
            self._end((record.node, record.fields[0]), record)
        elif record.kind == CRASH:
            for place in [place for place in self._waiting if place[0] == record.node]:
                self._end(place, record)
        elif record.kind == APPLY:
            self._has_all_entries &= self._applied.setdefault(record.fields[0], record).fields == record.fields

    def result(self, end_s: float, decode: Decode, *, complete: bool = False) -> Clients | None:
        """`decode` splits a command into its parts, for the linearizability check. None if there was no request.

        `complete`: the trace has all events since the cluster began.
        """
        if not self._calls:
            return None
        asked: dict[str, list[Asked]] = {}
        for call in self._calls:
            returned_s = None if call.answer is None else call.answer.time
            function = _FUNCTIONS[call.asked.fields[1]["type"]]
            asked.setdefault(call.client, []).append(Asked(function, call.asked.time, returned_s, call.ended))
        felt = longest_waits(asked, end_s), latencies(asked), standstill(asked, end_s)
        judgement = self._judge(decode, complete=complete and self._has_all_entries)
        if isinstance(judgement, str):
            return Clients("", judgement, (), *felt)
        records = [record for call in self._calls for record in (call.asked, call.answer) if record is not None]
        times: dict[float, float] = {record.seq: record.time for record in records}
        times[BEFORE] = records[0].time
        return Clients(*judged(judgement, times), *felt)

    def _ask(self, record: Record) -> None:
        number = heappop(self._free) if self._free else next(self._new_clients)
        self._calls.append(Call(f"client {number}", record))
        self._waiting[record.node, record.fields[0]] = number, self._calls[-1]

    def _end(self, place: tuple[str, int], record: Record) -> None:
        if place in self._waiting:
            number, call = self._waiting.pop(place)
            call.answer = record
            heappush(self._free, number)

    def _judge(self, decode: Decode, *, complete: bool) -> Judgement | str:
        """Check the history, or return the reason why that is not possible."""
        if len(self._calls) > MAX_JUDGED:
            return f"not judged: more than {MAX_JUDGED:,} operations"
        try:
            return linearizable(variable_history(self._calls, self._applied.values(), decode, complete), Map())
        except NotJudged as error:
            return f"not judged: {error}"


# The client part of a report, from the histories that the clients recorded themselves.

MAX_ILLEGAL: Final = 30  # operations; the last ones are shown


def clients(histories: Mapping[str, Iterable[Operation]], judgement: Judgement | None, end_s: float) -> Clients | None:
    """`histories`: the operations of each group of clients. None if there was no client.

    `judgement`: the verdict on linearizability, or None if the run ended before the check.
    """
    calls = calls_of(histories)
    if not calls:
        return None
    if judgement is None:
        judgement = linearizable([operation for history in histories.values() for operation in history], Map())
    return Clients(*judged(judgement, None), longest_waits(calls, end_s), latencies(calls), standstill(calls, end_s))


def calls_of(histories: Mapping[str, Iterable[Operation]]) -> dict[str, list[Asked]]:
    """The calls of each client."""
    calls: dict[str, list[Asked]] = {}
    for history in histories.values():
        for operation in history:
            ended = UNKNOWN if operation.returned is None else OK
            asked = Asked(operation.function, operation.called, operation.returned, ended)
            calls.setdefault(operation.process, []).append(asked)
    return calls


def judged(
    judgement: Judgement, times: Mapping[float, float] | None
) -> tuple[str, str, tuple[report_model.Operation, ...]]:
    """Verdict, reason, and the smallest illegal part of the history. `times`: maps its clock to seconds."""
    if judgement.counterexample is None:
        return judgement.verdict, count(judgement.operations, "operation"), ()
    illegal = fewest(judgement.counterexample, Map())
    shown = tuple(_shown(operation, times) for operation in illegal[-MAX_ILLEGAL:])
    return judgement.verdict, count(len(illegal), "operation"), shown


def _shown(operation: Operation, times: Mapping[float, float] | None) -> report_model.Operation:
    value = operation.output if operation.argument is None else operation.argument
    called, returned = operation.called, operation.returned
    if times is not None:
        called, returned = times[called], None if returned is None else times[returned]
    said = " \N{RIGHTWARDS ARROW} ".join(map(_value_text, value)) if operation.function == "cas" else _value_text(value)
    return report_model.Operation(operation.process, operation.function, operation.key, said, called, returned)


def _value_text(value: object) -> str:
    return "nothing" if value is None else str(value)


# Waiting times of clients, and latencies of requests.

OK, REFUSED, UNKNOWN = "ok", "refused", "unknown"
MAX_CLIENTS: Final = 12  # in a report: the clients with the longest waits
READS: Final = frozenset({"read", "get", "list"})
AT_ONCE_S: Final = 0.5  # a client that asks again this soon after a failure has been waiting since then


@dataclass(slots=True)
class Asked:
    """One request. `returned_s` is None if it never ended."""

    function: str
    called_s: float
    returned_s: float | None = None
    ended: str = UNKNOWN


def longest_waits(clients: Mapping[str, Sequence[Asked]], end_s: float) -> tuple[Client, ...]:
    """The clients with the longest waits. The requests of each client must be in order."""
    waits = [_client(name, history, end_s) for name, history in clients.items()]
    return tuple(sorted(waits, key=lambda client: -client.longest_s)[:MAX_CLIENTS])


def latencies(clients: Mapping[str, Sequence[Asked]]) -> tuple[Latency, ...]:
    """Latencies by function."""
    took: defaultdict[str, list[float]] = defaultdict(list)
    for history in clients.values():
        for asked in history:
            if asked.ended == OK and asked.returned_s is not None:
                took[asked.function].append(asked.returned_s - asked.called_s)
    return tuple(
        Latency(function, len(times), _rank(times, 0.5), _rank(times, 0.99), max(times))
        for function, times in sorted(took.items())
    )


def standstill(clients: Mapping[str, Sequence[Asked]], end_s: float) -> Standstill | None:
    """The longest time without a successful write while a client waited for one."""

    def ended_s(asked: Asked) -> float:
        return end_s if asked.returned_s is None else asked.returned_s

    writes = [asked for history in clients.values() for asked in history if asked.function not in READS]
    writes.sort(key=lambda asked: asked.called_s)
    waits, place, since_s = [], 0, -inf
    for success_s in (*sorted(ended_s(asked) for asked in writes if asked.ended == OK), None):
        while place < len(writes) and ended_s(writes[place]) <= since_s:
            place += 1
        if place == len(writes):
            break
        began_s = max(since_s, writes[place].called_s)  # the success before, or the first request since then
        until_s = max(map(ended_s, writes[place:])) if success_s is None else success_s
        waits.append(Standstill(began_s, until_s - began_s, success_s is not None))
        since_s = until_s
    return max(waits, key=lambda wait: wait.lasted_s, default=None)


def _client(name: str, history: Sequence[Asked], end_s: float) -> Client:
    """The longest time for which a client waited for a success."""
    waits: list[tuple[float, float, bool]] = []
    since: float | None = None
    last = 0.0  # end of the last request
    for asked in history:
        if since is not None and asked.called_s - last > AT_ONCE_S:
            waits.append((last - since, since, False))
            since = None
        since = asked.called_s if since is None else since
        last = end_s if asked.returned_s is None else asked.returned_s
        if asked.ended == OK:
            waits.append((last - since, since, True))
            since = None
    if since is not None:
        waits.append((last - since, since, False))
    longest, began, served = max(waits, key=lambda wait: wait[0])
    counts = {kind: sum(asked.ended == kind for asked in history) for kind in (OK, REFUSED, UNKNOWN)}
    return Client(name, counts[OK], counts[REFUSED], counts[UNKNOWN], longest, began, served)


def _rank(times: Sequence[float], share: float) -> float:
    """The smallest value that is at least as large as this share of all values (nearest rank)."""
    return sorted(times)[ceil(share * len(times)) - 1]
