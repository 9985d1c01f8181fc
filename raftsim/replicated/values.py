"""Converts between typed values, plain data, and bytes. A type always comes from a hint, never from the data.

Dicts keep their order, because commands can observe it. Sets are sorted, because their order varies between processes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import MISSING, fields, is_dataclass
from functools import lru_cache, partial
from itertools import repeat
from operator import contains
from typing import Any, Final, get_origin

import msgpack
import msgspec
from msgspec import inspect as types

from raftsim.replicated.hints import DICTS, FROZEN_DICT, builtin_equivalent
from raftsim.replicated.shapes import Shape

SCALARS: Final = frozenset((type(None), bool, int, float, str, bytes))
_BIG_INTEGER: Final = 1  # the MessagePack extension for integers beyond 64 bits


class Codec:
    """Converts the values of one type hint. Raises TypeError if the hint isn't supported."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self._scalar = hint if hint in SCALARS else None  # Its values need no conversion.
        self.shape = Shape(hint)
        self.has_bytes = self.shape.contains(types.BytesType, types.ByteArrayType, types.MemoryViewType)
        self._may_have_sets = self.shape.contains(types.SetType, types.FrozenSetType, types.AnyType)
        self._has_any = self.shape.contains(types.AnyType)

    def to_plain(self, value: object) -> Any:
        """Validate a value, and return it as plain data. Raises TypeError or ValueError."""
        if type(value) is self._scalar:
            return value
        return self.normalize(self.to_draft(value), exactly=False)

    def to_draft(self, value: object) -> Any:
        """Copy a value as plain data for `normalize`. Raises TypeError or ValueError if it can't be stored."""
        draft = to_builtins(value)
        # Under `Any`, `normalize` can't tell that a list was a set, so the set has to be sorted now.
        return to_plain(value) if self._has_any else draft

    def normalize(self, given: object, *, exactly: bool) -> Any:
        """Validate the result of `to_draft`, and return the plain data that every server would have for it.

        For example, a server with 0 in a float field must agree with one that restored 0.0. With `exactly`, it's an
        error to lose a field, as happens to an instance of a subclass.
        """
        normalized = _convert(given, self.hint)
        needs_walk = self._may_have_sets or _has_unset_fields(self.shape, [normalized])
        plain = to_plain(normalized) if needs_walk else to_builtins(normalized)
        if exactly and self.shape.has_records:
            require_all_keys(given, plain)
        return plain

    def from_plain(self, plain: object) -> Any:
        """Return the typed value, ignoring unknown fields. Raises ValueError."""
        return plain if type(plain) is self._scalar else _convert(plain, self.hint)

    def from_plain_exactly(self, plain: object) -> Any:
        """Like `from_plain`, but an unknown field is an error."""
        value = _convert(plain, self.hint)
        if self.shape.has_records:
            require_all_keys(plain, to_builtins(value))
        return value


codec_of: Final = lru_cache(maxsize=1024)(Codec)


def _has_unset_fields(shape: Shape, values: Iterable[Any]) -> bool:
    """Return whether a dataclass leaves a field to its class's default, which makes `to_builtins` omit the field."""
    if not shape.has_records or not (values := list(values)):
        return False
    if isinstance(shape.info, types.DataclassType) and hasattr(values[0], "__dict__"):
        attributes = list(map(vars, values))
        if not all(all(map(contains, attributes, repeat(name))) for name in shape.names if hasattr(shape.cls, name)):
            return True
    return any(_has_unset_fields(part, column) for part, _, column in shape.columns(values))


def to_plain(value: Any) -> Any:
    """Return any supported value as plain data, without validating it."""
    if type(value) in SCALARS:
        return value
    if (names := _field_names(value.__class__)) is not None:
        return {name: to_plain(getattr(value, name)) for name in names}
    if isinstance(value, DICTS):
        return {to_builtins(key): to_plain(item) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):
        return sorted(map(to_plain, value), key=pack)
    if isinstance(value, (list, tuple, deque)):
        return [to_plain(item) for item in value]
    return to_builtins(value)


@lru_cache(maxsize=1024)
def _field_names(cls: Any) -> tuple[str, ...] | None:
    return tuple(field.name for field in fields(cls)) if is_dataclass(cls) else None


def scalars_in(value: Any) -> Iterator[Any]:
    """Yield every key and value that isn't a collection or a dataclass."""
    if is_dataclass(value):
        value = [getattr(value, field.name) for field in fields(value)]
    if isinstance(value, dict | FROZEN_DICT | list | tuple | set | frozenset | deque):
        for item in value.items() if isinstance(value, DICTS) else value:
            yield from scalars_in(item)
    else:
        yield value


def pack(plain: object) -> bytes:
    try:
        return _ENCODER.encode(plain)
    except OverflowError:
        packed: bytes = msgpack.packb(plain, default=_pack_big_integer)
        return packed


def unpack(data: bytes) -> Any:
    """Decode the result of `pack`. Raises ValueError."""
    try:
        return _DECODER.decode(data)
    except (msgspec.DecodeError, RecursionError, TypeError) as error:
        raise ValueError(str(error)) from None


def require_all_keys(given: Any, kept: Any) -> None:
    """Raise ValueError if decoding dropped a field. msgspec ignores those that a dataclass doesn't have."""
    if given == kept:
        return
    if isinstance(given, dict) and isinstance(kept, dict):
        for key, item in given.items():
            if key not in kept:
                raise ValueError(f"unknown field {key!r}")
            require_all_keys(item, kept[key])
    elif isinstance(given, list | tuple) and isinstance(kept, list | tuple):
        for pair in zip(given, kept, strict=False):
            require_all_keys(*pair)


def build_dataclass(cls: Any, values: dict[str, Any]) -> Any:
    """Build a dataclass as msgspec does, which is without `__init__` but with `__post_init__`."""
    instance = object.__new__(cls)
    for field in fields(cls):
        value = values.get(field.name, field.default)
        if value is MISSING:
            if not callable(field.default_factory):
                raise ValueError(f"{cls.__name__}.{field.name} isn't in the snapshot, and has no default")
            value = field.default_factory()
        object.__setattr__(instance, field.name, value)
    if hasattr(instance, "__post_init__"):
        instance.__post_init__()
    return instance


def to_builtins(value: object) -> Any:
    """Like `to_plain`, but much faster, and with sets in any order."""
    return msgspec.to_builtins(value, builtin_types=(bytes,), enc_hook=encode_collection)


def _convert(plain: object, hint: Any) -> Any:
    try:
        return msgspec.convert(plain, hint, builtin_types=(bytes,), dec_hook=decode_collection)
    except msgspec.ValidationError as error:
        raise ValueError(str(error)) from None


def encode_collection(value: object) -> object:
    if not isinstance(value, deque):
        raise TypeError(f"an object of type {type(value).__name__} can't be stored")
    if value.maxlen is not None:
        raise TypeError("a deque's maxlen can't be stored")
    return list(value)


def decode_collection(hint: Any, plain: object, convert: Callable[[object, Any], Any] = _convert) -> object:
    stored = builtin_equivalent(hint)
    if stored is hint:
        raise TypeError(f"{hint!r} can't be stored")
    return (get_origin(hint) or hint)(convert(plain, stored))


def decode_json_collection(hint: Any, plain: object) -> object:
    """Build a `deque` or `Counter` from JSON, where bytes and numeric keys are strings."""
    return decode_collection(hint, plain, partial(msgspec.convert, str_keys=True, dec_hook=decode_json_collection))


def _pack_big_integer(number: int) -> object:
    return msgpack.ExtType(_BIG_INTEGER, number.to_bytes(number.bit_length() // 8 + 1, signed=True))


def _unpack_big_integer(code: int, data: memoryview) -> int:
    if code != _BIG_INTEGER:
        raise ValueError(f"unsupported extension type {code}")
    return int.from_bytes(data, signed=True)


_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(ext_hook=_unpack_big_integer)
