"""Types shared by the history readers, and the conversion of their calls to `Map` operations."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from raftsim.check.client_history.operation import Operation
from raftsim.check.history_files.forms import EMPTY_STRING, NIL, Form, is_string, shown

REGISTER: Final = "the register"  # the key of a history that has no keys
SETUP: Final = "setup"  # the process that writes the initial values
READ: Final = "read"
GET: Final = "get"  # a read in a key-value store, where a missing key may read as ""
WRITE: Final = "write"
CAS: Final = "cas"
APPEND: Final = "append"
DELETE: Final = "delete"
READS: Final = (READ, GET)
FUNCTIONS: Final = {
    **{name: name for name in (READ, GET, WRITE, CAS, APPEND, DELETE)},
    "r": READ,
    "w": WRITE,
    "put": WRITE,
}


class BadHistory(ValueError):
    """The input isn't a history that can be checked. `line` starts at 1."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


class AmbiguousHistory(BadHistory):
    """The history has several meanings. Each of `choices` is a value for the field `option` of `HistoryOptions`.

    `default` is the choice to use even if the result depends on it, or "" if the user then has to choose.
    """

    def __init__(self, line: int, message: str, option: str, choices: Sequence[str], default: str) -> None:
        super().__init__(line, message)
        self.option = option
        self.choices = choices
        self.default = default


class TooManyOperations(Exception):
    """The history is too long to check, so the rest of it wasn't read."""


@dataclass(frozen=True, slots=True)
class HistoryOptions:
    """What the user knows about a history that the file doesn't say.

    - `initial` is the initial value of every key.
    - `pairs` is "keys" if a pair is `[key value]`, "values" if it's a plain value, or "" to infer that.
    - `order` is "file" or "time", or "" to use the file's order and compare the result with that of the times.
    - `ignored` has the names of harmless fields.
    - `skips_nil_reads` lets a read of nil match any value, as in Knossos.
    - `scope` is the name of a field that's read as part of the key, to see whether the result depends on it.
    """

    initial: Form = NIL
    pairs: str = ""
    order: str = ""
    ignored: frozenset[str] = frozenset()
    skips_nil_reads: bool = False
    scope: str = ""


@dataclass(frozen=True, slots=True)
class Call:
    """An operation that took effect, or that may have if `returned` is None.

    `value` is the value that was read, written, or appended. A check-and-set also has `expected` and `swapped`.
    `found` is true if a read explicitly reported that its key exists.
    """

    line: int
    process: str
    function: str
    key: str
    value: Form
    called: float
    returned: float | None
    expected: Form = NIL
    swapped: bool = True
    found: bool = False


class History(NamedTuple):
    """A parsed history. `times` maps each timestamp in the operations to seconds."""

    operations: list[Operation]
    times: Mapping[float, float]


def unknown_field(line: int, name: str) -> BadHistory:
    return BadHistory(
        line,
        f"unknown field '{name:.40}', which could change the meaning of the operation. If it doesn't, pass "
        f"-ignore={name:.40}",
    )


def history_of(calls: Sequence[Call], times: Mapping[float, float], options: HistoryOptions) -> History:
    """Convert calls to operations. An initial value becomes a write that precedes them all. Raises BadHistory."""
    absent = {NIL, EMPTY_STRING} if _is_string_store(calls) else {NIL}
    _check_keys(calls)
    _check_found(calls, absent)
    _check_appends(calls, options.initial)
    if options.skips_nil_reads:
        calls = [call for call in calls if call.function not in READS or call.value != NIL]
    if calls and options.initial != NIL:
        start = min(times)
        before = start - max(1, abs(start))  # subtracting 1 from a large float wouldn't change it
        times = {**times, before: times[start]}
        keys = dict.fromkeys(call.key for call in calls)
        calls = [*(Call(1, SETUP, WRITE, key, options.initial, before, before) for key in keys), *calls]
    return History([_operation(call, absent) for call in calls], times)


def _is_string_store(calls: Sequence[Call]) -> bool:
    """Return whether a missing key reads as "", as in Porcupine's key-value model."""
    if any(call.function == APPEND for call in calls):
        return True
    results = [call.value for call in calls if call.function == GET and call.returned is not None and not call.found]
    return EMPTY_STRING in results and NIL not in results


def _check_keys(calls: Sequence[Call]) -> None:
    keyed = next((call for call in calls if call.key != REGISTER), None)
    unkeyed = next((call for call in calls if call.key == REGISTER), None)
    if keyed and unkeyed:
        raise BadHistory(unkeyed.line, f"the operation has no key, but the one on line {keyed.line} does")


def _check_found(calls: Sequence[Call], absent: set[str]) -> None:
    for call in calls:
        if call.found and (value := shown(call.value)) in absent:
            problem = f"the read reports that the key exists, but {value} means a missing key in this history"
            raise BadHistory(call.line, f"{problem}. To check only the values, pass -ignore=Exists,Found")


def _check_appends(calls: Sequence[Call], initial: Form) -> None:
    appended_keys = {call.key for call in calls if call.function == APPEND}
    for call in calls:
        if call.key not in appended_keys:
            continue
        if call.function == CAS:
            raise BadHistory(call.line, f"cas and append on the same key ({call.key:.40}) aren't supported")
        for value in (call.value, initial):
            if value != NIL and not is_string(value):
                raise BadHistory(call.line, f"append is supported only for strings, got {shown(value):.60}")


def _operation(call: Call, absent: set[str]) -> Operation:
    value, expected = (None if text in absent else text for text in (shown(call.value), shown(call.expected)))
    is_open = call.returned is None
    argument: object = value
    output: object = None
    if call.function in READS:
        function, argument, output = "get", None, None if is_open else value
    elif call.function == CAS:
        function, argument, output = "cas", (expected, value), None if is_open else call.swapped
    elif call.function == APPEND:
        function = "append"
    else:
        function = "delete" if value is None else "put"
    return Operation(call.process, function, call.key, argument, output, call.called, call.returned)
