"""Interpret a Porcupine history: a JSON encoding of its `Operation` or `Event` structs.

Porcupine leaves inputs and outputs to each model. This reads the fields of its register and key-value models, and of
`raftsim export porcupine`. As in Go, field names are case-insensitive.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from typing import Final, NamedTuple

from raftsim.check.history_files.forms import EMPTY_STRING, NIL, Form, Records, is_string, name_of, number_of, shown
from raftsim.check.history_files.history import (
    APPEND,
    CAS,
    DELETE,
    FUNCTIONS,
    GET,
    READS,
    REGISTER,
    WRITE,
    BadHistory,
    Call,
    History,
    HistoryOptions,
    TooManyOperations,
    history_of,
    unknown_field,
)

_KEY_VALUE_FUNCTIONS: Final = {"0": GET, "1": WRITE, "2": APPEND}  # the numbers in Porcupine's key-value model
_IS_RETURN: Final = {"false": False, "call": False, "true": True, "return": True}
_UNSET: Final = (None, NIL, EMPTY_STRING, "0")  # Go writes a zero value for a field that an operation doesn't use


class _Struct:
    """The fields of a JSON object. `finish` rejects any field that wasn't taken."""

    def __init__(self, line: int, form: Form, title: str, options: HistoryOptions) -> None:
        if not isinstance(form, dict):
            raise BadHistory(line, f"{title} must be an object, got {shown(form):.60}")
        self.line = line
        self._title = title
        self._fields = {_folded(key): (name_of(key), value) for key, value in form.items()}
        if len(self._fields) < len(form):
            raise BadHistory(line, f"{title} has two fields with the same name")
        for name in options.ignored:
            self.pop(name)

    def pop(self, *names: str) -> Form | None:
        """Remove and return the first of these fields that exists."""
        name = next((name for name in map(_folded, names) if name in self._fields), None)
        return None if name is None else self._fields.pop(name)[1]

    def require(self, *names: str) -> Form:
        value = self.pop(*names)
        if value is None:
            raise BadHistory(self.line, f"{self._title} has no '{names[0]}'")
        return value

    def flag(self, *names: str) -> bool | None:
        value = self.pop(*names)
        if value not in (None, "true", "false"):
            raise BadHistory(self.line, f"'{names[0]}' must be true or false, got {shown(value or NIL):.40}")
        return None if value is None else value == "true"

    def finish(self) -> None:
        if self._fields:
            raise unknown_field(self.line, min(name for name, _ in self._fields.values()))


class _Exchange(NamedTuple):
    """An operation. `returned` is None if it never returned."""

    line: int
    client: Form
    input: Form
    called: float
    output: Form = NIL
    returned: float | None = None


def is_porcupine(record: Form) -> bool:
    return _has_field(record, "input") or (_has_field(record, "kind") and _has_field(record, "id"))


def read_porcupine(first: Form, records: Records, options: HistoryOptions, max_operations: int) -> History:
    """Read a history whose records are like `first`. Raises BadHistory and TooManyOperations."""
    has_times = _has_field(first, "input")
    found = _operations(records, options) if has_times else _events(records, options)
    calls = [_call(exchange, options) for exchange in islice(found, max_operations + 1)]
    if len(calls) > max_operations:
        raise TooManyOperations
    stamps = {time for call in calls for time in (call.called, call.returned) if time is not None}
    return history_of(calls, {time: time / 1e9 if has_times else time for time in stamps}, options)


def _operations(records: Records, options: HistoryOptions) -> Iterator[_Exchange]:
    for line, form in records:
        fields = _Struct(line, form, "the operation", options)
        request, response = fields.require("Input"), fields.pop("Output")
        client = fields.pop("ClientId") or "0"
        called = _time(line, "Call", fields.require("Call"))
        end = fields.pop("Return") or NIL
        fields.pop("Metadata")
        fields.finish()
        returned = None if end == NIL else _time(line, "Return", end)
        yield _Exchange(line, client, request, called, NIL if response is None else response, returned)


def _events(records: Records, options: HistoryOptions) -> Iterator[_Exchange]:
    waiting: dict[str, _Exchange] = {}
    for position, (line, form) in enumerate(records):
        fields = _Struct(line, form, "the event", options)
        kind, id, value = fields.require("Kind"), shown(fields.require("Id")), fields.require("Value")
        client = fields.pop("ClientId") or "0"
        fields.pop("Metadata")
        fields.finish()
        is_return = _IS_RETURN.get(_folded(kind))
        if is_return is None:
            raise BadHistory(line, f'\'Kind\' must be false or "call", or true or "return", got {shown(kind):.40}')
        if is_return != (id in waiting):
            problem = "returns without a call" if is_return else "is called again before it returns"
            raise BadHistory(line, f"operation {id:.40} {problem}")
        if is_return:
            yield waiting.pop(id)._replace(output=value, returned=position)
        else:
            waiting[id] = _Exchange(line, client, value, position)
    yield from waiting.values()


def _call(exchange: _Exchange, options: HistoryOptions) -> Call:
    line = exchange.line
    if exchange.input == {}:
        raise BadHistory(line, "the input is empty. Go encodes only exported fields, so capitalize their names")
    request = _Struct(line, exchange.input, "the input", options)
    operation, key = request.require("Op"), request.pop("Key")
    expected = request.pop("Expected", "Old", "From")
    value = request.pop("New", "To") if expected not in _UNSET or _folded(operation) == CAS else None
    value = request.pop("Value") if value is None else value
    unused = [request.pop("Value"), request.pop("New", "To")]
    request.finish()
    function = _function(line, operation, key, value)
    if function != CAS:
        unused += [expected, value] if function in (*READS, DELETE) else [expected]
    if any(field not in _UNSET for field in unused):
        raise BadHistory(line, f"the input has a value that {function} doesn't use: {shown(exchange.input):.80}")
    if function in (*READS, DELETE):
        value = NIL
    if value is None or (function == CAS and expected is None):
        raise BadHistory(line, f"the input has no '{'Value' if value is None else 'Expected'}'")
    key_text = REGISTER if key is None else shown(key)
    call = Call(line, f"client {shown(exchange.client)}", function, key_text, value, exchange.called, exchange.returned)
    return _completed(call if expected is None else replace(call, expected=expected), exchange.output, options)


def _function(line: int, operation: Form, key: Form | None, value: Form | None) -> str:
    if function := FUNCTIONS.get(_folded(operation)):
        return function
    function = _KEY_VALUE_FUNCTIONS.get(shown(operation))
    is_key_value_model = is_string(key or NIL) and is_string(value or EMPTY_STRING)
    if function and is_key_value_model and not (function == APPEND and value in _UNSET):
        return function
    raise BadHistory(
        line,
        f"'Op' must be read, write, cas, get, put, append, or delete, got {shown(operation):.40}. With a string key "
        "and value, it can also be 0 (get), 1 (put), or 2 (append)",
    )


def _completed(call: Call, output: Form, options: HistoryOptions) -> Call:
    """Apply an operation's output to its call."""
    if not isinstance(output, dict):
        output = {} if output == NIL else {"ok" if call.function == CAS else "value": output}
    response = _Struct(call.line, output, "the output", options)
    is_unknown, is_ok, exists = response.flag("Unknown"), response.flag("Ok"), response.flag("Exists", "Found")
    value, error = response.pop("Value"), response.pop("Err", "Error")
    response.finish()
    if is_unknown or (call.returned is None and value in _UNSET and not is_ok):
        return replace(call, returned=None)
    if call.returned is None:
        raise BadHistory(call.line, "the operation has a result, but no 'Return'")
    if call.returned < call.called:
        raise BadHistory(call.line, f"Return {call.returned} is before Call {call.called}")
    if error not in (*_UNSET, '"OK"') or (is_ok is False and call.function != CAS):
        problem = "the output reports an error, so the operation may or may not have taken effect"
        raise BadHistory(call.line, f"{problem}. Set 'Unknown' to true, or omit the operation if it had no effect")
    if call.function in READS:
        if value is None and exists is not False:
            raise BadHistory(call.line, "the output has no 'Value'")
        if exists is False and value not in _UNSET:
            raise BadHistory(call.line, f"the output has a value for a key that doesn't exist: {shown(output):.60}")
        return replace(call, value=NIL if value is None or exists is False else value, found=bool(exists))
    if exists or value not in (*_UNSET, call.value if call.function == WRITE else None):
        raise BadHistory(call.line, f"{call.function} returns a result that can't be checked: {shown(output):.60}")
    if call.function == CAS and is_ok is None:
        raise BadHistory(call.line, "the output has no 'Ok'")
    return replace(call, swapped=bool(is_ok))


def _time(line: int, name: str, form: Form) -> float:
    time = number_of(form)
    if time is None:
        raise BadHistory(line, f"'{name}' must be a 64-bit number, got {shown(form):.40}")
    return time


def _has_field(record: Form, name: str) -> bool:
    return isinstance(record, dict) and name in map(_folded, record)


def _folded(name: Form) -> str:
    return name_of(name).replace("_", "").lower()
