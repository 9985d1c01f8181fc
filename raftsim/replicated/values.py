"""Converts between typed values, plain data, and bytes. A type always comes from a hint, never from the data.

Dicts keep their order, because commands can observe it. Sets are sorted, because their order varies between processes.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterator
from dataclasses import fields, is_dataclass
from functools import lru_cache, partial
from typing import Any, Final, NewType, get_args, get_origin, get_type_hints

import msgpack
import msgspec
from msgspec import inspect as types

SCALARS: Final = frozenset((type(None), bool, int, float, str, bytes))
RECORD_TYPES: Final = (types.DataclassType, types.TypedDictType, types.NamedTupleType)
_BIG_INTEGER: Final = 1  # the MessagePack extension for integers beyond 64 bits


class Codec:
    """Converts the values of one type hint. Raises TypeError if the hint isn't supported."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self._scalar = hint if hint in SCALARS else None  # Its values need no conversion.
        parts = list(_parts(hint, set()))
        self.info = parts[0]
        self.has_bytes = any(isinstance(part, types.BytesType | types.ByteArrayType) for part in parts)
        self.has_decimals = any(isinstance(part, types.DecimalType) for part in parts)
        self.has_records = any(isinstance(part, RECORD_TYPES) for part in parts)
        self._may_have_sets = any(
            isinstance(part, types.SetType | types.FrozenSetType | types.AnyType) for part in parts
        )

    def to_plain(self, value: object) -> Any:
        """Validate a value, and return it as plain data. Raises TypeError or ValueError."""
        if type(value) is self._scalar:
            return value
        return self.normalize(to_builtins(value), exactly=False)

    def normalize(self, given: object, *, exactly: bool) -> Any:
        """Validate the result of `to_builtins`, and return the plain data that every server would have for it.

        For example, a server with 0 in a float field must agree with one that restored 0.0. With `exactly`, it's an
        error to lose a field, as happens to an instance of a subclass.
        """
        normalized = _convert(given, self.hint)
        plain = to_plain(normalized) if self._may_have_sets else to_builtins(normalized)
        if exactly and self.has_records:
            require_all_keys(given, plain)
        return plain

    def from_plain(self, plain: object) -> Any:
        """Return the typed value, ignoring unknown fields. Raises ValueError."""
        return plain if type(plain) is self._scalar else _convert(plain, self.hint)

    def from_plain_exactly(self, plain: object) -> Any:
        """Like `from_plain`, but an unknown field is an error."""
        value = _convert(plain, self.hint)
        if self.has_records:
            require_all_keys(plain, to_builtins(value))
        return value


codec_of: Final = lru_cache(maxsize=1024)(Codec)


def to_plain(value: Any) -> Any:
    """Return any supported value as plain data, without validating it."""
    if type(value) in SCALARS:
        return value
    if isinstance(value, dict):
        return {to_builtins(key): to_plain(item) for key, item in value.items()}
    if isinstance(value, set | frozenset):
        return sorted(map(to_plain, value), key=pack)
    if isinstance(value, list | tuple | deque):
        return [to_plain(item) for item in value]
    if is_dataclass(value):
        return {field.name: to_plain(getattr(value, field.name)) for field in fields(value)}
    return to_builtins(value)


def scalars_in(value: Any) -> Iterator[Any]:
    """Yield every key and value that isn't a collection or a dataclass."""
    if is_dataclass(value):
        value = [getattr(value, field.name) for field in fields(value)]
    if isinstance(value, dict | list | tuple | set | frozenset | deque):
        for item in value.items() if isinstance(value, dict) else value:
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


def builtin_equivalent(hint: Any) -> Any:
    """Return the hint that a `deque` or `Counter` is stored as. Return any other hint unchanged."""
    kind, arguments = get_origin(hint) or hint, get_args(hint) or (Any,)
    if kind is deque:
        return list.__class_getitem__(arguments)
    return dict.__class_getitem__((*arguments, int)) if kind is Counter else hint


def unaliased(hint: Any) -> Any:
    """Return the hint behind a `NewType` or a `type` statement."""
    if isinstance(hint, NewType):
        return unaliased(hint.__supertype__)
    return unaliased(hint.__value__) if type(hint).__name__ == "TypeAliasType" else hint


def _hints_of(owner: Any) -> dict[str, Any]:
    """Return the type hints of a class or function. Raises TypeError if one can't be resolved."""
    try:
        return get_type_hints(owner, include_extras=True)
    except NameError as error:
        raise TypeError(f"{owner.__qualname__}: {error}. Define it at the top level of the module") from None


hints_of: Final[Callable[[Any], dict[str, Any]]] = lru_cache(maxsize=1024)(_hints_of)


def _parts(hint: Any, seen: set[int]) -> Iterator[types.Type]:
    """Yield the description of `hint`, and of every type inside it."""
    hint = unaliased(hint)
    if isinstance(hint, type):
        if id(hint) in seen:
            return
        seen.add(id(hint))
    stored = builtin_equivalent(hint)
    info = types.type_info(stored)
    if isinstance(info, types.CustomType | types.StructType | types.RawType | types.ExtType):
        raise TypeError(f"{hint!r} can't be stored. Use a dataclass, or a built-in type such as dict or list")
    if isinstance(info, types.DictType) and isinstance(info.key_type, types.DataclassType):
        raise TypeError(f"{hint!r} can't be stored, because its keys are dataclasses. Use a NamedTuple")
    yield info
    inner = [argument for argument in get_args(stored) if _is_hint(argument)]
    if isinstance(info, RECORD_TYPES):
        hints = hints_of(get_origin(info.cls) or info.cls)
        inner += [hints.get(field.name, Any) for field in info.fields]
    elif isinstance(info, types.CollectionType | types.DictType) and not inner:
        inner = [Any]
    for part in inner:
        yield from _parts(part, seen)


def _is_hint(argument: Any) -> bool:
    """Tell a type argument from a literal, a constraint, or an ellipsis."""
    argument = unaliased(argument)
    return isinstance(argument, type) or get_origin(argument) is not None


def to_builtins(value: object) -> Any:
    """Like `to_plain`, but much faster, and with sets in any order."""
    return msgspec.to_builtins(value, builtin_types=(bytes,), enc_hook=_encode_collection)


def _convert(plain: object, hint: Any) -> Any:
    try:
        return msgspec.convert(plain, hint, builtin_types=(bytes,), dec_hook=_decode_collection)
    except msgspec.ValidationError as error:
        raise ValueError(str(error)) from None


def _encode_collection(value: object) -> object:
    if not isinstance(value, deque):
        raise TypeError(f"an object of type {type(value).__name__} can't be stored")
    if value.maxlen is not None:
        raise TypeError("a deque's maxlen can't be stored")
    return list(value)


def _decode_collection(hint: Any, plain: object, convert: Callable[[object, Any], Any] = _convert) -> object:
    stored = builtin_equivalent(hint)
    if stored is hint:
        raise TypeError(f"{hint!r} can't be stored")
    return (get_origin(hint) or hint)(convert(plain, stored))


def decode_json_collection(hint: Any, plain: object) -> object:
    """Build a `deque` or `Counter` from JSON, where bytes and numeric keys are strings."""
    return _decode_collection(hint, plain, partial(msgspec.convert, str_keys=True, dec_hook=decode_json_collection))


def _pack_big_integer(number: int) -> object:
    return msgpack.ExtType(_BIG_INTEGER, number.to_bytes(number.bit_length() // 8 + 1, signed=True))


def _unpack_big_integer(code: int, data: memoryview) -> int:
    if code != _BIG_INTEGER:
        raise ValueError(f"unsupported extension type {code}")
    return int.from_bytes(data, signed=True)


_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(ext_hook=_unpack_big_integer)
