"""Check the Raft invariants and the client history in a trace."""

import re
from collections import defaultdict
from dataclasses import dataclass, replace
from math import inf
from typing import Final

from raftsim.base.phrases import listed
from raftsim.check.all_checkers import INVARIANTS
from raftsim.check.client_history.verdict import OK, VIOLATED
from raftsim.check.commitment import Durability
from raftsim.check.expected_state import Limits
from raftsim.check.queues import BoundedQueues
from raftsim.check.recorded_events import LOCAL_INVARIANTS, RecordedRun
from raftsim.check.violation import Violation, violation_in
from raftsim.grader.invariants.rules import FEATURE_INVARIANTS, RULES, invariants, with_feature_invariants
from raftsim.machine.variable_commands import decode_command
from raftsim.report.report_model import Clients
from raftsim.report.requests import Requests
from raftsim.trace.file import BadTrace, Header, TraceReader

LACKS_FACTS: Final = "because the trace doesn't include the data they need"
LACKS_LIMITS: Final = "because the trace doesn't record the run's limits"
_AGENT_PLAN: Final = re.compile(r"(?=.*^schema: *.?raftsim\.swarm-plan/).*^tier: *.?agent", re.DOTALL | re.MULTILINE)
_BEFORE_0_7: Final = re.compile(r"0\.[0-6]\.")  # These versions don't announce a new history.
_GRADER_SOURCE: Final = re.compile(r".*\.py|-exec=.*", re.DOTALL)  # matches the `file` header in a `raftsim test` trace


@dataclass(frozen=True, slots=True)
class InvariantResults:
    """The first violation in a trace, and the names of the other invariants, grouped by result."""

    violation: Violation | None
    held: list[str]
    untested: list[str]  # nothing in the run exercised these
    unchecked: list[str]
    unchecked_reason: str  # empty if `unchecked` is empty

    def plain(self) -> dict[str, object]:
        """Return the results as JSON data for `-json`."""
        first = self.violation
        broken = first and {"rule": first.invariant, "time": first.time, "node": first.node, "says": first.sentence}
        return {
            "broken": broken,
            "held": self.held,
            "untested": self.untested,
            "unchecked": self.unchecked_reason,
            "unchecked_rules": self.unchecked,
        }


def check_trace(trace: TraceReader) -> tuple[Clients | None, InvariantResults]:
    """Return the client history result and the invariant results. Raises BadTrace."""
    requests: defaultdict[int, Requests] = defaultdict(Requests)  # by cluster
    end_s = 0.0
    header = trace.header
    if _AGENT_PLAN.match(header.scenario) and _BEFORE_0_7.match(header.version):
        raise BadTrace(
            f"{trace.path}:1: error: a swarm run in the agent tier can span several clusters, which a trace from "
            "before 0.7.0 doesn't tell apart. Use 'raftsim replay' to check the run again"
        )
    limits = _limits(header)
    merged = bool(header.version) and not header.file
    is_grader_trace = limits is None and (header.rules or (header.version and _GRADER_SOURCE.fullmatch(header.file)))
    known = [rule.invariant for rule in RULES] if is_grader_trace else []
    if known:
        features = [feature for feature, rule in FEATURE_INVARIANTS.items() if rule.name in header.rules]
        known = with_feature_invariants(known, features)
    watched = [rule for rule in known if rule.name in header.rules] or known
    run = RecordedRun(trace.path, header.servers, limits, merged=merged, rules=watched)
    for record in trace:
        run.note(record)
        requests[run.cluster_of(record.node)].note(record)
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
    reason = run.unknown or (LACKS_FACTS if unchecked else "")
    if limits and not reason and not (header.uncommitted_bytes and header.command_bytes and header.pending_requests):
        unchecked, reason = [BoundedQueues.name], LACKS_LIMITS
    results = [each.result(end_s, decode_command, complete=complete) for each in requests.values()]
    clients = _worst([result for result in results if result])
    # The run could see more than its trace shows, so a violation that it reported stands.
    reported = violation_in(trace.ending.reason, end_s)
    first = first or reported
    is_unexplained = trace.ending.verdict == VIOLATED and not first and not (clients and clients.illegal)
    if is_unexplained and limits and not run.unknown:  # a run's final check for lost writes leaves no events
        unchecked, reason = [*unchecked, Durability.name], f"because the run itself failed: {trace.ending.reason}"
    violated = {violation.invariant for violation in (first, reported) if violation}
    unchecked = [name for name in unchecked if name not in violated]
    return clients, InvariantResults(
        violation=first,
        held=[name for name in held if name not in violated and name not in unchecked],
        untested=[name for name in untested if name not in violated and name not in unchecked],
        unchecked=unchecked,
        unchecked_reason=reason if unchecked else "",
    )


def _worst(results: list[Clients]) -> Clients | None:
    """Return the first cluster's result with a violation, or else one that's undecided, or else every count."""
    if len(results) < 2:
        return next(iter(results), None)
    failed = [each for each in results if each.illegal] or [each for each in results if each.verdict != OK]
    counts = f"{len(results)} histories, with {listed([each.reason for each in results])}"
    return failed[0] if failed else replace(results[-1], reason=counts)


def _limits(header: Header) -> Limits | None:
    """Return the limits that the header records, or None if the trace isn't from raftsim's own servers."""
    is_swarm_trace = header.uncommitted_bytes and header.version and header.file
    if not header.scenario and not is_swarm_trace:
        return None
    return Limits(header.uncommitted_bytes or inf, header.command_bytes or inf, header.pending_requests or inf)
