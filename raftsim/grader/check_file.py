"""`raftsim judge`: checks the Raft invariants and client history in a trace, or checks a history from another tool."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.check.all_checkers import INVARIANTS
from raftsim.check.client_history.history_files import BadHistory
from raftsim.check.client_history.jepsen_reader import read_jepsen
from raftsim.check.client_history.linearizable import linearizable
from raftsim.check.client_history.models import Map
from raftsim.check.client_history.porcupine_reader import read_porcupine
from raftsim.check.expected_state import Limits
from raftsim.check.recorded_events import LOCAL_INVARIANTS, RecordedRun
from raftsim.grader.rules import RULES, invariants
from raftsim.machine.variable_commands import decode_command
from raftsim.raft.settings import Settings
from raftsim.report.client_results import summarize_result
from raftsim.report.report_model import Clients
from raftsim.report.requests import MAX_CHECKED_OPERATIONS, Requests
from raftsim.server.node_settings import NodeSettings
from raftsim.trace.file import BadTrace, TraceReader, open_decompressed

Rules = dict[str, Any]

LACKS_FACTS: Final = "because the trace doesn't include the data they need"
MAX_BYTES: Final = 64 << 20
_HEAD_BYTES: Final = 4096
_PORCUPINE: Final = re.compile(rb'\s*\{[^\n]*"ClientId"')
_GRADER_SOURCE: Final = re.compile(r".*\.py|-exec=.*", re.DOTALL)  # matches the `file` header in a `raftsim test` trace
_EDN: Final = re.compile(rb"[\s,]*(?:[\[(;#]|\{\s*[:}])")


def check_file(file: str) -> tuple[Clients | None, Rules | None]:
    """Check a file and return the client history result and, if the file is a trace, the invariant results."""
    try:
        if Path(file).is_file():  # a pipe can only be read once, so assume that it contains a trace
            with open_decompressed(file) as data:
                head = data.read(_HEAD_BYTES).removeprefix(b"\xef\xbb\xbf")
                if _PORCUPINE.match(head) or _EDN.match(head):
                    return _check_history(file, head + data.read(MAX_BYTES), edn=not _PORCUPINE.match(head)), None
                if not head.strip():
                    raise Failure(f"{file}: the file is empty", code=BAD_INPUT)
                if b'"schema"' not in head:
                    reason = "not a raftsim trace, an EDN history, or a Porcupine history"
                    raise Failure(f"{file}:1: error: {reason}", code=BAD_INPUT)
    except (OSError, EOFError) as error:
        raise Failure(f"{file}: can't read the file: {error}", code=BAD_INPUT) from None
    return _check_trace(file)


def _check_history(file: str, data: bytes, *, edn: bool) -> Clients | None:
    if len(data) > MAX_BYTES:
        raise Failure(f"{file}: the file is larger than the {MAX_BYTES >> 20} MiB limit", code=BAD_INPUT)
    try:
        history = (read_jepsen if edn else read_porcupine)(data.decode())
    except UnicodeDecodeError:
        raise Failure(f"{file}: the file isn't valid UTF-8", code=BAD_INPUT) from None
    except BadHistory as error:
        raise Failure(f"{file}:{error.line}: error: {error}", code=BAD_INPUT) from None
    if not history.operations:
        return None
    if len(history.operations) > MAX_CHECKED_OPERATIONS:
        return Clients("", f"not checked: more than {MAX_CHECKED_OPERATIONS:,} operations", (), (), ())
    return Clients(*summarize_result(linearizable(history.operations, Map()), history.times), (), ())


def _check_trace(file: str) -> tuple[Clients | None, Rules]:
    requests = Requests()
    end_s = 0.0
    with failing(BadTrace, code=BAD_INPUT), TraceReader(file) as trace:
        header = trace.header
        limits = None
        if header.scenario or header.uncommitted_bytes:  # the trace is from raftsim's own servers
            max_uncommitted_bytes = header.uncommitted_bytes or Settings().max_uncommitted_bytes
            node = NodeSettings()
            limits = Limits(max_uncommitted_bytes, node.max_command_bytes, node.max_pending_requests)
        merged = bool(header.version) and not header.file
        is_grader_trace = limits is None and (
            header.rules or (header.version and _GRADER_SOURCE.fullmatch(header.file))
        )
        known = [rule.invariant for rule in RULES] if is_grader_trace else []
        watched = [rule for rule in known if rule.name in header.rules] or known
        run = RecordedRun(file, header.servers, limits, merged=merged, rules=watched)
        for record in trace:
            requests.note(record)
            run.note(record)
            end_s = record.time
    complete = bool(limits or is_grader_trace) and not run.unknown
    originally_checked = {} if limits else trace.ending.judged
    # `raftsim test` fills in placeholders for facts that a user's Raft doesn't expose, so checking any other invariants
    # would report false violations. Older traces have no `rules` header, so infer their exposed facts from the
    # invariants that were checked at the time.
    facts = {fact for rule in RULES if rule.invariant.name in originally_checked for fact in rule.facts}
    checkable = (header.rules or [rule.name for rule in invariants(facts)]) if is_grader_trace else []
    first, held, untested = run.result(checkable or originally_checked)
    if run.unknown:
        unchecked = [rule.name for rule in known or INVARIANTS if rule not in LOCAL_INVARIANTS]
    elif is_grader_trace:
        unchecked = [rule.name for rule in known if rule.name not in checkable]
    else:  # older swarm traces don't record the swarm's limits
        unchecked = [name for name in untested if name in originally_checked]
    untested = [name for name in untested if name not in unchecked]
    reason = run.unknown or (LACKS_FACTS if unchecked else "")
    violation = first and {"rule": first.invariant, "time": first.time, "node": first.node, "says": first.sentence}
    rules = {"broken": violation, "held": held, "untested": untested, "unchecked": reason, "unchecked_rules": unchecked}
    return requests.result(end_s, decode_command, complete=complete), rules
