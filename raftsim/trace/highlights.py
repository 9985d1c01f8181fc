"""Select a trace's highlights: elections, commits, configuration changes, faults, and failed requests."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from raftsim.trace import events
from raftsim.trace.record import Record

INCIDENTS: Final = frozenset(  # faults and their effects on servers
    {events.FAULT, events.CRASH, events.PAUSE, events.RESUME, events.HALT, events.ERROR, events.WIPE, events.MEMORY}
)
_ALWAYS: Final = INCIDENTS | {events.RESTORE, events.START}
_PACKETS: Final = (events.SEND, events.DELIVER)


def highlights(records: Iterable[Record]) -> Iterator[Record]:
    """Yield the highlights in `records`, in order.

    - Links that are cut simultaneously are merged into the last of their events. Its fields are `cuts`, followed by one
      item per link.
    - Only the leader's commits are included, and only the last of several consecutive ones.
    - A role event is skipped if the role didn't change, and so is a configuration that matches the previous one.
    - When a candidate reverts to follower, the event gains `refusals`, with each voter's reason for rejecting it.
    - When a client's connection closes during a request, the event gains that request as `unanswered`.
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
    """Add `refusals`, with each voter's reason for rejecting a candidate, to the event where it becomes a follower."""
    refusals: dict[str, dict[str, str]] = {}  # keyed by candidate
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
    """Add the pending HTTP request, as `unanswered`, to the event where either side closes a client's connection."""
    requests: dict[tuple[str, int], str] = {}  # keyed by client name and connection
    responses_in_flight: set[tuple[str, int]] = set()
    for record in records:
        if record.kind in _PACKETS and record.fields["type"] == "Packet":
            packet = record.fields
            connection = (record.node, packet["connection"])
            if packet["text"].startswith("HTTP/") and record.kind == events.SEND:
                responses_in_flight.add((packet["dst"], packet["connection"]))
            elif packet["text"].startswith("HTTP/"):
                requests.pop(connection, None)
                responses_in_flight.discard(connection)
            elif packet["text"] and record.kind == events.SEND:
                requests[connection] = packet["text"].rpartition(" ")[0]
            elif packet["kind"] == "end" and record.kind != events.SEND and connection in responses_in_flight:
                pass  # The EOF overtook the response, but TCP hands them to the client in order.
            elif packet["kind"] in ("end", "reset") and (request := requests.pop(connection, "")):
                record = replace(record, fields={**packet, "unanswered": request})
        yield record


def _with_joined_cuts(records: Iterable[Record]) -> Iterator[Record]:
    """Merge simultaneous link cuts into one event, and skip any `heal` that occurs while no link is cut."""
    cuts: list[Record] = []
    is_any_cut = False
    for record in records:
        verb = record.fields[0] if record.kind == events.FAULT and record.fields else ""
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
