"""Convert event subjects to plain data and JSON, with identical results in every process and on every machine."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, is_dataclass
from functools import cache
from json.encoder import encode_basestring
from math import isfinite
from typing import Any, Final

PLAIN = (str, int, float, bool, type(None))

# Traces and digests contain the class names of messages, requests, and events. A renamed class keeps its recorded name,
# so that older traces remain readable and digests don't change.
RECORDED_NAMES: Final[Mapping[str, str]] = {
    "AnnounceLeave": "Depart",
    "CommitProbe": "Ping",
    "ContactServers": "Meet",
    "DiskLost": "MemoryLost",
    "FaultMix": "Weather",
    "IncarnationCheck": "Hail",
    "MemberInfo": "News",
    "PlannedChange": "Wish",
    "StateSnapshot": "TakenState",
}


# These fields are often None, False, or empty, so they're recorded only when set.
RARE_FIELDS: Final[Mapping[str, tuple[str, ...]]] = {
    "Append": ("lost_by", "urgent"),
    "AppendReply": ("urgent", "sync_ms"),
    "ChangeMembership": ("rule",),
    "Config": ("removed",),
    "InstallReply": ("sync_ms",),
    "Join": ("join_id", "removal"),
    "PeerInfo": ("join_id", "bootstraps_alone"),
    "Ping": ("probe", "silent"),
    "PlannedChange": ("rule", "address"),
    "Query": ("data_only",),
    "ReadStatus": ("probe",),
    "Restored": ("commit",),
    "Vote": ("incarnation",),
    "VoteReply": ("candidate_incarnation",),
}


def recorded_name(cls: type) -> str:
    """Return the name that traces use for this class."""
    return RECORDED_NAMES.get(cls.__name__, cls.__name__)


def plain(value: object) -> Any:
    """Convert `value` to JSON-compatible data.

    A dataclass becomes an object with a `type` key, and bytes become a hexadecimal string. Raises TypeError for a type
    whose representation could differ between two identical runs.
    """
    if isinstance(value, PLAIN):
        return value
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, dict):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple, Sequence)):  # common types first, because the Sequence check is slow
        return [plain(item) for item in value]
    if is_dataclass(value) and not isinstance(value, type):
        cls = type(value)
        record = {"type": recorded_name(cls)} | {name: plain(getattr(value, name)) for name in _field_names(cls)}
        for name in RARE_FIELDS.get(cls.__name__, ()):
            if _is_set(getattr(value, name)):
                record[name] = plain(getattr(value, name))
        return record
    raise TypeError(f"can't record a value of type {type(value).__name__}")


def _is_set(value: object) -> bool:
    return value is not None and value is not False and value not in ("", ())


_encode: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def compact(value: object) -> str:
    """Encode plain data as single-line JSON."""
    return _encode(value)


def as_json(value: Any) -> str:
    """Return the same string as `compact(plain(value))`, several times faster, by encoding common types directly."""
    cls: type = type(value)
    return _writer(cls)(value)


def _encode_via_plain(value: Any) -> str:
    return _encode(plain(value))


def _encode_list(value: Any) -> str:
    return f"[{','.join([as_json(item) for item in value])}]"


def _encode_dict(value: Any) -> str:
    pairs = [f"{encode_basestring(key)}:{as_json(item)}" for key, item in value.items() if type(key) is str]
    return f"{{{','.join(pairs)}}}" if len(pairs) == len(value) else _encode_via_plain(value)


_WRITERS: Final[Mapping[type, Callable[[Any], str]]] = {
    str: encode_basestring,
    int: repr,
    float: lambda value: repr(value) if isfinite(value) else _encode(value),
    bool: lambda value: "true" if value else "false",
    type(None): lambda _: "null",
    bytes: lambda value: f'"{value.hex()}"',
    list: _encode_list,
    tuple: _encode_list,
    dict: _encode_dict,
}


@cache
def _writer(cls: type) -> Callable[[Any], str]:
    if not is_dataclass(cls) or issubclass(cls, (*PLAIN, dict, Sequence)):
        return _WRITERS.get(cls, _encode_via_plain)
    names, rare = _field_names(cls), RARE_FIELDS.get(cls.__name__, ())
    template = f'{{"type":{_encode(recorded_name(cls))}' + "".join([f',"{name}":%s' for name in names]) + "}"

    def write(value: Any) -> str:
        for name in rare:
            if _is_set(getattr(value, name)):
                return _encode_via_plain(value)
        texts = []
        for name in names:
            field = getattr(value, name)
            kind: type = type(field)
            texts.append(field if type(field) is int else _writer(kind)(field))
        return template % tuple(texts)

    return _encode_via_plain if "type" in names else write


@cache
def _field_names(cls: type) -> tuple[str, ...]:
    """Return the fields that are always recorded. Those that a class derives from its other fields never are."""
    rare = RARE_FIELDS.get(cls.__name__, ())
    return tuple(field.name for field in fields(cls) if field.init and field.name not in rare)
