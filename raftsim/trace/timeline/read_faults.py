"""Extract the faults from a trace, along with their durations."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from raftsim.trace import events
from raftsim.trace.active_faults import ActiveFaults, TracedFault
from raftsim.trace.record import Record
from raftsim.trace.sentences import WORDS, disk_text, phrase
from raftsim.trace.server_names import Names
from raftsim.trace.timeline.model import Span

DOWN: Final = "down"
PAUSED: Final = "frozen"
CUT: Final = "cut off"
LINK: Final = "link"
DISK: Final = "disk"
CLOCK: Final = "clock"
SLOW: Final = "slow"
REQUEST: Final = "request"
_ALL_SERVERS: Final = "*"
_LINK_TEXTS: Final = {
    "link": "is degraded",
    "clog": "is stalled",
    "stall": "has a stalled connection",
    "drop messages": "drops messages",
}


class Faults:
    """Collects faults in `spans`. A span that starts and ends at the same time is a one-off event."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self._faults = ActiveFaults()
        self._outages: dict[tuple[str, str, str], float] = {}  # (server, what, detail) -> start time
        # Faults on a server's links that start and end together are merged into one span.
        self._links: defaultdict[Span, list[str]] = defaultdict(list)
        self._servers: dict[str, None] = {}

    def note(self, record: Record) -> None:
        now = record.time
        node = record.node
        if node:
            self._servers.setdefault(node)
        match record.kind:
            case events.START:
                self._end(node, DOWN, now)
            case events.HALT:
                self._begin(node, DOWN, f"({record.fields})", now)
            case events.CRASH:
                self._end(node, PAUSED, now)
                if not any(key[:2] == (node, DOWN) for key in self._outages):  # a halted server is already down
                    self._begin(node, DOWN, "", now)
            case events.PAUSE:
                self._begin(node, PAUSED, "", now)
            case events.RESUME:
                self._end(node, PAUSED, now)
            case events.WIPE:
                self._add_one_off(node, DISK, "is wiped", now)
            case events.FAULT:
                self._fault(record.fields, now)

    def finish(self) -> None:
        self._add_spans(self._faults.unrepaired, None)
        for server, what in {key[:2]: None for key in self._outages}:
            self._end(server, what, None)
        for span, peers in self._links.items():
            self.spans.append(replace(span, detail=f"to {', '.join(sorted(peers))} {span.detail}"))
        self.spans.sort(key=lambda span: (span.from_s, span.server))

    def _fault(self, words: Sequence[str], now: float) -> None:
        """Record a `fault` event. Crashes, restarts, and the like are handled through the server's own events."""
        match words:
            case events.REQUEST_FAULT, server, name, request, description:
                self._add_one_off(server, REQUEST, f"{request} {description} ({name})", now)
        started, ended = self._faults.note(now, words)
        self._add_spans(ended, now)
        match started:
            case TracedFault("clock", (server,), settings=(_, jump_s)) if float(jump_s):
                self._add_one_off(server, CLOCK, f"jumps {float(jump_s):g} s ahead", now)

    def _add_spans(self, faults: Iterable[TracedFault], now: float | None) -> None:
        """Add the spans of faults that end now, unless they have already expired."""
        cuts_by_start: defaultdict[float, list[tuple[str, str]]] = defaultdict(list)
        for fault in faults:
            match fault.target or (_ALL_SERVERS,):
                case src, dst if fault.family == "cut":
                    cuts_by_start[fault.since].append((src, dst))
                case src, dst if fault.family in _LINK_TEXTS:
                    self._links[_span(src, LINK, _LINK_TEXTS[fault.family], fault, now)].append(dst)
                case (server,) if description := _describe(fault):
                    names = list(self._servers) if server == _ALL_SERVERS else [server]
                    self.spans += [_span(name, *description, fault, now) for name in names]
        for since, pairs in cuts_by_start.items():
            self._add_cuts(pairs, since, now)

    def _begin(self, server: str, what: str, detail: str, now: float) -> None:
        self._outages.setdefault((server, what, detail), now)

    def _end(self, server: str, what: str, now: float | None) -> None:
        """End all of a server's faults of this kind."""
        for key in [key for key in self._outages if key[:2] == (server, what)]:
            self.spans.append(Span(*key, from_s=self._outages.pop(key), to_s=now))

    def _add_one_off(self, server: str, what: str, detail: str, now: float) -> None:
        self.spans.append(Span(server, what, detail, now, now))

    def _add_cuts(self, pairs: Sequence[tuple[str, str]], from_s: float, to_s: float | None) -> None:
        """Add simultaneous cuts. If a server was isolated from most of its peers, only that server gets a span."""
        isolated = [name for name in self._servers if 2 * len(_peers(name, pairs)) > len(self._servers) - 1]
        affected = isolated or sorted({src for src, _ in pairs})
        self.spans += [_cut_span(name, pairs, from_s, to_s) for name in affected]


def _span(server: str, what: str, detail: str, fault: TracedFault, now: float | None) -> Span:
    if not fault.is_end_recorded:
        detail = f"{detail} for an unknown time".lstrip()
    end_s = fault.until if now is None else min(fault.until, now)
    to_s = None if end_s == inf else end_s
    return Span(server, what, detail, fault.since, to_s, is_end_recorded=fault.is_end_recorded)


def _describe(fault: TracedFault) -> tuple[str, str] | None:
    """Return the `what` and `detail` of a fault on one server, or None for a clock that only jumped."""
    match fault.name, *fault.settings:
        case "clock", rate, _:
            return (CLOCK, f"runs at {float(rate):g}x speed") if fault.until == inf else None
        case "slow apply", apply_s:
            return SLOW, f"to apply entries ({float(apply_s):g} s each)"
        case "disk fail", path, error:
            return DISK, f"fails one operation on {path} with {error}"
    if fault.family == "disk":
        return DISK, disk_text(fault.words)
    has_sentence = fault.family in WORDS["fault"]
    detail = phrase("fault", fault.family, fault.words, Names({})) if has_sentence else ", ".join(fault.settings)
    return fault.name, f"({detail})" if detail else ""


def _peers(name: str, pairs: Iterable[tuple[str, str]]) -> set[str]:
    return {other for pair in pairs if name in pair for other in pair if other != name}


def _cut_span(name: str, pairs: Sequence[tuple[str, str]], from_s: float, to_s: float | None) -> Span:
    """Describe how the cut links affect one server."""
    outgoing = {dst for src, dst in pairs if src == name}
    incoming = {src for src, dst in pairs if dst == name}
    both_ways = outgoing & incoming
    parts = (("from", both_ways), ("can't reach", outgoing - incoming), ("can't receive from", incoming - outgoing))
    detail = "; ".join(f"{prefix} {', '.join(sorted(peers))}" for prefix, peers in parts if peers)
    cut_from = tuple(sorted(outgoing | incoming))
    return Span(name, CUT, detail, from_s, to_s, cut_from=cut_from, cut_both_ways=bool(both_ways))
