"""Extract the server, link, disk, and clock faults from a trace, along with their durations."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from math import isfinite
from typing import Final

from raftsim.report.report_model import Span
from raftsim.trace import events
from raftsim.trace.active_faults import ONE_OFF_FAULTS
from raftsim.trace.record import Record
from raftsim.trace.sentences import disk_text

DOWN: Final = "down"
PAUSED: Final = "frozen"
CUT: Final = "cut off"
LINK: Final = "link"
DISK: Final = "disk"
CLOCK: Final = "clock"
SLOW: Final = "slow"
RATE_TOLERANCE = 1e-9  # smallest deviation in clock rate that's reported


class Faults:
    """Collects faults in `spans`. A span that starts and ends at the same time is a one-off event."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self._open: dict[tuple[str, str, str], float] = {}  # (server, what, detail) -> start time
        self._cuts: dict[tuple[str, str], float] = {}
        self._degraded: dict[tuple[str, str], float] = {}  # degraded link -> start time
        self._links: defaultdict[tuple[str, str, float, float | None], list[str]] = defaultdict(list)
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
                if not any(key[:2] == (node, DOWN) for key in self._open):  # a halted server is already down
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
        self._heal(None)
        for src, dst in list(self._degraded):
            self._end_link_fault(src, dst, None)
        for server, what in {key[:2]: None for key in self._open}:
            self._end(server, what, None)
        for (src, description, from_s, to_s), peers in self._links.items():
            self.spans.append(Span(src, LINK, f"to {', '.join(sorted(peers))} {description}", from_s, to_s))
        self.spans.sort(key=lambda span: (span.from_s, span.server))

    def _fault(self, words: Sequence[str], now: float) -> None:
        """Record a `fault` event. Crashes, restarts, and the like are handled through the server's own events."""
        match words:
            case "cut", src, dst:
                self._cuts.setdefault((src, dst), now)
            case "heal", *_:
                self._heal(now)
            case "link", src, dst, model:
                self._end_link_fault(src, dst, now)
                if model != "None":
                    self._degraded[src, dst] = now
            case "clog", src, dst, for_s:
                self._links[src, "is stalled", now, now + float(for_s)].append(dst)
            case "stall", src, dst, for_s, _:
                self._links[src, "has a stalled connection", now, now + float(for_s)].append(dst)
            case "clock", server, rate, jump:
                self._end(server, CLOCK, now)
                if float(jump):
                    self._add_one_off(server, CLOCK, f"jumps {float(jump):g} s ahead", now)
                if abs(float(rate) - 1) > RATE_TOLERANCE:
                    self._begin(server, CLOCK, f"runs at {float(rate):g}x speed", now)
            case "slow apply", server, apply_s:
                self._end(server, SLOW, now)
                if float(apply_s):
                    self._begin(server, SLOW, f"to apply entries ({float(apply_s):g} s each)", now)
            case "disk", server, "mend":
                self._end(server, DISK, now)
            case "disk", server, "stall", for_s if isfinite(float(for_s)):
                self.spans.append(Span(server, DISK, "hangs", now, now + float(for_s)))
            case "disk", server, what, *_:
                begin = self._add_one_off if what in ONE_OFF_FAULTS else self._begin
                begin(server, DISK, disk_text(words), now)

    def _begin(self, server: str, what: str, detail: str, now: float) -> None:
        self._open.setdefault((server, what, detail), now)

    def _end(self, server: str, what: str, now: float | None) -> None:
        """End all of a server's faults of this kind."""
        for key in [key for key in self._open if key[:2] == (server, what)]:
            self.spans.append(Span(*key, from_s=self._open.pop(key), to_s=now))

    def _end_link_fault(self, src: str, dst: str, now: float | None) -> None:
        """End a link fault. Faults on a server's links that start and end together are merged into one span."""
        since = self._degraded.pop((src, dst), None)
        if since is not None:
            self._links[src, "is degraded", since, now].append(dst)

    def _add_one_off(self, server: str, what: str, detail: str, now: float) -> None:
        self.spans.append(Span(server, what, detail, now, now))

    def _heal(self, now: float | None) -> None:
        """End all link cuts. If a server was isolated from most of its peers, only that server gets a span."""
        cuts_by_start: defaultdict[float, list[tuple[str, str]]] = defaultdict(list)
        for pair, since in self._cuts.items():
            cuts_by_start[since].append(pair)
        for since, pairs in cuts_by_start.items():
            isolated = [name for name in self._servers if 2 * len(_peers(name, pairs)) > len(self._servers) - 1]
            affected = isolated or sorted({src for src, _ in pairs})
            for name in affected:
                self.spans.append(_cut_span(name, pairs, since, now))
        self._cuts.clear()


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
