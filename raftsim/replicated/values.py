"""Converts between typed values and plain data. A type comes from a hint, or under `Any`, from a tag.

Dicts keep their order, because commands can observe it. Sets are sorted, because their order varies between processes.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import MISSING, fields, is_dataclass
from functools import lru_cache, partial
from itertools import repeat
from operator import contains
from typing import Any, Final, get_origin

import msgspec
from msgspec import inspect as types

from raftsim.replicated import tags
from raftsim.replicated.hints import DICTS, FROZEN_DICT, Recursion, StandIn
from raftsim.replicated.packing import encode_collection, pack
from raftsim.replicated.shapes import Form, Shape
from raftsim.replicated.twins import decoded_as

SCALARS: Final = frozenset((type(None), bool, int, float, str, bytes))


class Codec:
    """Converts the values of one type hint. Raises TypeError if the hint isn't supported."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self._scalar = hint if hint in SCALARS else None  # Its values need no conversion.
        self.shape = Shape(hint)
        self.has_bytes = self.shape.contains(types.BytesType, types.ByteArrayType, types.MemoryViewType)
        self._may_have_sets = self.shape.contains(types.SetType, types.FrozenSetType, types.AnyType)
        self._hint = self.shape.msgspec_hint

    def to_plain(self, value: object) -> Any:
        """Validate a result, and return it as plain data without tags. Raises TypeError or ValueError."""
        if type(value) is self._scalar:
            return value
        draft = to_builtins(value)
        # Under `Any`, nothing would show that a list was a set, so the set has to be sorted now.
        return self._plain(_convert(to_plain(value) if self.shape.has_any else draft, self._hint))

    def to_draft(self, value: object) -> Any:
        """Copy a part of the state as data for `normalize`. Raises TypeError or ValueError if it can't be stored."""
        if self.shape.has_any:
            return to_tagged(value, self.shape)
        # With sorted sets, the draft equals its normal form unless a `__post_init__` changes something.
        return to_plain(value) if self._may_have_sets and self.shape.has_post_init else to_builtins(value)

    def normalize(self, given: object, *, exactly: bool) -> Any:
        """Validate a draft that has been packed and unpacked, and return the data that every server would have for it.

        For example, a server with 0 in a float field must agree with one that restored 0.0. With `exactly`, it's an
        error to lose a field, as happens to an instance of a subclass.
        """
        normalized = _convert(given, self._hint)
        plain = to_tagged(normalized, self.shape) if self.shape.has_any else self._plain(normalized)
        if exactly and self.shape.has_records:
            require_all_keys(given, plain)
        return plain

    def _plain(self, normalized: object) -> Any:
        needs_walk = self._may_have_sets or _has_unset_fields(self.shape, [normalized])
        return to_plain(normalized) if needs_walk else to_builtins(normalized)

    def from_plain(self, plain: object) -> Any:
        """Return the typed value, ignoring unknown fields. Raises ValueError."""
        return plain if type(plain) is self._scalar else _convert(plain, self._hint)

    def from_plain_exactly(self, plain: object) -> Any:
        """Like `from_plain`, but an unknown field is an error."""
        value = _convert(plain, self._hint)
        if self.shape.has_records:
            require_all_keys(plain, to_builtins(value))
        return value

    def from_json_form(self, plain: object) -> Any:
        """Like `from_plain_exactly`, for data in which bytes and numeric keys may be strings."""
        try:
            value = msgspec.convert(plain, self._hint, str_keys=True, dec_hook=decode_json_collection)
            as_json = partial(msgspec.to_builtins, str_keys=True, enc_hook=encode_collection)
            require_all_keys(as_json(plain), as_json(value))
        except (TypeError, msgspec.ValidationError) as error:
            raise ValueError(str(error)) from None
        return value


codec_of: Final = lru_cache(maxsize=1024)(Codec)
_ANY: Final = Shape(Any)


def _has_unset_fields(shape: Shape, values: Iterable[Any]) -> bool:
    """Return whether a dataclass leaves a field to its class's default, which makes `to_builtins` omit the field."""
    if not shape.has_records or not (values := list(values)):
        return False
    if isinstance(shape.info, types.DataclassType) and hasattr(values[0], "__dict__"):
        attributes = list(map(vars, values))
        if not all(all(map(contains, attributes, repeat(name))) for name in shape.names if hasattr(shape.cls, name)):
            return True
    if not any(part.has_records for part in shape.parts):
        return False
    return any(_has_unset_fields(part, column) for part, _, column in shape.columns(values))


def to_plain(value: Any) -> Any:
    """Return any supported value as plain data, without validating it."""
    if type(value) in SCALARS:
        return value
    if (names := _field_names(value.__class__)) is not None:
        return {name: to_plain(getattr(value, name)) for name in names}
    if isinstance(value, DICTS):
        return {key if type(key) in SCALARS else _as_key(to_plain(key)): to_plain(item) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):
        return sorted(map(to_plain, value), key=pack)
    if isinstance(value, (list, tuple, deque)):
        return [to_plain(item) for item in value]
    return to_builtins(value)


def to_tagged(value: Any, declared: Shape, *, is_key: bool = False) -> Any:
    """Like `to_plain`, but keep the types of the values that `declared` leaves to `Any`."""
    kind: Any = type(value)
    if kind in SCALARS:
        return value
    if not declared.has_any:
        return _as_key(to_plain(value)) if is_key else to_plain(value)
    names = _field_names(kind)
    is_mapping = names is not None or isinstance(value, DICTS)
    shape = declared if declared.is_any else declared.stored_as(dict if is_mapping else list)
    plain: Any
    if shape is None or not (is_mapping or isinstance(value, (list, *tags.SEQUENCES))):
        plain = to_builtins(value)
    elif names is not None:
        plain = {name: to_tagged(getattr(value, name), _part(shape, name)) for name in names}
    elif is_mapping:
        keys = shape.parts[0] if shape.form is Form.MAPPING else _ANY
        plain = {to_tagged(key, keys, is_key=True): to_tagged(item, _part(shape, key)) for key, item in value.items()}
    else:
        items = enumerate(encode_collection(value) if kind is deque else value)
        plain = [
            to_tagged(item, _part(shape, position), is_key=is_key and kind is not frozenset) for position, item in items
        ]
        if isinstance(value, set | frozenset):
            plain.sort(key=pack)
    # MessagePack's readers restore an array as a tuple if it's a key.
    if declared.is_any and kind in tags.TYPES and not (is_key and kind is tuple):
        return tags.Tagged(pack((kind.__name__, plain)))
    return _as_key(plain) if is_key else plain


def _part(shape: Shape, key: object) -> Shape:
    """An item that the hint doesn't have is kept, so that validation reports it."""
    try:
        return _ANY if shape.is_any else shape.part_at(key)
    except ValueError:
        return _ANY


def _as_key(plain: Any) -> Any:
    return tuple(map(_as_key, plain)) if isinstance(plain, list) else plain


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


def require_all_keys(given: Any, kept: Any) -> None:
    """Raise ValueError if decoding dropped a field. msgspec ignores those that a dataclass doesn't have."""
    if given == kept:
        return
    if isinstance(given, dict) and isinstance(kept, dict):
        for key, item in given.items():
            if key in kept:
                require_all_keys(item, kept[key])
            elif isinstance(key, str):  # Other keys belong to a dict, and may have been converted.
                raise ValueError(f"unknown field {key!r}")
    elif isinstance(given, list | tuple) and isinstance(kept, list | tuple):
        for pair in zip(given, kept, strict=False):
            require_all_keys(*pair)


def build_dataclass(cls: Any, values: dict[str, Any], *, runs_post_init: bool = True) -> Any:
    """Build a dataclass as msgspec does, which is without `__init__` but with `__post_init__`."""
    instance = object.__new__(cls)
    for field in fields(cls):
        value = values.get(field.name, field.default)
        if value is MISSING:
            if not callable(field.default_factory):
                raise ValueError(f"{cls.__name__}.{field.name} isn't in the snapshot, and has no default")
            value = field.default_factory()
        object.__setattr__(instance, field.name, value)
    if runs_post_init and hasattr(instance, "__post_init__"):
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


def decode_collection(hint: Any, plain: object, convert: Callable[[object, Any], Any] = _convert) -> object:
    """Build a `deque`, a `Counter`, or the value of a `StandIn`."""
    stored = decoded_as(hint)
    if stored is hint:
        raise TypeError(f"{hint!r} can't be stored")
    value = convert(plain, stored)
    if isinstance(hint, Recursion):
        return value
    real = hint.target if isinstance(hint, StandIn) else hint
    cls = get_origin(real) or real
    if is_dataclass(cls):
        return build_dataclass(cls, vars(value))
    return cls(*value) if issubclass(cls, tuple) else cls(value)


def decode_json_collection(hint: Any, plain: object) -> object:
    """Like `decode_collection`, but from JSON, where bytes and numeric keys are strings."""
    return decode_collection(hint, plain, partial(msgspec.convert, str_keys=True, dec_hook=decode_json_collection))
