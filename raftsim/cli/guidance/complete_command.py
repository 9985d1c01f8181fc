"""Builds a suggested command line that's ready to run, from a command and the arguments that the user typed."""

import shlex
from collections.abc import Sequence
from typing import Final, NamedTuple

import click

from raftsim.api_client.basic_auth import split_login
from raftsim.cli.arguments.go_style_options import GoCommand, GoGroup, GoOption
from raftsim.cli.guidance.vocabulary import SERVER, is_destructive, is_disruptive
from raftsim.local_cluster.cluster import SELECTORS
from raftsim.local_cluster.state_dir import cluster_names

_HELP_FLAGS: Final = ("h", "help")
_SECRET_FLAGS: Final = ("encrypt", "password", "token", "user")  # including other tools' flags


class _Arguments(NamedTuple):
    options: list[str]  # only the options that the command accepts
    positional: list[str]
    has_unknown_options: bool


def complete_command(root: GoGroup, path: Sequence[str], args: Sequence[str]) -> str:
    """Return the command line for `path` with as many of `args` as the command accepts.

    If required arguments are missing, the result is the command's first example, or the command that shows its help.
    A destructive command is only completed if it does exactly what was typed, with nothing dropped or made up.
    """
    command = _find(root, path)
    name = " ".join(["raftsim", *path])
    help_line = f"{name} -help"
    if not isinstance(command, GoCommand) or any(arg.lstrip("-") in _HELP_FLAGS for arg in args if arg[:1] == "-"):
        return help_line
    options, positional, has_unknown_options = _split(command, args)
    if positional and (option := _as_option(command, path, positional[0], options)):
        options.append(option)
        del positional[0]
    has_server_name = bool(positional and SERVER.fullmatch(positional[0]) and positional[0] not in SELECTORS)
    if _takes_peer(command) and _has_peer(options) == has_server_name:  # It needs exactly one of the two.
        return help_line
    if tuple(path) == ("var", "put") and len(positional) == 2 and "=" not in positional[1]:
        positional[1] = f"value={positional[1]}"  # etcd and Consul take a bare value.
    arguments = [entry for entry in command.params if isinstance(entry, click.Argument)]
    accepted = positional[: len(arguments)] if all(entry.nargs == 1 for entry in arguments) else positional
    is_complete = len(accepted) >= sum(entry.required for entry in arguments)
    if is_destructive(path) and (has_unknown_options or accepted != positional or not is_complete):
        return help_line
    if is_disruptive(path) and positional and not accepted:  # `stop web` doesn't mean the whole cluster
        return help_line
    if is_complete:
        return shlex.join([*name.split(), *options, *accepted])
    example = next((line for _, line in command.examples if line.startswith(f"{name} ")), None)
    if example is None or accepted:
        return help_line
    return shlex.join([*name.split(), *options]) + example.removeprefix(name)


def _as_option(command: GoCommand, path: Sequence[str], word: str, options: Sequence[str]) -> str:
    """Return the option that a positional argument stands for, as in `destroy staging`, or "" if there isn't one."""
    if _takes_peer(command) and not _has_peer(options):
        return f"-peer-address={word}" if ":" in word else ""
    has_name = any(option.startswith("-name=") for option in options)
    names_cluster = path[0] == "cluster" and not has_name and not SERVER.fullmatch(word) and word in cluster_names()
    return f"-name={word}" if names_cluster else ""


def _takes_peer(command: GoCommand) -> bool:
    return _declared(command).keys() >= {"peer-id", "peer-address"}


def _has_peer(options: Sequence[str]) -> bool:
    return any(option.startswith("-peer-") for option in options)


def _find(root: GoGroup, path: Sequence[str]) -> click.Command | None:
    """Return the command at the start of `path`. Any words after its name are its arguments."""
    command: click.Command | None = root
    for name in path:
        if isinstance(command, GoGroup):
            command = command.get_command(click.Context(command), name)
    return command


def _declared(command: GoCommand) -> dict[str, GoOption]:
    return {name: entry for entry in command.params if isinstance(entry, GoOption) for name in entry.names}


def _split(command: GoCommand, args: Sequence[str]) -> _Arguments:
    """Separate the options from the positional arguments. Credentials are never repeated."""
    declared = _declared(command)
    options: list[str] = []
    positional: list[str] = []
    has_unknown_options = False
    queue = list(args)
    while queue:
        arg = queue.pop(0)
        if arg == "-" or not arg.startswith("-"):
            positional.append(_without_login(arg) if arg.startswith(("http://", "https://")) else arg)
            continue
        name, equals, value = arg.lstrip("-").partition("=")
        entry = declared.get(name)
        if entry is None:
            has_unknown_options = True
            # Skip the value of another tool's option, as in `--tail 10`.
            if not equals and queue and (name in _SECRET_FLAGS or queue[0].isdigit()):
                queue.pop(0)
        elif entry.boolean:
            options.append(f"-{name}{equals}{value}")
        else:
            value = value if equals or not queue else queue.pop(0)
            options.append(f"-{name}={_without_credentials(name, value)}")
    return _Arguments(options, positional, has_unknown_options)


def _without_credentials(name: str, value: str) -> str:
    if name in _SECRET_FLAGS:
        return name.upper()
    header = value.partition(":")[0]
    if name == "H" and header.lower().endswith(("token", "authorization")):
        return f"{header}: TOKEN"
    if name == "address" and "@" in value:
        return _without_login(value if "://" in value else f"http://{value}")
    return value


def _without_login(url: str) -> str:
    return split_login(url)[0]
