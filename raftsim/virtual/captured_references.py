"""Finds the references to functions that were stored before a run, such as `clock=time.monotonic` in a signature.

The garbage collector knows every object that holds such a reference. Those objects can be lazy proxies, so this module
never runs their code: it avoids `isinstance` and `getattr`, and only uses the methods of built-in types.
"""

import gc
from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from types import CellType, FrameType, FunctionType, GetSetDescriptorType, MemberDescriptorType, ModuleType
from typing import Any, Final

from raftsim.virtual.cpython_internals import class_namespace, set_class_attribute

# These can hold a function without anything calling it from there, such as a dictionary key or a traceback's variable.
_PASSIVE_HOLDERS: Final = (dict, set, frozenset, FrameType, ModuleType)
_PARTIAL_FIELDS: Final = ("func", "args")

_Accessors = tuple[Callable[[], object], Callable[[Any], None]]  # reads and writes one field


@dataclass(frozen=True, slots=True, eq=False)
class Reference:
    """A writable field. Its `original` value is one of the functions, or a tuple that contains one."""

    read: Callable[[], object]
    write: Callable[[Any], None]
    original: object

    def holds(self, value: object) -> bool:
        return _value_of(self.read) is value

    def swap(self, expected: object, value: object) -> None:
        """Set the field to `value`, unless something else has changed it from `expected`."""
        if self.holds(expected):
            self.write(value)


@dataclass
class Captured:
    references: list[Reference] = field(default_factory=list)
    unwritable: list[tuple[int, str]] = field(default_factory=list)  # (function's id, name of the holder's type)


def find_captured(functions: tuple[object, ...], ignored_type: type, ignored_holder: object) -> Captured:
    """Search the heap for references to `functions`, except in `ignored_holder` and instances of `ignored_type`."""
    search = _Search(functions, ignored_type, ignored_holder)
    targets = functions
    while targets:
        targets = search.visit_holders(targets)
    return search.captured


def substitute(value: Any, replace: Callable[[Any], object]) -> object:
    """Return `replace(value)`, or for a tuple, a copy in which every item has been substituted."""
    if not issubclass(type(value), tuple):
        return replace(value)
    items = list(tuple.__iter__(value))
    new_items = [substitute(item, replace) for item in items]
    is_unchanged = all(new is old for new, old in zip(new_items, items, strict=True))
    return value if is_unchanged else tuple.__new__(type(value), new_items)


def subclasses(root: type) -> list[type]:
    """Return a class and all of its descendants."""
    classes = {id(root): root}
    unvisited = [root]
    while unvisited:
        children: list[type] = type.__subclasses__(unvisited.pop())
        for child in children:
            if id(child) not in classes:
                classes[id(child)] = child
                unvisited.append(child)
    return list(classes.values())


class _Search:
    def __init__(self, functions: tuple[object, ...], ignored_type: type, ignored_holder: object) -> None:
        self.captured = Captured()
        self._function_ids = set(map(id, functions))
        self._ignored_types = (Reference, ignored_type)
        self._ignored_holder = ignored_holder
        self._visited_tuples: set[int] = set()
        self._classes_by_namespace = {id(class_namespace(cls)): cls for cls in subclasses(object)}

    def visit_holders(self, targets: tuple[object, ...]) -> tuple[object, ...]:
        """Record the references to `targets`, and return the tuples among their holders.

        A tuple can't be changed, so it has to be replaced in its own holders.
        """
        target_ids = set(map(id, targets))
        tuples = []
        for holder in gc.get_referrers(*targets):
            if holder is targets or holder is self._ignored_holder or issubclass(type(holder), self._ignored_types):
                continue
            if not issubclass(type(holder), tuple):
                self._visit(holder, target_ids)
            elif id(holder) not in self._visited_tuples:
                self._visited_tuples.add(id(holder))
                tuples.append(holder)
        return tuple(tuples)

    def _visit(self, holder: object, target_ids: Collection[int]) -> None:
        references = [
            Reference(read, write, value)
            for read, write in self._fields(holder, target_ids)
            if id(value := _value_of(read)) in target_ids and _is_writable(write, value)
        ]
        self.captured.references += references
        if not references and not issubclass(type(holder), _PASSIVE_HOLDERS):
            type_name = f"{type(holder).__module__}.{type(holder).__qualname__}".removeprefix("builtins.")
            held_ids = self._function_ids.intersection(map(id, gc.get_referents(holder)))
            self.captured.unwritable += [(function_id, type_name) for function_id in held_ids]

    def _fields(self, holder: Any, target_ids: Collection[int]) -> Iterator[_Accessors]:
        """Yield the fields of `holder` that may contain a target."""
        kind = type(holder)
        if issubclass(kind, dict):
            yield from self._dict_values(holder, target_ids)
        elif issubclass(kind, list | deque):
            base: Any = list if issubclass(kind, list) else deque
            for index in range(base.__len__(holder)):
                yield partial(base.__getitem__, holder, index), partial(base.__setitem__, holder, index)
        elif kind is CellType or kind is FunctionType:
            name = "cell_contents" if kind is CellType else "__defaults__"
            yield partial(getattr, holder, name), partial(setattr, holder, name)
        elif kind is staticmethod:
            yield partial(getattr, holder, "__func__"), holder.__init__
        elif kind is partial:
            for name in _PARTIAL_FIELDS:
                yield partial(getattr, holder, name), partial(_set_partial_field, holder, name)
        yield from self._attributes(holder, target_ids)

    def _dict_values(self, holder: dict[Any, Any], target_ids: Collection[int]) -> Iterator[_Accessors]:
        # Python caches class attributes, so they can't be changed through the dictionary.
        cls = self._classes_by_namespace.get(id(holder))
        set_item = partial(dict.__setitem__, holder) if cls is None else partial(set_class_attribute, cls)
        for key, value in list(dict.items(holder)):
            if id(value) in target_ids:
                yield partial(dict.get, holder, key), partial(set_item, key)

    def _attributes(self, holder: object, target_ids: Collection[int]) -> Iterator[_Accessors]:
        for cls in type(holder).__mro__:
            for name, descriptor in list(class_namespace(cls).items()):
                if type(descriptor) is MemberDescriptorType:
                    yield partial(descriptor.__get__, holder), partial(descriptor.__set__, holder)
                elif name == "__dict__" and type(descriptor) is GetSetDescriptorType:
                    attributes = _value_of(partial(descriptor.__get__, holder))
                    if type(attributes) is dict:
                        yield from self._dict_values(attributes, target_ids)


def _set_partial_field(holder: Any, name: str, value: object) -> None:
    fields = {"func": holder.func, "args": holder.args, name: value}
    holder.__setstate__((fields["func"], fields["args"], holder.keywords, vars(holder)))


def _value_of(read: Callable[[], object]) -> object:
    """Return a field's value, or None if the field has been deleted."""
    with suppress(AttributeError, IndexError, TypeError, ValueError):
        return read()
    return None


def _is_writable(write: Callable[[object], None], current_value: object) -> bool:
    with suppress(AttributeError, TypeError):
        write(current_value)
        return True
    return False
