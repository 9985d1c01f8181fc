"""Selects the highlights of a trace: elections, commits, configurations, faults, and failed requests."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from raftsim.trace import events
from raftsim.trace.file import Record

INCIDENTS: Final = frozenset(  # faults, and their effects on a server
    {events.FAULT, events.CRASH, events.PAUSE, events.RESUME, events.HALT, events.ERROR, events.WIPE, events.MEMORY}
)
_ALWAYS: Final = INCIDENTS | {events.RESTORE, events.START}
_PACKETS: Final = (events.SEND, events.DELIVER)


def highlights(records: Iterable[Record]) -> Iterator[Record]:
    """The highlights in `records`, in order.

    Links that are cut at the same time are one highlight, the last of these events, with the words `cuts` and one word
    for each link. Of the commits, only the leader's count, and only the last of several in a row. A role is left out if
    a server follows and did so before; a configuration if it equals the one before. A candidate that follows again has
    the `refusals` of its votes, by voter. The end of a client's connection has the `unanswered` request.
    """
    commit: Record | None = None
    roles: dict[str, str] = {}
    config: object = None
    for record in _with_unanswered(_with_refusals(_with_joined_cuts(records))):
        if record.kind == events.COMMIT:
            if record.fields["role"] == "leader":
                if commit is not None and commit.node != record.node:
                    yield commit
                commit = record
            continue
        if record.kind == events.ROLE:
            is_highlight = record.fields["role"] != roles.get(record.node, "follower")
            roles[record.node] = record.fields["role"]
        elif record.kind == events.CONFIG:
            is_highlight = record.fields["config"] != config
            config = record.fields["config"]
        elif record.kind == events.OUTCOME:
            is_highlight = record.fields[1]["kind"] != "ok"
        else:
            is_highlight = record.kind in _ALWAYS or (record.kind in _PACKETS and "unanswered" in record.fields)
        if is_highlight:
            if commit is not None:
                yield commit
                commit = None
            yield record
    if commit is not None:
        yield commit


def _with_refusals(records: Iterable[Record]) -> Iterator[Record]:
    """Adds the `refusals` of its votes, by voter, to the event in which a candidate becomes a follower."""
    refusals: dict[str, dict[str, str]] = {}  # by candidate
    for record in records:
        if record.kind == events.ROLE:
            refused = refusals.pop(record.node, None)
            if record.fields["role"].endswith("candidate"):
                refusals[record.node] = {}
            elif refused and record.fields["role"] == "follower":
                record = replace(record, fields={**record.fields, "refusals": refused})
        elif record.kind == events.DELIVER and record.node in refusals and record.fields.get("reason"):
            # Only a VoteReply has a reason.
            refusals[record.node][record.fields["src"]] = record.fields["reason"]
        yield record


def _with_unanswered(records: Iterable[Record]) -> Iterator[Record]:
    """Adds the `unanswered` HTTP request to the event in which a client sees or makes the end of its connection."""
    requests: dict[tuple[str, int], str] = {}  # by the client's name and the connection
    for record in records:
        if record.kind in _PACKETS and record.fields["type"] == "Packet":
            packet = record.fields
            place = (record.node, packet["connection"])
            if packet["text"].startswith("HTTP/"):
                requests.pop(place, None)
            elif packet["text"] and record.kind == events.SEND:
                requests[place] = packet["text"].rpartition(" ")[0]
            elif packet["kind"] in ("end", "reset") and (request := requests.pop(place, "")):
                record = replace(record, fields={**packet, "unanswered": request})
        yield record


def _with_joined_cuts(records: Iterable[Record]) -> Iterator[Record]:
    """Also leaves out a `heal` while no link is cut."""
    cuts: list[Record] = []
    is_any_cut = False
    for record in records:
        verb = record.fields[0] if record.kind == events.FAULT else ""
        if cuts and not (verb == "cut" and record.time == cuts[-1].time):
            yield _joined(cuts)
            cuts = []
        if verb == "cut":
            cuts.append(record)
        elif verb != "heal" or is_any_cut:
            yield record
        if verb in ("cut", "heal"):
            is_any_cut = verb == "cut"
    if cuts:
        yield _joined(cuts)


def _joined(cuts: list[Record]) -> Record:
    if len(cuts) == 1:
        return cuts[0]
    return replace(cuts[-1], fields=["cuts", *(" ".join(cut.fields[1:]) for cut in cuts)])
