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
    "Start a cluster": {
        "demo": (FIRST, "Start a local cluster and print its events"),
        "cluster": (FIRST, "Create, start and break local clusters"),
        "agent": (LATER, "Run one server"),
        "config": (LATER, "Validate and show the configuration of an agent"),
        "tls": (LATER, "Make certificates for a cluster and look at them"),
        "advise": (LATER, "Propose election timeouts from latencies"),
    },
    "Rehearse an outage": {
        "run": (FIRST, "Run failover scenarios, in virtual time or -live"),
        "new": (FIRST, "Write a scenario to begin with"),
        "drill": (FIRST, "Repair a cluster that raftsim breaks"),
        "list": (LATER, "List the scenarios with their descriptions"),
        "show": (LATER, "Draw a scenario: servers and steps over time"),
        "record": (LATER, "Make a scenario from your actions on a local cluster"),
        "check": (LATER, "Check scenario files for mistakes"),
        "schema": (LATER, "Print the JSON Schema of scenario files, for editors"),
    },
    "Check a maintenance": {
        "plan": (FIRST, "Tell whether a planned maintenance is safe"),
        "twin": (FIRST, "Make a scenario of a cluster that exists"),
    },
    "See a run": {
        "ui": (FIRST, "Look at a run in the browser"),
        "site": (LATER, "Write the page as static files, for any web host"),
        "explain": (FIRST, "Explain the logs of real servers, or a trace"),
        "replay": (LATER, "Run a trace again and tell whether it is the same"),
        "diff": (LATER, "Find the first event in which two traces differ"),
        "export": (LATER, "Write a trace in the form of another tool"),
    },
    "Test a program": {
        "test": (FIRST, "Judge a Raft that you wrote"),
        "judge": (FIRST, "Check the rules of Raft and a client history"),
        "shim": (LATER, "Be found by test suites that look for nomad"),
    },
    "Search for bugs in Raft": {
        "sweep": (LATER, "Run many seeds of a scenario, or of everything at random"),
        "shrink": (LATER, "Reduce a run that fails to the smallest scenario found"),
        "inevitable": (LATER, "Tell when the failure of a run became inevitable"),
        "mutants": (LATER, "Plant known bugs and see them found"),
        "explore": (LATER, "Explore every run of a small cluster"),
        "compile": (LATER, "Make simulations faster"),
        "fidelity": (LATER, "Compare simulated clusters with real ones"),
        "experiment": (LATER, "Reproduce published measurements of Raft"),
    },
    "Operate a cluster (same words as nomad)": {
        "operator": (LATER, "Look at the Raft peers and remove one"),
        "server": (LATER, "See which servers are alive"),
        "var": (LATER, "Put, get, list, lock and purge variables"),
        "acl": (LATER, "Manage ACL tokens and policies"),
        "namespace": (LATER, "Describe the namespaces of variables"),
        "monitor": (LATER, "Follow the log of one server"),
        "agent-info": (LATER, "Show the state of one server in numbers"),
        "why": (LATER, "Find the fault of a cluster, and the command that repairs it"),
        "status": (LATER, "Say that there are no jobs, as nomad does"),
        "system": (LATER, "Collect the garbage of jobs: there is none"),
    },
    "Learn more": {
        "guide": (FIRST, "Read the manual (try: raftsim guide something-is-wrong)"),
        "completion": (LATER, "Print a script for completion in your shell"),
        "version": (LATER, "Print the version"),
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
    help="A Raft cluster you can break: real consensus, Nomad's operator API, virtual or real time.",
    examples=[
        ("See the options and examples of a command", "raftsim operator raft list-peers -help"),
        ("Start a cluster", "raftsim demo"),
        ("Talk to the server that NOMAD_ADDR names", "raftsim operator raft list-peers"),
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
