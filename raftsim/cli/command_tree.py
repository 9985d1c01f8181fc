"""The top-level `raftsim` command group, and the function that runs its subcommands."""

from __future__ import annotations

import builtins
import sys

import click

from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, UnknownCommand
from raftsim.cli.printing.tables import escaped, show_hint
from raftsim.cli.printing.terminal import reset_color_flags

SHORT_HELP, FULL_HELP = True, False  # whether a command appears in the short help that a bare `raftsim` prints
COMMANDS = {
    "Run a cluster:": {
        "demo": (SHORT_HELP, "Start a local cluster and stream its events"),
        "cluster": (SHORT_HELP, "Create, start, and inject faults into local clusters"),
        "agent": (FULL_HELP, "Run a single server"),
        "config": (FULL_HELP, "Validate and show an agent's configuration"),
        "tls": (FULL_HELP, "Generate and inspect TLS certificates"),
        "advise": (FULL_HELP, "Recommend election timeouts for your latencies"),
    },
    "Rehearse outages:": {
        "run": (SHORT_HELP, "Run failover scenarios in the simulator, or with -live"),
        "new": (SHORT_HELP, "Create a scenario from a template"),
        "drill": (SHORT_HELP, "Practice recovering a cluster from an outage"),
        "list": (FULL_HELP, "List the available scenarios"),
        "show": (FULL_HELP, "Show a scenario as a timeline of servers and steps"),
        "record": (FULL_HELP, "Turn your actions on a local cluster into a scenario"),
        "check": (FULL_HELP, "Check scenario files for errors"),
        "schema": (FULL_HELP, "Print the JSON Schema for scenario files"),
    },
    "Plan maintenance:": {
        "plan": (SHORT_HELP, "Check whether a maintenance plan is safe"),
        "twin": (SHORT_HELP, "Model an existing cluster as a scenario"),
    },
    "Inspect runs:": {
        "ui": (SHORT_HELP, "View a run in the web UI"),
        "site": (FULL_HELP, "Export the web UI as a static site"),
        "explain": (SHORT_HELP, "Analyze server logs or a trace"),
        "replay": (FULL_HELP, "Rerun a trace and check that the events match"),
        "diff": (FULL_HELP, "Find the first difference between two traces"),
        "export": (FULL_HELP, "Convert a trace to another tool's format"),
    },
    "Test your code:": {
        "test": (SHORT_HELP, "Test your Raft implementation"),
        "judge": (SHORT_HELP, "Check Raft invariants and client history in a trace"),
        "shim": (FULL_HELP, "Install a stand-in nomad binary"),
    },
    "Find Raft bugs:": {
        "sweep": (FULL_HELP, "Run a scenario or random faults with many seeds"),
        "shrink": (FULL_HELP, "Reduce a failing run to a minimal scenario"),
        "inevitable": (FULL_HELP, "Find the point of no return in a failing run"),
        "mutants": (FULL_HELP, "Inject known bugs and check that they're caught"),
        "explore": (FULL_HELP, "Explore every possible run of a small cluster"),
        "compile": (FULL_HELP, "Compile the simulator for faster runs"),
        "fidelity": (FULL_HELP, "Compare simulated clusters with live ones"),
        "experiment": (FULL_HELP, "Reproduce published Raft measurements"),
    },
    "Operate a cluster (Nomad-compatible commands):": {
        "operator": (FULL_HELP, "Manage Raft peers, autopilot, and snapshots"),
        "server": (FULL_HELP, "List, join, and remove servers"),
        "var": (FULL_HELP, "Read, write, list, lock, and delete variables"),
        "acl": (FULL_HELP, "Manage ACL tokens, policies, and roles"),
        "namespace": (FULL_HELP, "Manage variable namespaces"),
        "monitor": (FULL_HELP, "Stream a server's log"),
        "agent-info": (FULL_HELP, "Show a server's statistics"),
        "why": (FULL_HELP, "Diagnose a cluster and suggest a fix"),
        "status": (FULL_HELP, "Show job status (raftsim has no jobs)"),
        "system": (FULL_HELP, "Run Nomad's job maintenance (a no-op in raftsim)"),
    },
    "Get help:": {
        "guide": (SHORT_HELP, "Read the manual (try 'raftsim guide something-is-wrong')"),
        "completion": (FULL_HELP, "Print a shell completion script"),
        "version": (FULL_HELP, "Print the raftsim version"),
    },
}


def _lazy(name: str, first: bool, summary: str) -> Lazy:
    """Return a lazy reference to the command defined in commands/NAME.py.

    The function is named after its module, with a trailing underscore if the name would shadow a Python builtin.
    """
    module = name.replace("-", "_")
    function = f"{module}_" if hasattr(builtins, module) else module
    return Lazy(f"raftsim.cli.commands.{module}:{function}", summary, first)


raftsim = GoGroup(
    "raftsim",
    sections={heading: {name: _lazy(name, *row) for name, row in rows.items()} for heading, rows in COMMANDS.items()},
    help="Run a real Raft cluster with Nomad's operator API, in real or virtual time, and break it on purpose.",
    examples=[
        ("Show a command's options and examples", "raftsim operator raft list-peers -help"),
        ("Start a cluster", "raftsim demo"),
        ("Query the server at NOMAD_ADDR", "raftsim operator raft list-peers"),
    ],
)


def run_command(args: list[str]) -> int:
    """Run a subcommand, print its error if it fails, and return the exit code."""
    reset_color_flags()
    if args[:1] == ["help"]:
        args = [*args[1:], "-help"]
    try:
        with raftsim.make_context("raftsim", args) as ctx:
            return raftsim.invoke(ctx) or 0
    except click.exceptions.Exit as error:
        return error.exit_code
    except Failure as error:
        print(escaped(error.message, keep="\n\t"), file=sys.stderr)
        if error.hint:
            show_hint(error.hint)
        return error.code
    except click.UsageError as error:
        path = error.ctx.command_path if error.ctx else "raftsim"
        print(f"{error.format_message()}\nFor additional help try '{path} -help'", file=sys.stderr)
        if isinstance(error, UnknownCommand):
            return 127
        return getattr(error.ctx and error.ctx.command, "usage_code", 1)
    except click.Abort:
        return 130
