"""Reads a variable specification: an HCL or JSON file with a path, a namespace, and items, as in `nomad var`."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from raftsim.base.errors import Failure
from raftsim.base.input.nesting import load_json
from raftsim.base.input.registry import reader
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.printing.variable_output import HCL, JSON
from raftsim.http.go_values import quote_excerpt
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl

MAX_SPEC_BYTES = 1 << 20  # A variable's items are limited to 64 KiB, but escaping can make them six times longer.

_MAX_DEPTH = 4  # maximum block nesting depth (greater than any valid specification needs)
_KEYS = ("namespace", "path", "items", "create_index", "modify_index", "create_time", "modify_time")


@dataclass(frozen=True, slots=True)
class Spec:
    """A variable specification. `modify_index` is 0 if the file doesn't set it."""

    namespace: str
    path: str
    items: dict[str, str]
    modify_index: int


def is_spec(argument: str) -> bool:
    """Return whether an argument refers to a specification file or to standard input.

    Neither a variable path nor a `key=value` pair can be mistaken for one.
    """
    return argument == "-" or argument.startswith("@")


@reader(Failure, example='{"Path": "a", "ModifyIndex": 1, "Items": {"b": "c"}}', filename="v.json", form=None)
@reader(Failure, example='path = "a"\nmodify_index = 1\nitems { b = "c" }', filename="v.hcl", form=None)
def read_spec(argument: str, form: str | None) -> Spec:
    """Read the specification from the file `@name` or from standard input, or raise Failure.

    `form` is JSON or HCL. If it's None, the format is inferred from the file extension, or failing that, from the first
    character of the text.
    """
    file = argument.removeprefix("@")
    text = read_text(file, MAX_SPEC_BYTES)
    form = form or Path(file).suffix.removeprefix(".")
    if form not in (JSON, HCL):
        form = JSON if text.lstrip().startswith("{") else HCL
    try:
        return _spec(_json_fields(text) if form == JSON else _hcl_fields(text))
    except ValueError as error:
        source = "standard input" if file == "-" else file
        raise Failure(f"Failed to parse variable data: {source}: {error}") from error


def _json_fields(text: str) -> dict[str, Any]:
    """Return the fields of a JSON object under their HCL names.

    As in Go, keys are case-insensitive and unknown keys are ignored.
    """
    document = load_json(text)
    if not isinstance(document, dict):
        raise ValueError("not a JSON object")
    fields = {key.lower(): value for key, value in document.items()}
    return {key: fields.get(key.replace("_", "")) for key in _KEYS}


def _hcl_fields(text: str) -> dict[str, Any]:
    try:
        block = parse_hcl(text, _MAX_DEPTH)
    except SyntaxProblem as problem:
        raise ValueError(f"invalid HCL: {problem}") from None
    for (key, _), line in zip(block, block.lines, strict=True):
        if key not in _KEYS:
            raise ValueError(f"line {line}: invalid key {quote_excerpt(key)}: use one of {', '.join(_KEYS)}")
    return dict(block)


def _spec(fields: Mapping[str, Any]) -> Spec:
    items = fields.get("items") or {}
    index = fields.get("modify_index") or 0
    namespace = fields.get("namespace") or ""
    path = fields.get("path") or ""
    if not isinstance(items, dict | Block):
        raise ValueError("items must be a map of keys and values")
    if not (isinstance(namespace, str) and isinstance(path, str)):
        raise ValueError("namespace and path must be strings")
    if type(index) is not int or index < 0:
        raise ValueError("the modify index must be a non-negative integer")
    return Spec(namespace, path, dict(_items(items.items() if isinstance(items, dict) else items)), index)


def _items(pairs: Iterable[tuple[str, Any]]) -> Iterable[tuple[str, str]]:
    """Yield the items with their values converted to strings.

    HCL allows numbers and booleans, which Nomad stores as strings such as `9` and `1`.
    """
    for key, value in pairs:
        if isinstance(value, bool):
            yield key, str(int(value))
        elif isinstance(value, str | int | float):
            yield key, str(value)
        else:
            raise ValueError(f"the value of {quote_excerpt(key)} must be a string")
