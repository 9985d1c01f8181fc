"""Output shared by the commands that start a cluster: environment variables and suggested next steps."""

import os
import shlex
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final, TextIO

from raftsim.base import system
from raftsim.cli.printing.results import announce
from raftsim.cli.printing.terminal import is_terminal
from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_names

LIST_PEERS: Final = "raftsim operator raft list-peers"


def export_line(environment: Mapping[str, str]) -> str:
    """Return a shell command that sets these environment variables. On Windows, it uses PowerShell syntax."""
    if system.IS_WINDOWS:
        return "; ".join(f"$env:{name}='" + value.replace("'", "''") + "'" for name, value in environment.items())
    return " ".join(["export", *(f"{name}={shlex.quote(value)}" for name, value in environment.items())])


def script_off_path() -> Path | None:
    """Return the `raftsim` script that's running, if typing `raftsim` in a new shell wouldn't run it."""
    script = Path(sys.argv[0]).absolute()
    on_path = shutil.which("raftsim")
    is_temporary_path = "UV" in os.environ  # uvx adds the script to the PATH of this process only
    is_on_path = on_path is not None and Path(on_path).resolve() == script.resolve() and not is_temporary_path
    return script if script.name == "raftsim" and not is_on_path else None


def shell_setup(environment: Mapping[str, str], stream: TextIO) -> list[str]:
    """Return the commands that prepare another terminal for `raftsim` commands. Piped output never changes the PATH."""
    script = script_off_path() if is_terminal(stream) and not system.IS_WINDOWS else None
    path_lines = [f'export PATH={shlex.quote(str(script.parent))}:"$PATH"'] if script else []
    return [*path_lines, export_line(environment)]


def name_options(directory: Path, subcommand: str = "") -> list[str]:
    """Return the options that `raftsim cluster` needs to select the cluster in `directory`."""
    is_implied = len(cluster_names()) == 1 and (subcommand != "start" or directory.name == DEFAULT_NAME)
    return [] if is_implied else [f"-name={directory.name}"]


def cluster_command(directory: Path, subcommand: str, *arguments: str) -> str:
    """Return a `raftsim cluster` command that acts on the cluster in `directory`."""
    return " ".join(["raftsim cluster", subcommand, *name_options(directory, subcommand), *arguments])


def peer_options(node: NodePlan) -> str:
    """Return the options that `add-peer` needs for this server."""
    return f"-peer-address={node.rpc_address}" + (f" -peer-id={node.id}" if node.id != node.rpc_address else "")


def show_next_steps(ui_url: str, environment: dict[str, str], *commands: str, acl: bool) -> None:
    print(f"==> Web UI: {ui_url}")
    bootstrap = ["raftsim acl bootstrap   # then: export NOMAD_TOKEN=<Secret ID>"] if acl else []
    announce("In another terminal, run:", *shell_setup(environment, sys.stdout), *bootstrap, *commands)
    announce("Press Ctrl-C to stop.")
