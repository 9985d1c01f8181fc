"""Records the defaults of dataclass fields in a snapshot, so that a class without such a field can still read it.

A field that has its default holds no data. It's stored anyway, because `upgrade_state` needs every field, and a later
class doesn't know the old defaults.

A record that contains dataclasses carries a table of their defaults. raftsim 0.5.0 rejects any other record or key, but
keeps the last value of a repeated key. So the record's first map repeats its first key, and has the table before it.
"""

from collections import Counter, deque
from contextlib import suppress
from dataclasses import MISSING, Field, fields, is_dataclass
from decimal import Decimal
from functools import lru_cache
from inspect import iscode
from types import FunctionType
from typing import Any, Final, get_origin

import msgpack

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.hints import DICTS
from raftsim.replicated.packing import pack, unpack
from raftsim.replicated.values import codec_of, to_builtins

# The packed defaults by field, for each dataclass. Versions can rename a class, so its key is its field names.
_Table = dict[tuple[str, ...], dict[str, bytes]]

_CONSTANT_FACTORIES: Final = (list, tuple, *DICTS, set, frozenset, deque, Counter, int, float, str, bytes, Decimal)
# MessagePack's type bytes
_ARRAYS: Final = frozenset((*range(0x90, 0xA0), 0xDC, 0xDD))
_MAPS: Final = frozenset((*range(0x80, 0x90), 0xDE, 0xDF))
_STRINGS: Final = frozenset((*range(0xA0, 0xC0), 0xD9, 0xDA, 0xDB))


def defaults_of(cls: Any, *, is_state: bool) -> dict[str, Any]:
    """Return the defaults of a dataclass that are the same on every server.

    All of the replicated class's defaults are, because each server starts from them. Another dataclass may be built by
    callers, with a factory such as `uuid4` or a counter, so its factories only run if they're evidently constant.
    """
    defaults = {}
    for field in fields(cls):
        if field.default is not MISSING:
            defaults[field.name] = field.default
        elif field.default_factory is not MISSING and (is_state or _has_constant_default(field)):
            with suppress(*USER_ERRORS):
                defaults[field.name] = field.default_factory()
    return defaults


def _has_constant_default(field: Field[Any]) -> bool:
    factory: Any = field.default_factory
    if factory is MISSING:
        return field.default is not MISSING
    if isinstance(factory, FunctionType):  # Without names, it can only build a literal.
        code = factory.__code__
        return not (code.co_names or code.co_freevars or code.co_argcount or any(map(iscode, code.co_consts)))
    if is_dataclass(factory):
        return not hasattr(factory, "__post_init__") and all(map(_has_constant_default, fields(factory)))
    return (get_origin(factory) or factory) in _CONSTANT_FACTORIES


def with_defaults(record: bytes, hint: Any) -> bytes:
    """Add the defaults of the dataclasses in `hint` to a packed record."""
    table = _packed_table(hint)
    if not table or (first := _first_map(record)) is None:
        return record
    start, size, reader = first
    body = reader.tell()
    reader.skip()
    header: bytes = msgpack.Packer().pack_map_header(size + 1)
    return b"".join((record[:start], header, record[body : reader.tell()], table, record[body:]))


def drop_new_defaults(plain: Any, hint: Any, record: bytes) -> None:
    """Remove the fields that `hint` lacks from the `record`'s data, if they have their defaults. Raises ValueError."""
    if table := _table_in(record):
        _drop(plain, to_builtins(codec_of(hint).from_plain(plain)), table)


def _drop(stored: Any, kept: Any, table: _Table) -> None:
    if isinstance(stored, dict) and isinstance(kept, dict):
        defaults = table.get(tuple(stored), {})
        for key, item in list(stored.items()):
            if key in kept:
                _drop(item, kept[key], table)
            elif defaults.get(key) == pack(codec_of(Any).to_draft(item)):
                # Unlike `==`, this tells 0 from False, and 0.0 from -0.0.
                del stored[key]
    elif isinstance(stored, list) and isinstance(kept, list | tuple):
        for item, kept_item in zip(stored, kept, strict=False):
            _drop(item, kept_item, table)


@lru_cache(maxsize=1024)
def _packed_table(hint: Any) -> bytes:
    table: _Table = {}
    for shape in codec_of(hint).shape.reachable:
        packed = {}
        for name, default in defaults_of(shape.cls, is_state=False).items() if is_dataclass(shape.cls) else ():
            with suppress(TypeError, ValueError):
                codec = codec_of(shape.part_at(name).hint)
                packed[name] = pack(codec.normalize(unpack(pack(codec.to_draft(default))), exactly=False))
        shared = table.get(shape.names, packed)  # Two classes can have the same fields with different defaults.
        table[shape.names] = {name: default for name, default in packed.items() if shared.get(name) == default}
    rows = [row for row in table.items() if row[1]]
    return pack(rows) if rows else b""


def _table_in(record: bytes) -> _Table:
    if (first := _first_map(record)) is None or first[1] == 1:
        return {}
    reader = first[2]
    key, start = reader.unpack(), reader.tell()
    reader.skip()
    end = reader.tell()
    if record[end] not in _STRINGS or reader.unpack() != key:
        return {}
    try:
        return {tuple(names): dict(defaults) for names, defaults in unpack(record[start:end])}
    except TypeError:
        raise ValueError("malformed record") from None


def _first_map(record: bytes) -> tuple[int, int, msgpack.Unpacker] | None:
    """Find the first map that starts with a string. Return its offset, its size, and a reader at its first key."""
    reader = msgpack.Unpacker(max_buffer_size=len(record))
    reader.feed(record)
    while (start := reader.tell()) < len(record):
        if record[start] in _ARRAYS:
            reader.read_array_header()
        elif record[start] not in _MAPS:
            reader.skip()
        elif (size := reader.read_map_header()) and record[reader.tell()] in _STRINGS:
            return start, size, reader
    return None
