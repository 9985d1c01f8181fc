"""Track active faults, so that clearing one fault doesn't clear any others.

Faults can overlap. For example, a partition and an isolation may cut the same link, and a step and a background fault
may pause the same server. Clearing a fault therefore removes its row, then recomputes the state of the affected links
or server from the remaining rows.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from itertools import product
from math import prod
from typing import Any, Literal

from raftsim.scenario.model.target import EffectCount, Pairs, Target
from raftsim.server.faults.link_model import CUT, SENT, effects_of

Kind = Literal[
    "links",  # cut, changed, or clogged
    "disk",
    "clock",
    "pause",
    "down",  # the server was killed or stopped
    "background",  # all background faults combined
    "other",  # lasts until the end of the run, or clears automatically
]


@dataclass(slots=True, eq=False)
class Fault:
    """An active fault, which is one row in the table.

    `server` is "" for a link fault that involves multiple servers. `changes` holds the modified settings for `links` or
    for the server. For a link fault, None means that the links are cut. `level` is a clock's rate or a disk's slowdown
    factor.

    When the fault is cleared, `report` is called with `text`, the effect count from `felt`, and `unfelt`, which is the
    message to show if the fault had no effect.
    """

    kind: Kind
    server: str = ""
    text: str = ""
    effect_count: EffectCount = lambda: 1
    no_effect_message: str = ""
    report: Callable[[str, int, str], None] | None = None
    links: Pairs | None = None
    changes: Mapping[str, Any] | None = None
    level: float = 1.0

    def report_effects(self) -> None:
        """Report the fault's effects. Only the first call does anything."""
        report = self.report
        self.report = None
        if report is not None:
            report(self.text, int(self.effect_count()), self.no_effect_message)


@dataclass(frozen=True, slots=True)
class FaultTable:
    """The active faults on `target`, in the order they were injected."""

    target: Target
    rows: list[Fault] = field(default_factory=list)

    def of(self, kind: Kind, server: str = "") -> list[Fault]:
        """Return the faults of this kind on one server, or on all servers if `server` is empty."""
        return [fault for fault in self.rows if fault.kind == kind and server in ("", fault.server)]

    def begin(self, fault: Fault) -> Fault:
        """Add a fault to the table.

        Link faults are applied immediately. For any other fault, the caller must already have modified the server.

        Only settings that actually change count toward the fault's effects. An earlier fault stops accumulating effects
        once all of its changes are overridden.
        """
        before = self._effective_faults(fault)
        self.rows.append(fault)
        after = self._effective_faults(fault)
        for earlier in before:
            if earlier not in after:
                earlier.effect_count = partial(int, earlier.effect_count())  # Freeze its effect count.
        if fault.changes is not None and fault.links != set() and fault not in after:
            fault.effect_count = lambda: 0
            fault.no_effect_message = "it didn't change anything"
        elif fault.links is not None and fault.changes is not None:
            new_settings = after.get(fault, [])
            # Reordering and the removal of message loss have no dedicated counter, because they affect every message.
            effects = effects_of({name: fault.changes[name] for _, name in new_settings}) or {SENT}
            fault.effect_count = self.effects_on({link for link, _ in new_settings}, effects)
        elif fault.links is not None:
            fault.effect_count = self.effects_on(fault.links, {CUT})
        if fault.links is not None:
            self._restore("links", "")
        return fault

    def _effective_faults(self, like: Fault) -> dict[Fault, list[tuple[Any, str]]]:
        """Return the faults that are responsible for the current value of a setting.

        Each fault maps to a list of (link or server, setting name) pairs. Only faults with the same kind and `report`
        as `like` are considered, because other faults can be cleared at any time.
        """
        rows = [row for row in self.of(like.kind) if row.report == like.report]
        cut = {link for row in rows if row.changes is None for link in row.links or ()}
        setters: dict[tuple[Any, str], tuple[Fault, Any]] = {}
        for row in rows:
            subjects: Iterable[Any] = [row.server] if row.links is None else set(row.links) - cut
            for subject, (name, value) in product(subjects, (row.changes or {}).items()):
                baseline = None if row.links is None else getattr(self.target.faults.baseline_link(*subject), name)
                _, current = setters.get((subject, name), (None, baseline))
                if current != value:
                    setters[subject, name] = row, value
        effective: dict[Fault, list[tuple[Any, str]]] = {}
        for key, (setter, _) in setters.items():
            effective.setdefault(setter, []).append(key)
        return effective

    def is_redundant(self, fault: Fault) -> bool:
        """Return whether earlier faults with the same `report` have already cut all of this fault's links.

        Such a cut is redundant, because steps always heal all links together. Isolating a server after all the others
        is an exception, because it also separates that server from any that join later.
        """
        earlier = [row for row in self.of("links") if row.changes is None and row.report == fault.report]
        if fault.server:
            earlier = [row for row in earlier if row.server in ("", fault.server)]
        cut = {link for row in earlier for link in row.links or ()}
        return fault.changes is None and bool(fault.links) and cut.issuperset(fault.links or ())

    def joined(self, name: str) -> None:
        """Cut the links between a newly joined server and any isolated servers."""
        isolated = [fault for fault in self.of("links") if fault.server and fault.links]
        for fault in isolated:
            fault.links = {*(fault.links or ()), (fault.server, name), (name, fault.server)}
        if isolated:
            self._restore("links", "")

    def end(self, faults: Iterable[Fault]) -> None:
        """Clear these faults, preserving any effects that other faults also cause."""
        ended = self.forget(faults)
        places = [(fault.kind, "" if fault.kind == "links" else fault.server) for fault in ended]
        for kind, server in dict.fromkeys(places):
            self._restore(kind, server)

    def forget(self, faults: Iterable[Fault]) -> list[Fault]:
        """Report, remove, and return whichever of these faults are still active.

        The caller is responsible for repairing the cluster.
        """
        ended = [fault for fault in faults if fault in self.rows]
        for fault in ended:
            fault.report_effects()
        self.rows[:] = [fault for fault in self.rows if fault not in ended]
        return ended

    def observe(self, kind: Kind, servers: Collection[str]) -> None:
        """Replace the set of servers that have this kind of fault.

        This is needed because other commands can also modify the cluster.
        """
        known = {fault.server for fault in self.of(kind)}
        self.rows[:] = [row for row in self.rows if row.kind != kind or row.server in ("", *servers)]
        self.rows.extend(Fault(kind, server) for server in sorted(set(servers) - known))

    def effects_on(self, links: Pairs, effects: Collection[str]) -> EffectCount:
        """Return a counter for the given effects on these links, starting from this call.

        The counter returns 0 until every effect has occurred at least once.
        """
        faults = self.target.faults
        effect_names = sorted(effects)
        before = faults.link_effects(links, effect_names)

        def count() -> int:
            deltas = [
                current - initial
                for current, initial in zip(faults.link_effects(links, effect_names), before, strict=True)
            ]
            return sum(deltas) if all(deltas) else 0

        return count

    def clock_rate(self, server: str) -> float:
        return prod((fault.level for fault in self.of("clock", server)), start=1.0)

    def _restore(self, kind: Kind, server: str) -> None:
        """Bring a server, or all links, into the state that the table describes."""
        remaining = self.of(kind, server)
        faults = self.target.faults
        if kind == "links":
            cuts: set[tuple[str, str]] = set()
            changes: dict[tuple[str, str], dict[str, Any]] = {}
            for fault in remaining:
                for link in fault.links or ():
                    if fault.changes is None:
                        cuts.add(link)
                    else:
                        changes[link] = {**changes.get(link, {}), **fault.changes}
            faults.set_links(cuts, changes)
        elif kind == "clock":
            faults.clock(server, self.clock_rate(server), 0.0)
        elif kind == "disk" and remaining:
            faults.disk(server, "slow", next((fault.level for fault in reversed(remaining) if fault.level > 1), 1))
        elif kind == "disk":
            faults.disk(server, "mend", value=True)
        elif kind == "pause" and not remaining:
            faults.resume(server)
        elif kind == "down" and not remaining and not self.target.is_up(server):
            self.target.restart(server)
