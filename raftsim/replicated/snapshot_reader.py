"""Reads the records of `snapshot_format.py` in slices. A value of the wrong shape is rejected before it's loaded."""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Generic

from raftsim.machine.base import Slices
from raftsim.replicated.field_defaults import drop_new_defaults
from raftsim.replicated.packing import unpack, within_limit
from raftsim.replicated.shapes import Shape
from raftsim.replicated.snapshot_format import (
    CHILD,
    DEFAULT,
    END,
    ITEMS,
    LENGTH_BYTES,
    LIST,
    MAGIC,
    MAP,
    SLICE_BYTES,
    WHOLE,
    Layout,
    layout_of,
)
from raftsim.replicated.tags import NeedsUpgrade
from raftsim.replicated.values import build_dataclass, codec_of


class SnapshotReader:
    """Reads one snapshot, whose `state_version` is `version`. Raises ValueError if the snapshot is invalid.

    `has_all_fields` becomes False if a field of the replicated class has to take its default. `runs_post_init` only
    applies to a dataclass that's split into several records.
    """

    def __init__(self, parts: Iterable[bytes], *, allows_tags: bool = True, runs_post_init: bool = True) -> None:
        self.has_all_fields = True
        self.needs_known_field = True
        self._runs_post_init = runs_post_init
        self._is_generic = False
        self._allows_tags = allows_tags
        self._parts = iter(parts)
        self._buffer = bytearray()
        self._bytes_in_slice = 0
        self._record = b""  # the latest one
        if not self._fill(len(MAGIC)) or self._take(len(MAGIC)) != MAGIC:
            raise ValueError("the snapshot isn't from a Replicated class")
        match self._next():
            case [int(version)]:
                self.version = version
            case _:
                raise ValueError("the snapshot has no version")

    def read(self, hint: Any, *, keeps: bool = True) -> Slices[Any]:
        """Return the state as an instance of `hint`, or as plain data if that's `Any`.

        Without `keeps`, this only checks the snapshot, and drops each batch of items unless other code would see it.
        """
        self._is_generic = Generic in getattr(hint, "__mro__", ())
        state = yield from self._value(hint, hint.__name__, keeps=keeps)
        if self._fill(1):
            raise ValueError("the snapshot has extra data")
        return state

    def _value(self, hint: Any, path: str, *, keeps: bool) -> Slices[Any]:
        stored, plain = self._start(path)
        if stored is None:
            return self._typed_record(plain, hint, path)
        layout = layout_of(hint, stored)
        if layout is None or (layout.key is None) != (stored is list):  # The hint has changed since the snapshot.
            return self._typed((yield from self._plain_collection(codec_of(hint).shape, stored, path)), hint, path)
        if layout.field_hints is not None:
            keeps = keeps or hasattr(layout.kind, "__post_init__")
            values = yield from self._fields(layout.field_hints, path, keeps=keeps)
            return build_dataclass(layout.kind, values, runs_post_init=self._runs_post_init)
        return (yield from self._collection(layout, path, keeps=keeps))

    def _start(self, path: str) -> tuple[type | None, Any]:
        """Read a value's first record. Return `list` or `dict` if the value is split, and otherwise its data."""
        match self._next():
            case [tag, plain] if tag == WHOLE:
                return None, plain
            case [tag] if tag in (MAP, LIST):
                return dict if tag == MAP else list, None
        raise _malformed(path)

    def _fields(self, hints: dict[str, Any], path: str, *, keeps: bool) -> Slices[dict[str, Any]]:
        values: dict[str, Any] = {}
        skipped = None
        while (record := self._next()) != [END]:
            match record:
                case [tag, str(name)] if tag == CHILD and name in hints:
                    values[name] = yield from self._field(hints[name], f"{path}.{name}", keeps=keeps)
                case [tag, str(name)] if tag == CHILD:
                    if type(tag) is not type(DEFAULT):
                        raise _unknown_field(path, name)
                    skipped = skipped or name
                    yield from self._field(Any, f"{path}.{name}", keeps=False)
                case _:
                    raise _malformed(path)
            yield from self._pause()
        # Without a field in common, this is an unrelated class, and not another version.
        if self.needs_known_field and hints and skipped is not None and not values:
            raise _unknown_field(path, skipped)
        self.has_all_fields = len(values) == len(hints)  # The replicated class is the last to end.
        return values

    def _field(self, hint: Any, path: str, *, keeps: bool) -> Slices[Any]:
        try:
            return (yield from self._value(hint, path, keeps=keeps))
        except NeedsUpgrade as error:
            raise ValueError(f"{path}: {error}") from None

    def _collection(self, layout: Layout, path: str, *, keeps: bool) -> Slices[Any]:
        is_set = layout.kind in (set, frozenset)
        items: Any = {} if layout.key is not None else set() if is_set else []
        while (record := self._next()) != [END]:
            match record:
                case [tag, plain] if tag == ITEMS:
                    _add(items, self._typed_record(plain, layout.batch, path), path)
                case [tag, key] if tag == CHILD:
                    item = yield from self._value(layout.item, f"{path}[...]", keeps=keeps or is_set)
                    _add(
                        items,
                        [item if layout.key is None else (_hashable(self._typed(key, layout.key, path)), item)],
                        path,
                    )
                case _:
                    raise _malformed(path)
            if not keeps:
                items.clear()
            yield from self._pause()
        return items if type(items) is layout.kind else layout.kind(items)

    def _plain_collection(self, declared: Shape, stored: type, path: str) -> Slices[Any]:
        """Load a value that can only be converted as a whole. Each part must fit its own hint before it's kept."""
        shape = declared.stored_as(stored)
        if shape is None:
            raise ValueError(f"{path}: the snapshot has a {stored.__name__}, which doesn't match {declared.hint!r}")
        items = stored()
        while (record := self._next()) != [END]:
            match record:
                case [tag, list() | dict() as plain] if tag == ITEMS and isinstance(plain, dict) == (stored is dict):
                    for key, item in plain.items() if isinstance(plain, dict) else enumerate(plain, len(items)):
                        self._typed(item, _part(shape, key, path).hint, f"{path}[...]")
                    _add(items, plain, path)
                case [tag, key] if tag == CHILD:
                    part = _part(shape, key if stored is dict else len(items), path)
                    inner, item = self._start(path)
                    if inner is None:
                        self._typed(item, part.hint, f"{path}[...]")
                    else:
                        item = yield from self._plain_collection(part, inner, f"{path}[...]")
                    _add(items, [(_hashable(key), item) if stored is dict else item], path)
                case _:
                    raise _malformed(path)
            yield from self._pause()
        return items

    def _pause(self) -> Slices[None]:
        if self._bytes_in_slice >= SLICE_BYTES:
            self._bytes_in_slice = 0
            yield

    def _typed_record(self, plain: object, hint: Any, path: str) -> Any:
        with suppress(ValueError):
            return self._typed(plain, hint, path)
        with suppress(ValueError):
            drop_new_defaults(plain, hint, self._record)
        return self._typed(plain, hint, path)

    def _typed(self, plain: object, hint: Any, path: str) -> Any:
        try:
            return codec_of(hint).from_plain_exactly(plain)
        except ValueError as error:
            if self._is_generic:  # raftsim 0.6.0 kept an argument in its JSON form if the hint was a type variable.
                with suppress(ValueError):
                    return codec_of(hint).from_json_form(plain)
            raise ValueError(f"{path}: {error}") from error

    def _next(self) -> Any:
        self._record = within_limit(self._take(int.from_bytes(self._take(LENGTH_BYTES))))
        return unpack(self._record, allows_tags=self._allows_tags)

    def _take(self, size: int) -> bytes:
        if not self._fill(size):
            raise ValueError("the snapshot is truncated")
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        self._bytes_in_slice += size
        return data

    def _fill(self, size: int) -> bool:
        while len(self._buffer) < size and (part := next(self._parts, None)) is not None:
            self._buffer += part
        return len(self._buffer) >= size


def _add(items: Any, batch: Iterable[Any], path: str) -> None:
    add = items.extend if isinstance(items, list) else items.update
    try:
        add(batch)
    except TypeError as error:
        raise ValueError(f"{path}: {error}. Give the items a type hint, as in set[Point]") from error


def _part(shape: Shape, key: object, path: str) -> Shape:
    try:
        return shape.part_at(key)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def _malformed(path: str) -> ValueError:
    return ValueError(f"{path}: malformed record")


def _unknown_field(path: str, name: str) -> ValueError:
    return ValueError(f"{path}: unknown field {name[:100]!r}")


def _hashable(key: object) -> object:
    return tuple(map(_hashable, key)) if isinstance(key, list) else key
