"""Convert Python values to YAML nodes, so that Python and YAML scenarios share the same parsers."""

from dataclasses import dataclass
from datetime import timedelta
from math import isclose
from typing import Any

from raftsim.scenario.language.yaml_fields import PYTHON_TAG, Field, Notes


@dataclass(frozen=True, slots=True)
class Place:
    """A position in a file. Lines and columns are 0-based, as they are in YAML nodes."""

    line: int = 0
    column: int = 0


@dataclass(slots=True)
class Node:
    id: str
    tag: str
    value: Any
    start_mark: Place


def field_of(value: Any, problems: Notes, line: int = 0) -> Field:
    """Wrap a string, number, timedelta, list, or dictionary in a Field. Raises TypeError for other types."""
    return Field(_node(value, Place(max(0, line - 1))), problems)


def _node(value: Any, place: Place) -> Node:
    match value:
        case dict():
            return Node(
                "mapping", "map", [(_node(key, place), _node(item, place)) for key, item in value.items()], place
            )
        case list() | tuple() | set() | frozenset():
            items = sorted(value) if isinstance(value, set | frozenset) else value
            return Node("sequence", "seq", [_node(item, place) for item in items], place)
        case bool():
            return Node("scalar", "bool", str(value).lower(), place)
        case int():
            return Node("scalar", f"{PYTHON_TAG}int", str(value), place)
        case float():
            return Node("scalar", f"{PYTHON_TAG}float", _decimal(value), place)
        case timedelta():
            return Node("scalar", "str", f"{_decimal(value.total_seconds())}s", place)
        case str():
            return Node("scalar", "str", value, place)
        case None:
            return Node("scalar", "null", "", place)
    raise TypeError(f"scenario values must be strings, numbers, lists, or dictionaries, got {type(value).__name__}")


def _decimal(value: float) -> str:
    """Format a number with up to 9 decimal places, as in a file, or exactly if rounding would lose precision."""
    text = f"{value:.9f}".rstrip("0").removesuffix(".")
    return text if isclose(float(text), value, rel_tol=1e-9) else repr(value)
