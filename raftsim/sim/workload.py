"""Generate random client operations on variables, and record their results for check/client_history.

Each value is written by exactly one operation, so reading the value proves that the operation took effect.
"""

from bisect import bisect
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import accumulate
from random import Random
from typing import Any, Final

from raftsim.check import SOME, Operation
from raftsim.machine.variable_commands import delete_command
from raftsim.machine.variables import put_command
from raftsim.server.requests import Command, Query

NAMESPACE: Final = "default"
ITEM: Final = "value"
FUNCTIONS: Final = ("get", "put", "cas", "delete", "list")


@dataclass(frozen=True, slots=True)
class Mix:
    """A workload mix: the number of keys under `prefix`, and the relative weight of each kind of operation."""

    prefix: str = "load/"
    keys: int = 4
    gets: float = 9
    puts: float = 5
    cas: float = 4
    deletes: float = 1
    lists: float = 0

    def names(self) -> list[str]:
        """Return the key names."""
        return [f"{self.prefix}{number}" for number in range(self.keys)]

    def script(self, name: str, rng: Random) -> Script:
        """Create the source of operations for one client."""
        return Script(name, self, rng)


class Script:
    """A source of random operations for one client. It only uses check-and-set on keys that the client has seen."""

    def __init__(self, name: str, mix: Mix, rng: Random) -> None:
        self.name = name
        self._keys = mix.names()
        self._prefix = mix.prefix
        # Cumulative weights, in the same order as FUNCTIONS.
        self._weights = list(accumulate((mix.gets, mix.puts, mix.cas, mix.deletes, mix.lists)))
        self._rng = rng
        self._seen: dict[str, tuple[str | None, int]] = {}  # each key's last seen value and modify index
        self._count = 0

    def next(self, now: float) -> tuple[Operation, Command | Query]:
        """Return a new operation that starts at `now`, along with its request."""
        key = self._rng.choice(self._keys)
        # This is equivalent to `Random.choices`, but skips its argument checks.
        function = FUNCTIONS[bisect(self._weights, self._rng.random() * self._weights[-1], 0, len(FUNCTIONS) - 1)]
        if function == "cas" and key in self._seen:
            value, index = self._seen[key]
            new = self._value()
            return self._operation(function, key, (value, new), now), _put(key, new, index, now)
        match function:
            case "get":
                return self.get(key, now)
            case "delete":
                return self._operation(function, key, None, now), Command(delete_command(NAMESPACE, key, None))
            case "list":
                return self._operation(function, self._prefix, None, now), Query(("list", NAMESPACE, self._prefix))
        return self.put(key, now)

    def get(self, key: str, now: float) -> tuple[Operation, Query]:
        return self._operation("get", key, None, now), Query(("get", NAMESPACE, key))

    def put(self, key: str, now: float) -> tuple[Operation, Command]:
        value = self._value()
        return self._operation("put", key, value, now), _put(key, value, None, now)

    def answered(self, operation: Operation, result: Any, now: float) -> None:
        """Record the state machine's result. List results hold modify indexes until `with_values` resolves them."""
        operation.returned = now
        operation.index = result["index"]
        if operation.function == "list":
            operation.output = {listed["Path"]: listed["ModifyIndex"] for listed in result["variables"]}
            return
        variable = result["variable"]
        current = (variable["Items"][ITEM], variable["ModifyIndex"]) if variable else (None, 0)
        if operation.function == "get":
            operation.output = current[0]
        elif operation.function == "cas":
            operation.output = result["result"] == "ok"
        self._seen[operation.key] = current

    def _operation(self, function: str, key: str, argument: Any, now: float) -> Operation:
        return Operation(self.name, function, key, argument, None, now)

    def _value(self) -> str:
        self._count += 1
        return f"{self.name}-{self._count}"


def with_values(history: Iterable[Operation]) -> list[Operation]:
    """Sort the history by call time, and replace the modify indexes in list results with values.

    An index can be resolved only if another operation returned it along with a value.
    """
    operations = sorted(history, key=lambda operation: operation.called)
    values: dict[tuple[str, int], Any] = {}
    for operation in operations:
        if operation.returned is not None:
            match operation.function:
                case "put":
                    values[operation.key, operation.index] = operation.argument
                case "get" if operation.output is not None:
                    values[operation.key, operation.index] = operation.output
                case "cas" if operation.output:
                    values[operation.key, operation.index] = operation.argument[1]
    for operation in operations:
        if operation.function == "list" and operation.output is not None:
            operation.output = {key: values.get((key, index), SOME) for key, index in operation.output.items()}
    return operations


def _put(key: str, value: str, cas: int | None, now: float) -> Command:
    return Command(put_command(NAMESPACE, key, {ITEM: value}, cas, round(now * 1e9)))
