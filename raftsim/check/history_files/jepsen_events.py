"""Validate the events in a Jepsen history, and pair each invocation with its completion."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from raftsim.check.history_files.custom_fields import CustomFields
from raftsim.check.history_files.forms import NIL, Form, Records, Tagged, name_of, number_of, shown
from raftsim.check.history_files.history import FUNCTIONS, BadHistory, HistoryOptions, TooManyOperations

INVOKE: Final = "invoke"
OK: Final = "ok"
FAIL: Final = "fail"
INFO: Final = "info"
TXN: Final = "txn"
HARMLESS_FIELDS: Final = frozenset(
    {"error", "exception", "message", "debug", "node", "host", "thread", "worker", "latency", "final?"}
)
_REQUIRED_FIELDS: Final = frozenset({"type", "process", "f"})
_HONORED_FIELDS: Final = _REQUIRED_FIELDS | {"value", "key", "time", "index"}


@dataclass(frozen=True, slots=True)
class Event:
    """An invocation or a completion. `position` is its index in the file, and a missing field is None."""

    line: int
    position: int
    process: str
    kind: str
    function: str
    key: Form | None
    value: Form | None
    time_ns: float | None
    index: float | None
    scope: Form
    custom: Mapping[str, Form]


class Exchange(NamedTuple):
    """An invocation and its completion. `completion` is None if the outcome is unknown."""

    invocation: Event
    completion: Event | None


def exchanges(records: Records, options: HistoryOptions, max_operations: int) -> list[Exchange]:
    """Return the client operations that didn't fail, in invocation order. Raises BadHistory and TooManyOperations."""
    found: dict[int, Exchange] = {}
    waiting: dict[str, Event] = {}
    last_index: float | None = None
    custom_fields = CustomFields()
    for position, (line, form) in enumerate(records):
        event = _event(line, position, form, options)
        if event is None:
            continue
        if not options.order:
            last_index = _checked_index(event, last_index)
        custom_fields.add(line, event.custom)
        if event.kind == INVOKE:
            custom_fields.check_invocation(line, event.custom)
            if waiting.setdefault(event.process, event) is not event:
                problem = "invokes an operation before its previous one has completed"
                raise BadHistory(line, f"process {event.process:.40} {problem}")
            found[position] = Exchange(event, None)
        else:
            invocation = _invocation_of(event, waiting.pop(event.process, None))
            if event.kind == OK:
                custom_fields.check_success(line, event.custom)
                found[invocation.position] = Exchange(invocation, event)
            elif event.kind == FAIL:
                del found[invocation.position]
        if len(found) > 2 * max_operations:  # leave room for operations that are about to fail
            raise TooManyOperations
    custom_fields.finish()
    return list(found.values())


def _checked_index(event: Event, last_index: float | None) -> float | None:
    if event.index is None:
        return last_index
    if last_index is not None and event.index < last_index:
        problem = f":index {event.index} follows :index {last_index}"
        raise BadHistory(event.line, f"{problem}. Sort the history, or pass -order=file or -order=time")
    return event.index


def _invocation_of(completion: Event, invocation: Event | None) -> Event:
    """Return the invocation, after checking that the completion belongs to it."""
    process = f"process {completion.process:.40}"
    if invocation is None:
        raise BadHistory(completion.line, f"{process} completes an operation that it never invoked")
    if completion.function != invocation.function:
        mismatch = f"completes :{completion.function}, but it invoked :{invocation.function}"
        raise BadHistory(completion.line, f"{process} {mismatch} on line {invocation.line}")
    if completion.key is not None and completion.key != invocation.key:
        problem = f"completes :key {shown(completion.key):.40}, which it didn't invoke on line {invocation.line}"
        raise BadHistory(completion.line, f"{process} {problem}")
    return invocation


def _event(line: int, position: int, form: Form, options: HistoryOptions) -> Event | None:
    """Return the event in a record, or None if it's from the nemesis."""
    fields = _fields(line, form)
    process = shown(fields["process"])
    kind = name_of(fields["type"])
    function = name_of(fields["f"])
    is_supported = function in FUNCTIONS or function == TXN
    if name_of(process) == "nemesis":
        if is_supported and kind == OK:
            raise BadHistory(line, f"the nemesis completes :{function}, which only a client can do")
        return None
    if process.startswith(":") and kind == INFO and not is_supported:  # a nemesis with another name
        return None
    if kind not in (INVOKE, OK, FAIL, INFO):
        raise BadHistory(line, f":type must be one of :invoke, :ok, :fail, :info, got {shown(fields['type']):.40}")
    if not is_supported:
        supported = ":read, :write, :cas, :get, :put, :append, :delete, or :txn"
        raise BadHistory(line, f":f must be {supported}, got {shown(fields['f']):.60}")
    scope = fields.get(options.scope, NIL)
    fields = {name: value for name, value in fields.items() if name not in options.ignored}
    custom = {name: fields[name] for name in sorted(fields.keys() - _HONORED_FIELDS - HARMLESS_FIELDS)}
    time_ns, index = number_of(fields.get("time")), number_of(fields.get("index"))
    key, value = fields.get("key"), fields.get("value")
    return Event(line, position, process, kind, function, key, value, time_ns, index, scope, custom)


def _fields(line: int, form: Form) -> dict[str, Form]:
    """Return a record's fields by name. If its keys have a namespace, as in `:op/type`, it's removed."""
    entries = form.form if isinstance(form, Tagged) else form
    if isinstance(entries, dict):
        names = [name_of(key) for key in entries]
        if "type" not in names:
            namespace = next((name.removesuffix("type") for name in names if name.endswith("/type")), "")
            names = [name.removeprefix(namespace) for name in names]
        fields = dict(zip(names, entries.values(), strict=True))
        if len(fields) < len(entries):
            raise BadHistory(line, "the operation has two fields with the same name")
        if fields.keys() >= _REQUIRED_FIELDS:
            return fields
    raise BadHistory(line, f"expected an operation with :type, :process, and :f, got {shown(form):.60}")
