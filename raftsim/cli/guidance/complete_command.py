"""Builds a suggested command line that's ready to run, from a command and the arguments that the user typed."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Final

import click

from raftsim.cli.arguments.go_style_options import GoCommand, GoGroup, GoOption

_HELP_FLAGS: Final = ("h", "help")
_DESTRUCTIVE: Final = ("delete", "purge", "remove", "restore", "wipe")  # never completed with made-up arguments


def complete_command(root: GoGroup, path: Sequence[str], args: Sequence[str]) -> str:
    """Return the command line for `path` with as many of `args` as the command accepts.

    If required arguments are missing, the result is the command's first example, or the command that shows its help.
    """
    command = _find(root, path)
    name = " ".join(["raftsim", *path])
    if not isinstance(command, GoCommand) or any(arg.lstrip("-") in _HELP_FLAGS for arg in args if arg[:1] == "-"):
        return f"{name} -help"
    options, positional = _split(command, args)
    if _declared(command).keys() >= {"peer-id", "peer-address"} and not any("-peer-" in flag for flag in options):
        address = _peer_address(positional[0]) if positional else None
        return shlex.join([*name.split(), *options, f"-peer-address={address}"]) if address else f"{name} -help"
    if tuple(path) == ("var", "put") and len(positional) == 2 and "=" not in positional[1]:
        positional[1] = f"value={positional[1]}"  # etcd and Consul take a bare value.
    arguments = [entry for entry in command.params if isinstance(entry, click.Argument)]
    if all(entry.nargs == 1 for entry in arguments):
        del positional[len(arguments) :]
    if len(positional) >= sum(entry.required for entry in arguments):
        return shlex.join([*name.split(), *options, *positional])
    example = next((line for _, line in command.examples if line.startswith(f"{name} ")), None)
    if example is None or positional or path[-1] in _DESTRUCTIVE:
        return f"{name} -help"
    return shlex.join([*name.split(), *options]) + example.removeprefix(name)


def _find(root: GoGroup, path: Sequence[str]) -> click.Command | None:
    """Return the command at the start of `path`. Any words after its name are its arguments."""
    command: click.Command | None = root
    for name in path:
        if isinstance(command, GoGroup):
            command = command.get_command(click.Context(command), name)
    return command


def _declared(command: GoCommand) -> dict[str, GoOption]:
    return {name: entry for entry in command.params if isinstance(entry, GoOption) for name in entry.names}


def _split(command: GoCommand, args: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the options that the command accepts and the positional arguments. Credentials are never repeated."""
    declared = _declared(command)
    options: list[str] = []
    positional: list[str] = []
    queue = list(args)
    while queue:
        arg = queue.pop(0)
        name, equals, value = arg.lstrip("-").partition("=")
        entry = declared.get(name)
        takes_value = name == "token" or (entry is not None and not entry.boolean)
        if arg == "-" or not arg.startswith("-"):
            positional.append(arg)
        elif takes_value:
            value = value if equals or not queue else queue.pop(0)
            if entry is not None:
                options.append(f"-{name}={_without_credentials(name, value)}")
        elif entry is not None:
            options.append(f"-{name}{equals}{value}")
        elif not equals and queue and queue[0].isdigit():  # the value of another tool's option, as in `--tail 10`
            queue.pop(0)
    return options, positional


def _without_credentials(name: str, value: str) -> str:
    if name == "token":
        return "TOKEN"
    if name == "address" and "@" in value:
        from raftsim.api_client.server_address import split_login

        return split_login(value if "://" in value else f"http://{value}")[0]
    return value


def _peer_address(server: str) -> str | None:
    """Return the peer address for an address, or for the name of a server in the only local cluster."""
    from raftsim.local_cluster.cluster_spec import load_plan
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.local_cluster.state_dir import existing_cluster

    if ":" in server:
        return server
    try:
        plan = load_plan(existing_cluster(None))
    except ClusterError:
        return None
    return next((node.rpc_address for node in plan.nodes if node.name == server), None)
