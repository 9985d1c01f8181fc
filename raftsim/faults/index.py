"""An ordered collection that finds faults by class and location, without visiting the others."""

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Protocol

from raftsim.faults.fault import AnyFault


class HasFault(Protocol):
    @property
    def fault(self) -> AnyFault | None: ...


class FaultIndex[Item: HasFault]:
    """Items that each describe a fault, oldest first. Lookups skip the items whose `fault` is None.

    A lookup's `location` is a server's name, or "" for everywhere.
    """

    def __init__(self) -> None:
        self._numbers: dict[Item, int] = {}
        self._next_number = 0
        # Keyed by the fault's class and scope, and then by its location. The innermost dicts are ordered sets.
        self._groups: dict[tuple[type[AnyFault], Hashable], dict[str, dict[Item, None]]] = {}

    def __iter__(self) -> Iterator[Item]:
        return iter(self._numbers)

    def __len__(self) -> int:
        return len(self._numbers)

    def __contains__(self, item: object) -> bool:
        return item in self._numbers

    def append(self, item: Item) -> None:
        self._numbers[item] = self._next_number
        self._next_number += 1
        if (fault := item.fault) is not None:
            self._groups.setdefault((type(fault), fault.scope), {}).setdefault(fault.location, {})[item] = None

    def remove(self, item: Item) -> None:
        del self._numbers[item]
        if (fault := item.fault) is None:
            return
        key = type(fault), fault.scope
        by_location = self._groups[key]
        del by_location[fault.location][item]
        if not by_location[fault.location]:
            del by_location[fault.location]
        if not by_location:
            del self._groups[key]

    def of(self, kind: type[AnyFault], location: str = "") -> list[Item]:
        """Return the items for a class and its subclasses."""
        return self.where(lambda other: issubclass(other, kind), location)

    def where(self, accepts: Callable[[type[AnyFault]], bool], location: str = "") -> list[Item]:
        """Return the items whose fault has a class that passes a test."""
        return self._in_order(item for _, group in self._matching_groups(accepts, location) for item in group)

    def in_effect(self, kind: type[AnyFault], location: str = "") -> list[Item]:
        """Like `of`, but omit the faults that a later one has replaced. See `Fault.scope`."""
        items: list[Item] = []
        for scope, group in self._matching_groups(lambda other: issubclass(other, kind), location):
            items += group if scope is None else [next(reversed(group))]
        return self._in_order(items)

    def _matching_groups(
        self, accepts: Callable[[type[AnyFault]], bool], location: str
    ) -> Iterator[tuple[Hashable, dict[Item, None]]]:
        for (kind, scope), by_location in self._groups.items():
            if not accepts(kind):
                continue
            if not location:
                yield from ((scope, group) for group in by_location.values())
            elif location in by_location:
                yield scope, by_location[location]

    def _in_order(self, items: Iterable[Item]) -> list[Item]:
        return sorted(items, key=self._numbers.__getitem__)
