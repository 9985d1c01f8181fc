"""Shared by the commands of `raftsim var`: specifications of variables, their output, and reasons of a conflict."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

import click

from raftsim.api_client.client import ApiError, Client, record
from raftsim.base.errors import Failure
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import F, option
from raftsim.cli.printing.tables import TEMPLATE_HELP, Form, form_of, format_kv, is_terminal, show_json
from raftsim.http.go_values import quote
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl

# Specifications of variables: files in HCL or JSON with a path, a namespace and items, as `nomad var` has them.

JSON = "json"
HCL = "hcl"
MAX_SPEC_BYTES = 1 << 20  # the items of a variable have 64 KiB, and escapes may make them six times as long

_PLAIN_KEY = re.compile(r"[^\W\d][\w.-]*")  # needs no quotes in HCL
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
    items, index = fields.get("items") or {}, fields.get("modify_index") or 0
    namespace, path = fields.get("namespace") or "", fields.get("path") or ""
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


def as_hcl(variable: Mapping[str, Any]) -> str:
    """A variable as a specification that `read_spec` reads, laid out as by Nomad: the items end in one column."""
    indexes = [("create_index", "CreateIndex"), ("modify_index", "ModifyIndex")]
    times = [("create_time", "CreateTime"), ("modify_time", "ModifyTime")]
    head = [("namespace", _text(variable.get("Namespace", ""))), ("path", _text(variable.get("Path", "")))]
    head += [(key, str(variable.get(field, 0))) for key, field in [*indexes, *times]]
    items = {_key(key): value for key, value in sorted(variable["Items"].items())}
    widest = max(map(len, items), default=0)
    lines = [f"  {key:>{widest}} = {_text(value)}" for key, value in items.items()]
    return "\n".join([*(f"{key:12} = {value}" for key, value in head), "", "items = {", *lines, "}"])


def _text(value: object) -> str:
    """In quotes. `${` would begin an expression in HCL."""
    return json.dumps(str(value), ensure_ascii=False).replace("${", "\\u0024{")


def _key(text: str) -> str:
    return text if _PLAIN_KEY.fullmatch(text) else _text(text)


# The `key=value` arguments of `raftsim var put`: a value may come from a file (@file) or from standard input (-).

MAX_VALUE_BYTES = 64 << 10  # the limit of a whole variable


def parse_items(pairs: Sequence[str], *, removes: bool = False) -> dict[str, str]:
    """The items that `pairs` describe, in their order. `removes`: values may be empty. Raises Failure."""
    items: dict[str, str] = {}
    for pair in pairs:
        try:
            key, value = _parse(pair)
            if not value and not removes:
                raise ValueError("the value is empty")
            if key in items:
                raise ValueError("the key is given twice")
        except (ValueError, OSError) as error:
            reason = error.strerror if isinstance(error, OSError) else str(error)
            raise Failure(f"Failed to parse K=V data: invalid key/value pair {quote(pair)}: {reason}") from error
        items[key] = value
    return items


def _parse(pair: str) -> tuple[str, str]:
    key, equals, text = pair.partition("=")
    if not equals or not key:
        raise ValueError("format must be key=value")
    if text == "-":
        value = _read_text(sys.stdin.buffer.read(MAX_VALUE_BYTES + 1))
    elif text.startswith("@"):
        with Path(text[1:]).open("rb") as file:
            value = _read_text(file.read(MAX_VALUE_BYTES + 1))
    else:
        value = text.removeprefix("\\") if text.startswith("\\@") else text
    return key, value


def _read_text(data: bytes) -> str:
    if len(data) > MAX_VALUE_BYTES:
        raise ValueError(f"the value is larger than {MAX_VALUE_BYTES} bytes")
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        raise ValueError("the value is not UTF-8 text") from error


# The output of `raftsim var`: its options, and variables as tables.


NONE = "none"
_TEMPLATE = "go-template"
_FIELDS = ("Namespace", "Path", "CreateIndex", "ModifyIndex", "CreateTime", "ModifyTime", "Items", "Lock")


def output_options(on_terminal: str, *others: str) -> Callable[[F], F]:
    """-out, -template, -json and -t as one parameter `out`: a Form, or the word of -out.

    The default is `on_terminal` on a terminal, else JSON.
    """
    choices = (on_terminal, *others, JSON, _TEMPLATE)

    def decide(ctx: click.Context, _: click.Parameter, out: str | None) -> str | Form:
        template = ctx.params.pop("go_template")
        form = form_of(ctx.params.pop("template"), as_json=ctx.params.pop("as_json"))
        if out == _TEMPLATE and not template:
            raise Failure("-out=go-template needs a template: add -template")
        if out != _TEMPLATE and template:
            raise Failure("-template is only for -out=go-template")
        if form is not None or template:
            return form or Form(template)
        return out or (on_terminal if is_terminal(sys.stdout) else JSON)

    def decorate(function: F) -> F:
        about = f'The form of the output. Defaults to "{on_terminal}" on a terminal and to "json" elsewhere.'
        add = option("out", value="|".join(choices), type=click.Choice(choices), callback=decide, help=about)
        full = option(
            "template",
            dest="go_template",
            value="<template>",
            default="",
            is_eager=True,
            help="The template for -out=go-template.",
        )
        as_json = option("json", dest="as_json", is_eager=True, help="Output JSON.")
        template = option("t", dest="template", value="<template>", is_eager=True, help=TEMPLATE_HELP)
        return add(full(as_json(template(function))))

    return decorate


def show_variable(variable: dict[str, Any], out: str | Form) -> None:
    """Print a variable with its items."""
    if isinstance(out, Form) and out.template:
        out.show(variable)
    elif isinstance(out, Form) or out == JSON:
        show_json(_in_nomads_order(variable), indent=2)
    elif out == HCL:
        print(as_hcl(variable))
    elif out != NONE:
        print(_table(variable))


def _in_nomads_order(variable: dict[str, Any]) -> dict[str, Any]:
    """The variable with its fields in the order of Nomad's commands, which is not that of the HTTP API."""
    ordered = {key: variable[key] for key in _FIELDS if key in variable}
    return {**ordered, **variable, "Items": dict(sorted(variable["Items"].items()))}


def _table(variable: dict[str, Any]) -> str:
    created, modified = local_time(variable, "CreateTime"), local_time(variable)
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
    """A time in nanoseconds as local time in RFC 3339; "" for any other value."""
    try:
        seconds = int(entry.get(key, 0)) // 1_000_000_000
        return datetime.fromtimestamp(seconds).astimezone().isoformat().replace("+00:00", "Z")
    except (TypeError, ValueError, OverflowError, OSError):
        return ""


# Helpers of `raftsim var`: the option -check-index, variables in responses, and the reasons of a conflict.

NOT_FOUND = 404
_CONFLICT = 409


def check_index_option(help: str) -> Callable[[F], F]:
    return option("check-index", "cas", value="<index>", type=_check_index, help=help)


def _check_index(text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise click.UsageError(f"Invalid -check-index value {quote(text)}: not parsable as uint64")
    if int(text) >= 1 << 64:
        raise click.UsageError(f"Invalid -check-index value {quote(text)}: out of range for uint64")
    return int(text)


def require_one_namespace(client: Client) -> None:
    if client.namespace == "*":
        raise Failure('The wildcard namespace ("*") is not valid for this command.')


def variable_in(answer: Any) -> dict[str, Any]:
    """The answer as a variable with Items. Raises ApiError when it is something else."""
    variable = record(answer)
    return {**variable, "Items": record(variable.get("Items") or {})}


@contextmanager
def explained_conflict(client: Client, path: str, check_index: int | None) -> Iterator[None]:
    """Explain a response 409: the variable is locked, or has another modify index than `check_index`."""
    try:
        yield
    except ApiError as error:
        if error.status != _CONFLICT:
            raise
        current = _body(error)
        index = current.get("ModifyIndex", 0)
        if not index and (not check_index or _exists(client, path)):
            raise Failure(
                f"{path} is locked, and only the client that holds its lock can change it.\n"
                "Wait until that client releases the lock. This command waits for it, and runs yours meanwhile:\n"
                f"    raftsim var lock {path} <command>"
            ) from error
        updated = f"\n    The server-side item was last updated on {local_time(current)}." if index else ""
        raise Failure(
            "\nCheck-and-Set conflict\n\n"
            f"    Your provided check-index ({check_index or 0}) does not match the server-side index ({index})."
            f"{updated}\n"
            f"    To go ahead all the same, add -check-index={index}.\n"
        ) from error


def _exists(client: Client, path: str) -> bool:
    """Whether there is such a variable. A conflict with index 0 means that there is none, or that it is locked."""
    try:
        client.read(f"/v1/var/{path}")
    except ApiError as error:
        return error.status != NOT_FOUND
    return True


def _body(error: ApiError) -> dict[str, Any]:
    try:
        return record(json.loads(error.body))
    except ValueError:
        raise error from None
