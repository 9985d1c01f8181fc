"""Diagnose each incident, reporting its cause, its outcome, what to do next, and the supporting log lines."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from heapq import nsmallest
from string import Template
from typing import Any, Final

from raftsim.ops.logs.causes import CAUSES, FAULT, HARMLESS, UNEXPLAINED, Cause, Proofs
from raftsim.ops.logs.classify_lines import seconds
from raftsim.ops.logs.events import ELECTION_S, UNNAMED, Event, Logs, clock, clusters
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, incidents, leader_of
from raftsim.ops.logs.message_table import TABLE
from raftsim.ops.logs.shared_wording import SENTENCES
from raftsim.products.procedures import ON_SERVER
from raftsim.products.registry import FALLBACK, PRODUCTS
from raftsim.report.formatting import count, duration_text
from raftsim.scenario.language import yaml_output
from raftsim.trace.sentences import phrase, printable
from raftsim.trace.server_names import Names

MAX_SHOWN: Final = 30  # the maximum number of diagnoses in text and HTML output
PROOF_LINES: Final = 4
SHOWN_CHARS: Final = 300  # the maximum length of a quoted log line in the terminal
LEVELS: Final = (FAULT, UNEXPLAINED, HARMLESS)
_SHARED: Final = SENTENCES | {
    "stopped": phrase("fault", "stop", ["", "{server}"], Names({})),
    "cut_off": phrase("cuts", "apart", {"few": ["{server}"], "others": ["{peers}"]}, Names({})),
}


@dataclass(slots=True)
class Answer:
    """The diagnosis of one incident.

    `level` is normally the cause's level, but an incident is never treated as harmless if it drags on or ends without a
    leader. `subject` identifies the cause and the servers involved. Later incidents with the same subject are collected
    in `repeats`.
    """

    incident: Proofs
    cause: Cause
    level: str
    product: str
    time: float
    says: str
    next: str
    proof: list[Event]
    subject: tuple[str, ...]
    is_unfinished: bool
    repeats: list[Answer] = field(default_factory=list)

    def remarks(self) -> list[str]:
        """Return the notes that follow the cause.

        They cover the outcome, any repeats, the next step, other faults that a single message proves, and harmless
        messages.
        """
        remarks = [self.incident.outcome()]
        if self.repeats:
            last = clock(self.repeats[-1].time, date=True)
            remarks.append(f"The same happened {count(len(self.repeats), 'more time')}, last at {last}.")
        remarks.append(self.next and f"Next: {self.next}")
        for cause in CAUSES:
            proof = (cause.messages or cause.also) and cause is not self.cause and self.incident.prove(cause)
            if proof and not (cause.level == UNEXPLAINED and self.cause.messages):
                event = proof[0][0]
                remarks.append(f"Also: {_render(cause.says, event, **proof[1])} ({event.file}:{event.number})")
        return [*filter(None, remarks), *_harmless(self.incident.events)]

    def plain(self) -> dict[str, Any]:
        return {
            "Cause": self.cause.name,
            "Level": self.level,
            "Product": self.product,
            "Times": [clock(answer.time, date=True) for answer in (self, *self.repeats) if answer.time],
            "Says": self.says,
            "Outcome": self.incident.outcome(),
            "Unfinished": self.is_unfinished,
            "Next": self.next,
            "Remarks": self.remarks(),
            "Proof": [{"File": event.file, "Line": event.number, "Text": event.text} for event in self.proof],
        }

    def lines(self) -> Iterator[str]:
        timestamp = f"{clock(self.time, date=True)}  " if self.time else ""
        level = "Harmless: " if self.level == HARMLESS else ""
        yield f"{timestamp}{level}{self.says}"
        yield from (f"  {remark}" for remark in self.remarks())
        for event in self.proof:
            ellipsis = "…" if len(event.text) > SHOWN_CHARS else ""
            yield f"    {event.file}:{event.number}  {event.text[:SHOWN_CHARS]}{ellipsis}"


def answers(logs: Logs) -> list[Answer]:
    """Diagnose every incident, listing unresolved incidents first and then the most serious ones.

    A host may run several products, so each product is treated as a separate cluster.
    """
    by_product = defaultdict[str, list[Event]](list)
    server_products = {
        event.product for event in logs.events if event.kind in ("candidate", "leader", "start", "unreachable")
    }
    default_product = next(
        (event.product for event in logs.events if event.product in server_products or not server_products), ""
    )
    for event in logs.events:
        by_product[event.product if event.product in server_products - {""} else default_product].append(event)
    by_subject: dict[tuple[str, ...], Answer] = {}
    for product, events in (
        (product, cluster) for product, product_events in by_product.items() for cluster in clusters(product_events)
    ):
        last_leader_time = max((event.time for event in events if leader_of(event) or event.kind == "late"), default=0)
        for incident in incidents(events):
            proofs = Proofs(incident.leader_before, incident.config, incident.events)
            answer = _answer(
                proofs, product, is_unfinished=proofs.is_open and last_leader_time <= incident.events[-1].time
            )
            if answer and (first := by_subject.setdefault(answer.subject, answer)) is not answer:
                first.repeats.append(answer)
    return sorted(
        by_subject.values(),
        key=lambda answer: (
            not answer.is_unfinished,
            LEVELS.index(answer.level),
            CAUSES.index(answer.cause),
            answer.time,
        ),
    )


def _answer(incident: Proofs, product: str, *, is_unfinished: bool) -> Answer | None:
    cause, evidence = next(((cause, evidence) for cause in CAUSES if (evidence := incident.prove(cause))), (None, None))
    if not (cause and evidence):
        return None
    (first, *_), evidence_values = evidence
    outcome = incident.elections[:1] or incident.find(*CAMPAIGN_EVENTS)[-1:]
    quoted = {(event.file, event.number): event for event in [*evidence[0], *outcome]}
    # If the evidence is a single line, add the nearest line that involves the same servers for context.
    servers = {first.server, first["peer"]} - {""}
    related = (e for e in incident.events if {e.server, e["peer"]} & servers and (e.file, e.number) not in quoted)
    quoted |= {
        (e.file, e.number): e for e in nsmallest(2 - len(quoted), related, key=lambda e: abs(e.time - first.time))
    }
    proof = sorted(list(quoted.values())[:PROOF_LINES], key=lambda event: (event.time, event.number))
    time = min(event.time for event in [*evidence[0], *outcome] if event is first or not event.voters)
    values = {**evidence_values, "old": incident.old or "of that time", **_commands(product, first)}
    # A logged duration ends at the line's timestamp, so the problem started that much earlier.
    since = max(time - 30 - seconds(first["duration"]), 1)
    values |= {"since": clock(since, date=time - since > 3600) if time else "before these lines"}
    level, next_step = cause.level, cause.next
    symptoms = incident.find(*CAMPAIGN_EVENTS, "no-leader", "no-commit", "behind")
    if level == HARMLESS and (is_unfinished or (symptoms and symptoms[-1].time - symptoms[0].time > 2 * ELECTION_S)):
        level, next_step = UNEXPLAINED, "Read all logs from {since}: this does not explain why the trouble lasts."
    says, next_step = (_render(template, first, **values) for template in (cause.says, next_step))
    involved = (incident.old or first.server, first["peer"] if "{peer}" in cause.says else "", str(values.get("peers")))
    subject = (product, cause.name, *involved, str(is_unfinished))
    return Answer(incident, cause, level, product, time, says, next_step, proof, subject, is_unfinished)


def _render(template: str, event: Event, **values: object) -> str:
    defaults = {
        "what": "index",
        "peer": "a peer",
        "has": "has",
        "hears": "hears",
        "server": event.server,
        **event.fields,
    }
    values["took"] = duration_text(seconds(event["duration"]))
    message = Template(template).substitute(_SHARED).format_map(defaultdict(lambda: "unknown", defaults | values))
    return re.sub(f"^{UNNAMED}", UNNAMED.capitalize(), message.replace(f"leader {UNNAMED}", "leader"))


def _harmless(events: Sequence[Event]) -> list[str]:
    rows = TABLE["harmless"]
    first_by_kind = {event.kind: event for event in reversed(events) if event.kind in rows}
    return [f"Harmless: {_render(rows[kind]['says'], e)} ({e.file}:{e.number})" for kind, e in first_by_kind.items()]


def _commands(product: str, event: Event) -> dict[str, str]:
    """Return the product's commands for use in templates.

    If the product is unknown, use the fallback product's commands without the program name.
    """
    facts = PRODUCTS.get(product, FALLBACK)
    promote = facts.commands["promote"] if facts.promote_by_id else ()
    add, remove = (
        ", then ".join(steps).replace(ON_SERVER, "").format(name="NAME", id="ID")
        for steps in ([*facts.commands["add"], *promote], facts.commands["remove"])
    )
    commands = {
        **{name: getattr(facts, name) for name in ("members", "status_command", "health")},
        # The file's location depends on the product.
        "restore": facts.restore if product else "recover with the file peers.json",
        "operator": f"{facts.program} operator",
        "add": add,
        "remove": remove,
        "replace": f"Remove {event.server} with {remove}, empty its data directory, and add it again: {add}.",
    }
    return commands if product else {key: command.replace(f"{facts.program} ", "") for key, command in commands.items()}


def text(logs: Logs, diagnoses: list[Answer]) -> str:
    """Format the diagnoses for a terminal, making sure that control characters from the logs aren't printed."""
    paragraphs = [list(answer.lines()) for answer in diagnoses[:MAX_SHOWN]] or [nothing_found(logs)]
    paragraphs.append(notes(logs, diagnoses))
    return "\n\n".join("\n".join(printable(_plain(line)) for line in lines) for lines in paragraphs if lines)


def _plain(line: str) -> str:
    return line.replace("\N{NO-BREAK SPACE}", " ").replace("\t", " ")


def notes(logs: Logs, diagnoses: Sequence[Answer]) -> list[str]:
    truncation_note = f"These are the first {MAX_SHOWN} of {len(diagnoses):,} answers; -json has all."
    return [*logs.notes, truncation_note] if len(diagnoses) > MAX_SHOWN else logs.notes


def nothing_found(logs: Logs) -> list[str]:
    return [f"No election and no fault that raftsim knows, in {count(logs.lines, 'line')}.", *_harmless(logs.events)]


def scenario(answer: Answer) -> str:
    """Return a scenario that reproduces the cause, or "" if the cause has no steps.

    The scenario uses three servers with the product's default timeouts.
    """
    if not answer.cause.steps:
        return ""
    cluster: dict[str, object] = {"nodes": 3, **(answer.cause.cluster or {})}
    if facts := PRODUCTS.get(answer.product):
        cluster |= {"product": answer.product, "heartbeat": facts.heartbeat, "election": list(facts.election)}
    wait_for_leader = {"until": {"leader": "one"}, "as": "old", "within": "60s"}
    steps = [wait_for_leader, *yaml_output.read(answer.cause.steps)]
    document = {"name": answer.cause.name, "about": _plain(answer.says), "cluster": cluster, "steps": steps}
    return yaml_output.write(document, [f"The incident of {clock(answer.time, date=True)}, on three servers."])
