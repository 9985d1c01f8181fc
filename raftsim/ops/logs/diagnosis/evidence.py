"""What the timeline rules return, and the helpers that they share."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.logs.classify_lines import seconds
from raftsim.ops.logs.events import Event

_LARGEST_CLUSTER: Final = 9
# Why a peer is unreachable, most informative first. The keys are the values of an event's `reason`.
_REASONS: Final = {
    "certificate": "TLS handshake failed",
    "refused": "connection refused",
    "name": "DNS lookup failed",
    "route": "no route to host",
    "timeout": "timed out",
    "buffer": "send buffer full",
    "closed": "connection closed",
}


@dataclass(frozen=True, slots=True)
class Evidence:
    """The events that support a cause, and the servers that have the problem.

    The cause's templates can use `values` and the first event's fields. `is_proof` raises the confidence to proven.
    """

    events: Sequence[Event]
    servers: Iterable[str] = ()
    values: Mapping[str, str] = field(default_factory=dict)
    is_proof: bool = False
    has_repair_target: bool = True


def first_per(events: Iterable[Event], key: str = "") -> list[Event]:
    """Return the first event for each server, or for each value of the field `key`."""
    first_events: dict[str, Event] = {}
    for event in events:
        first_events.setdefault(event[key] if key else event.server, event)
    return [event for name, event in first_events.items() if name][:_LARGEST_CLUSTER]


def duration_s(event: Event) -> float:
    return seconds(event["duration"])


def longest(events: Iterable[Event]) -> list[Event]:
    """Return a list with the event that has the longest duration, or an empty list."""
    return sorted(events, key=duration_s, reverse=True)[:1]


def peers_of(events: Iterable[Event]) -> list[str]:
    return sorted({event["peer"] for event in events} - {""})


def describe_failures(failures: Sequence[Event]) -> dict[str, str]:
    """Return the template values `peers` and `why`, which has the most informative reason for each peer."""
    if not failures:
        return {}
    logged = {(event["peer"], "timeout" if event.kind == "late" else event["reason"]) for event in failures}
    best_reasons = {
        next((text for reason, text in _REASONS.items() if (peer, reason) in logged), "") for peer, _ in logged
    }
    why = ", ".join(sorted(best_reasons - {""}))
    return {"peers": listed(peers_of(failures) or ["a peer"]), "why": f" ({why})" if why else ""}
