"""Stores a value whose hint is `Any` with its type, unless plain data already has that type.

A tag only selects one of the built-in types below, so a snapshot can't make a server import or run anything.
"""

from collections import Counter, OrderedDict, deque
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

import msgspec

from raftsim.replicated.hints import FROZEN_DICT

EXTENSION: Final = 2  # in MessagePack. Its data is an array of the type's name and the value.
SEQUENCES: Final = (tuple, set, frozenset, deque)
MAPPINGS: Final = tuple(kind for kind in (Counter, OrderedDict, FROZEN_DICT) if kind is not dict)
SCALARS: Final = (bytearray, Decimal, UUID, datetime, date, time, timedelta)
TYPES: Final[frozenset[type]] = frozenset((*SEQUENCES, *MAPPINGS, *SCALARS))
_BY_NAME: Final[dict[str, Any]] = {kind.__name__: kind for kind in TYPES}


class Tagged:
    """The data of an extension. Unlike msgspec's class, it can be a key."""

    __slots__ = ("data",)

    def __init__(self, data: bytes) -> None:
        self.data = data

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Tagged) and self.data == other.data

    def __hash__(self) -> int:
        return hash(self.data)


class NeedsUpgrade(ValueError):
    """Raised for a tag in data that a server of raftsim 0.6.0 may have to read."""


def untagged(content: object) -> Any:
    """Build a value from an extension's decoded data. Raises TypeError or ValueError."""
    match content:
        case [str(name), plain] if name in _BY_NAME:
            kind = _BY_NAME[name]
            if kind in SCALARS:
                return msgspec.convert(plain, kind, builtin_types=(bytes,))
            if isinstance(plain, list if kind in SEQUENCES else dict):
                return kind(plain)
    raise ValueError("malformed tag")
