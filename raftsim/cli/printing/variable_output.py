"""Prints a variable as a table, JSON, or HCL, in the same layout as `nomad var`."""

import json
import re
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.tables import format_kv, show_json

JSON = "json"
HCL = "hcl"

_PLAIN_KEY = re.compile(r"[^\W\d][\w.-]*")  # keys that don't need quotes in HCL
NONE = "none"
_FIELDS = ("Namespace", "Path", "CreateIndex", "ModifyIndex", "CreateTime", "ModifyTime", "Items", "Lock")


def as_hcl(variable: Mapping[str, Any]) -> str:
    """Format a variable as a specification that `read_spec` can read.

    As in Nomad, the item keys are right-aligned.
    """
    indexes = [("create_index", "CreateIndex"), ("modify_index", "ModifyIndex")]
    times = [("create_time", "CreateTime"), ("modify_time", "ModifyTime")]
    head = [("namespace", _text(variable.get("Namespace", ""))), ("path", _text(variable.get("Path", "")))]
    head += [(key, str(variable.get(field, 0))) for key, field in [*indexes, *times]]
    items = {_key(key): value for key, value in sorted(variable["Items"].items())}
    widest = max(map(len, items), default=0)
    lines = [f"  {key:>{widest}} = {_text(value)}" for key, value in items.items()]
    return "\n".join([*(f"{key:12} = {value}" for key, value in head), "", "items = {", *lines, "}"])


def _text(value: object) -> str:
    """Quote a value as an HCL string, escaping `${` so that it doesn't start an expression."""
    return json.dumps(str(value), ensure_ascii=False).replace("${", "\\u0024{")


def _key(text: str) -> str:
    return text if _PLAIN_KEY.fullmatch(text) else _text(text)


def show_variable(variable: dict[str, Any], out: str | OutputFormat) -> None:
    """Print a variable and its items."""
    if isinstance(out, OutputFormat) and out.template:
        out.show(variable)
    elif isinstance(out, OutputFormat) or out == JSON:
        show_json(_in_nomad_order(variable), indent=2)
    elif out == HCL:
        print(as_hcl(variable))
    elif out != NONE:
        print(_table(variable))


def _in_nomad_order(variable: dict[str, Any]) -> dict[str, Any]:
    """Return the variable with its fields in the order used by Nomad's CLI, which differs from the HTTP API's."""
    ordered = {key: variable[key] for key in _FIELDS if key in variable}
    return {**ordered, **variable, "Items": dict(sorted(variable["Items"].items()))}


def _table(variable: dict[str, Any]) -> str:
    created = local_time(variable, "CreateTime")
    modified = local_time(variable)
    rows = [
        ("Namespace", str(variable.get("Namespace", ""))),
        ("Path", str(variable.get("Path", ""))),
        ("Create Time", created),
        *([("Modify Time", modified)] if modified != created else []),
        ("Check Index", str(variable.get("ModifyIndex", ""))),
    ]
    items = sorted(variable["Items"].items())
    return format_kv(rows) + "\n\nItems\n" + format_kv([(key, str(value)) for key, value in items])


def local_time(entry: dict[str, Any], key: str = "ModifyTime") -> str:
    """Format a nanosecond timestamp as local time in RFC 3339 format, or return "" if it's invalid."""
    try:
        seconds = int(entry.get(key, 0)) // 1_000_000_000
        return datetime.fromtimestamp(seconds).astimezone().isoformat().replace("+00:00", "Z")
    except TypeError, ValueError, OverflowError, OSError:
        return ""
