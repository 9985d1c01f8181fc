"""Merge the events of several live servers into one time-ordered trace, linking each DELIVER to its SEND.

The servers run on the same machine, so their clocks agree. An event that arrives late is given the time of the latest
record. A relayed client request has no cause, because two clients may send identical requests. Its response does have a
cause.
"""

from collections import defaultdict, deque
from collections.abc import Iterator
from heapq import heappop, heappush
from typing import Any, Final

from raftsim.trace import events

Record = dict[str, Any]  # a parsed trace line

_MAX_IN_FLIGHT: Final = 1024  # undelivered messages tracked per link
_MAX_CAUSES: Final = 8192  # recent records per server that can still be referenced as causes

_RelayKey = tuple[str, str, int]  # (sender, receiver, relay ID)


class Merge:
    """A merger of event streams. Call `add` with the servers' records, then `take` the ones that are old enough.

    `began` is the start time of the trace.
    """

    def __init__(self, began: float) -> None:
        self._began = began
        self._waiting: list[tuple[float, int, Record]] = []
        self._added = 0
        self._time = 0.0
        self._seq = 0
        # For each server, maps its own event numbers to those in the merged trace.
        self._numbers: defaultdict[str, _Recent[int, int]] = defaultdict(_Recent)
        self._sent: defaultdict[tuple[str, str], deque[tuple[int, Any]]] = defaultdict(
            lambda: deque(maxlen=_MAX_IN_FLIGHT)
        )
        self._relayed = _Relayed()

    def begin(self, node: str) -> None:
        """Reset the tracking for a server that has restarted its numbering, or whose events were partly missed."""
        self._numbers.pop(node, None)
        self._relayed = _Relayed()

    def add(self, record: Record) -> None:
        self._added += 1
        heappush(self._waiting, (record["time"], self._added, record))

    def take(self, until: float) -> Iterator[Record]:
        """Yield the records up to time `until`, with numbers and causes rewritten for the merged trace."""
        while self._waiting and self._waiting[0][0] <= until:
            record = heappop(self._waiting)[2]
            self._seq += 1
            self._time = max(self._time, record["time"] - self._began)  # earlier events are clamped to the start
            cause = self._cause(record)
            self._numbers[record["node"]][record["seq"]] = self._seq
            yield {**record, "time": self._time, "seq": self._seq, "cause": cause}

    def _cause(self, record: Record) -> int | None:
        kind, fields = record["kind"], record["fields"]
        outcome_seq = self._relayed.note(record, self._seq)
        if outcome_seq is not None:
            return outcome_seq
        if kind == events.SEND:
            self._sent[fields["src"], fields["dst"]].append((self._seq, fields))
        elif kind in (events.DELIVER, events.DROP, events.DUPLICATE):
            message = fields[0] if kind == events.DROP else fields
            sent = self._sent[message["src"], message["dst"]]
            original = next((candidate for candidate in sent if candidate[1] == message), None)
            if original is not None:
                if kind != events.DUPLICATE:
                    sent.remove(original)
                return original[0]
        return self._numbers[record["node"]].get(record["cause"])


class _Recent[K, V](dict[K, V]):
    """A dict that evicts its oldest entries."""

    def __setitem__(self, key: K, value: V) -> None:
        super().__setitem__(key, value)
        if len(self) > _MAX_CAUSES:
            del self[next(iter(self))]


class _Relayed:
    """Matches the outcomes that a leader sends with the client requests that other servers relayed to it."""

    def __init__(self) -> None:
        self._arrived: _Recent[tuple[str, int], _RelayKey] = _Recent()  # keyed by server and event number
        self._requests: _Recent[tuple[str, int], _RelayKey] = _Recent()  # keyed by server and request number
        self._outcomes: _Recent[_RelayKey, int] = _Recent()  # the OUTCOME's number in the merged trace

    def note(self, record: Record, seq: int) -> int | None:
        """Track a record. Return its cause if it's the delivery of a relayed response, and None otherwise."""
        node, fields = record["node"], record["fields"]
        match record["kind"]:
            case events.DELIVER if fields["type"] == "Relay":
                self._arrived[node, record["seq"]] = fields["dst"], fields["src"], fields["id"]
            case events.REQUEST if relay := self._arrived.pop((node, record["cause"]), None):
                self._requests[node, fields[0]] = relay
            case events.OUTCOME if relay := self._requests.pop((node, fields[0]), None):
                self._outcomes[relay] = seq
            case events.DELIVER if fields["type"] == "RelayReply":
                return self._outcomes.pop((fields["src"], fields["dst"], fields["id"]), None)
        return None
