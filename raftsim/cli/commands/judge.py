"""`raftsim judge`: checks a trace for Raft invariant violations and for linearizability."""

from __future__ import annotations

import json

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.grader.check_file import Rules, check_file
from raftsim.report.linearizability_section import plain_verdict
from raftsim.trace.sentences import printable

PASS = 0
VIOLATED = 1
UNCHECKED = 3
EXIT_CODES = {"ok": PASS, "nobody": PASS, "violated": VIOLATED, "unknown": UNCHECKED}


@command(
    "judge",
    ("Check a trace for stale reads and lost writes", "raftsim judge crash.jsonl.gz"),
    ("Check a Jepsen history", "raftsim judge history.edn"),
    usage_code=BAD_INPUT,
)
@click.argument("file")
@option("json", dest="as_json", help="Output the result as JSON.")
def judge(*, file: str, as_json: bool) -> int:
    """Check Raft invariants and the client history in a trace.

    The trace can come from any Raft implementation, as long as it's in raftsim's format. See 'raftsim guide
    trace-events' for details.

    The client history must be linearizable. That is, the responses must be correct for some ordering in which each
    request takes effect between its call and its response, as if there were a single server. If there's no such
    ordering, raftsim prints a few requests that demonstrate the problem, ending with the impossible one. The check
    covers reads and writes of individual variables, including check-and-set and sessions. It doesn't cover stale reads
    or list requests.

    A trace from live servers may start after they've been running for a while. In that case, the history check allows
    for any earlier write, and only invariants that don't depend on earlier events are checked.

    FILE can also be a register history in Jepsen's EDN format, or the output of 'raftsim export porcupine'.

    The exit code is 0 if the history is linearizable and all invariants hold, 1 if either check fails, 2 if the file is
    incomplete or corrupt, and 3 if the history is too complex to decide or an invariant couldn't be fully checked.
    """
    clients, invariants = check_file(file)
    result = plain_verdict(clients)
    if as_json:
        print(json.dumps(result | ({} if invariants is None else {"rules": invariants})))
    else:
        print(result["says"])
        for operation in result["operations"]:
            print(f"{operation['called_s']:9.3f}s  {printable(operation['says'])}")
        if invariants is not None:
            print(_describe_invariants(invariants))
    code = EXIT_CODES[result["verdict"]]
    if invariants and invariants["broken"]:
        return VIOLATED
    return code or (UNCHECKED if invariants and invariants["unchecked"] else PASS)


def _describe_invariants(invariants: Rules) -> str:
    violation = invariants["broken"]
    if violation:
        return f"Invariant violated at {violation['time']:.3f} s: {violation['rule']}. {printable(violation['says'])}."
    summary = f"Raft invariants: {len(invariants['held'])} held, {len(invariants['untested'])} not exercised."
    if not invariants["unchecked"]:
        return summary
    unchecked = ", ".join(invariants["unchecked_rules"])
    return f"{summary} The rest weren't checked {printable(invariants['unchecked'])}.\nUnchecked: {unchecked}."
