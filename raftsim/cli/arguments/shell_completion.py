"""Completes command lines for bash's `complete -C`: reads COMP_LINE and prints one candidate per line.

Options are offered with one dash. Options that take a value omit the `=`, because bash starts a new word after it.
Completion functions, such as the one for scenario names, never access the network or raise exceptions.
"""

import shlex
from collections.abc import Iterable, Mapping, Sequence

import click

from raftsim.cli.arguments.go_style_options import GoGroup, GoOption


def line_before_cursor(environ: Mapping[str, str]) -> str:
    """Return the command line up to the cursor."""
    line = environ["COMP_LINE"]
    point = environ.get("COMP_POINT", "")
    return line[: int(point)] if point.isdigit() else line


def candidates(root: GoGroup, line: str) -> list[str]:
    """Return the completions for the last word of `line`."""
    words = _words(line)
    with root.make_context("raftsim", ["-"], resilient_parsing=True) as ctx:
        command: click.Command = root
        arguments: list[str] = []
        pending_option: GoOption | None = None  # the option that's expecting a value
        for word in words[1:-1]:
            if pending_option:
                ctx.params[str(pending_option.name)] = word
                pending_option = None
            elif word.startswith("-") and word != "-":
                pending_option = _option_expecting_value(command, ctx, word)
            elif isinstance(command, GoGroup):
                subcommand = command.get_command(ctx, word)
                if subcommand is None:
                    return []
                command = subcommand
                ctx = click.Context(subcommand, ctx, word)
            else:
                arguments.append(word)
        return _complete(command, ctx, pending_option, arguments, words[-1])


def _complete(
    command: click.Command,
    ctx: click.Context,
    pending_option: GoOption | None,
    arguments: Sequence[str],
    incomplete: str,
) -> list[str]:
    if pending_option:
        return _values(pending_option, ctx, incomplete)
    if incomplete.startswith("-"):
        name, equals, value = incomplete.lstrip("-").partition("=")
        declared = _declared(command)
        if equals:
            return _values(declared[name], ctx, value) if name in declared else []
        visible = {option for option, entry in declared.items() if not entry.hidden} | {"help"}
        return [f"-{option}" for option in sorted(visible) if option.startswith(name)]
    if isinstance(command, GoGroup):
        return [name for name in command.list_commands(ctx) if name.startswith(incomplete)]
    positional = [entry for entry in command.params if isinstance(entry, click.Argument)]
    if not positional:
        return []
    entry = positional[min(len(arguments), len(positional) - 1)]
    all_supplied = len(arguments) >= len(positional) and entry.nargs == 1
    return [] if all_supplied else _values(entry, ctx, incomplete)


def _values(entry: click.Parameter, ctx: click.Context, incomplete: str) -> list[str]:
    return [item.value for item in entry.shell_complete(ctx, incomplete) if item.type == "plain"]


def _option_expecting_value(command: click.Command, ctx: click.Context, word: str) -> GoOption | None:
    name, equals, value = word.lstrip("-").partition("=")
    entry = _declared(command).get(name)
    if entry is None or entry.boolean:
        return None
    if equals:
        ctx.params[str(entry.name)] = value
        return None
    return entry


def _declared(command: click.Command) -> dict[str, GoOption]:
    return {name: entry for entry in command.params if isinstance(entry, GoOption) for name in entry.names}


def _words(line: str) -> list[str]:
    """Split `line` into words, ending with the word that's being typed.

    An unclosed quote extends to the end of the line.
    """
    for closing in ("", '"', "'"):
        try:
            words = shlex.split(line + closing)
        except ValueError:
            continue
        return words if words and not line.endswith((" ", "\t")) else [*words, ""]
    return line.split(" ")


def starting_with(incomplete: str, words: Iterable[str]) -> list[str]:
    """Return the words that start with `incomplete`, in sorted order."""
    return sorted(word for word in words if word.startswith(incomplete))
