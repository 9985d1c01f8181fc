"""Render the report's tabular sections: steps, faults, elections, statistics, clients, invariants, configurations."""

from __future__ import annotations

from raftsim.report.formatting import clock, count, lasted, listed
from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import (
    Client,
    Clients,
    Configuration,
    Election,
    Facts,
    Invariant,
    Span,
    Step,
    Told,
    Trace,
    Violation,
)
from raftsim.report.widgets import table, told
from raftsim.trace.sentences import loss_text

MAX_TOLD = 40  # output lines per step; longer output is cut in the middle


def schedule(facts: Facts) -> Html:
    return tag("ol", *map(_step, facts.steps), class_="steps")


def _step(step: Step) -> Html:
    when = tag("span", "not reached" if step.time_s is None else clock(step.time_s), class_="when")
    note = tag("p", step.note, class_="aside") if step.note else None
    lines = [told(line) for line in step.told]
    if len(lines) > MAX_TOLD:
        more = tag("li", f"\N{HORIZONTAL ELLIPSIS} {len(lines) - MAX_TOLD:,} lines more")
        lines[MAX_TOLD // 2 : -MAX_TOLD // 2] = [more]
    account = tag("ul", *lines, class_="told") if lines else None
    return tag("li", when, tag("div", note, tag("pre", tag("code", step.source))), account)


def faults(trace: Trace) -> Html:
    if not trace.faults:
        return tag("p", "The scenario did no harm to any server, link, disk or clock.")
    rows = (
        (
            span.server,
            f"{span.what} {span.detail}".rstrip(),
            clock(span.from_s),
            _fault_end(span),
        )
        for span in trace.faults
    )
    return table("Every fault, and how long it lasted", ("Server", "Fault", "From", "To"), rows)


def _fault_end(fault: Span) -> str:
    if fault.to_s is None:
        return "the end"
    return "at once" if fault.to_s == fault.from_s else clock(fault.to_s)


def elections(trace: Trace) -> Html:
    if not trace.elections:
        return tag("p", "Nobody was elected.")

    def votes(election: Election) -> str:
        return listed(election.votes) + (f"; also stood: {listed(election.rivals)}" if election.rivals else "")

    rows = (
        (str(won.term), won.leader, clock(won.time_s), lasted(won.time_s - won.stood_s), votes(won))
        for won in trace.elections
    )
    heads = ("Term", "Leader", "Since", "Campaign", "Votes from")
    return table("Leaders, and who voted for them before they knew that they had won", heads, rows)


def figures(trace: Trace, clients: Clients | None) -> Html:
    traffic = trace.traffic
    sent = sum(traffic.sent.values())
    lost = sum(traffic.lost.values())
    longest = max((client.longest_s for client in clients.clients), default=None) if clients else None
    kinds = ", ".join(f"{number:,} {kind}" for kind, number in traffic.sent.items())
    reasons = ", ".join(f"{number:,} ({loss_text(why)})" for why, number in traffic.lost.items())
    tiles = (
        ("Longest wait of a client", "no client" if longest is None else lasted(longest), ""),
        ("Elections", str(len(trace.elections)), ""),
        ("Messages between servers", f"{sent:,}", kinds),
        ("Messages lost", f"{lost:,}", reasons),
        ("Entries sent", f"{traffic.entries:,}", f"committed up to index {traffic.committed:,}"),
        ("Syncs of disks", f"{traffic.syncs:,}", ""),
    )
    shown = (tag("div", tag("dt", name), tag("dd", tag("b", value), tag("small", more))) for name, value, more in tiles)
    return tag("dl", *shown, class_="tiles")


def felt(clients: Clients) -> Html:
    """Render the request latencies and the longest client waits."""

    def waited(client: Client) -> str:
        end = "" if client.served_again else ", without success"
        return f"{lasted(client.longest_s)} from {clock(client.since_s)} on{end}"

    fast = (
        (latency.function, f"{latency.count:,}", lasted(latency.p50_s), lasted(latency.p99_s), lasted(latency.max_s))
        for latency in clients.latencies
    )
    slow = (
        (client.name, str(client.ok), str(client.refused), str(client.unknown), waited(client))
        for client in clients.clients
    )
    heads = ("Request", "Answered", "Half within", "99 % within", "Slowest")
    return join(
        table("How fast requests were answered that succeeded", heads, fast) if clients.latencies else None,
        table(
            "Clients, those who waited longest first",
            ("Client", "Ok", "Refused", "Unknown", "Longest wait for a success"),
            slow,
        ),
    )


def invariants(trace: Trace) -> Html:
    """Render all invariants, starting with the violated ones and their causes."""
    in_order = sorted(trace.invariants, key=lambda invariant: invariant.violation is None)
    broken = sum(invariant.violation is not None for invariant in trace.invariants)
    checks = sum(invariant.looks for invariant in trace.invariants)
    idle = sum(not invariant.looks for invariant in trace.invariants)
    verdict = f"{broken} of {len(in_order)} violated" if broken else f"\N{CHECK MARK} {len(in_order) - idle} held"
    if idle:
        verdict += f", {idle} not applicable"
    every = table(
        "What must always hold, and at how many events it was checked",
        ("Invariant", "Result", "Checks"),
        ((_invariant(invariant), _result(invariant), f"{invariant.looks:,}") for invariant in in_order),
        fold=False,
    )
    return join(
        *(_evidence(invariant, invariant.violation) for invariant in in_order if invariant.violation is not None),
        tag("details", tag("summary", f"{verdict}, in {count(checks, 'check')}"), every),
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
    causes = tag("ol", *(told(Told(cause.time_s, cause.text)) for cause in reversed(violation.causes)), class_="told")
    return tag(
        "div",
        tag("p", tag("b", f"\N{MULTIPLICATION X} {invariant.name}: "), invariant.says, "."),
        tag("p", violation.sentence),
        tag("p", f"At {clock(violation.time_s)}, event {violation.event:,}. How it came to that, from its root on:"),
        causes,
        class_="evidence",
    )


def configurations(trace: Trace) -> Html:
    def members(config: Configuration) -> str:
        parts = [listed(config.voters)]
        if config.outgoing:
            parts.append(f"leaving: {listed(config.outgoing)}")
        if config.learners:
            parts.append(f"without a vote: {listed(config.learners)}")
        return "; ".join(parts)

    rows = (
        (
            f"entry {config.index}",
            members(config),
            clock(config.time_s),
            "never" if config.committed_s is None else clock(config.committed_s),
        )
        for config in trace.configurations
    )
    return table("Who had a vote", ("Configuration", "Voters", "In force", "Committed"), rows)
