"""Reads a variable specification: an HCL or JSON file with a path, a namespace, and items, as in `nomad var`."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from raftsim.base.errors import Failure
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.printing.variable_output import HCL, JSON
from raftsim.http.go_values import quote
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl

MAX_SPEC_BYTES = 1 << 20  # the items of a variable have 64 KiB, and escapes may make them six times as long

_DEPTH = 4  # of blocks within each other: more than any specification has
_KEYS = ("namespace", "path", "items", "create_index", "modify_index", "create_time", "modify_time")


@dataclass(frozen=True, slots=True)
class Spec:
    """`modify_index` is 0 if the file has none."""

    namespace: str
    path: str
    items: dict[str, str]
    modify_index: int


def is_spec(argument: str) -> bool:
    """Whether an argument is a file with a specification, or standard input. No path and no pair looks like this."""
    return argument == "-" or argument.startswith("@")


def read_spec(argument: str, form: str | None) -> Spec:
    """The specification in the file `@name`, or on standard input. Raises Failure.

    `form`: JSON or HCL; None: the ending of the file's name tells it, or else the first character of the text.
    """
    file = argument.removeprefix("@")
    text = read_text(file, MAX_SPEC_BYTES)
    form = form or Path(file).suffix.removeprefix(".")
    if form not in (JSON, HCL):
        form = JSON if text.lstrip().startswith("{") else HCL
    try:
        return _spec(_json_fields(text) if form == JSON else _hcl_fields(text))
    except ValueError as error:
        place = "standard input" if file == "-" else file
        raise Failure(f"Failed to parse variable data: {place}: {error}") from error


def _json_fields(text: str) -> dict[str, Any]:
    """The fields of a JSON object, with the names that HCL has. Letter case and other keys do not matter, as in Go."""
    document = json.loads(text)
    if not isinstance(document, dict):
        raise ValueError("not a JSON object")
    fields = {key.lower(): value for key, value in document.items()}
    return {key: fields.get(key.replace("_", "")) for key in _KEYS}


def _hcl_fields(text: str) -> dict[str, Any]:
    try:
        block = parse_hcl(text, _DEPTH)
    except SyntaxProblem as problem:
        raise ValueError(f"not HCL: {problem}") from None
    for (key, _), line in zip(block, block.lines, strict=True):
        if key not in _KEYS:
            raise ValueError(f"line {line}: invalid key {quote(key)}: use one of {', '.join(_KEYS)}")
    return dict(block)


def _spec(fields: Mapping[str, Any]) -> Spec:
    items = fields.get("items") or {}
    index = fields.get("modify_index") or 0
    namespace = fields.get("namespace") or ""
    path = fields.get("path") or ""
    if not isinstance(items, dict | Block):
        raise ValueError("items must be a map of keys and values")
    if not (isinstance(namespace, str) and isinstance(path, str)):
        raise ValueError("namespace and path must be texts")
    if type(index) is not int or index < 0:
        raise ValueError("the modify index must be a whole number")
    return Spec(namespace, path, dict(_items(items.items() if isinstance(items, dict) else items)), index)


def _items(pairs: Iterable[tuple[str, Any]]) -> Iterable[tuple[str, str]]:
    """The values as texts: HCL may have numbers and booleans, which Nomad writes as `9` and `1`."""
    for key, value in pairs:
        if isinstance(value, bool):
            yield key, str(int(value))
        elif isinstance(value, str | int | float):
            yield key, str(value)
        else:
            raise ValueError(f"the value of {quote(key)} is no text")
