"""Options and `key=value` arguments for `raftsim var`. A value can come from a file (@file) or stdin (-)."""

import sys
from collections.abc import Callable, Sequence
from typing import Any

import click

from raftsim.api_client.client import Client
from raftsim.base.errors import Failure
from raftsim.base.input.size import read_file, read_stdin
from raftsim.cli.arguments.go_style_options import option
from raftsim.cli.arguments.output_options import TEMPLATE_HELP, form_of
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.terminal import is_terminal
from raftsim.cli.printing.variable_output import JSON
from raftsim.http.go_values import quote

MAX_VALUE_BYTES = 64 << 10  # the size limit for an entire variable
_TEMPLATE = "go-template"


def parse_items(pairs: Sequence[str], *, removes: bool = False) -> dict[str, str]:
    """Parse `key=value` pairs into items, preserving their order.

    Empty values are only allowed if `removes` is true. Raises Failure if a pair is invalid.
    """
    items: dict[str, str] = {}
    for pair in pairs:
        try:
            key, value = _parse(pair)
            if not value and not removes:
                raise ValueError("the value is empty")
            if key in items:
                raise ValueError("duplicate key")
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
        value = _decode(read_stdin(MAX_VALUE_BYTES, "the value"))
    elif text.startswith("@"):
        value = _decode(read_file(text[1:], MAX_VALUE_BYTES, "the value"))
    else:
        value = text.removeprefix("\\") if text.startswith("\\@") else text
    return key, value


def _decode(data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        raise ValueError("the value isn't valid UTF-8") from error


def output_options[F: Callable[..., Any]](on_terminal: str, *others: str) -> Callable[[F], F]:
    """Add -out, -template, -json, and -t to a command, combined into a single `out` parameter.

    `out` is either a Form or the value of -out. It defaults to `on_terminal` if stdout is a terminal, and to JSON
    otherwise.
    """
    choices = (on_terminal, *others, JSON, _TEMPLATE)

    def select_output(ctx: click.Context, _: click.Parameter, out: str | None) -> str | OutputFormat:
        template = ctx.params.pop("go_template")
        form = form_of(ctx.params.pop("template"), as_json=ctx.params.pop("as_json"))
        if out == _TEMPLATE and not template:
            raise Failure("-out=go-template requires -template")
        if out != _TEMPLATE and template:
            raise Failure("-template can only be used with -out=go-template")
        if form is not None or template:
            return form or OutputFormat(template)
        return out or (on_terminal if is_terminal(sys.stdout) else JSON)

    def decorate(function: F) -> F:
        description = (
            f'The output format. Defaults to "{on_terminal}" if stdout is a terminal, and to "json" otherwise.'
        )
        out_option = option(
            "out", value="|".join(choices), type=click.Choice(choices), callback=select_output, help=description
        )
        template_option = option(
            "template",
            dest="go_template",
            value="<template>",
            default="",
            is_eager=True,
            help="The template to use with -out=go-template.",
        )
        as_json = option("json", dest="as_json", is_eager=True, help="Output JSON.")
        template = option("t", dest="template", value="<template>", is_eager=True, help=TEMPLATE_HELP)
        return out_option(template_option(as_json(template(function))))

    return decorate


def check_index_option[F: Callable[..., Any]](help: str) -> Callable[[F], F]:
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
