"""Loads a `Survey` from JSON, so that tests can replay what real servers reported."""

import json
from dataclasses import is_dataclass
from enum import Enum
from types import NoneType, UnionType
from typing import Any, get_args, get_origin, get_type_hints, is_typeddict

from raftsim.products.observation import Survey


def load_survey(text: str) -> Survey:
    """Parse the output of `dump_survey`. Missing fields get their defaults."""
    document = json.loads(text)
    if document["product"] == "nomad":
        _assume_working_gossip(document)
    _assume_fast_heartbeats(document)
    survey: Survey = _convert(document, Survey)
    return survey


def _assume_working_gossip(document: dict[str, Any]) -> None:
    """Complete the recordings that have no `gossip` field. None of them is about a fault in gossip alone."""
    for past in document["rounds"]:
        for seen in past["observations"]:
            if seen.get("leader"):
                seen.setdefault("gossip", {"received": True, "probe_succeeded": True, "saw_failure": False})


def _assume_fast_heartbeats(document: dict[str, Any]) -> None:
    """Complete the recordings that have no `timings` field, so that their verdicts depend on the other evidence."""
    for past in document["rounds"]:
        for seen in past["observations"]:
            if seen.get("is_leader") and (report := seen.get("report")):
                followers = {member["id"] for member in report["members"]} - {report["leader"]}
                seen.setdefault("timings", {"heartbeats_s": dict.fromkeys(followers, 0.001)})


def _convert(value: Any, kind: Any) -> Any:
    """Convert a JSON value to the annotated type `kind`."""
    if value is None or is_typeddict(kind):
        return value
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is UnionType:
        return _convert(value, next(argument for argument in arguments if argument is not NoneType))
    if origin is tuple:
        return tuple(_convert(item, arguments[0]) for item in value)
    if origin is dict:
        return {key: _convert(item, arguments[1]) for key, item in value.items()}
    if isinstance(kind, type) and is_dataclass(kind):
        field_types = get_type_hints(kind)
        return kind(**{name: _convert(item, field_types[name]) for name, item in value.items()})
    return kind(value) if issubclass(kind, Enum) else value
