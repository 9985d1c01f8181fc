"""`raftsim judge`: checks a trace for Raft invariant violations and for linearizability."""

import json
import sys
from contextlib import suppress

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.check.history_files.custom_fields import HasCustomFields
from raftsim.check.history_files.edn_parser import edn_values
from raftsim.check.history_files.forms import NIL, Form, quoted
from raftsim.check.history_files.history import AmbiguousHistory, BadHistory, HistoryOptions
from raftsim.check.history_files.jepsen_reader import ORDERS, PAIRS
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.results import verdict_line
from raftsim.cli.printing.terminal import Style, show, styled
from raftsim.judge.check_file import check_file
from raftsim.judge.check_history import HistoryWarning
from raftsim.judge.check_trace import LACKS_LIMITS, InvariantResults
from raftsim.report.client_results import NO_VALUE
from raftsim.report.linearizability_section import plain_verdict
from raftsim.report.report_model import Clients
from raftsim.trace.sentences import printable

PASS = 0
VIOLATED = 1
UNCHECKED = 3
EXIT_CODES = {"ok": PASS, "nobody": PASS, "violated": VIOLATED, "unknown": UNCHECKED}
_STYLES = {"ok": Style.GOOD, "violated": Style.BAD}


@command(
    "judge",
    ("Check a trace for stale reads and lost writes", "raftsim judge crash.jsonl.gz"),
    ("Check a Jepsen history", "raftsim judge history.edn"),
    ("Check a history whose registers start at 0", "raftsim judge -initial=0 history.txt"),
    usage_code=BAD_INPUT,
)
@click.argument("file")
@option("json", dest="as_json", help="Output the result as JSON.")
@option("initial", value="VALUE", default=NIL, help="The initial value of every key in a history, in EDN.")
@option("ignore", value="FIELDS", multiple=True, help="Comma-separated fields that don't affect a history's meaning.")
@option("skip-nil-reads", help="Let a read of nil match any value, as Knossos does.")
@option(
    "pairs",
    value="keys|values",
    type=click.Choice(PAIRS),
    help="Whether a pair in a Jepsen history is [key value] or a plain value. Default: inferred from the reads.",
)
@option(
    "order",
    value="file|time",
    type=click.Choice(ORDERS),
    help="Whether a Jepsen history is ordered by position or by :time. Default: file.",
)
def judge(
    *,
    file: str,
    as_json: bool,
    initial: str,
    ignore: tuple[str, ...],
    skip_nil_reads: bool,
    pairs: str | None,
    order: str | None,
) -> int:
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

    FILE can also be a register or key-value history from Jepsen, Knossos, Maelstrom, or Porcupine, in EDN, JSON, or
    Jepsen's text format. Unknown operations are rejected. An unknown field is rejected or causes a warning, unless you
    pass -ignore. Use - to read from stdin.

    The exit code is 0 if the history is linearizable and all invariants hold, 1 if either check fails, 2 if the file is
    incomplete or corrupt, and 3 if the history is too complex to decide or an invariant couldn't be fully checked.
    """
    ignored = frozenset(name.strip().removeprefix(":") for names in ignore for name in names.split(","))
    options = HistoryOptions(_initial_value(initial), pairs or "", order or "", ignored, skip_nil_reads)
    clients, invariants = check_file(file, options, _warn)
    result = plain_verdict(clients)
    if as_json:
        print(json.dumps(result | ({} if invariants is None else {"rules": invariants.plain()})))
    else:
        print(verdict_line(result["says"], _STYLES.get(result["verdict"], Style.WARNING)))
        for operation in result["operations"]:
            show(f"{operation['called_s']:9.3f}s  {printable(operation['says'])}", hanging=" " * 12)
        if invariants is not None:
            show(_describe_invariants(invariants))
        elif clients and (hint := _hint(clients, options)):
            show(hint, stream=sys.stderr)
    code = EXIT_CODES[result["verdict"]]
    if invariants and invariants.violation:
        return VIOLATED
    # A run checks its own limits, and its trace reports any violation. So a trace without them can still pass.
    is_incomplete = invariants and invariants.unchecked_reason not in ("", LACKS_LIMITS)
    return code or (UNCHECKED if is_incomplete else PASS)


def _initial_value(text: str) -> Form:
    with suppress(BadHistory):
        match edn_values(text):
            case ["null"]:  # as a JSON history spells it
                return NIL
            case [str(word)] if word.isidentifier() and word not in (NIL, "true", "false"):
                return quoted(word)  # the shell has removed the quotes
            case [value]:
                return value
    raise Failure(f"-initial must be one EDN value, such as 0 or [1 2], got {text!r:.40}", code=BAD_INPUT)


def _warn(warning: HistoryWarning) -> None:
    message = _describe_custom_fields(warning) if isinstance(warning, HasCustomFields) else _describe_ambiguity(warning)
    show(f"Warning: {message}", stream=sys.stderr)


def _describe_custom_fields(fields: HasCustomFields) -> str:
    names = printable(",".join(name[:40] for name in fields.names))
    return f"the result assumes that unknown fields don't change what happened. To confirm that, pass -ignore={names}"


def _describe_ambiguity(ambiguity: AmbiguousHistory) -> str:
    flag = f"-{ambiguity.option}"
    others = " or ".join(f"{flag}={choice}" for choice in ambiguity.choices if choice != ambiguity.default)
    assumption = f"The result assumes {flag}={ambiguity.default}, and is different with {others}."
    return f"on line {ambiguity.line}, {ambiguity}. {assumption}"


def _hint(clients: Clients, options: HistoryOptions) -> str:
    """Point out the assumption that a violation may depend on."""
    if len(clients.illegal) == 1 and options.initial == NIL:
        return "Every key was assumed to start empty. If it had an initial value, pass -initial=VALUE."
    if clients.illegal and (clients.illegal[-1].function, clients.illegal[-1].value) == ("get", NO_VALUE):
        return "A read of nil means that the key was empty. To let it match any value, pass -skip-nil-reads."
    return ""


def _describe_invariants(invariants: InvariantResults) -> str:
    violation = invariants.violation
    if violation:
        label, says = styled("Invariant violated", Style.BAD), printable(violation.sentence)
        return f"{label} at {violation.time:.3f} s: {printable(violation.invariant)}. {says}."
    summary = f"Raft invariants: {len(invariants.held)} held, {len(invariants.untested)} not exercised."
    if not invariants.unchecked_reason:
        return summary
    unchecked = ", ".join(invariants.unchecked)
    return f"{summary} The rest weren't checked {printable(invariants.unchecked_reason)}.\nUnchecked: {unchecked}."
