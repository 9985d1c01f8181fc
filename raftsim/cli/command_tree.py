"""The top-level `raftsim` command group, and the function that runs its subcommands."""

from __future__ import annotations

import builtins
import sys

import click

from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, UnknownCommand
from raftsim.cli.printing.tables import escaped, show_hint

FIRST, LATER = True, False  # whether a command appears in the short help that a bare `raftsim` prints
COMMANDS = {
    "Run a cluster:": {
        "demo": (FIRST, "Start a local cluster and stream its events"),
        "cluster": (FIRST, "Create, start, and inject faults into local clusters"),
        "agent": (LATER, "Run a single server"),
        "config": (LATER, "Validate and show an agent's configuration"),
        "tls": (LATER, "Generate and inspect TLS certificates"),
        "advise": (LATER, "Recommend election timeouts for your latencies"),
    },
    "Rehearse outages:": {
        "run": (FIRST, "Run failover scenarios in the simulator, or with -live"),
        "new": (FIRST, "Create a scenario from a template"),
        "drill": (FIRST, "Practice recovering a cluster from an outage"),
        "list": (LATER, "List the available scenarios"),
        "show": (LATER, "Show a scenario as a timeline of servers and steps"),
        "record": (LATER, "Turn your actions on a local cluster into a scenario"),
        "check": (LATER, "Check scenario files for errors"),
        "schema": (LATER, "Print the JSON Schema for scenario files"),
    },
    "Plan maintenance:": {
        "plan": (FIRST, "Check whether a maintenance plan is safe"),
        "twin": (FIRST, "Model an existing cluster as a scenario"),
    },
    "Inspect runs:": {
        "ui": (FIRST, "View a run in the web UI"),
        "site": (LATER, "Export the web UI as a static site"),
        "explain": (FIRST, "Analyze server logs or a trace"),
        "replay": (LATER, "Rerun a trace and check that the events match"),
        "diff": (LATER, "Find the first difference between two traces"),
        "export": (LATER, "Convert a trace to another tool's format"),
    },
    "Test your code:": {
        "test": (FIRST, "Test your Raft implementation"),
        "judge": (FIRST, "Check Raft invariants and client history in a trace"),
        "shim": (LATER, "Install a stand-in nomad binary"),
    },
    "Find Raft bugs:": {
        "sweep": (LATER, "Run a scenario or random faults with many seeds"),
        "shrink": (LATER, "Reduce a failing run to a minimal scenario"),
        "inevitable": (LATER, "Find the point of no return in a failing run"),
        "mutants": (LATER, "Inject known bugs and check that they're caught"),
        "explore": (LATER, "Explore every possible run of a small cluster"),
        "compile": (LATER, "Compile the simulator for faster runs"),
        "fidelity": (LATER, "Compare simulated clusters with live ones"),
        "experiment": (LATER, "Reproduce published Raft measurements"),
    },
    "Operate a cluster (Nomad-compatible commands):": {
        "operator": (LATER, "Manage Raft peers, autopilot, and snapshots"),
        "server": (LATER, "List, join, and remove servers"),
        "var": (LATER, "Read, write, list, lock, and delete variables"),
        "acl": (LATER, "Manage ACL tokens, policies, and roles"),
        "namespace": (LATER, "Manage variable namespaces"),
        "monitor": (LATER, "Stream a server's log"),
        "agent-info": (LATER, "Show a server's statistics"),
        "why": (LATER, "Diagnose a cluster and suggest a fix"),
        "status": (LATER, "Show job status (raftsim has no jobs)"),
        "system": (LATER, "Run Nomad's job maintenance (a no-op in raftsim)"),
    },
    "Get help:": {
        "guide": (FIRST, "Read the manual (try 'raftsim guide something-is-wrong')"),
        "completion": (LATER, "Print a shell completion script"),
        "version": (LATER, "Print the raftsim version"),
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
