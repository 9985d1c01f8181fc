"""The options `-json` and `-t`, which select JSON or a Go template instead of a table."""

from collections.abc import Callable
from typing import Any

import click

from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import option
from raftsim.cli.printing.output_format import OutputFormat

TEMPLATE_HELP = "Format the output with a Go template (text/template)."


def form_of(template: str | None, *, as_json: bool) -> OutputFormat | None:
    """Return the format selected by `-t` or `-json`, or None if neither is set.

    Raises Failure if both are set or the template is empty.
    """
    if template is None:
        return OutputFormat() if as_json else None
    if as_json:
        raise Failure("Error formatting the data: -json and -t can't be used together")
    if not template:
        raise Failure("Error formatting the data: the -t template is empty")
    return OutputFormat(template)


def document_options[F: Callable[..., Any]](json_help: str) -> Callable[[F], F]:
    """Add the `-json` and `-t` options to a command, using `json_help` as the help for `-json`.

    The command receives a single `form` parameter, which is None if neither option is set.
    """

    def select_format(ctx: click.Context, _: click.Parameter, template: str | None) -> OutputFormat | None:
        return form_of(template, as_json=ctx.params.pop("as_json"))

    def decorate(function: F) -> F:
        add_template = option("t", dest="form", value="<template>", callback=select_format, help=TEMPLATE_HELP)
        return option("json", dest="as_json", is_eager=True, help=json_help)(add_template(function))

    return decorate
