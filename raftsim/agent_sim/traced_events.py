"""Adapts the events of agents for observers that expect those of `World`, such as a trace writer."""

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final

from raftsim.agent_sim.invariants import Invariants
from raftsim.server.requests import Relay, RelayReply
from raftsim.sim.server_config import Observer
from raftsim.trace.events import (
    DELIVER,
    DROP,
    DUPLICATE,
    ERROR,
    FAULT,
    HALT,
    NEW_HISTORY,
    OUTCOME,
    REQUEST,
    SEND,
    START,
    WIPE,
    Event,
)

_RECENT: Final = 1024  # An older message's delivery is recorded without a cause.
_ALWAYS_TRACED: Final = frozenset({FAULT, ERROR, HALT, WIPE})


class TracedEvents:
    """An observer that passes events on to `observers`, with three changes.

    - Traces match messages by identity, so a decoded message is replaced with the equal one that was sent.
    - A trace follows one cluster, so it omits servers that have no cluster yet or that start in an abandoned history.
    - A NEW_HISTORY note announces each history after the first.
    """

    def __init__(self, invariants: Invariants, observers: Iterable[Observer]) -> None:
        self._invariants = invariants
        self._observers = list(observers)
        self._abandoned: set[str] = set()
        self._histories = max(1, len(invariants.histories))
        self._sent: defaultdict[tuple[str, str], deque[Any]] = defaultdict(_recent)  # by link
        self._requests: defaultdict[str, deque[Any]] = defaultdict(_recent)  # by host
        self._hosts: dict[str, str] = {}  # by server ID
        self._last_relay: tuple[Relay, Relay] | None = None  # as decoded, and as traced
        self._relayed: defaultdict[str, dict[int, Relay]] = defaultdict(dict)  # by host and request number

    def __call__(self, event: Event) -> None:
        if event.kind == START:
            self._on_start(event.node)
            if len(self._invariants.histories) > self._histories:
                self._histories = len(self._invariants.histories)
                self(Event(event.time, "", FAULT, NEW_HISTORY))
        is_member = event.node not in self._abandoned and self._invariants.checkers_of(event.node) is not None
        if is_member or event.kind in _ALWAYS_TRACED:
            traced = Event(event.time, event.node, event.kind, self._subject(event))
            for observer in self._observers:
                observer(traced)

    def _on_start(self, host: str) -> None:
        self._relayed.pop(host, None)
        if self._invariants.checkers_of(host) is next(reversed(self._invariants.histories.values())):
            self._abandoned.discard(host)
        else:
            self._abandoned.add(host)

    def _subject(self, event: Event) -> Any:
        host, subject = event.node, event.subject
        if event.kind in (SEND, DUPLICATE):
            self._hosts[subject.src] = host
            self._sent[subject.src, subject.dst].append(subject)
        elif event.kind == DROP:
            message, _reason = subject
            _take_equal(self._sent[message.src, message.dst], message)
        elif event.kind == DELIVER:
            return self._delivered(subject)
        elif event.kind == REQUEST:
            return self._requested(host, *subject)
        elif event.kind == OUTCOME:
            number, outcome = subject
            if relay := self._relayed[host].pop(number, None):
                self._sent[relay.dst, relay.src].append(RelayReply(relay.dst, relay.src, relay.id, outcome))
        return subject

    def _delivered(self, message: Any) -> Any:
        if not isinstance(message, Relay):
            return _take_equal(self._sent[message.src, message.dst], message)
        requests = self._requests[self._hosts.get(message.src, "")]
        traced = replace(message, request=_take_equal(requests, message.request))
        self._last_relay = message, traced
        return traced

    def _requested(self, host: str, number: int, request: Any) -> tuple[int, Any]:
        if self._last_relay is not None:
            decoded, traced = self._last_relay
            if request is decoded.request:
                self._relayed[host][number] = traced
                return number, traced.request
        self._requests[host].append(request)
        return number, request


def _recent() -> deque[Any]:
    return deque(maxlen=_RECENT)


def _take_equal(originals: deque[Any], copy: Any) -> Any:
    """Remove and return the newest item that equals `copy`, because older ones were probably lost, or return `copy`."""
    for age, original in enumerate(reversed(originals), 1):
        if original == copy:
            del originals[-age]
            return original
    return copy
