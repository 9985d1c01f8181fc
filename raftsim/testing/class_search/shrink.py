"""Minimizes a sequence of calls that fails."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import timedelta
from decimal import Decimal
from itertools import repeat
from typing import Any, Final, NamedTuple

from raftsim.machine.user_errors import USER_ERRORS, CannotReplay
from raftsim.replicated.extremes import NeverFinishes, cpu_limit
from raftsim.replicated.hints import DICTS
from raftsim.testing.class_search.checked_instance import (
    CallFailed,
    CheckedInstance,
    EncodedCall,
    Subject,
    encoded,
    replay_elsewhere,
)
from raftsim.testing.class_search.known_values import is_reusable
from raftsim.testing.class_search.scalars import Scalars, in_order, is_collection

_MAX_CALLS: Final = 30_000  # in all attempts
_REPLAY_COST: Final = 4
_DELETED: Final = object()
_SIMPLEST: Final[dict[type, Sequence[Any]]] = {
    int: (1, 2, 10),
    float: (1.0, 2.0),
    Decimal: (Decimal(1), Decimal(2)),
    timedelta: (timedelta(seconds=1),),
    str: ("a", "b", "c", "d"),
}


class Failure(NamedTuple):
    calls: list[EncodedCall]
    error: CallFailed


def failure_of(subject: Subject, calls: Sequence[EncodedCall], *, replays: bool) -> Failure | None:
    """Run calls up to the first failure. With `replays`, other processes also run them."""
    instance = CheckedInstance(subject)
    try:
        for call in calls:
            instance.run(call)
        if replays:
            with suppress(CannotReplay):
                replay_elsewhere(subject, calls)
    except CallFailed as error:
        return Failure(instance.calls, error)
    return None


def _may_fail(subject: Subject, calls: Sequence[EncodedCall]) -> bool:
    """Run calls quickly, with the slow checks only on the last one."""
    try:
        with cpu_limit(lambda: any(call.has_extremes() for call in calls)):
            instance = CheckedInstance(subject, calls[:-1])
        instance.run(calls[-1])
    except USER_ERRORS:
        return True
    return False


class Shrinker:
    def __init__(self, subject: Subject, scalars: Scalars, failure: Failure, *, replays: bool) -> None:
        self._subject = subject
        self._scalars = scalars
        self._failure = failure
        self._replays = replays
        self._remaining = _MAX_CALLS

    def shrink(self) -> Failure:
        *calls, last = self._failure.calls
        self._fails([*(call for call in calls if call.method.is_command), last])
        self._fails(self._renumbered(0, 0))
        before = None
        while before != self._failure.calls:
            before = self._failure.calls
            self._delete_calls()
            while any(map(self._fails, self._simplifications())):
                pass
        return self._failure

    def _fails(self, calls: Sequence[EncodedCall | None]) -> bool:
        valid = list(filter(None, calls))
        if self._remaining <= 0 or not 0 < len(valid) == len(calls) or valid == self._failure.calls:
            return False
        self._remaining -= len(calls) * (_REPLAY_COST if self._replays else 1)
        may_fail = self._replays or _may_fail(self._subject, valid)
        failure = failure_of(self._subject, valid, replays=self._replays) if may_fail else None
        self._failure = failure or self._failure
        if failure is not None and isinstance(failure.error.__cause__, NeverFinishes):
            self._remaining -= _MAX_CALLS // 5
        return failure is not None

    def _delete_calls(self) -> None:
        size = len(self._failure.calls)
        while size > 1:
            # Later calls depend on earlier ones, so they have to go first.
            size, end = (size + 1) // 2, len(self._failure.calls) - (not self._replays)
            while end > 0:
                calls, start = self._failure.calls, max(0, end - size)
                if not self._fails(calls[:start] + calls[end:]):
                    self._fails(self._renumbered(start, end))
                end = start if size > 3 else end - 1

    def _renumbered(self, start: int, end: int) -> list[EncodedCall | None]:
        """Delete a range of calls, along with those that refer to their results or are rejected.

        The results of later calls may change, as sequential IDs do, so the arguments that refer to them are updated.
        """
        calls = self._failure.calls
        if self._remaining <= 0 or isinstance(self._failure.error.__cause__, NeverFinishes):
            return []
        old, new = CheckedInstance(self._subject).state, CheckedInstance(self._subject).state
        renamed: dict[Any, Any] = {}  # by parameter name and old value
        kept: list[EncodedCall | None] = []

        def rename(name: str, value: Any) -> Any:
            return renamed.get((_noun(name), value), value) if is_reusable(value) else value

        self._remaining -= len(calls)
        later = [self._scalars.split_arguments(call.arguments()) for call in calls]
        for position, call in enumerate(calls[:-1]):
            changed = None if start <= position < end else self._with_scalars(call, rename)
            was, now = self._result(call, old), None if changed is None else self._result(changed, new)
            if now is not None:
                kept.append(changed)
            for old_value, new_value in zip(was or (), repeat(_DELETED) if now is None else now, strict=False):
                if old_value != new_value and is_reusable(old_value):
                    nouns = self._nouns_for(old_value, later[position + 1 :])
                    renamed |= {(noun, old_value): new_value for noun in nouns}
        return [*kept, self._with_scalars(calls[-1], rename)]

    def _nouns_for(self, result: Any, later: Sequence[list[tuple[str, Any]]]) -> list[str]:
        """Guess which parameters refer to a result. A number may also be an amount, but an ID usually comes first."""
        return [
            _noun(name)
            for arguments in later
            for position, (name, value) in enumerate(arguments)
            if value == result and (type(value) is not int or position == 0 or name.endswith("id"))
        ]

    def _result(self, call: EncodedCall, state: Any) -> list[Any] | None:
        """Return the scalars in a call's result, or None if it raised."""
        try:
            with cpu_limit(lambda: any(each.has_extremes() for each in self._failure.calls)):
                return [value for _, value in self._scalars.split("", call.method.function(state, **call.arguments()))]
        except USER_ERRORS:
            return None

    def _simplifications(self) -> Iterator[list[EncodedCall | None]]:
        calls = self._failure.calls
        if self._remaining <= 0:
            return
        for position, call in enumerate(calls):
            arguments = call.arguments()
            for name, value in arguments.items():
                for shorter in self._shorter(value):
                    yield [*calls[:position], encoded(call.method, arguments | {name: shorter}), *calls[position + 1 :]]
        values = [value for call in calls for _, value in self._scalars.split_arguments(call.arguments())]
        for old in {repr(value): value for value in values if type(value) in _SIMPLEST}.values():
            simplest = _SIMPLEST[type(old)]
            for new in simplest[: simplest.index(old)] if old in simplest else simplest:
                yield [self._with_scalars(call, _replacing(old, new)) for call in calls]

    def _shorter(self, value: Any) -> Iterator[Any]:
        if self._scalars.fields_of(value) is None and (isinstance(value, DICTS) or is_collection(value)) and value:
            items = list(value.items()) if isinstance(value, DICTS) else in_order(value)
            for kept in (items[: len(items) // 2], items[1:], items[:-1]):
                yield dict(kept) if isinstance(value, DICTS) else type(value)(kept)

    def _with_scalars(self, call: EncodedCall, change: Callable[[str, Any], Any]) -> EncodedCall | None:
        arguments = call.arguments()
        scalars = [change(name, value) for name, value in self._scalars.split_arguments(arguments)]
        if any(scalar is _DELETED for scalar in scalars):
            return None
        return encoded(call.method, self._scalars.join_arguments(arguments, scalars))


def _noun(name: str) -> str:
    return name.rpartition(".")[2]


def _replacing(old: Any, new: Any) -> Callable[[str, Any], Any]:
    return lambda _, value: new if type(value) is type(old) and value == old else value
