"""A table of variables that is indexed by name and stored in sorted, copy-on-write blocks.

Invariant: once a reader has a block, that block never changes. The next write replaces it with a copy instead. A
listing or snapshot can therefore capture the state at one index just by copying the list of blocks, which is a few
hundred references for 100,000 variables. Anything that a reader computes from a block stays valid for the life of the
block, so the block caches it for other readers.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterator, Sequence
from typing import Any, Final

from raftsim.machine.base import Slices
from raftsim.machine.variable_records import Key, Variable
from raftsim.machine.variable_types import VariableData
from raftsim.machine.variable_validation import ANY_NAMESPACE
from raftsim.machine.watches import Watches

BLOCK: Final = 256  # maximum variables per block
MAX_CACHED_RESULTS: Final = 4  # cached results per block; the oldest is evicted first
MAX_COMPARED_PARTS: Final = 32  # bounds the work of `is_unchanged`, which doesn't run in slices
_LAST: Final = "\U0010ffff"  # sorts after every character in a name


class Block:
    """A run of adjacent variables, with their keys in sorted order.

    `results` caches values that readers have computed from the block. `readers` is the table's reader count at the time
    the block was created.
    """

    def __init__(self, keys: list[Key], variables: dict[Key, Variable], readers: int) -> None:
        self.keys = keys
        self.variables = variables
        self.readers = readers
        self.results: dict[Any, Any] = {}


class Place:
    """The position of a block, which is shared by any copies that replace it.

    It changes when blocks are added or removed.
    """

    def __init__(self, number: int) -> None:
        self.number = number


class VariableTable:
    """Every read and every change is reported to `watches`."""

    def __init__(self) -> None:
        self.watches = Watches()
        self._blocks: list[Block] = []  # sorted by key
        self._places: list[Place] = []  # one per block
        self._place_of: dict[Key, Place] = {}
        self._readers = 0

    def __len__(self) -> int:
        return len(self._place_of)

    def __iter__(self) -> Iterator[Variable]:
        """Iterate over the variables in sorted order, as they were at the time of the call."""
        blocks = self._blocks_for_reader(ANY_NAMESPACE, "")
        return (block.variables[key] for block in blocks for key in block.keys)

    def get(self, key: Key) -> Variable | None:
        self.watches.variable_read(key)
        place = self._place_of.get(key)
        return None if place is None else self._blocks[place.number].variables[key]

    def put(self, variable: Variable) -> None:
        """Add a variable, or replace the existing variable with the same name."""
        key = (variable.namespace, variable.path)
        self.watches.variable_changed(key)
        place = self._place_of.get(key)
        if place is None:
            self._report_if_unused(variable.namespace)
            self._add(key, variable)
        else:
            self._writable(place).variables[key] = variable

    def overwrite(self, key: Key, items: dict[str, str], index: int, time_ns: int) -> bool:
        """Replace a variable's items, and return False if the variable is missing or locked.

        This is twice as fast as calling `get` and `put`.
        """
        place = self._place_of.get(key)
        if place is None:
            return False
        variables = self._writable(place).variables
        old = variables[key]
        if old.lock is not None:
            return False
        self.watches.variable_changed(key)
        variables[key] = Variable(old.namespace, old.path, items, old.create_index, old.create_time, index, time_ns)
        return True

    def remove(self, key: Key) -> None:
        """Remove the variable with this name, which must exist."""
        self.watches.variable_changed(key)
        place = self._place_of.pop(key)
        block = self._writable(place)
        del block.variables[key]
        del block.keys[bisect_left(block.keys, key)]
        if not block.keys:
            del self._blocks[place.number]
            del self._places[place.number]
            self._renumber(place.number)
        self._report_if_unused(key[0])

    def fill(self, variables: list[Variable]) -> Slices[None]:
        """Add `variables`, which must be sorted, to an empty table."""
        for first in range(0, len(variables), BLOCK):
            if first:
                yield
            part = {(variable.namespace, variable.path): variable for variable in variables[first : first + BLOCK]}
            self._insert(len(self._blocks), Block(list(part), part, 0))

    def listed(self, namespace: str, prefix: str) -> VariableList:
        return VariableList(self._blocks_for_reader(namespace, prefix), namespace, prefix)

    def for_namespaces(self) -> VariableList:
        """Return an empty list whose `namespaces` and `has_namespace` describe the table."""
        self.watches.namespaces_read()
        self._readers += 1
        return VariableList(self._blocks.copy(), "", _LAST)

    def _report_if_unused(self, namespace: str) -> None:
        """Report a namespace that's about to get its first variable, or has just lost its last."""
        if self.watches.are_namespaces_watched() and not VariableList(self._blocks, "", "").has_namespace(namespace):
            self.watches.namespaces_changed()

    def _blocks_for_reader(self, namespace: str, prefix: str) -> list[Block]:
        """Return the current blocks for a new reader of this prefix."""
        self.watches.prefix_read(namespace, prefix)
        self._readers += 1
        return self._blocks.copy()

    def _writable(self, place: Place) -> Block:
        """Return the block at `place`, first replacing it with a copy if a reader might have it."""
        block = self._blocks[place.number]
        if block.readers != self._readers:
            block = self._blocks[place.number] = Block(block.keys.copy(), block.variables.copy(), self._readers)
        return block

    def _add(self, key: Key, variable: Variable) -> None:
        if not self._blocks:
            self._insert(0, Block([key], {key: variable}, self._readers))
            return
        number = _block_with(self._blocks, key)
        place = self._places[number]
        block = self._writable(place)
        insort(block.keys, key)
        block.variables[key] = variable
        self._place_of[key] = place
        if len(block.keys) > BLOCK:
            half = block.keys[BLOCK // 2 :]
            del block.keys[BLOCK // 2 :]
            self._insert(number + 1, Block(half, {key: block.variables.pop(key) for key in half}, self._readers))

    def _insert(self, number: int, block: Block) -> None:
        place = Place(number)
        self._blocks.insert(number, block)
        self._places.insert(number, place)
        self._place_of.update(dict.fromkeys(block.keys, place))
        self._renumber(number + 1)

    def _renumber(self, first: int) -> None:
        for number in range(first, len(self._places)):
            self._places[number].number = number


class Part:
    """A possibly empty run of adjacent variables in a listing."""

    def __init__(self, block: Block, first: int, end: int) -> None:
        self._block = block
        self._first = first
        self._end = end

    def __len__(self) -> int:
        return self._end - self._first

    def metadata(self) -> list[VariableData]:
        variables = self._block.variables
        return [variables[key].metadata() for key in self._block.keys[self._first : self._end]]

    def modified_after(self, index: int) -> bool:
        variables = self._block.variables
        return any(variables[key].modify_index > index for key in self._block.keys[self._first : self._end])

    def result(self, key: object) -> Any:
        """Return the value that `keep` cached for this part of the block under `key`, or None."""
        return self._block.results.get((self._first, self._end, key))

    def keep[T](self, key: object, result: T) -> T:
        """Cache a result computed from the metadata, and return it."""
        results = self._block.results
        if len(results) >= MAX_CACHED_RESULTS:
            del results[next(iter(results))]
        results[self._first, self._end, key] = result
        return result


class VariableList:  # noqa: PLW1641 - a list has no hash
    """The metadata of the variables in `namespace` (which can be ANY_NAMESPACE) whose paths start with `prefix`.

    This is a `Sequence` over the state at a single index. Items are computed as they're read, so use `parts` to read a
    long list.
    """

    def __init__(self, blocks: list[Block], namespace: str, prefix: str) -> None:
        self._blocks = blocks
        self._namespace = namespace
        self._prefix = prefix

    def __iter__(self) -> Iterator[VariableData]:
        for part in self.parts():
            yield from part.metadata()

    def __len__(self) -> int:
        return sum([len(part) for part in self.parts()])

    def __getitem__(self, index: Any) -> Any:
        return list(self)[index]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and list(self) == list(other)

    def parts(self, start: Key = ("", "")) -> Iterator[Part]:
        """Yield the list in small parts, skipping any variables before `start`."""
        prefix = self._prefix
        if self._namespace != ANY_NAMESPACE:
            yield from self._between(start, (self._namespace, prefix), (self._namespace, prefix + _LAST))
        elif not prefix:
            yield from self._between(start, ("", ""), (_LAST, ""))
        else:
            next_key = (start[0], "")
            while (namespace := self._namespace_from(next_key)) is not None:
                yield from self._between(start, (namespace, prefix), (namespace, prefix + _LAST))
                next_key = (namespace + "\0", "")

    def is_unchanged(self, index: int, length: int) -> bool:
        """Return whether this list is known to equal the one that had `length` variables at `index`.

        A new or updated variable has a later index. Without one, a deletion has made the list shorter.
        """
        count = 0
        for number, part in enumerate(self.parts()):
            if number == MAX_COMPARED_PARTS or part.modified_after(index):
                return False
            count += len(part)
        return count == length

    def namespaces(self) -> Iterator[str]:
        """Yield every namespace that contains variables, in order, regardless of this list's filters."""
        next_key = ("", "")
        while (name := self._namespace_from(next_key)) is not None:
            yield name
            next_key = (name + "\0", "")

    def has_namespace(self, name: str) -> bool:
        """Return whether a namespace contains variables, regardless of this list's filters."""
        return self._namespace_from((name, "")) == name

    def _between(self, start: Key, first: Key, end: Key) -> Iterator[Part]:
        first = max(start, first)
        for number in range(_block_with(self._blocks, first), len(self._blocks)):
            block = self._blocks[number]
            stop = bisect_left(block.keys, end)
            yield Part(block, min(bisect_left(block.keys, first), stop), stop)
            if stop < len(block.keys):
                break

    def _namespace_from(self, key: Key) -> str | None:
        """Return the namespace of the first variable at or after `key`."""
        for number in range(_block_with(self._blocks, key), len(self._blocks)):
            keys = self._blocks[number].keys
            if keys[-1] >= key:
                return keys[bisect_left(keys, key)][0]
        return None


Sequence.register(VariableList)


def _block_with(blocks: list[Block], key: Key) -> int:
    """Return the position of the block that contains `key`, or that would contain it."""
    return max(bisect_right(blocks, key, key=lambda block: block.keys[0]) - 1, 0)
