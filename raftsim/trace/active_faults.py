"""Interpret `fault` events as the starts and ends of faults, and track which faults are active.

A new fault doesn't need a rule here if its events have one of these forms:

- `NAME SERVER SETTING...` starts a fault, and replaces the server's earlier fault with that name.
- `NAME SERVER 0` or `NAME SERVER None` ends it.
- `NAME SERVER` is a fault without a duration.
- `disk SERVER NAME SETTING...` lasts until the disk is repaired or replaced.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Final, NamedTuple

_Words = tuple[str, ...]

# Captions, the work of operators and clients, and what happens to their requests.
_NOT_FAULTS: Final = frozenset(
    {"add", "ask", "change", "held", "note", "operator", "reads", "request", "restart", "say", "transfer"}
)
_DISK_REPLACEMENTS: Final = frozenset({"attach disk", "stale data", "wipe"})
# These act on a server's process or on its next start, so the server's own events show how long they last.
_OUTAGES: Final = _DISK_REPLACEMENTS | frozenset(
    {"crash", "crash in call", "peer protocol", "power off", "readdress", "recover", "signal", "stop"}
)
_OFF: Final = frozenset({("0",), ("0.0",), ("None",)})
_RATE_TOLERANCE: Final = 1e-9  # smallest deviation in clock rate that's a fault


@dataclass(frozen=True, slots=True)
class TracedFault:
    """A fault that started at `since`.

    `target` is usually a server or the two ends of a link. `variant` distinguishes the faults in a family that can
    affect a target simultaneously. `until` is when the fault expires if nothing ends it earlier. It equals `since` if
    the fault has no duration, or if traces don't record its end.
    """

    family: str
    target: _Words
    variant: _Words
    settings: _Words
    since: float
    until: float = inf
    is_end_recorded: bool = True

    @property
    def name(self) -> str:
        """The kind of fault, such as "cut" or "disk slow"."""
        return " ".join((self.family, *self.variant[:1]))

    @property
    def identity(self) -> _Words:
        return self.family, *self.target, *self.variant

    @property
    def words(self) -> _Words:
        """The fields of the event that started the fault."""
        return *self.identity, *self.settings


class FaultChange(NamedTuple):
    """The fault that an event injected, and the faults that it repaired or replaced, which may have expired earlier."""

    started: TracedFault | None = None
    ended: Sequence[TracedFault] = ()


class ActiveFaults:
    """The set of active faults. Call `note` with the time and fields of every `fault` event.

    The web UI implements the same logic in `active_faults.js`, for the faults that it draws.
    """

    def __init__(self) -> None:
        self._faults: dict[_Words, TracedFault] = {}  # by identity
        # When each clock was last set, its rate, and how far ahead it was. A repair doesn't set a clock back.
        self._clocks: dict[str, tuple[float, str, float]] = {}

    @property
    def unrepaired(self) -> list[TracedFault]:
        """The faults that no event has ended, including expired ones. Outages, such as crashes, aren't tracked."""
        return list(self._faults.values())

    def note(self, time: float, words: Sequence[str]) -> FaultChange:
        match tuple(words):
            case "heal", *_:
                return self._end("cut")
            case "disk", server, "repair" | "mend":  # Traces from before 0.7.0 have `mend`.
                return self._end("disk", server)
            case "disk", server, "slow", "1" | "1.0":
                return self._end("disk", server, "slow")
            case "dns", _, "repair":
                return self._end("dns")
            case "clock", server, rate, jump_s:
                return self._set_clock(time, server, rate, jump_s)
        fault = _parse(time, tuple(words))
        if fault is None:
            return FaultChange()
        if fault.family in _OUTAGES:
            ended = self._end("disk", *fault.target).ended if fault.family in _DISK_REPLACEMENTS else ()
            return FaultChange(replace(fault, until=time), ended)
        if fault.settings in _OFF and fault.is_end_recorded and not fault.variant:
            return self._end(*fault.identity)
        return self._start(fault)

    def as_events(self, time: float) -> Iterator[_Words]:
        """Yield the fields of the `fault` events that would recreate the faults active at `time`."""
        for server, (_, rate, _) in self._clocks.items():
            yield "clock", server, rate, str(self._ahead_s(server, time))
        for fault in self._faults.values():
            if fault.family == "clock" or fault.until <= max(time, fault.since):
                continue
            yield fault.words if fault.until == inf else (*fault.identity, str(fault.until - time), *fault.settings[1:])

    def _start(self, fault: TracedFault) -> FaultChange:
        earlier = self._faults.get(fault.identity)
        if earlier is not None and _is_covered(fault, earlier):
            return FaultChange(fault)
        self._faults[fault.identity] = fault
        return FaultChange(fault, () if earlier is None else (earlier,))

    def _end(self, *prefix: str) -> FaultChange:
        identities = [identity for identity in self._faults if identity[: len(prefix)] == prefix]
        return FaultChange(ended=[self._faults.pop(identity) for identity in identities])

    def _set_clock(self, time: float, server: str, rate: str, jump_s: str) -> FaultChange:
        self._clocks[server] = time, rate, self._ahead_s(server, time) + float(jump_s)
        is_drifting = abs(float(rate) - 1) > _RATE_TOLERANCE
        if not (is_drifting or float(jump_s)):
            return self._end("clock", server)
        return self._start(TracedFault("clock", (server,), (), (rate, jump_s), time, inf if is_drifting else time))

    def _ahead_s(self, server: str, time: float) -> float:
        """Return how many seconds the server's clock is ahead of true time."""
        since, rate, ahead_s = self._clocks.get(server, (time, "1", 0.0))
        return ahead_s + (time - since) * (float(rate) - 1)


def _parse(time: float, words: _Words) -> TracedFault | None:
    """Split an event's fields into the parts of a fault, or return None if the event isn't about a fault."""

    def split(*, target: int = 1, variant: int = 0, for_s: float = inf) -> TracedFault:
        rest = words[1 + target :]
        return TracedFault(words[0], words[1 : 1 + target], rest[:variant], rest[variant:], time, time + for_s)

    if not words or words[0] in _NOT_FAULTS:
        return None
    match words:
        case "disk", _, "trap", *_:  # another event follows if the trap interrupts an operation
            return None
        case "disk", _, "stall", duration:
            return split(variant=1, for_s=float(duration))
        case "disk", _, "fail", operation, _ if "/" not in operation:  # with a path, only one operation fails
            return split(variant=2)
        case "disk", _, "fail" | "misdirected write" | "power cut" | "rot", *_:
            return split(variant=1, for_s=0)
        case "disk" | "dns", *_:
            return split(variant=1)
        case ("cut" | "link", *_) | ("drop messages", _, _, _):
            return split(target=2)
        case ("clog", _, _, duration) | ("stall", _, _, duration, _):
            return split(target=2, for_s=float(duration))
        case ("hold", *_) | ("drop messages", _, _) | ("reject connections", _):  # Older traces have the last two.
            return replace(split(target=3, for_s=0), is_end_recorded=False)
    return split(for_s=inf if words[2:] else 0)


def _is_covered(fault: TracedFault, earlier: TracedFault) -> bool:
    """Return whether the earlier fault with the same identity continues unchanged."""
    if fault.name == "disk stall":  # a stall never shortens an earlier one
        return fault.until <= earlier.until
    return fault.settings == earlier.settings and fault.until == earlier.until
