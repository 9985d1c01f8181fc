"""The top-level `raftsim` command group, and the function that runs its subcommands.

Commands and their error guidance are loaded on demand. They import modules that have a compiled build, which must not
happen before `prepare_process`.
"""

import builtins
import sys
from collections.abc import Sequence

import click

from raftsim.base.errors import Failure, NoServer
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, UnknownCommand
from raftsim.cli.printing import help_text
from raftsim.cli.printing.error_output import show_error
from raftsim.cli.printing.tables import escaped, show_hint
from raftsim.cli.printing.terminal import Style, reset_color_flags, styled
from raftsim.cli.process_setup import prepare_process
from raftsim.http.absent_objects import nomad_command
from raftsim.local_cluster.errors import NoCluster

COMMANDS = {
    "Run a cluster:": {
        "demo": "Start a local cluster with a live dashboard",
        "cluster": "Start a local cluster and inject faults into it",
        "agent": "Run a single server",
        "config": "Validate and show an agent's configuration",
        "tls": "Generate and inspect TLS certificates",
        "advise": "Recommend election timeouts for your latencies",
    },
    "Rehearse outages:": {
        "run": "Run a failure scenario and check the outcome",
        "new": "Create a scenario from a template",
        "drill": "Practice recovering a cluster from an outage",
        "list": "List the available scenarios",
        "show": "Show a scenario as a timeline of servers and steps",
        "record": "Turn your actions on a local cluster into a scenario",
        "check": "Validate scenario files without running their steps",
        "schema": "Print the JSON Schema for scenario files",
    },
    "Plan maintenance:": {
        "plan": "Check whether a maintenance plan is safe",
        "twin": "Model an existing cluster as a scenario",
    },
    "Inspect runs:": {
        "ui": "Watch a cluster or a recorded run, or learn Raft",
        "site": "Export the web UI as a static site",
        "explain": "Find the cause of an outage in server logs or a trace",
        "replay": "Verify that a recorded trace is reproducible",
        "diff": "Find the first difference between two traces",
        "export": "Convert a trace to another tool's format",
    },
    "Test your code:": {
        "test": "Test your own Raft implementation",
        "judge": "Check a recorded trace or history for violations",
        "shim": "Install a stand-in nomad binary",
    },
    "Find Raft bugs:": {
        "sweep": "Run a scenario or random faults with many seeds",
        "shrink": "Reduce a failing run to a minimal scenario",
        "inevitable": "Find the point of no return in a failing run",
        "mutants": "Inject known bugs and check that they're caught",
        "explore": "Explore every possible run of a small cluster",
        "compile": "Compile the simulator for faster runs",
        "fidelity": "Compare simulated clusters with live ones",
        "experiment": "Reproduce published Raft measurements",
    },
    "Operate a cluster (Nomad-compatible commands):": {
        "operator": "List and remove Raft peers, and manage snapshots",
        "server": "List, join, and remove servers",
        "var": "Read, write, list, lock, and delete variables",
        "acl": "Manage ACL tokens, policies, and roles",
        "namespace": "Manage variable namespaces",
        "monitor": "Stream a server's log",
        "agent-info": "Show a server's statistics",
        "why": "Diagnose a running cluster and suggest a fix",
        "status": "Show job status (raftsim has no jobs)",
        "system": "Run Nomad's job maintenance (a no-op in raftsim)",
    },
    "Get help:": {
        "guide": "Read the manual",
        "completion": "Print a shell completion script",
        "version": "Print the raftsim version",
    },
}
# The maintainers' tools, and Nomad's commands that do nothing here. `raftsim help -all` only names them.
OTHER_COMMANDS = ("experiment", "fidelity", "mutants", "status", "system")
OVERVIEW = {  # the commands in `raftsim -help`, which must fit on an 80x24 screen
    "Break and repair a local cluster:": ("demo", "cluster", "operator", "why", "drill"),
    "Script failovers:": ("new", "run", "ui"),
    "Test with random faults:": ("sweep", "test"),
}
# The commands that have subcommands. Listing them here lets suggestions search the tree without importing the rest.
GROUPS = ("acl", "cluster", "config", "namespace", "operator", "server", "system", "tls", "var")
_MORE_HELP = """\
List all commands:   raftsim help -all
Help for a command:  raftsim help <command>
Read the manual:     raftsim guide"""
_HELP_WORDS = ("help", "-h", "-help", "--help")
_ALL_FLAGS = ("-a", "-all", "--all")


class RootGroup(GoGroup):
    """The top-level group, whose help lists only the main commands."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        prepare_process(args[0], args[1:])
        return super().resolve_command(ctx, args)

    def get_help(self, ctx: click.Context) -> str:
        overview = {heading: {name: self.lazy[name].summary for name in names} for heading, names in OVERVIEW.items()}
        return self._help_with(ctx, help_text.commands(overview), _MORE_HELP)

    def full_help(self, ctx: click.Context) -> str:
        """Return the help that lists every command."""
        sections = {
            heading: {name: summary for name, summary in section.items() if name not in OTHER_COMMANDS}
            for heading, section in COMMANDS.items()
        }
        others = f"Maintainer tools and no-ops: {', '.join(OTHER_COMMANDS)}"
        return self._help_with(ctx, help_text.commands(sections), help_text.examples(self.examples), others)

    def _help_with(self, ctx: click.Context, *sections: str) -> str:
        usage = f"Usage: {ctx.command_path} {self._usage(ctx)}"
        return help_text.join((usage, help_text.prose(self.help or ""), *sections))


def _lazy(name: str, summary: str) -> Lazy:
    """Return a lazy reference to the command defined in commands/NAME.py.

    The function is named after its module, with a trailing underscore if the name would shadow a Python builtin.
    """
    module = name.replace("-", "_")
    function = f"{module}_" if hasattr(builtins, module) else module
    return Lazy(f"raftsim.cli.commands.{module}:{function}", summary)


def _absent_command(words: Sequence[str]) -> click.Command | None:
    """Return the handler for a Nomad command about objects that raftsim doesn't have, or None for any other command."""
    return Lazy("raftsim.cli.commands.status:absent", "").load() if nomad_command(words) else None


raftsim = RootGroup(
    "raftsim",
    lazy={name: _lazy(name, summary) for section in COMMANDS.values() for name, summary in section.items()},
    fallback=_absent_command,
    help="Run a real Raft cluster with Nomad's operator API, and break it on purpose.",
    examples=[
        ("Show a command's options and examples", "raftsim help operator raft list-peers"),
        ("Start a cluster", "raftsim demo"),
        ("Query the server at NOMAD_ADDR", "raftsim operator raft list-peers"),
    ],
)


def run_command(args: list[str]) -> int:
    """Run a subcommand, print its error if it fails, and return the exit code."""
    reset_color_flags()
    try:
        code = _invoke(args)
    except Failure as error:
        _show_failure(error, args)
        return error.code
    except click.UsageError as error:
        _show_usage_error(error, args)
        if isinstance(error, UnknownCommand):
            return 127
        return getattr(error.ctx and error.ctx.command, "usage_code", 1)
    except click.Abort:
        return 130
    if _is_job_command(args):
        _suggest(args, search_tree=False)
    return code


def _invoke(args: list[str]) -> int:
    if not set(args).isdisjoint(_ALL_FLAGS) and set(args) <= {*_HELP_WORDS, *_ALL_FLAGS, "-no-color"}:
        print(raftsim.full_help(click.Context(raftsim, info_name="raftsim")))
        return 0
    try:
        with raftsim.make_context("raftsim", list(args)) as ctx:
            return raftsim.invoke(ctx) or 0
    except click.exceptions.Exit as error:
        return error.exit_code


def _is_job_command(args: list[str]) -> bool:
    """Return whether `args` is a Nomad job command, such as `stop`, that may have been meant for the cluster."""
    words = [word for word in args if word not in _HELP_WORDS]
    return bool(words) and words[0] in ("start", "stop", "logs", "init", "validate", "inspect")


def _show_failure(error: Failure, args: list[str]) -> None:
    show_error(error.message, args)
    if _is_job_command(args) or args[:1] == ["node"]:
        _suggest(args)
    elif args[:1] == ["show"]:  # Its argument may not be a scenario at all, as in `show peers`.
        _suggest(args, known_words=1)
    if hint := _missing_server_hint(error, args):
        show_hint(escaped(hint, keep="\n"), even_if_piped=True)
    elif error.hint:
        show_hint(error.hint)


def _missing_server_hint(error: Failure, args: list[str]) -> str:
    if not (isinstance(error, NoServer) or isinstance(error.__context__, NoCluster)):
        return ""
    from raftsim.cli.guidance import no_server  # noqa: PLC0415 - loaded like a command

    return no_server.no_server_hint(error, args) if isinstance(error, NoServer) else no_server.no_cluster_hint()


def _show_usage_error(error: click.UsageError, args: list[str]) -> None:
    path = error.ctx.command_path if error.ctx else "raftsim"
    show_error(error.format_message(), args)
    # An existing command only gets a suggestion if its arguments point elsewhere, as in `list peers`.
    _suggest(args, known_words=len(path.split()) - 1)
    print(f"For additional help try '{path} -help'", file=sys.stderr)


def _suggest(args: list[str], *, known_words: int = 0, search_tree: bool = True) -> None:
    from raftsim.cli.guidance.suggestions import suggestions  # noqa: PLC0415 - loaded like a command

    lines = suggestions(raftsim, args, groups=GROUPS if search_tree else (), known_words=known_words)
    if lines:
        print("Did you mean this?" if len(lines) == 1 else "Did you mean one of these?", file=sys.stderr)
    for line in lines:
        print(f"    {styled(escaped(line), Style.COMMAND, sys.stderr)}", file=sys.stderr)
