"""Minimizes a sequence of calls that fails."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import timedelta
from decimal import Decimal
from typing import Any, Final, NamedTuple

from raftsim.machine.user_errors import USER_ERRORS, CannotReplay
from raftsim.replicated.extremes import NeverFinishes
from raftsim.testing.class_search.checked_instance import (
    CallFailed,
    CheckedInstance,
    EncodedCall,
    Subject,
    encoded,
    replay_elsewhere,
)
from raftsim.testing.class_search.scalars import Scalars, in_order, is_collection

_MAX_CALLS: Final = 8000  # in all attempts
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


class Shrinker:
    def __init__(self, subject: Subject, scalars: Scalars, failure: Failure, *, replays: bool) -> None:
        self._subject = subject
        self._scalars = scalars
        self._failure = failure
        self._replays = replays
        self._remaining = _MAX_CALLS

    def shrink(self) -> Failure:
        before = None
        while before != self._failure.calls:
            before = self._failure.calls
            self._delete_calls()
            while any(map(self._fails, self._simplifications())):
                pass
        return self._failure

    def _fails(self, calls: Sequence[EncodedCall | None]) -> bool:
        valid = list(filter(None, calls))
        if self._remaining <= 0 or len(valid) < len(calls) or valid == self._failure.calls:
            return False
        self._remaining -= len(calls)
        failure = failure_of(self._subject, valid, replays=self._replays)
        self._failure = failure or self._failure
        if failure is not None and isinstance(failure.error.__cause__, NeverFinishes):
            self._remaining -= _MAX_CALLS // 5
        return failure is not None

    def _delete_calls(self) -> None:
        size = len(self._failure.calls)
        while size > 1:
            size, start = (size + 1) // 2, 0
            while start < len(calls := self._failure.calls):
                rest = calls[:start] + calls[start + size :]
                if not (rest and (self._fails(rest) or self._fails(self._renumbered(start, start + size)))):
                    start += size

    def _renumbered(self, start: int, end: int) -> list[EncodedCall | None]:
        """Delete a range of calls, and update the arguments that are results of the later ones, such as IDs."""
        calls = self._failure.calls
        if self._remaining <= 0 or isinstance(self._failure.error.__cause__, NeverFinishes):
            return []
        old, new = CheckedInstance(self._subject).state, CheckedInstance(self._subject).state
        renamed: dict[Any, Any] = {}
        kept: list[EncodedCall | None] = []

        def rename(name: str, value: Any) -> Any:
            return renamed.get((_noun(name), value), value)

        for position, call in enumerate(calls):
            if start <= position < end:
                self._result(call, old)
                continue
            kept.append(self._with_scalars(call, rename))
            if (changed := kept[-1]) is not None and position < len(calls) - 1:
                for was, now in zip(self._result(call, old), self._result(changed, new), strict=False):
                    if was != now:
                        renamed |= {(noun, was): now for noun in self._nouns_for(was, calls[position + 1 :])}
        return kept if renamed else list(calls)

    def _nouns_for(self, result: Any, later: Sequence[EncodedCall]) -> list[str]:
        """Guess which parameters refer to a result. A number may also be an amount, but an ID usually comes first."""
        scalars = [self._scalars.split_arguments(call.arguments()) for call in later]
        return [
            _noun(name)
            for arguments in scalars
            for position, (name, value) in enumerate(arguments)
            if value == result and (type(value) is not int or position == 0 or name.endswith("id"))
        ]

    def _result(self, call: EncodedCall, state: Any) -> list[Any]:
        try:
            return [value for _, value in self._scalars.split("", call.method.function(state, **call.arguments()))]
        except USER_ERRORS:
            return []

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
        if self._scalars.fields_of(value) is None and (isinstance(value, dict) or is_collection(value)) and value:
            items = list(value.items()) if isinstance(value, dict) else in_order(value)
            for kept in (items[: len(items) // 2], items[1:], items[:-1]):
                yield dict(kept) if isinstance(value, dict) else type(value)(kept)

    def _with_scalars(self, call: EncodedCall, change: Callable[[str, Any], Any]) -> EncodedCall | None:
        arguments = call.arguments()
        scalars = [change(name, value) for name, value in self._scalars.split_arguments(arguments)]
        return encoded(call.method, self._scalars.join_arguments(arguments, scalars))


def _noun(name: str) -> str:
    return name.rpartition(".")[2]


def _replacing(old: Any, new: Any) -> Callable[[str, Any], Any]:
    return lambda _, value: new if type(value) is type(old) and value == old else value
