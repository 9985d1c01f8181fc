"""Render the report's tabular sections: steps, faults, elections, statistics, clients, invariants, configurations."""

from raftsim.base.phrases import counted
from raftsim.report.formatting import clock, duration_text, listed, span_text
from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import (
    UNDELIVERED,
    Client,
    Clients,
    Configuration,
    Facts,
    Invariant,
    OutputLine,
    Step,
    Trace,
    Violation,
)
from raftsim.report.widgets import table, timed_line
from raftsim.trace.sentences import loss_text
from raftsim.trace.timeline.figures import Figures
from raftsim.trace.timeline.figures_text import precision_text
from raftsim.trace.timeline.model import Election, Span

NOT_RECORDED = "not recorded"
_CHECK_VERBS = ("until", "check", "throughout", "expect", "verify")
MAX_OUTPUT_LINES = 40  # maximum output lines per step; longer output is truncated in the middle


def schedule(facts: Facts) -> Html:
    return tag("ol", *map(_step, facts.steps), class_="steps")


def _step(step: Step) -> Html:
    when = tag("span", "not reached" if step.time_s is None else clock(step.time_s), class_="when")
    note = tag("p", step.note, class_="aside") if step.note else None
    lines = [timed_line(line) for line in step.told]
    if len(lines) > MAX_OUTPUT_LINES:
        omission = tag("li", f"\N{HORIZONTAL ELLIPSIS} {counted(len(lines) - MAX_OUTPUT_LINES, 'more line')}")
        lines[MAX_OUTPUT_LINES // 2 : -MAX_OUTPUT_LINES // 2] = [omission]
    output = tag("ul", *lines, class_="told") if lines else None
    return tag("li", when, tag("div", note, tag("pre", tag("code", step.source))), output)


def checks(facts: Facts) -> Html:
    """Render the check that failed, followed by those that held before it, latest first."""
    lines = [line for step in facts.steps for line in step.told if line.wrong or line.verb in _CHECK_VERBS]
    lines.sort(key=lambda line: (line.wrong, line.time_s))
    rows = (
        (clock(line.time_s), tag("b", "\N{MULTIPLICATION X} failed", class_="bad"), line.text)
        if line.wrong
        else (clock(line.time_s), tag("span", "\N{CHECK MARK} held", class_="good"), line.text.partition("  ok")[0])
        for line in reversed(lines)
    )
    return table("The scenario's checks, latest first", ("Time", "Result", "Check"), rows, fold=False)


def faults(trace: Trace) -> Html:
    if not trace.faults:
        return tag("p", "The scenario didn't inject any server, link, disk, or clock faults.")
    rows = (
        (
            span.server,
            span_text(span),
            clock(span.from_s),
            _fault_end(span),
        )
        for span in trace.faults
    )
    return table("Faults and their durations", ("Server", "Fault", "From", "To"), rows)


def _fault_end(fault: Span) -> str:
    if not fault.is_end_recorded:
        return NOT_RECORDED
    if fault.to_s is None:
        return "end of run"
    return "instantaneous" if fault.to_s == fault.from_s else clock(fault.to_s)


def elections(trace: Trace) -> Html:
    if not trace.elections:
        return tag("p", "No leader was elected.")

    has_votes = not trace.is_partial or "Vote" in trace.traffic.sent

    def votes(election: Election) -> str:
        voters = listed(election.votes) if has_votes else NOT_RECORDED
        return voters + (f"; other candidates: {listed(election.rivals)}" if election.rivals else "")

    rows = (
        (
            str(election.term),
            election.leader,
            clock(election.time_s),
            duration_text(election.time_s - election.stood_s),
            votes(election),
        )
        for election in trace.elections
    )
    headers = ("Term", "Leader", "Since", "Campaign", "Votes from")
    return table("Leaders, and the votes they had received when they won", headers, rows)


def statistics(figures: Figures, trace: Trace | None) -> Html:
    def measured(duration_s: float | None) -> str:
        return "not measured" if duration_s is None else duration_text(duration_s)

    tiles = (
        ("Time without a leader", measured(figures.no_leader_s), precision_text(figures, duration_text)),
        ("Longest write stall", measured(figures.write_stall_s), ""),
        *(() if trace is None else _trace_tiles(trace)),
    )
    items = (
        tag("div", tag("dt", name), tag("dd", tag("b", value), tag("small", detail))) for name, value, detail in tiles
    )
    return tag("dl", *items, class_="tiles")


def _trace_tiles(trace: Trace) -> tuple[tuple[str, str, str], ...]:
    """Return the name, value, and detail of each total that requires a trace."""
    traffic = trace.traffic
    sent = sum(traffic.sent.values())
    lost = sum(traffic.lost.values())
    kinds = ", ".join(f"{number:,} {kind}" for kind, number in traffic.sent.items())
    reasons = ", ".join(f"{number:,} ({_loss_reason(reason)})" for reason, number in traffic.lost.items())
    committed = "" if traffic.committed is None else f"committed up to index {traffic.committed:,}"
    return (
        ("Elections", str(len(trace.elections)), ""),
        ("Messages between servers", f"{sent:,}", kinds),
        ("Messages lost", f"up to {lost:,}" if UNDELIVERED in traffic.lost else f"{lost:,}", reasons),
        ("Entries sent", _total(traffic.entries), committed),
        ("Disk syncs", _total(traffic.syncs), ""),
    )


def _loss_reason(reason: str) -> str:
    return "no delivery was recorded" if reason == UNDELIVERED else loss_text(reason)


def _total(number: int | None) -> str:
    return NOT_RECORDED if number is None else f"{number:,}"


def client_timings(clients: Clients) -> Html:
    """Render the request latencies and the longest client waits."""

    def waited(client: Client) -> str:
        suffix = "" if client.served_again else ", never succeeded"
        return f"{duration_text(client.longest_s)}, starting at {clock(client.since_s)}{suffix}"

    latency_rows = (
        (
            latency.function,
            f"{latency.count:,}",
            duration_text(latency.p50_s),
            duration_text(latency.p99_s),
            duration_text(latency.max_s),
        )
        for latency in clients.latencies
    )
    client_rows = (
        (client.name, str(client.ok), str(client.refused), str(client.unknown), waited(client))
        for client in clients.clients
    )
    headers = ("Request", "Count", "Median", "99th percentile", "Maximum")
    return join(
        table("Latency of successful requests", headers, latency_rows) if clients.latencies else None,
        table(
            "Clients, sorted by longest wait",
            ("Client", "OK", "Refused", "Unknown", "Longest wait for a success"),
            client_rows,
        ),
    )


def invariants(trace: Trace) -> Html:
    """Render all invariants, starting with the violated ones and their causes."""
    in_order = sorted(trace.invariants, key=lambda invariant: invariant.violation is None)
    violated = sum(invariant.violation is not None for invariant in trace.invariants)
    checks = sum(invariant.looks for invariant in trace.invariants)
    unexercised = sum(not invariant.looks for invariant in trace.invariants)
    verdict = (
        f"{violated} of {len(in_order)} violated" if violated else f"\N{CHECK MARK} {len(in_order) - unexercised} held"
    )
    if unexercised:
        verdict += f", {unexercised} not applicable"
    all_invariants = table(
        "Invariants, and how many times each was checked",
        ("Invariant", "Result", "Checks"),
        ((_invariant(invariant), _result(invariant), f"{invariant.looks:,}") for invariant in in_order),
        fold=False,
    )
    return join(
        *(_evidence(invariant, invariant.violation) for invariant in in_order if invariant.violation is not None),
        tag("details", tag("summary", f"{verdict} ({counted(checks, 'check')})"), all_invariants),
    )


def _invariant(invariant: Invariant) -> Html:
    return join(invariant.name, tag("small", invariant.says))


def _result(invariant: Invariant) -> Html:
    if invariant.violation is not None:
        return tag("b", "\N{MULTIPLICATION X} violated", class_="bad")
    if not invariant.looks:
        return tag("span", "\N{WHITE CIRCLE} not applicable", class_="aside")
    return tag("span", "\N{CHECK MARK} held", class_="good")


def _evidence(invariant: Invariant, violation: Violation) -> Html:
    causes = tag(
        "ol", *(timed_line(OutputLine(cause.time_s, cause.text)) for cause in reversed(violation.causes)), class_="told"
    )
    return tag(
        "div",
        tag("p", tag("b", f"\N{MULTIPLICATION X} {invariant.name}: "), invariant.says, "."),
        tag("p", violation.sentence),
        tag(
            "p",
            f"Violated at {clock(violation.time_s)} by event {violation.event:,}. These events led up to it, "
            "starting with the root cause:",
        ),
        causes,
        class_="evidence",
    )


def configurations(trace: Trace) -> Html:
    def members(config: Configuration) -> str:
        parts = [listed(config.voters)]
        if config.outgoing:
            parts.append(f"outgoing voters: {listed(config.outgoing)}")
        if config.learners:
            parts.append(f"non-voters: {listed(config.learners)}")
        return "; ".join(parts)

    uncommitted = NOT_RECORDED if trace.traffic.committed is None else "never"
    rows = (
        (
            f"entry {config.index}: {config.change}" if config.change else f"entry {config.index}",
            members(config),
            clock(config.time_s),
            uncommitted if config.committed_s is None else clock(config.committed_s),
        )
        for config in trace.configurations
    )
    return table("Membership history", ("Configuration", "Voters", "Active from", "Committed"), rows)
