"""A replacement for a library's set of objects that hash by address."""

from collections.abc import Iterable, Iterator, MutableMapping, MutableSet


class OrderedSet[T](MutableSet[T]):
    """A set that iterates in insertion order. It stores its items as the keys of `mapping`, which may be weak."""

    def __init__(self, mapping: MutableMapping[T, None]) -> None:
        self._items = mapping

    @classmethod
    def _from_iterable[S](cls, items: Iterable[S]) -> OrderedSet[S]:
        return OrderedSet(dict.fromkeys(items))

    def __contains__(self, item: object) -> bool:
        return item in self._items

    def __iter__(self) -> Iterator[T]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)

    def add(self, value: T) -> None:
        self._items[value] = None

    def discard(self, value: T) -> None:
        self._items.pop(value, None)
