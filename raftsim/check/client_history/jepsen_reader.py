"""Read Jepsen histories in EDN: registers for Knossos, and single-operation transactions for Elle.

Each operation consists of two maps, an invocation and a completion, with the keys `:process`, `:type`, `:f`, and
`:value`. Their order in the file serves as the clock. The value is either a plain value for a single register, or `[key
value]` as in `jepsen.independent`. A read of nil means that the register was empty, whereas Knossos would let it match
any value.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from raftsim.check.client_history.edn_parser import Form, forms, shown
from raftsim.check.client_history.history_files import BadHistory, History, read_or_write
from raftsim.check.client_history.operation import Operation

REGISTER: Final = "the register"  # the key used for a single-register history
_NIL: Final = "nil"
_READS: Final = (":read", ":r")
_WRITES: Final = (":write", ":w")
_PAIR: Final = 2
_KINDS: Final = (":invoke", ":ok", ":fail", ":info")


@dataclass(frozen=True, slots=True)
class _Event:
    """An invocation or a completion. `position` is its index in the file."""

    line: int
    position: int
    process: str
    kind: str
    function: str
    value: Form
    time_s: float


def read_jepsen(text: str) -> History:
    """Parse a Jepsen history. Raises BadHistory."""
    maps: list[tuple[int, Form]] = []
    for line, form in forms(text):
        items = form if isinstance(form, list) else [form]  # a file is either one vector of maps or a series of maps
        maps += [(line, item) for item in items]
    events = [_event(line, position, item) for position, (line, item) in enumerate(maps)]
    events = [event for event in events if not event.process.startswith(":")]  # skip the nemesis
    keyed = all(_has_key(event) for event in events)
    operations = [
        _operation(invocation, completion, keyed=keyed)
        for invocation, completion in _pairs(events)
        if completion is None or completion.kind != ":fail"
    ]
    return History(operations, {event.position: event.time_s for event in events})


def _event(line: int, position: int, form: Form) -> _Event:
    if not isinstance(form, dict) or not {":type", ":process", ":f"} <= form.keys():
        raise BadHistory(line, f"expected an operation with :type, :process, and :f, got {shown(form):.60}")
    time_s = float(position)
    with suppress(ValueError):
        time_s = float(shown(form.get(":time", ""))) / 1e9
    process, kind, function = (shown(form[key]) for key in (":process", ":type", ":f"))
    return _Event(line, position, process, kind, function, form.get(":value", _NIL), time_s)


def _pairs(events: Sequence[_Event]) -> Iterator[tuple[_Event, _Event | None]]:
    """Yield each invocation with its completion, in invocation order."""
    completions: dict[int, _Event] = {}
    waiting: dict[str, _Event] = {}
    for event in events:
        if event.kind not in _KINDS:
            raise BadHistory(event.line, f":type must be one of {', '.join(_KINDS)}, got {event.kind:.40}")
        if event.kind == ":invoke":
            if event.process in waiting:
                raise BadHistory(
                    event.line, f"process {event.process} invokes an operation before its previous one has completed"
                )
            waiting[event.process] = event
        elif event.process in waiting:
            invocation = waiting.pop(event.process)
            if event.function != invocation.function:
                mismatch = (
                    f"completes {event.function:.40}, but it invoked {invocation.function:.40} on line "
                    f"{invocation.line}"
                )
                raise BadHistory(event.line, f"process {event.process} {mismatch}")
            completions[invocation.position] = event
        else:
            raise BadHistory(event.line, f"process {event.process} completes an operation that it never invoked")
    yield from ((event, completions.get(event.position)) for event in events if event.kind == ":invoke")


def _operation(invocation: _Event, completion: _Event | None, *, keyed: bool) -> Operation:
    function, key, value = _parts(invocation, keyed=keyed)
    returned = completion.position if completion is not None and completion.kind == ":ok" else None
    process = f"process {invocation.process}"
    if function == ":cas":
        if not isinstance(value, list) or len(value) != _PAIR:
            raise BadHistory(invocation.line, f"the value of :cas must be [expected new], got {shown(value):.60}")
        expected, new = map(_value_or_none, value)
        succeeded = None if returned is None else True
        return Operation(process, "cas", key, (expected, new), succeeded, called=invocation.position, returned=returned)
    if function not in _READS + _WRITES:
        raise BadHistory(invocation.line, f":f must be :read, :write, or :cas, got {function:.60}")
    if completion is not None and function in _READS:
        value = _parts(completion, keyed=keyed)[2]
    return read_or_write(
        process,
        key,
        wrote=function in _WRITES,
        value=_value_or_none(value),
        called=invocation.position,
        returned=returned,
    )


def _parts(event: _Event, *, keyed: bool) -> tuple[str, str, Form]:
    """Return an event's function, key, and value."""
    match event.function, event.value:
        case ":txn", [[str(function), key, value]]:
            return function, shown(key), value
        case ":txn", _:
            raise BadHistory(
                event.line, "transactions with multiple operations aren't supported; use Elle to check them"
            )
        case _, [key, value] if keyed:
            return event.function, shown(key), value
    return event.function, REGISTER, event.value


def _has_key(event: _Event) -> bool:
    """Return whether the value could be `[key value]`. The value of a :cas is a pair even when it has no key."""
    value = event.value
    if not isinstance(value, list) or len(value) != _PAIR:
        return False
    return event.function != ":cas" or (isinstance(value[1], list) and len(value[1]) == _PAIR)


def _value_or_none(form: Form) -> str | None:
    return None if form == _NIL else shown(form)
