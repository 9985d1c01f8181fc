"""Builds the shell commands that do the same as the dashboard's keys. Each one works when pasted into a new shell."""

import os
import shlex
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from raftsim.agent.client_environment import reach_loopback
from raftsim.cli.printing.cluster_output import name_options, script_off_path
from raftsim.local_cluster.api_requests import encode_body
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.credentials import TOKEN
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ApiRequest
from raftsim.local_cluster.state_dir import state_dir

Command = tuple[str, ...]  # quoted shell text, split wherever a line may break

_CURL_TLS_OPTIONS: Final = {"NOMAD_CACERT": "--cacert", "NOMAD_CLIENT_CERT": "--cert", "NOMAD_CLIENT_KEY": "--key"}
_CONTINUATION: Final = " \\"


def cluster_command(cluster: LocalCluster, subcommand: str, *arguments: str) -> Command:
    """Return a `raftsim cluster` command, such as `node kill` with the argument `leader`."""
    home = [f"RAFTSIM_HOME={_path(state_dir())}"] if os.environ.get("RAFTSIM_HOME") else []
    name = name_options(cluster.directory, subcommand)
    return (*home, program(), f"cluster {subcommand}", *name, *map(shlex.quote, arguments))


def program() -> str:
    """Return how to run this installation of raftsim, which may not be on the PATH."""
    if Path(sys.argv[0]).name != "raftsim":
        return f"{_path(Path(sys.executable))} -m raftsim"
    script = script_off_path()
    return _path(script) if script else "raftsim"


def curl_command(cluster: LocalCluster, node: ClusterNode, request: ApiRequest) -> Command:
    """Return the curl command that sends `request` to a server. It reads the owner token from its file."""
    words = ["curl", f"-X {request.method}"]
    if reach_loopback(os.environ):
        words.append("--noproxy '*'")
    words += [f"-H {shlex.quote(f'{name}: {value}')}" for name, value in node.headers().items()]
    words += [f'-H "{name}: $(cat {_path(cluster.directory / TOKEN)})"' for name in cluster.credentials.headers]
    if cluster.plan.spec.tls:
        words += _tls_options(cluster.environment(node.plan.http_address))
    if request.body is not None:
        words.append(f"-d {shlex.quote(encode_body(request))}")
    return (*words, shlex.quote(api_url(cluster, node.plan.http_address) + request.path))


def api_url(cluster: LocalCluster, http_address: str) -> str:
    return f"{'https' if cluster.plan.spec.tls else 'http'}://{http_address}"


def wrap_command(command: Command, width: int) -> list[str]:
    """Break a command into lines with backslashes. A line exceeds `width` only if it has a single long part."""
    lines = [command[0]]
    for position, part in enumerate(command[1:], 2):
        reserved = 0 if position == len(command) else len(_CONTINUATION)
        if len(f"{lines[-1]} {part}") + reserved <= width:
            lines[-1] += f" {part}"
        else:
            lines[-1] += _CONTINUATION
            lines.append(f"  {part}")
    return lines


def _tls_options(environment: Mapping[str, str]) -> Iterator[str]:
    return (f"{option} {_path(Path(environment[name]))}" for name, option in _CURL_TLS_OPTIONS.items())


def _path(path: Path) -> str:
    """Quote a path for the shell, abbreviating the home directory."""
    home = Path(os.environ.get("HOME", "/"))
    if home != home.parent and path.is_relative_to(home):
        return f"~/{shlex.quote(str(path.relative_to(home)))}"
    return shlex.quote(str(path))
