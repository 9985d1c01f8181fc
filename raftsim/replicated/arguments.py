"""Decodes and checks a call's arguments. A large call is decoded in slices, so that it doesn't delay heartbeats."""

import inspect
import re
from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy
from dataclasses import is_dataclass
from functools import lru_cache, partial
from types import GenericAlias
from typing import Any, Final

import msgspec
from msgspec import inspect as types

from raftsim.base.input.nesting import check_json
from raftsim.machine.base import InvalidRequest, Slices, run_to_completion
from raftsim.replicated import json_cursor
from raftsim.replicated.json_cursor import JsonCursor
from raftsim.replicated.packing import encode_collection
from raftsim.replicated.shapes import Form, Shape
from raftsim.replicated.values import build_dataclass, decode_json_collection, require_all_keys, to_plain

_ERRORS: Final = (msgspec.DecodeError, ValueError)
_ENCODER: Final = msgspec.json.Encoder(enc_hook=encode_collection)


class ArgumentDecoder:
    """Returns new objects for one method's arguments. Raises InvalidRequest.

    A call that `is_committed` is exempt from the limits, because an earlier release or class may have accepted it. If
    such a call is invalid, the `fallback` decodes it, because raftsim 0.6.0 accepted anything for a type variable.
    """

    def __init__(self, name: str, parameters: Sequence[inspect.Parameter], shapes: Mapping[str, Shape]) -> None:
        self.fallback: ArgumentDecoder | None = None
        self._name = name
        self._shapes = shapes
        self._defaults = {each.name: each.default for each in parameters if each.default is not each.empty}
        fields = [(name, shape.msgspec_hint, self._field(name)) for name, shape in shapes.items()]
        struct = msgspec.defstruct(name, fields, kw_only=True, forbid_unknown_fields=True)
        self._decoder = msgspec.json.Decoder(struct, dec_hook=decode_json_collection)
        self._has_records = any(shape.has_records for shape in shapes.values())

    def decode(self, data: bytes, *, is_committed: bool) -> dict[str, Any]:
        if is_large(data):
            return run_to_completion(self.decode_in_slices(data, is_committed=is_committed))
        data = data or b"{}"
        try:
            check_json(data)
            arguments = msgspec.structs.asdict(self._decoder.decode(data))
            if self._has_records:
                _require_known_fields(data, arguments)
            for name, shape in () if is_committed else self._shapes.items():
                shape.check([arguments[name]], name)
        except _ERRORS as error:
            return self._fallback_for(error, is_committed=is_committed).decode(data, is_committed=True)
        return arguments

    def decode_in_slices(self, data: bytes, *, is_committed: bool) -> Slices[dict[str, Any]]:
        cursor = JsonCursor(data)
        try:
            if cursor.container() is not dict:
                raise ValueError("expected an object")
            given = yield from _SlicedReader(cursor, is_committed=is_committed).fields(self._parameter, "")
            cursor.require_end()
            arguments = {name: given[name] if name in given else self._default(name) for name in self._shapes}
        except _ERRORS as error:
            fallback = self._fallback_for(error, is_committed=is_committed)
            return (yield from fallback.decode_in_slices(data, is_committed=True))
        return arguments

    def _field(self, name: str) -> Any:
        return (
            msgspec.field(default_factory=partial(self._default, name)) if name in self._defaults else msgspec.field()
        )

    def _default(self, name: str) -> Any:
        if name not in self._defaults:
            raise ValueError(f"Object missing required field `{name}`")
        return deepcopy(self._defaults[name])

    def _parameter(self, name: str) -> Shape:
        if name not in self._shapes:
            raise ValueError(f"Object contains unknown field `{name}`")
        return self._shapes[name]

    def _fallback_for(self, error: Exception, *, is_committed: bool) -> ArgumentDecoder:
        if self.fallback is None or not is_committed:
            raise InvalidRequest(f"invalid arguments for {self._name}: {error!s:.200}") from None
        return self.fallback


def is_large(data: bytes) -> bool:
    return len(data) > json_cursor.PIECE_BYTES


class _SlicedReader:
    """Builds the same values as msgspec would from the whole document."""

    def __init__(self, cursor: JsonCursor, *, is_committed: bool) -> None:
        self._cursor = cursor
        self._is_committed = is_committed

    def fields(self, shape_of: Callable[[Any], Shape], path: str) -> Slices[dict[Any, Any]]:
        """Read an object or an array whose items each have their own type. An array's keys are its positions."""
        is_object = self._cursor.container() is dict
        values: dict[Any, Any] = {}
        for piece in self._cursor.pieces():
            if piece is None:
                key = msgspec.json.decode((yield from self._cursor.key())) if is_object else len(values)
                values[key] = yield from self._value(shape_of(key), _path_to(key, path))
            else:
                items: Any = msgspec.json.decode(piece, type=dict[str, msgspec.Raw] if is_object else list[msgspec.Raw])
                for key, item in items.items() if is_object else enumerate(items, len(values)):
                    values[key] = self._decode(bytes(item), shape_of(key), _path_to(key, path))
            yield
        return values

    def _value(self, declared: Shape, path: str) -> Slices[Any]:
        container = self._cursor.container()
        shape = None if container is None else declared.stored_as(container)
        if shape is None:
            return self._decode((yield from self._cursor.value()), declared, path)
        if shape.form in (Form.RECORD, Form.TUPLE):
            return _build_record(shape, (yield from self.fields(shape.part_at, path)), path)
        items = yield from (self._mapping if container is dict else self._collection)(shape, path)
        shortest, longest = getattr(shape.info, "min_length", None), getattr(shape.info, "max_length", None)
        if len(items) < (shortest or 0):
            raise ValueError(f"{path} must have at least {shortest} items")
        if longest is not None and len(items) > longest:
            raise ValueError(f"{path} must have at most {longest} items")
        return items if shape.form is Form.SCALAR or type(items) is shape.cls else shape.cls(items)

    def _collection(self, shape: Shape, path: str) -> Slices[Any]:
        items: Any = set() if shape.cls in (set, frozenset) else []
        add = items.extend if isinstance(items, list) else items.update
        count = 0
        for piece in self._cursor.pieces():
            if piece is None:
                batch = [(yield from self._value(shape.part_at(count), f"{path}[{count}]"))]
            else:
                batch = self._decode(piece, _batch_shape(shape), path, count)
            count += len(batch)
            try:
                add(batch)
            except TypeError as error:
                raise ValueError(f"{path}: {error}") from None
            yield
        return items

    def _mapping(self, shape: Shape, path: str) -> Slices[dict[Any, Any]]:
        items: dict[Any, Any] = {}
        for piece in self._cursor.pieces():
            if piece is None:
                (key,) = self._decode(b"{%s:null}" % (yield from self._cursor.key()), _key_shape(shape), path)
                items[key] = yield from self._value(shape.part_at(key), f"{path}[...]")
            else:
                items.update(self._decode(piece, _batch_shape(shape), path))
            yield
        return items

    def _decode(self, data: bytes, shape: Shape, path: str, first_position: int = 0) -> Any:
        try:
            value = _decoder_for(shape).decode(data)
        except msgspec.ValidationError as error:
            problem, _, inner = str(error).partition(" - at `$")
            inner = re.sub(r"^\[(\d+)", lambda match: f"[{first_position + int(match[1])}", inner.rstrip("`"))
            raise ValueError(f"{problem} - at `$.{path}{inner}`") from None
        if shape.has_records:
            _require_known_fields(data, value)
        if not self._is_committed:
            shape.check([value], path)
        return value


@lru_cache(maxsize=1024)
def _decoder_for(shape: Shape) -> msgspec.json.Decoder[Any]:
    return msgspec.json.Decoder(shape.msgspec_hint, dec_hook=decode_json_collection)


@lru_cache(maxsize=1024)
def _batch_shape(shape: Shape) -> Shape:
    """Return the type of some of a collection's items, which doesn't limit their number or drop duplicates."""
    return Shape(GenericAlias(list, shape.parts[0].hint) if shape.cls in (set, frozenset) else shape.bare_hint)


@lru_cache(maxsize=1024)
def _key_shape(shape: Shape) -> Shape:
    return Shape(GenericAlias(dict, (shape.parts[0].hint if shape.parts else str, None)))


def _path_to(key: str | int, path: str) -> str:
    return f"{path}[{key}]" if isinstance(key, int) else f"{path}.{key}".lstrip(".")


def _build_record(shape: Shape, values: dict[Any, Any], path: str) -> Any:
    if isinstance(shape.info, types.TupleType):
        required: Sequence[object] = range(len(shape.parts))
    else:
        fields = enumerate(getattr(shape.info, "fields", ()))
        required = [field.name if shape.form is Form.RECORD else index for index, field in fields if field.required]
    for key in required:
        if key not in values:
            raise ValueError(f"{path} is missing the item {key!r}")
    if shape.form is Form.TUPLE:
        return shape.cls(*values.values()) if shape.names else tuple(values.values())
    try:
        return build_dataclass(shape.cls, values) if is_dataclass(shape.cls) else values
    except TypeError as error:  # msgspec also treats this as `__post_init__` rejecting the value.
        raise ValueError(f"{path}: {error}") from None


def _require_known_fields(data: bytes, value: object) -> None:
    if _ENCODER.encode(value) != data:  # Our own clients' calls are usually identical, which is much faster to test.
        require_all_keys(msgspec.json.decode(data), msgspec.json.decode(_ENCODER.encode(to_plain(value))))
