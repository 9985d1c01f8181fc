"""Merges the events of several live servers into one trace, ordered by time, and links each DELIVER to its SEND.

The servers run on one machine, so their clocks agree. An event that arrives late gets the time of the last record. A
request that is relayed for a client has no cause, because two clients may send the same. Its answer has one.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator
from heapq import heappop, heappush
from typing import Any, Final, TypeVar

from raftsim.trace import events

Record = dict[str, Any]  # a line of a trace, as an object

_MAX_ON_THEIR_WAY: Final = 1024  # sent messages of one link that are not delivered yet
_MAX_CAUSES: Final = 8192  # records of one server that can still be causes

K = TypeVar("K")
V = TypeVar("V")
_Answer = tuple[str, str, int]  # sender, receiver, and the number of the relay


class Merge:
    """Call `add` with the servers' records, then `take` those that are old enough. `began`: the start of the trace."""

    def __init__(self, began: float) -> None:
        self._began = began
        self._waiting: list[tuple[float, int, Record]] = []
        self._added = 0
        self._time = 0.0
        self._seq = 0
        self._numbers: defaultdict[str, _Recent[int, int]] = defaultdict(_Recent)  # server -> its event number -> ours
        self._sent: defaultdict[tuple[str, str], deque[tuple[int, Any]]] = defaultdict(
            lambda: deque(maxlen=_MAX_ON_THEIR_WAY)
        )
        self._relayed = _Relayed()

    def begin(self, node: str) -> None:
        """This server restarts its numbers, or some of its events were missed."""
        self._numbers.pop(node, None)
        self._relayed = _Relayed()

    def add(self, record: Record) -> None:
        self._added += 1
        heappush(self._waiting, (record["time"], self._added, record))

    def take(self, until: float) -> Iterator[Record]:
        """The records up to this time, with numbers and causes of the merged trace."""
        while self._waiting and self._waiting[0][0] <= until:
            record = heappop(self._waiting)[2]
            self._seq += 1
            self._time = max(self._time, record["time"] - self._began)  # earlier events count as the start
            cause = self._cause(record)
            self._numbers[record["node"]][record["seq"]] = self._seq
            yield {**record, "time": self._time, "seq": self._seq, "cause": cause}

    def _cause(self, record: Record) -> int | None:
        kind, fields = record["kind"], record["fields"]
        answer = self._relayed.note(record, self._seq)
        if answer is not None:
            return answer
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


class _Recent(dict[K, V]):
    """A dict that forgets its oldest entries."""

    def __setitem__(self, key: K, value: V) -> None:
        super().__setitem__(key, value)
        if len(self) > _MAX_CAUSES:
            del self[next(iter(self))]


class _Relayed:
    """Matches the outcomes that leaders send with the clients' requests that other servers relayed."""

    def __init__(self) -> None:
        self._arrived: _Recent[tuple[str, int], _Answer] = _Recent()  # by server and its event number
        self._asked: _Recent[tuple[str, int], _Answer] = _Recent()  # by server and its request number
        self._told: _Recent[_Answer, int] = _Recent()  # the number of the OUTCOME in this trace

    def note(self, record: Record, seq: int) -> int | None:
        """The cause of a relayed answer that arrives; None for all other records."""
        node, fields = record["node"], record["fields"]
        match record["kind"]:
            case events.DELIVER if fields["type"] == "Relay":
                self._arrived[node, record["seq"]] = fields["dst"], fields["src"], fields["id"]
            case events.REQUEST if answer := self._arrived.pop((node, record["cause"]), None):
                self._asked[node, fields[0]] = answer
            case events.OUTCOME if answer := self._asked.pop((node, fields[0]), None):
                self._told[answer] = seq
            case events.DELIVER if fields["type"] == "RelayReply":
                return self._told.pop((fields["src"], fields["dst"], fields["id"]), None)
        return None
