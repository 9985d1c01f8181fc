"""`raftsim config`: validates and shows an agent's configuration without starting the agent."""

import json
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from raftsim.agent import ConfigError
from raftsim.agent.config import build
from raftsim.agent.config_schema import KEYS
from raftsim.agent.config_sources import SourcedValue, read_all, read_layers, resolve
from raftsim.agent.identity import listed_self
from raftsim.base.errors import Failure, failing
from raftsim.base.input.error_list import abridged
from raftsim.base.quoting import escaped
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.commands.agent import KEYS as OPTIONS
from raftsim.cli.commands.agent import agent, sources
from raftsim.cli.printing import terminal
from raftsim.cli.printing.results import INDENT
from raftsim.cli.printing.terminal import Style, styled, terminal_width, wrapped

_MAX_COLUMN_WIDTH = 60  # maximum width of the settings column; longer settings don't affect alignment
_AGENT_OPTIONS = [entry for entry in agent.params if entry.name in {"config", "dev", *OPTIONS}]

config = GoGroup(
    "config",
    help="Validate and show an agent's configuration. These commands don't start or contact an agent.",
    examples=[("Validate a configuration directory", "raftsim config validate /etc/raftsim.d")],
)


@config.command("validate", ("Validate a file written for Nomad", "raftsim config validate server.hcl"))
@click.argument("paths", metavar="PATH", nargs=-1)
def validate(*, paths: tuple[str, ...]) -> int:
    """Validate configuration files or directories.

    The files are merged and checked just as an agent would load them. Each error is reported with its file and line.
    Nomad keys that raftsim doesn't use only cause warnings.

    The exit code is 0 if an agent would start with these files and 1 otherwise.
    """
    if not paths:
        raise Failure("Must specify at least one config file or directory")
    layers = []
    problems = []
    for path in paths:
        try:
            path_layers = read_layers(Path(path))
        except ConfigError as error:
            problems.append(f"Error loading configuration from {path}: {error}")
            continue
        problems += [
            f"Error loading configuration from {path}: {problem}" for layer in path_layers for problem in layer.problems
        ]
        if not any(layer.values or layer.problems for layer in path_layers):
            print(f"No configuration loaded from {escaped(path)}", file=sys.stderr)
        layers += path_layers
    if problems:
        ignored = [warning for layer in layers for warning in layer.warnings]
        raise _invalid(abridged(ignored, "warning"), abridged(problems))
    resolved = resolve(layers)
    warnings = resolved.warnings
    try:
        built = build(resolved, dev=False)
        host_warnings = [
            f"{setting.address_error} (may be valid on another host)"
            for setting in resolved.values.values()
            if setting.address_error
        ]
        warnings = (*built.warnings, *host_warnings)
        built.check_peer_settings()
        by_host = "name" not in resolved.values and any(server.name for server in built.servers)
        listed_self(
            built, anywhere=by_host or any("{{" in str(setting.written) for setting in resolved.values.values())
        )
    except ConfigError as error:
        raise _invalid(warnings, [str(error)]) from None
    for warning in _format_warnings(warnings):
        terminal.show(warning, hanging=INDENT, stream=sys.stderr)
    print("Configuration is valid!")
    return 0


def _invalid(warnings: Iterable[str], problems: Iterable[str]) -> Failure:
    return Failure("\n".join([*_format_warnings(warnings), *map(escaped, problems), "Configuration is invalid"]))


def _format_warnings(warnings: Iterable[str]) -> list[str]:
    return [f"WARNING: {escaped(warning)}" for warning in warnings]


@config.command(
    "show",
    ("Show which file or option sets each value", "raftsim config show -origin -config=/etc/raftsim.d"),
    params=_AGENT_OPTIONS,
)
@option("origin", help="Also show where each value comes from: a file and line, the command line, or the default.")
@option("json", help="Output the settings as JSON.", dest="as_json")
def show(*, config: tuple[str, ...], dev: bool, origin: bool, as_json: bool, **values: Any) -> int:
    """Show an agent's effective configuration.

    This lists every setting that results from the given files and options, including defaults. It doesn't show what
    -dev implies, such as server mode and Prometheus metrics.
    """
    paths, flags = sources(config, values)
    with failing(ConfigError, "Error loading configuration"):
        resolved = resolve(read_all(paths, flags))
        build(resolved, dev=dev)
    values_by_key = {key: resolved.values[key] for key in KEYS if key in resolved.values}
    print(_as_json(values_by_key, origin=origin) if as_json else _as_text(values_by_key, origin=origin))
    return 0


def _as_json(values: dict[str, SourcedValue], *, origin: bool) -> str:
    document: dict[str, Any] = {}
    for key, value in values.items():
        document[key] = {"value": value.written, "origin": value.place} if origin else value.written
    return json.dumps(document, indent=2, default=str)


def _as_text(values: dict[str, SourcedValue], *, origin: bool) -> str:
    settings = {key: f"{key} = {json.dumps(value.written, default=str)}" for key, value in values.items()}
    if not origin:
        return wrapped("\n".join(settings.values()), hanging=INDENT)
    width = max(len(line) for line in settings.values() if len(line) <= _MAX_COLUMN_WIDTH)
    return "\n".join(_with_origin(line, values[key].place, width) for key, line in settings.items())


def _with_origin(setting: str, origin: str, column: int) -> str:
    """Add the origin as a comment at `column`, or above the setting if the terminal is too narrow for that."""
    comment = f"# {escaped(origin)}"
    padded = f"{setting:<{column}}  "
    width = terminal_width()
    if width is not None and len(padded + comment) > width:
        return f"{styled(comment, Style.DIM)}\n{wrapped(setting, hanging=INDENT)}"
    return padded + styled(comment, Style.DIM)
