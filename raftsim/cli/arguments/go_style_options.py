"""Go-style options on top of click: `-json`, `--json`, `-peer-id=x`, `-peer-id x`, `-stale`, and `-stale=false`.

Declare each option once with `option`, using its name without dashes. Commands are instances of `GoCommand`, and groups
are instances of `GoGroup`. `_Go.parse_args` rewrites the command line before click sees it. Every option becomes
`--name=value`, followed by `--` and the positional arguments. Click then converts types, applies environment variables
and defaults, and calls the command.

A command returns its exit code, or None for 0. It raises `Failure` to report an error, and calls
`click.get_current_context().fail(message)` to report a usage error.
"""

import importlib
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from difflib import get_close_matches
from typing import Any, NamedTuple, NoReturn

import click

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.base.paths import expand_home
from raftsim.cli.printing.help_text import commands, examples, join, option_lines, prose, summary
from raftsim.cli.printing.terminal import COLOR_FLAGS, set_color_flag

_TRUE = ("1", "t", "T", "TRUE", "true", "True")
_FALSE = ("0", "f", "F", "FALSE", "false", "False")
_NUMBER_WORDS = ("no", "one", "two", "three", "four")
_OFTEN_SET_FROM_ENV = ("region", "namespace", "token", "config")
_PATH_PLACEHOLDERS = ("dir", "file", "path")  # placeholders that mark an option's value as a path


class UnknownCommand(click.UsageError):
    """Raised when a group has no subcommand with the requested name."""


class Lazy(NamedTuple):
    """A command that isn't imported until it's called.

    `target` has the form "module:attribute", and `summary` is the command's line in the help.
    """

    target: str
    summary: str

    def load(self) -> click.Command:
        module, _, attribute = self.target.partition(":")
        with DeferredSignals():  # Python can lose a Ctrl-C that interrupts an import.
            command = getattr(importlib.import_module(module), attribute)
        assert isinstance(command, click.Command), self.target
        return command


class GoOption(click.Option):
    """A Go-style option, which is boolean if it has no `metavar`.

    If `general` is true, the help lists it under General Options.
    """

    def __init__(self, *args: Any, general: bool, **attributes: Any) -> None:
        super().__init__(*args, **attributes)
        self.general = general
        self.boolean = self.metavar is None
        if isinstance(self.type, click.IntRange | click.FloatRange):
            self.type.name = self.type.name.removesuffix(" range")  # Otherwise, click says "not a valid integer range".

    @property
    def names(self) -> list[str]:
        return [name.removeprefix("--") for name in self.opts]

    @property
    def ignores_empty(self) -> bool:
        """Whether an empty value selects the default, as it does in Nomad.

        This never applies to -name, because that option specifies what to change.
        """
        has_default = isinstance(self.default, str) and self.default != "" and self.name != "name"
        return has_default or isinstance(self.type, click.Choice) or self.names[0] in _OFTEN_SET_FROM_ENV

    @property
    def forms(self) -> str:
        """The option's spellings, as shown in the help."""
        return ", ".join(f"-{name}" if self.boolean else f"-{name}={self.metavar}" for name in self.names)

    def get_error_hint(self, ctx: click.Context | None) -> str:  # noqa: ARG002
        return f"-{self.names[0]}"


def option[F: Callable[..., Any]](
    *names: str, help: str, value: str = "", dest: str = "", general: bool = False, **attributes: Any
) -> Callable[[F], F]:
    """Declare an option, given its names without dashes.

    Error messages use the first name. `value` is the placeholder shown in the help, and an option without one is
    boolean. `dest` names the function's parameter, and defaults to the first name with underscores instead of dashes.
    `attributes` are passed to `click.Option`. If there's a `default` and the help text doesn't mention one, it's
    appended to the text.
    """
    if value and attributes.get("default") not in (None, "") and "default" not in help.lower():
        help += f" Default: {attributes['default']}."
    boolean_attributes = {} if value else {"type": click.BOOL, "default": False}
    declarations = [*(f"--{name}" for name in names), *([dest] if dest else [])]
    attributes = {"metavar": value or None, **boolean_attributes, **attributes}
    return click.option(*declarations, cls=GoOption, help=help, general=general, **attributes)


def number_option[F: Callable[..., Any]](
    name: str, least: int, most: int | None = None, *, value: str = "N", **attributes: Any
) -> Callable[[F], F]:
    """Declare an option whose value is an integer within the given bounds."""
    return option(name, value=value, type=click.IntRange(least, most), **attributes)


jobs_option = number_option(
    "j", 1, 1024, default=os.cpu_count() or 1, help="The number of worker processes. Default: one per core."
)


class _Go(click.Command):
    """Base class for commands and groups, which parses their arguments and formats their help.

    Each of the `examples` is a description and a command line. `usage_code` is the exit code for usage errors.
    """

    def __init__(
        self, *args: Any, examples: Sequence[tuple[str, str]] = (), usage_code: int = 1, **attributes: Any
    ) -> None:
        super().__init__(*args, **{**attributes, "add_help_option": False})  # _split handles -help.
        self.examples = examples
        self.usage_code = usage_code

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        options, positional = self._split(ctx, args)
        self._check_arguments(ctx, positional)
        return super().parse_args(ctx, [*options, "--", *positional])

    def get_help(self, ctx: click.Context) -> str:
        options = [entry for entry in self.params if isinstance(entry, GoOption) and not entry.hidden]
        title = str(ctx.info_name).replace("-", " ").title()
        sections = (
            f"Usage: {ctx.command_path} {self._usage(ctx)}",
            prose(self.help or ""),
            commands(self._listing()),
            option_lines("General Options", [(entry.forms, entry.help or "") for entry in options if entry.general]),
            option_lines(
                f"{title} Options", [(entry.forms, entry.help or "") for entry in options if not entry.general]
            ),
            examples(self.examples),
        )
        return join(sections)

    def _split(self, ctx: click.Context, args: Sequence[str]) -> tuple[list[str], list[str]]:
        """Split `args` into normalized options and positional arguments.

        If `-help` is present, print the help and exit instead.
        """
        declared = {name: entry for entry in self.params if isinstance(entry, GoOption) for name in entry.names}
        options: list[str] = []
        positional: list[str] = []
        queue = list(args)
        takes_arguments = any(isinstance(entry, click.Argument) for entry in self.params)
        while queue:
            arg = queue.pop(0)
            if arg == "--":
                break
            if arg == "-" or not arg.startswith("-"):
                positional.append(arg)
                if not ctx.allow_interspersed_args:
                    break
                continue
            name, equals, value = arg.removeprefix("-").removeprefix("-").partition("=")
            if name in {"h", "help"}:
                print(self.get_help(ctx))
                ctx.exit(0)
            if name in COLOR_FLAGS:  # Every command and group accepts these.
                set_color_flag(name, enabled=not equals or _bool(ctx, name, value) == "true")
                if name not in declared:
                    continue
            if name not in declared and ctx.ignore_unknown_options:
                continue
            entry = declared.get(name) or _unknown_option(ctx, name, declared)
            if entry.boolean:
                if equals:
                    value = _bool(ctx, name, value)
                elif not takes_arguments and queue[:1] in (["true"], ["false"]):
                    value = queue.pop(0)  # as in Nomad's `set-config -cleanup-dead-servers false`
                else:
                    value = "true"
            elif not equals:
                value = queue.pop(0) if queue else ctx.fail(f"flag needs an argument: -{name}")
            elif value.startswith("~") and str(entry.metavar).strip("<>").lower() in _PATH_PLACEHOLDERS:
                value = expand_home(value)
            if value or not entry.ignores_empty:
                options.append(f"{entry.opts[0]}={value}")
        return options, positional + queue

    def _check_arguments(self, ctx: click.Context, positional: list[str]) -> None:
        """Validate the positional arguments, and raise UsageError if they're invalid."""
        raise NotImplementedError

    def _usage(self, ctx: click.Context) -> str:
        raise NotImplementedError

    def _listing(self) -> Mapping[str, Mapping[str, str]]:
        return {}


class GoCommand(_Go):
    """A command whose options can appear before, between, or after its arguments.

    If `ignores_arguments` is true, the command takes no arguments but still succeeds when given some, like its Nomad
    counterpart.
    """

    def __init__(self, *args: Any, ignores_arguments: bool = False, **attributes: Any) -> None:
        super().__init__(*args, **attributes)
        self.ignores_arguments = ignores_arguments

    def _check_arguments(self, ctx: click.Context, positional: list[str]) -> None:
        if positional and self.ignores_arguments:
            print(f"Ignored: {' '.join(positional)} (this command takes no arguments)", file=sys.stderr)
            positional.clear()
        arguments = [entry for entry in self.params if isinstance(entry, click.Argument)]
        min_count = sum(entry.required for entry in arguments)
        max_count = None if any(entry.nargs < 0 for entry in arguments) else len(arguments)
        if min_count <= len(positional) and (max_count is None or len(positional) <= max_count):
            return
        names = " ".join(entry.make_metavar(ctx) for entry in arguments)
        if not arguments:
            ctx.fail("This command takes no arguments")
        if min_count == 0 and max_count == 1:
            ctx.fail(f"This command takes either no arguments or one: {names}")
        if min_count == 0:
            ctx.fail(f"This command takes at most {_NUMBER_WORDS[len(arguments)]} arguments: {names}")
        at_least = "" if max_count == min_count else "at least "
        noun = "arguments" if min_count > 1 else "argument"
        ctx.fail(f"This command takes {at_least}{_NUMBER_WORDS[min_count]} {noun}: {names}")

    def _usage(self, ctx: click.Context) -> str:
        arguments = [entry.make_metavar(ctx) for entry in self.params if isinstance(entry, click.Argument)]
        return " ".join(["[options]", *arguments])


def command(
    name: str, *examples: tuple[str, str], cls: type[GoCommand] = GoCommand, **attributes: Any
) -> Callable[[Callable[..., Any]], GoCommand]:
    """Declare a function as a command with the given examples.

    Any other attributes are passed to `cls`.
    """
    return click.command(name, cls=cls, examples=examples, **attributes)


class GoGroup(_Go, click.Group):
    """A group of commands, which are either added with its decorators or passed by name in `lazy`.

    `aliases` maps other accepted names to commands. Aliases aren't listed in the help.

    If a command is unknown at any level, the root group's `fallback` is called with the whole command line. It can
    return a command that handles it.
    """

    command_class = GoCommand

    def __init__(
        self,
        *args: Any,
        lazy: Mapping[str, Lazy] | None = None,
        aliases: Mapping[str, str] | None = None,
        fallback: Callable[[Sequence[str]], click.Command | None] = lambda _: None,
        **attributes: Any,
    ) -> None:
        super().__init__(*args, **attributes)
        self.lazy = lazy or {}
        self.aliases = aliases or {}
        self.fallback = fallback

    def command(  # type: ignore[override]
        self, name: str, *examples: tuple[str, str], **attributes: Any
    ) -> Callable[[Callable[..., Any]], click.Command]:
        """Declare a function as a command in this group, like the module-level `command`."""
        return super().command(name, examples=examples, **attributes)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return sorted({*self.lazy, *super().list_commands(ctx)})

    def get_command(self, ctx: click.Context, name: str) -> click.Command | None:
        name = self.aliases.get(name, name)
        if name not in self.lazy:
            return super().get_command(ctx, name)
        return self.lazy[name].load()

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        command = self.get_command(ctx, args[0])
        if command is not None:
            return args[0], command, args[1:]
        words = [*ctx.command_path.split()[1:], *args]
        root = ctx.find_root().command
        if isinstance(root, GoGroup) and (fallback := root.fallback(words)):
            return args[0], fallback, words
        raise UnknownCommand(f'Unknown command "{args[0]}".', ctx)

    def _check_arguments(self, ctx: click.Context, positional: list[str]) -> None:
        if not positional:
            print(self.get_help(ctx), file=sys.stderr)
            ctx.exit(1)
        if positional[0] == "help":
            positional[:] = [*positional[1:], "-help"]
            if len(positional) == 1:
                print(self.get_help(ctx))
                ctx.exit(0)

    def _usage(self, ctx: click.Context) -> str:
        return "<subcommand> [options] [args]" if ctx.parent else "[-version] [-help] <command> [args]"

    def _listing(self) -> Mapping[str, Mapping[str, str]]:
        summaries = {name: summary(command.help or "") for name, command in self.commands.items()}
        summaries |= {name: entry.summary for name, entry in self.lazy.items()}
        return {"Subcommands:": dict(sorted(summaries.items()))}


def _unknown_option(ctx: click.Context, name: str, declared: Mapping[str, GoOption]) -> NoReturn:
    guess = closest(name, list(declared))
    ctx.fail(f"flag provided but not defined: -{name}" + (f" (did you mean -{guess}?)" if guess else ""))


def _bool(ctx: click.Context, name: str, value: str) -> str:
    if value not in _TRUE + _FALSE:
        ctx.fail(f'invalid boolean value "{value}" for -{name}')
    return "true" if value in _TRUE else "false"


def closest(word: str, words: Sequence[str]) -> str:
    """Return the closest match in `words`, or "" if nothing is similar."""
    return next(iter(get_close_matches(word, words, n=1)), "")
