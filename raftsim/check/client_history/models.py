"""Models of the checked data types. They reduce each operation to the values it found and the value it set.

Every operation has the same form, `Effect`: the values it found at keys, those it did not find, and the one it set.
An operation without an answer may have happened. A check-and-set that found another value changed nothing, which
equals not having happened, so an open one counts as one that may have succeeded.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from typing import Any, Final, NamedTuple, Protocol

from raftsim.check.client_history.operation import Operation

Value = Hashable  # None: the key is absent
Fact = tuple[Any, Value]  # a key and its value


class _Some:
    def __repr__(self) -> str:
        return "something"


SOME: Final = _Some()  # in a list: the key was there, its value was not returned


class Effect(NamedTuple):
    """The operation happened in a state with all of `finds` and none of `misses`; from then on `sets` was true."""

    finds: tuple[Fact, ...] = ()
    misses: tuple[Fact, ...] = ()
    sets: Fact | None = None


class Model(Protocol):
    """A data type. `initial` is the first value of every key."""

    initial: Value

    def effect(self, operation: Operation, keys: Collection[str]) -> Effect:
        """The effect of `operation`; `keys` are all keys of the history. Raises ValueError for an unknown function."""
        ...

    def keys(self, operation: Operation) -> Collection[str]:
        """The keys that the operation names."""
        ...


class Register:
    """A register at each key: `read` -> value, `write` value, `cas` (expected, new) -> whether it was done."""

    def __init__(self, initial: Value = None) -> None:
        self.initial = initial

    def effect(self, operation: Operation, _: Collection[str]) -> Effect:
        match operation.function:
            case "read":
                return _read(operation)
            case "write":
                return Effect(sets=(operation.key, operation.argument))
            case "cas":
                return _cas(operation)
        raise _unknown(operation, "register")

    def keys(self, operation: Operation) -> Collection[str]:
        return (operation.key,)


class Map:
    """A map from keys to values, of which None says that the key is absent.

    `get` -> value, `put` value, `cas` (expected, new) -> whether it was done (None on either side: absent), `delete`,
    and `list`, whose `key` is a prefix -> {key: value or SOME} of all keys that begin so.
    """

    initial: Value = None

    def effect(self, operation: Operation, keys: Collection[str]) -> Effect:
        match operation.function:
            case "get":
                return _read(operation)
            case "put":
                return Effect(sets=(operation.key, operation.argument))
            case "cas":
                return _cas(operation)
            case "delete":
                return Effect(sets=(operation.key, None))
            case "list":
                return _list(operation, keys)
        raise _unknown(operation, "map")

    def keys(self, operation: Operation) -> Collection[str]:
        if operation.function != "list":
            return (operation.key,)
        return () if operation.returned is None else tuple(operation.output)


def _read(operation: Operation) -> Effect:
    return Effect() if operation.returned is None else Effect(finds=((operation.key, operation.output),))


def _cas(operation: Operation) -> Effect:
    pair = operation.argument
    if not isinstance(pair, Sequence) or isinstance(pair, str) or len(pair) != 2:
        raise ValueError(f"the argument of cas is a pair, the expected and the new value: {operation}")
    expected, new = pair
    facts = ((operation.key, expected),)
    if operation.returned is None or operation.output:
        return Effect(finds=facts, sets=(operation.key, new))
    return Effect(misses=facts)


def _list(operation: Operation, keys: Collection[str]) -> Effect:
    if operation.returned is None:
        return Effect()
    listed = operation.output
    facts = [(key, listed.get(key)) for key in sorted(keys) if key.startswith(operation.key)]
    finds = [fact for fact in facts if fact[1] is not SOME]
    # A key without the prefix must not be in the answer: no key ever holds SOME, so this effect is impossible.
    finds += [(key, SOME) for key in sorted(listed) if not key.startswith(operation.key)]
    misses = [(key, None) for key, value in facts if value is SOME]
    return Effect(tuple(finds), tuple(misses))


def _unknown(operation: Operation, model: str) -> ValueError:
    return ValueError(f"a {model} has no function {operation.function!r}")
