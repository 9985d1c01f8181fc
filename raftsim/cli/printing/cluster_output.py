"""Output shared by the commands that start a cluster: environment variables and suggested next steps."""

from __future__ import annotations

import shlex
from collections.abc import Mapping

from raftsim.base import system
from raftsim.cli.printing.results import command_line


def export_line(environment: Mapping[str, str]) -> str:
    """Return a shell command that sets these environment variables. On Windows, it uses PowerShell syntax."""
    if system.IS_WINDOWS:
        return "; ".join(f"$env:{name}='" + value.replace("'", "''") + "'" for name, value in environment.items())
    return " ".join(["export", *(f"{name}={shlex.quote(value)}" for name, value in environment.items())])


LIST_PEERS = "raftsim operator raft list-peers"
_COMMAND_INDENT = " " * 6


def show_next_steps(ui_url: str, environment: dict[str, str], *commands: str, acl: bool) -> None:
    print(f"==> Web UI: {ui_url}")
    print("==> In another terminal, run:")
    print(command_line(export_line(environment), _COMMAND_INDENT))
    if acl:
        print(command_line("raftsim acl bootstrap   # then: export NOMAD_TOKEN=<Secret ID>", _COMMAND_INDENT))
    for line in commands:
        print(command_line(line, _COMMAND_INDENT))
    print("==> Press Ctrl-C to stop.", flush=True)
