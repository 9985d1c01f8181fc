"""The values in a state and in the calls that led to it, with the records that connect them.

A call such as `complete(job_id, worker, token)` only succeeds if its arguments come from the same job.
"""

from collections import defaultdict, deque
from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum
from itertools import islice
from typing import Any, Final

from raftsim.replicated.hints import DICTS
from raftsim.testing.class_search.scalars import Scalars, in_order, is_collection

_NEWEST_ITEMS: Final = 10  # of each collection
_OLDEST_ITEMS: Final = 4
_MAX_DEPTH: Final = 6
_MAX_CALL_VALUES: Final = 30
_VALUES_PER_CALL_SOURCE: Final = 8
_NO_KEY: Final = object()


@dataclass(eq=False, slots=True)
class Record:
    """An item of a collection, or a call with its result.

    `status` has the values that could show a stage in the record's life, such as enums and what is None or 0.
    """

    parent: Record | None = None
    key: Any = _NO_KEY
    values: set[Any] = field(default_factory=set)
    status: tuple[Any, ...] = ()

    def closeness(self, other: Record) -> int:
        if self is other:
            return 4
        if self.parent is other or other.parent is self:
            return 3
        if self.key is not _NO_KEY and self.key == other.key:
            return 2
        return int(self.key in other.values or other.key in self.values)


Fact = tuple[Any, Record]


class KnownValues:
    """A value's source is its path in the state, such as "orders.total", or in a call, such as "pay().amount".

    `words` are the strings in the class's code, which it may use instead of an enum.
    """

    def __init__(self, scalars: Scalars, words: Collection[str]) -> None:
        self.last_call = Record()  # the last one that changed the state
        self._scalars = scalars
        self._words = words
        self._records: list[tuple[str, Record]] = []
        self._in_state: defaultdict[str, list[Fact]] = defaultdict(list)
        self._in_calls: defaultdict[str, deque[Fact]] = defaultdict(lambda: deque(maxlen=_VALUES_PER_CALL_SOURCE))

    def facts(self, source: str) -> Collection[Fact]:
        return self._in_state.get(source) or self._in_calls.get(source, ())

    def sources_of(self, kind: type) -> list[str]:
        groups: Iterable[tuple[str, Any]] = (*self._in_state.items(), *self._in_calls.items())
        return [source for source, facts in groups if type(facts[-1][0]) is kind]

    def statuses(self) -> list[tuple[str, tuple[Any, ...]]]:
        """Return the status of each record in the state, with the collection that it's in."""
        return [(source, record.status) for source, record in self._records]

    def add_call(self, name: str, arguments: dict[str, Any], result: Any) -> Record:
        """Add a successful call. Parameters with the same name share a source, so that `now` is a single clock."""
        record = Record()
        scalars = self._scalars.split_arguments(arguments)
        scalars += islice(self._scalars.split(f"{name}.result", result), _MAX_CALL_VALUES)
        for path, value in scalars[: 2 * _MAX_CALL_VALUES]:
            if is_reusable(value):
                record.values.add(value)
                self._in_calls[f"call.{path}"].append((value, record))
        return record

    def read_state(self, state: object) -> None:
        self._in_state.clear()
        self._records.clear()
        for name, value in self._scalars.fields_of(state) or ():
            self._visit(name, value, self._new_record(name), 0)

    def _new_record(self, source: str, parent: Record | None = None, key: Any = _NO_KEY) -> Record:
        self._records.append((source, Record(parent, key)))
        return self._records[-1][1]

    def _visit(self, source: str, value: Any, record: Record, depth: int) -> None:
        if depth > _MAX_DEPTH:
            return
        if (named := self._scalars.fields_of(value)) is not None:
            for name, part in named:
                self._visit(f"{source}.{name}", part, record, depth + 1)
        elif isinstance(value, DICTS):
            record.status += (min(len(value), 2),)
            for key in _sample(list(value)):
                entry = self._new_record(source, record, key)
                self._visit(f"{source}.key", key, entry, depth + 1)
                self._visit(source, value[key], entry, depth + 1)
        elif is_collection(value):
            record.status += (min(len(value), 2),)
            for item in _sample(in_order(value)):
                is_record = is_collection(item) or self._scalars.fields_of(item) is not None
                self._visit(
                    source, item, self._new_record(source, record) if is_record or not depth else record, depth + 1
                )
        else:
            if value is None or isinstance(value, bool | Enum) or (type(value) is str and value in self._words):
                record.status += (value,)
            elif isinstance(value, int | float | Decimal) and not source.endswith(".key"):
                record.status += (not value,)
            if is_reusable(value):
                record.values.add(value)
                self._in_state[source].append((value, record))


def _sample(items: list[Any]) -> list[Any]:
    return items if len(items) <= _OLDEST_ITEMS + _NEWEST_ITEMS else items[:_OLDEST_ITEMS] + items[-_NEWEST_ITEMS:]


def is_reusable(value: object) -> bool:
    return value is not None and isinstance(value, Hashable) and not isinstance(value, bool)
