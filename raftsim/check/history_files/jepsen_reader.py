"""Interpret a Jepsen history: find each operation's key and value, and the order of the events.

A key comes from the `:key` field, from a `[key value]` pair as in `jepsen.independent`, or from a transaction with a
single operation. A history without keys has one register.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final, NamedTuple

from raftsim.check.history_files.forms import NIL, Form, Records, name_of, shown
from raftsim.check.history_files.history import (
    APPEND,
    CAS,
    DELETE,
    FUNCTIONS,
    READS,
    REGISTER,
    AmbiguousHistory,
    BadHistory,
    Call,
    History,
    HistoryOptions,
    history_of,
)
from raftsim.check.history_files.jepsen_events import TXN, Event, Exchange, exchanges

PAIRS: Final = ("keys", "values")
ORDERS: Final = ("file", "time")


class _Request(NamedTuple):
    function: str
    key: str
    value: Form


def read_jepsen(records: Records, options: HistoryOptions, max_operations: int) -> History:
    """Read a Jepsen history. Raises BadHistory and TooManyOperations."""
    history = exchanges(records, options, max_operations)
    events = sorted((event for exchange in history for event in exchange if event), key=lambda event: event.position)
    has_pairs = options.pairs == "keys" if options.pairs else _has_key_pairs(history)
    clock = _clock(history, events, options.order)
    calls = [_call(exchange, clock, has_pairs=has_pairs) for exchange in history]
    if options.scope:
        scopes = (shown(invocation.scope) for invocation, _ in history)
        calls = [replace(call, key=f"{call.key} in {scope}") for call, scope in zip(calls, scopes, strict=True)]
    times = {
        clock[event.position]: event.position if event.time_ns is None else event.time_ns / 1e9 for event in events
    }
    return history_of(calls, times, options)


def _has_key_pairs(history: Sequence[Exchange]) -> bool:
    """Infer whether the values are `[key value]` pairs. Raises AmbiguousHistory.

    A read has to say which key it wants, so `[key nil]` in its invocation proves that they are, and nil that they
    aren't.
    """
    invocations = [invocation for invocation, _ in history if invocation.function != TXN]
    if any(map(_is_read_of_key, invocations)):
        return True
    if not invocations or not all(event.key is None and _could_have_key(event) for event in invocations):
        return False
    if any(map(_needs_key, invocations)):
        return True
    # Any :cas that is left looks like it replaces a pair, so keys are no more likely than plain values.
    default = "" if any(event.function == CAS for event in invocations) else "keys"
    problem = "a pair could be either [key value] or the value of a single register"
    raise AmbiguousHistory(invocations[0].line, problem, "pairs", PAIRS, default)


def _is_read_of_key(invocation: Event) -> bool:
    match invocation.value:
        case [_, value]:
            return value == NIL and FUNCTIONS[invocation.function] in READS
    return False


def _needs_key(invocation: Event) -> bool:
    """Return whether the operation would make no sense on a register that holds only pairs."""
    match invocation.value:
        case [first, _] if invocation.function == CAS:
            return first != NIL and not isinstance(first, list)
    return invocation.function in (APPEND, DELETE)


def _could_have_key(event: Event) -> bool:
    match event.value:
        case [_, [_, _]]:
            return True
        case [_, _]:
            return event.function != CAS  # the value of :cas is a pair even without a key
    return False


def _clock(history: Sequence[Exchange], events: Sequence[Event], order: str) -> dict[int, float]:
    """Map each event's position in the file to its timestamp for the checker."""
    times = {event.position: event.time_ns for event in events if event.time_ns is not None}
    unusable = next((event for event in events if event.time_ns is None), None) or next(
        (end for start, end in history if end and times[end.position] < times[start.position]), None
    )
    if order == "time":
        if unusable:
            raise BadHistory(unusable.line, ":time is missing, isn't a number, or precedes the invocation")
        return times
    if not order and not unusable:
        for earlier, later in pairwise(events):
            if times[later.position] < times[earlier.position]:
                problem = f":time is earlier than on line {earlier.line}"
                raise AmbiguousHistory(later.line, problem, "order", ORDERS, default="file")
    return {event.position: event.position for event in events}


def _call(exchange: Exchange, clock: dict[int, float], *, has_pairs: bool) -> Call:
    invocation, completion = exchange
    request = _request(invocation, invocation.key, has_pairs=has_pairs)
    function, key, value = request
    if function in READS:
        value = _value_read(request, exchange, has_pairs=has_pairs)
    elif invocation.value is None and function != DELETE:
        raise BadHistory(invocation.line, f":{invocation.function} has no :value")
    elif completion and completion.value not in (None, NIL, invocation.value):
        raise _mismatch(invocation, completion)
    elif function == DELETE and value != NIL:
        raise BadHistory(invocation.line, f"the value of :delete must be nil, got {shown(value):.60}")
    expected: Form = NIL
    if function == CAS:
        expected, value = _pair(invocation, value, "the value of :cas must be [expected new]")
    returned = clock[completion.position] if completion else None
    process = f"process {invocation.process}"
    return Call(invocation.line, process, function, key, value, clock[invocation.position], returned, expected)


def _value_read(request: _Request, exchange: Exchange, *, has_pairs: bool) -> Form:
    invocation, completion = exchange
    if completion is None:
        return NIL
    if completion.value is None:
        raise BadHistory(completion.line, f":{completion.function} succeeded, but has no :value")
    response = _request(completion, invocation.key, has_pairs=has_pairs)
    # Knossos copies each result into its invocation. Any other value there may be a key that would be ignored.
    is_same_read = request._replace(value=response.value) == response and request.value in (NIL, response.value)
    if not is_same_read:
        raise _mismatch(invocation, completion)
    return response.value


def _request(event: Event, key_field: Form | None, *, has_pairs: bool) -> _Request:
    value = NIL if event.value is None else event.value
    function, key = event.function, key_field
    if function == TXN:
        function, key, value = _only_operation(event)
    elif has_pairs:
        key, value = _pair(event, value, "in a history with independent keys, :value must be [key value]")
    if key_field is not None and key != key_field:
        raise BadHistory(event.line, f":key {shown(key_field):.40} differs from the key in :value")
    return _Request(FUNCTIONS[function], REGISTER if key is None else shown(key), value)


def _only_operation(transaction: Event) -> tuple[str, Form, Form]:
    match transaction.value:
        case [[function, key, value]] if name_of(function) in FUNCTIONS:
            return name_of(function), key, value
        case [[_, _, _], [_, _, _], *_]:
            problem = "transactions with multiple operations aren't supported. Use Elle to check them"
        case _:
            problem = f":txn must be [[:r key value]] or [[:w key value]], got {shown(transaction.value or NIL):.60}"
    raise BadHistory(transaction.line, problem)


def _pair(event: Event, value: Form, requirement: str) -> tuple[Form, Form]:
    match value:
        case [first, second]:
            return first, second
    raise BadHistory(event.line, f"{requirement}, got {shown(value):.60}")


def _mismatch(invocation: Event, completion: Event) -> BadHistory:
    completed, invoked = shown(completion.value or NIL), shown(invocation.value or NIL)
    return BadHistory(
        completion.line,
        f":{completion.function} completes with {completed:.100}, but was invoked with {invoked:.100} on line "
        f"{invocation.line}",
    )
