"""The lists and tables of a report. Each handles a run without any content for it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import inf
from typing import Any, Final

from raftsim.report.html import Child, Html, clock, count, join, kind, lasted, listed, sign, tag
from raftsim.report.report_model import (
    Client,
    Clients,
    Configuration,
    Election,
    Facts,
    Invariant,
    Operation,
    Step,
    Told,
    Trace,
    Violation,
)
from raftsim.trace.sentences import loss_text

MAX_ROWS, MAX_OPEN = 500, 15  # rows of a table; larger tables are cut, or folded
MAX_TOLD = 40  # lines of one step's output; the middle is left out


def table(caption: str, heads: Iterable[str], rows: Iterable[Iterable[Child]], *, fold: bool = True) -> Html:
    """The first cell of a row is its header. Wide tables scroll by themselves."""
    cells = [tuple(row) for row in rows]
    if len(cells) > MAX_ROWS:
        caption += f" (the first {MAX_ROWS} of {len(cells):,})"
    shown = cells[:MAX_ROWS]
    body = [tag("tr", tag("th", row[0], scope="row"), *(tag("td", cell) for cell in row[1:])) for row in shown]
    head = tag("thead", tag("tr", *(tag("th", head, scope="col") for head in heads)))
    whole = tag("table", tag("caption", caption), head, tag("tbody", *body))
    framed = scroll(whole, caption)
    if fold and len(shown) > MAX_OPEN:
        return tag("details", tag("summary", f"{len(cells):,} of them: {caption}"), framed)
    return framed


def scroll(wide: Html, label: str) -> Html:
    """A frame that scrolls horizontally, also by keyboard, so that the page does not have to."""
    return tag("div", wide, class_="scroll", tabindex="0", role="group", aria_label=label)


def legend(kinds: Iterable[tuple[str, str]]) -> Html:
    """The meaning of colours."""
    return tag("ul", *(tag("li", word, class_=f"key {kind}") for kind, word in kinds), class_="legend")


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


def told(line: Told) -> Html:
    """One line of a step's output."""
    if line.wrong:
        return tag("li", f"\N{MULTIPLICATION X} {line.text}", class_="wrong")
    return tag("li", tag("span", clock(line.time_s), class_="when"), " ", line.text)


def faults(trace: Trace) -> Html:
    if not trace.faults:
        return tag("p", "The scenario did no harm to any server, link, disk or clock.")
    rows = (
        (
            span.server,
            f"{span.what} {span.detail}".rstrip(),
            clock(span.from_s),
            "at once" if span.to_s == span.from_s else "the end" if span.to_s is None else clock(span.to_s),
        )
        for span in trace.faults
    )
    return table("Every fault, and how long it lasted", ("Server", "Fault", "From", "To"), rows)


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
    sent, lost = sum(traffic.sent.values()), sum(traffic.lost.values())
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
    """Latencies of requests, and the longest waits of clients."""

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
    """All invariants. Violated ones come first, with their causes."""
    in_order = sorted(trace.invariants, key=lambda invariant: invariant.violation is None)
    broken = sum(invariant.violation is not None for invariant in trace.invariants)
    checks = sum(invariant.looks for invariant in trace.invariants)
    idle = sum(not invariant.looks for invariant in trace.invariants)
    verdict = f"{broken} of {len(in_order)} violated" if broken else f"\N{CHECK MARK} {len(in_order) - idle} held"
    verdict += f", {idle} not applicable" if idle else ""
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
        parts += [f"leaving: {listed(config.outgoing)}"] if config.outgoing else []
        parts += [f"without a vote: {listed(config.learners)}"] if config.learners else []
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


# The verdict on linearizability in words, for reports, the page and the terminal.

NOBODY: Final = "nobody"  # the verdict without clients
_SEEN = {"ok": "\N{CHECK MARK}", "violated": "\N{MULTIPLICATION X}", "unknown": "?", NOBODY: "\N{EN DASH}"}
_DEEDS: Final = {
    "get": "{0.client} reads {0.key}: {0.value}",
    "put": "{0.client} writes {0.key}: {0.value}",
    "cas": "{0.client} changes {0.key}: {0.value}",
    "delete": "{0.client} deletes {0.key}",
}
_OTHER: Final = "{0.client} asks for {0.function} {0.key}: {0.value}"


def seen(clients: Clients | None) -> Html:
    """The verdict on linearizability, and the smallest part of the history that is illegal."""
    sign = _SEEN[_verdict(clients)]
    return join(tag("p", f"{sign} {_says(clients)}"), *_illegal(clients.illegal if clients else ()))


def _illegal(operations: Sequence[Operation]) -> tuple[Html, ...]:
    if not operations:
        return ()
    rows = (
        (
            f"{operation.function} {operation.key}",
            operation.value,
            operation.client,
            clock(operation.called_s),
            "no answer" if operation.returned_s is None else clock(operation.returned_s),
        )
        for operation in operations
    )
    heads = ("Operation", "Value", "Client", "Asked", "Answered")
    return scroll(_history(operations), "The history as a picture"), table("The last one cannot be", heads, rows)


def _verdict(clients: Clients | None) -> str:
    """ok, violated, unknown or NOBODY. Unknown also stands for a history that was not checked."""
    if clients is None:
        return NOBODY
    return clients.verdict if clients.verdict in ("ok", "violated") else "unknown"


def _says(clients: Clients | None) -> str:
    """The verdict in a sentence."""
    if clients is None:
        return "No client asked for anything."
    alone = len(clients.illegal) == 1
    what = "Nobody did what would explain this:" if alone else f"No order explains these {clients.reason}:"
    return {
        "ok": f"Linearizable: clients could not tell the cluster from one machine ({clients.reason}).",
        "violated": f"Not linearizable. {what}",
        "unknown": "Undecided: too much was under way at once.",
    }.get(clients.verdict, f"{clients.reason[:1].upper()}{clients.reason[1:]}.")


def _deed(one: Operation) -> str:
    """An operation in a sentence."""
    return _DEEDS.get(one.function, _OTHER).format(one) + (", and has no answer yet" if one.returned_s is None else "")


def plain_verdict(clients: Clients | None) -> dict[str, Any]:
    """The verdict and its operations in sentences, as plain data."""
    operations = [
        {"says": _deed(one), "called_s": one.called_s, "returned_s": one.returned_s}
        for one in (clients.illegal if clients else ())
    ]
    return {"verdict": _verdict(clients), "says": _says(clients), "operations": operations}


# Draws a client history: a row for each client, and a box from the call to the return of each operation.

LEFT, STEP, ROW, LETTER = 96, 76, 40, 6.4
MAX_LABEL: Final = 30  # letters


def _history(operations: Sequence[Operation]) -> Html:
    """The last of `operations` is the one that contradicts the others. Boxes show the order of times, not their
    distance.
    """
    ends = {inf if one.returned_s is None else one.returned_s for one in operations}
    times = sorted({one.called_s for one in operations} | ends)
    places = {time_s: LEFT + STEP * number for number, time_s in enumerate(times)}
    rows = {client: ROW * number + 4 for number, client in enumerate(dict.fromkeys(one.client for one in operations))}
    last = operations[-1]
    boxes = [_box(one, places, rows[one.client], illegal=one is last) for one in operations]
    width = max(places.values()) + STEP + MAX_LABEL * 2
    return tag(
        "svg",
        *(tag("text", client, x=LEFT - 10, y=top + 19, class_="server") for client, top in rows.items()),
        *boxes,
        width=width,
        height=ROW * len(rows) + 8,
        class_="history",
        role="img",
        aria_label="The same operations, each from its question to its answer",
    )


def _box(one: Operation, places: Mapping[float, float], top: float, *, illegal: bool) -> Html:
    left, right = places[one.called_s], places[inf if one.returned_s is None else one.returned_s]
    sign = "\N{MULTIPLICATION X} " if illegal else ""
    label = f"{sign}{one.function} {one.value}"
    if len(label) > MAX_LABEL:
        label = label[: MAX_LABEL - 1] + "\N{HORIZONTAL ELLIPSIS}"
    kind = "illegal" if illegal else "open-end" if one.returned_s is None else "asked"
    width = max(right - left - 8, len(label) * LETTER + 12)
    return join(
        tag("rect", x=left, y=top, width=width, height=28, rx=3, class_=kind),
        tag("text", label, x=left + 6, y=top + 18),
    )


# The steps of a scenario as they are in its file, with their time and their output.


def scenario_steps(
    text: str, lines: Iterable[int], taken: Mapping[int, float], account: Iterable[tuple[int, Told]]
) -> list[Step]:
    """`lines`: the first line of each step in `text`. `taken`: the time of each step, by line.

    `account`: the output, with the line that it belongs to. Output of a line outside of all steps, such as a final
    expectation, gets a step of its own.
    """
    source = text.splitlines()
    output_by_line: dict[int, list[Told]] = {line: [] for line in lines}
    step_of = {within: line for line in output_by_line for within in range(line, _end(source, line) + 1)}
    for line, output in account:
        if line:
            output_by_line.setdefault(step_of.get(line, line), []).append(output)
    return [
        Step(line, *_source(source, line), taken.get(line, output[0].time_s if output else None), tuple(output))
        for line, output in output_by_line.items()
    ]


def _end(source: Sequence[str], line: int) -> int:
    """The last line of the block that begins at `line`: all following lines with a deeper indentation."""
    indent = _indent(source[line - 1])
    end = line
    while end < len(source) and (not source[end].strip() or _indent(source[end]) > indent):
        end += 1
    return end


def _source(source: Sequence[str], line: int) -> tuple[str, str]:
    """The comment above a block, and its text."""
    indent = _indent(source[line - 1])
    above = line - 1
    while above > 0 and source[above - 1].strip().startswith("#") and _indent(source[above - 1]) == indent:
        above -= 1
    note = " ".join(each.strip().lstrip("# ") for each in source[above : line - 1])
    indent += 2 * source[line - 1].startswith("- ", indent)  # without the dash of a list item
    return note, "\n".join(each[indent:] for each in source[line - 1 : _end(source, line)]).rstrip()


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip())


# A planned maintenance in a report: the verdict, and its steps with the number of servers that may still fail.


@dataclass(frozen=True, slots=True)
class PlanStep:
    """`step`: as the operator types it. `status`: a few words, such as `1 may fail`. `detail`: sentences.

    `time_s`: the moment right after the step; None if the run ended before it.
    """

    step: str
    status: str
    safe: bool
    detail: str
    time_s: float | None


@dataclass(frozen=True, slots=True)
class PlanRun:
    """One run of the report. `title`: the label of the link to it."""

    title: str
    verdict: str
    safe: bool
    steps: tuple[PlanStep, ...]


def plan_section(plan: PlanRun) -> Html:
    """The verdict as the heading of the report, and a table of the steps."""
    rows = ((step.step, _status(step), step.detail) for step in plan.steps)
    return tag(
        "div",
        tag("h1", plan.verdict),
        table(plan.title, ("Step", "Afterwards", "In words"), rows, fold=False),
    )


def _status(step: PlanStep) -> Html:
    verdict = "pass" if step.safe else "violated"
    return tag("b", f"{sign(verdict)}\N{NO-BREAK SPACE}{step.status}", class_=kind(verdict))
