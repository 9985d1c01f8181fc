"""`raftsim judge`: checks the rules of Raft in a trace, and whether client requests are linearizable."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.check.all_checkers import INVARIANTS
from raftsim.check.client_history.history_files import BadHistory
from raftsim.check.client_history.jepsen_reader import read_jepsen
from raftsim.check.client_history.linearizable import linearizable
from raftsim.check.client_history.models import Map
from raftsim.check.client_history.porcupine_reader import read_porcupine
from raftsim.check.expected_state import Limits
from raftsim.check.recorded_events import WITHOUT_PAST, RecordedRun
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.machine.variable_commands import decode_command
from raftsim.report.client_results import judged
from raftsim.report.linearizability_section import plain_verdict
from raftsim.report.report_model import Clients
from raftsim.report.requests import MAX_JUDGED, Requests
from raftsim.trace.file import TraceReader, unpacked
from raftsim.trace.sentences import printable

Rules = dict[str, Any]

PASS, VIOLATED, UNCHECKED = 0, 1, 3
EXIT_CODES = {"ok": PASS, "nobody": PASS, "violated": VIOLATED, "unknown": UNCHECKED}
LACKS_FACTS: Final = "at all: the trace lacks their facts"
MAX_BYTES: Final = 64 << 20
_HEAD_BYTES: Final = 4096
_PORCUPINE: Final = re.compile(rb'\s*\{[^\n]*"ClientId"')
_OF_A_USER: Final = re.compile(r".*\.py|-exec=.*", re.DOTALL)  # the file in a trace of `raftsim test`
_EDN: Final = re.compile(rb"[\s,]*(?:[\[(;#]|\{\s*[:}])")


@command(
    "judge",
    ("See whether a read was stale, or a write lost", "raftsim judge crash.jsonl.gz"),
    ("The same for a history of Jepsen", "raftsim judge history.edn"),
    usage_code=BAD_INPUT,
)
@click.argument("file")
@option("json", dest="as_json", help="Output the result as JSON.")
def judge(*, file: str, as_json: bool) -> int:
    """Check the rules of Raft in a trace, and whether its client history is linearizable.

    The trace may be of any Raft, if it has raftsim's format: 'raftsim guide trace-events' describes it.

    A history is linearizable if the responses are correct for some order in which every request took effect between its
    call and its response, as on a single server. If there is no such order, the command prints a few requests that show
    it; the last one is impossible. It checks reads and writes of single variables, with check-and-set and sessions, but
    not stale reads and lists.

    A trace of real servers may begin in the middle of their life. The check of the history then allows for any earlier
    write. Of the rules, it checks those that need no past.

    FILE may also be a history of registers as Jepsen writes it, in EDN, or as 'raftsim export porcupine' does.

    The exit code is 0 when the history is linearizable and no rule is broken, 1 when it is not or one is, 2 for an
    incomplete or damaged file, 3 when the history is too complex to decide or a rule was not checked to the end.
    """
    clients, rules = _judged(file)
    judgement = plain_verdict(clients)
    if as_json:
        print(json.dumps(judgement | ({} if rules is None else {"rules": rules})))
    else:
        print(judgement["says"])
        for one in judgement["operations"]:
            print(f"{one['called_s']:9.3f}s  {printable(one['says'])}")
        if rules is not None:
            print(_in_words(rules))
    code = EXIT_CODES[judgement["verdict"]]
    if rules and rules["broken"]:
        return VIOLATED
    return code or (UNCHECKED if rules and rules["unchecked"] else PASS)


def _in_words(rules: Rules) -> str:
    broken, held, untested, unknown = rules["broken"], rules["held"], rules["untested"], rules["unchecked"]
    if broken:
        return f"Broken at {broken['time']:.3f} s: {broken['rule']}. {printable(broken['says'])}."
    sentence = f"{len(held)} rules of Raft held, {len(untested)} had nothing to check."
    others = ", ".join(rules["unchecked_rules"])
    return (
        f"{sentence} The others were not checked {printable(unknown)}.\nThese are: {others}." if unknown else sentence
    )


def _judged(file: str) -> tuple[Clients | None, Rules | None]:
    """The client history, and the rules if the file is a trace."""
    try:
        if Path(file).is_file():  # a pipe can be read only once, and has a trace
            with unpacked(file) as data:
                head = data.read(_HEAD_BYTES).removeprefix(b"\xef\xbb\xbf")
                if _PORCUPINE.match(head) or _EDN.match(head):
                    return _judged_history(file, head + data.read(MAX_BYTES), edn=not _PORCUPINE.match(head)), None
                if not head.strip():
                    raise Failure(f"{file}: the file is empty", code=BAD_INPUT)
                if b'"schema"' not in head:
                    reason = "neither a trace of raftsim, nor a history in EDN or for Porcupine"
                    raise Failure(f"{file}:1: error: {reason}", code=BAD_INPUT)
    except (OSError, EOFError) as error:
        raise Failure(f"{file}: cannot be read: {error}", code=BAD_INPUT) from None
    return _judged_trace(file)


def _judged_history(file: str, data: bytes, *, edn: bool) -> Clients | None:
    if len(data) > MAX_BYTES:
        raise Failure(f"{file}: larger than {MAX_BYTES >> 20} MiB", code=BAD_INPUT)
    try:
        history = (read_jepsen if edn else read_porcupine)(data.decode())
    except UnicodeDecodeError:
        raise Failure(f"{file}: not UTF-8 text", code=BAD_INPUT) from None
    except BadHistory as bad:
        raise Failure(f"{file}:{bad.line}: error: {bad}", code=BAD_INPUT) from None
    if not history.operations:
        return None
    if len(history.operations) > MAX_JUDGED:
        return Clients("", f"not judged: more than {MAX_JUDGED:,} operations", (), (), ())
    return Clients(*judged(linearizable(history.operations, Map()), history.times), (), ())


def _judged_trace(file: str) -> tuple[Clients | None, Rules]:
    from raftsim.grader.rules import RULES, invariants
    from raftsim.raft.settings import Settings
    from raftsim.server.node_settings import NodeSettings

    requests, end_s = Requests(), 0.0
    with bad_traces(), TraceReader(file) as trace:
        header, limits = trace.header, None
        if header.scenario or header.uncommitted_bytes:  # a run of raftsim's servers, not of another Raft
            room = header.uncommitted_bytes or Settings().max_uncommitted_bytes
            node = NodeSettings()
            limits = Limits(room, node.max_command_bytes, node.max_pending_requests)
        merged = bool(header.version) and not header.file
        of_test = limits is None and (header.rules or (header.version and _OF_A_USER.fullmatch(header.file)))
        known = [rule.invariant for rule in RULES] if of_test else []
        watched = [rule for rule in known if rule.name in header.rules] or known
        run = RecordedRun(file, header.servers, limits, merged=merged, rules=watched)
        for record in trace:
            requests.note(record)
            run.note(record)
            end_s = record.time
    complete = bool(limits or of_test) and not run.unknown
    judged_then = {} if limits else trace.ending.judged
    # `raftsim test` fills in the facts that a user's Raft does not show, so other rules would break for no reason.
    # Its older traces have no `rules`: there the rules that it judged tell which facts the Raft shows.
    facts = {fact for rule in RULES if rule.invariant.name in judged_then for fact in rule.facts}
    shown = (header.rules or [rule.name for rule in invariants(facts)]) if of_test else []
    first, held, untested = run.result(shown or judged_then)
    if run.unknown:
        others = [rule.name for rule in known or INVARIANTS if rule not in WITHOUT_PAST]
    elif of_test:
        others = [rule.name for rule in known if rule.name not in shown]
    else:  # older traces of the swarm lack its limits
        others = [name for name in untested if name in judged_then]
    untested = [name for name in untested if name not in others]
    why = run.unknown or (LACKS_FACTS if others else "")
    broken = first and {"rule": first.invariant, "time": first.time, "node": first.node, "says": first.sentence}
    rules = {"broken": broken, "held": held, "untested": untested, "unchecked": why, "unchecked_rules": others}
    return requests.result(end_s, decode_command, complete=complete), rules
