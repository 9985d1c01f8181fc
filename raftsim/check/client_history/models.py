"""Models of the data types that can be checked.

A model reduces every operation to an `Effect`: the values that it found, the values that it didn't find, and the value
that it set.

An operation with no response is indeterminate, because it may have taken effect. A failed check-and-set changes
nothing, which is equivalent to never having run. An indeterminate check-and-set is therefore treated as possibly
successful.
"""

from collections.abc import Collection, Hashable, Sequence
from typing import Any, Final, NamedTuple, Protocol

from raftsim.check.client_history.operation import Operation

Value = Hashable  # None means the key is absent
Fact = tuple[Any, Value]  # a key and its value


class _Some:
    def __repr__(self) -> str:
        return "something"


SOME: Final = _Some()  # in a list result, the key exists but its value wasn't returned


class Effect(NamedTuple):
    """What an operation observed and changed.

    Before the operation, every fact in `finds` held and no fact in `misses` did. After the operation, `sets` held.
    """

    finds: tuple[Fact, ...] = ()
    misses: tuple[Fact, ...] = ()
    sets: Fact | None = None


class Model(Protocol):
    """A data type. `initial` is the initial value of every key."""

    initial: Value

    def effect(self, operation: Operation, keys: Collection[str]) -> Effect:
        """Return the effect of `operation`, given all `keys` in the history.

        Raises ValueError for an unknown function.
        """
        ...

    def keys(self, operation: Operation) -> Collection[str]:
        """Return the keys that the operation refers to."""
        ...


class Register:
    """One register per key.

    `read` returns the value, and `write` takes a value. `cas` takes (expected, new) and returns whether it succeeded.
    """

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
    """A map from keys to values, where None means that the key is absent.

    - `get` returns the value, `put` takes a value, and `delete` removes the key.
    - `cas` takes (expected, new) and returns whether it succeeded. Either value can be None.
    - `list` treats `key` as a prefix and returns {key: value or SOME} for every matching key.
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
        raise ValueError(f"the argument of cas must be a pair (expected, new): {operation}")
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
    # The response must not include a key outside the prefix. No key ever holds SOME, so this makes the effect
    # impossible.
    finds += [(key, SOME) for key in sorted(listed) if not key.startswith(operation.key)]
    misses = [(key, None) for key, value in facts if value is SOME]
    return Effect(tuple(finds), tuple(misses))


def _unknown(operation: Operation, model: str) -> ValueError:
    return ValueError(f"unknown function {operation.function!r} for a {model}")
