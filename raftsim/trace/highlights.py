"""Selects events of long traces: the chain of causes of one event, the highlights of a run, and excerpts."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator
from dataclasses import asdict, replace
from typing import Final

from raftsim.trace import events
from raftsim.trace.events import COMMIT, DELIVER, DROP, DUPLICATE, SEND, compact
from raftsim.trace.file import Record, TraceReader

# The chain of causes of an event, back to its root, for trace files that are too large for memory.


class Chain:
    """Keeps the cause of every record. Call `note` for each of them, in order."""

    def __init__(self) -> None:
        self._causes = array("q", [0])  # by seq; 0: no cause

    def note(self, record: Record) -> None:
        self._causes.append(record.cause or 0)

    def __len__(self) -> int:
        return len(self._causes) - 1

    def back_from(self, seq: int) -> list[int]:
        """The event, its cause, the cause of that, and so on."""
        chain = [seq]
        while cause := self._causes[chain[-1]]:
            chain.append(cause)
        return chain


def pick(path: str, wanted: Collection[int]) -> dict[int, Record]:
    """The records with these numbers, in order. Raises BadTrace."""
    last = max(wanted, default=0)
    records: dict[int, Record] = {}
    with TraceReader(path) as trace:
        for record in trace:
            if record.seq in wanted:
                records[record.seq] = record
            if record.seq >= last:
                break
    return records


# The highlights: elections, commits, configurations, faults, and requests that did not end well.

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
            before, roles[record.node] = roles.get(record.node, "follower"), record.fields["role"]
            is_highlight = before != record.fields["role"]
        elif record.kind == events.CONFIG:
            is_highlight, config = record.fields["config"] != config, record.fields["config"]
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
            packet, place = record.fields, (record.node, record.fields["connection"])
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
        is_any_cut = verb == "cut" or (is_any_cut and verb != "heal")
    if cuts:
        yield _joined(cuts)


def _joined(cuts: list[Record]) -> Record:
    if len(cuts) == 1:
        return cuts[0]
    return replace(cuts[-1], fields=["cuts", *(" ".join(cut.fields[1:]) for cut in cuts)])


# A trace without the messages of quiet periods, for reports for which a whole one is too large.

NEAR_S: Final = 0.25  # messages are kept if an important event is so near


def excerpt(path: str) -> Iterator[str]:
    """The lines of the trace `path`, without messages that were sent far from any important event. Raises BadTrace.

    An event that such a message caused gets the cause of the message as its own.
    """
    times = _times(path)
    numbers = [0]  # the new number of every event, or of its cause if the event is left out; 0: none
    left_out: set[int] = set()  # messages
    seq = 0
    with TraceReader(path) as trace:
        yield replace(trace.header, lease_s=0.0).line()  # the page derives leases from all messages
        for record in trace:
            cause = record.cause or 0
            if record.kind == SEND and not _near(times, record.time):
                left_out.add(record.seq)
            elif record.kind not in (DELIVER, DROP, DUPLICATE) or cause not in left_out:
                seq += 1
                yield compact({**asdict(record), "seq": seq, "cause": numbers[cause] or None})
                numbers.append(seq)
                continue
            numbers.append(numbers[cause])
        yield replace(trace.ending, events=seq).line()


def _times(path: str) -> list[float]:
    """The times of all highlights except commits, which happen all the time."""
    with TraceReader(path) as trace:
        return [record.time for record in highlights(trace) if record.kind != COMMIT]


def _near(times: list[float], time: float) -> bool:
    place = bisect_left(times, time - NEAR_S)
    return place < len(times) and times[place] <= time + NEAR_S
