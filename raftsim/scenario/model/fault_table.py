"""The table of all faults that are in force. Each fault ends only itself.

Faults overlap: a partition and an isolation may cut the same link, a step and the background may freeze the same
server. So the end of a fault removes its row, and then the links or the server get the state that the other rows
describe.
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
    "links",  # cut, changed or clogged
    "disk",
    "clock",
    "pause",
    "down",  # the server was crashed or stopped
    "background",  # all background faults together
    "other",  # it lasts to the end of the run, or ends by itself
]


@dataclass(slots=True, eq=False)
class Fault:
    """A row of the table.

    `server`: "" for a fault of links between several servers. `changes` of the models of `links`, where None cuts
    them, or of the server. `level`: the rate of a clock, or the slowness of a disk. At the end of the fault, `report`
    gets `text`, the number of effects that `felt` counts, and `unfelt`, the message for a fault without effect.
    """

    kind: Kind
    server: str = ""
    text: str = ""
    felt: EffectCount = lambda: 1
    unfelt: str = ""
    report: Callable[[str, int, str], None] | None = None
    links: Pairs | None = None
    changes: Mapping[str, Any] | None = None
    level: float = 1.0

    def tell(self) -> None:
        """Report the effects, once."""
        report = self.report
        self.report = None
        if report is not None:
            report(self.text, int(self.felt()), self.unfelt)


@dataclass(frozen=True, slots=True)
class FaultTable:
    """The faults of the cluster `target`, in the order in which they began."""

    target: Target
    rows: list[Fault] = field(default_factory=list)

    def of(self, kind: Kind, server: str = "") -> list[Fault]:
        """The faults of this kind, of one server or of all."""
        return [fault for fault in self.rows if fault.kind == kind and server in ("", fault.server)]

    def begin(self, fault: Fault) -> Fault:
        """Add a fault. `links` change now; for any other fault the caller has changed the server.

        Only the changes that are new count as its effects. A fault whose changes it replaces has no more effects.
        """
        before = self._in_force(fault)
        self.rows.append(fault)
        after = self._in_force(fault)
        for earlier in before:
            if earlier not in after:
                earlier.felt = partial(int, earlier.felt())  # freeze its count
        if fault.changes is not None and fault.links != set() and fault not in after:
            fault.felt = lambda: 0
            fault.unfelt = "it changes nothing"
        elif fault.links is not None and fault.changes is not None:
            new = after.get(fault, [])
            # Reordering and the end of a loss have no count of their own: every message feels them.
            effects = effects_of({name: fault.changes[name] for _, name in new}) or {SENT}
            fault.felt = self.effects_on({link for link, _ in new}, effects)
        elif fault.links is not None:
            fault.felt = self.effects_on(fault.links, {CUT})
        if fault.links is not None:
            self._restore("links", "")
        return fault

    def _in_force(self, like: Fault) -> dict[Fault, list[tuple[Any, str]]]:
        """The faults that have given a setting its present value, each with the links or the server, and the names.

        Only faults with the kind and the `report` of this one count: others can end at any time.
        """
        rows = [row for row in self.of(like.kind) if row.report == like.report]
        cut = {link for row in rows if row.changes is None for link in row.links or ()}
        setters: dict[tuple[Any, str], tuple[Fault, Any]] = {}
        for row in rows:
            places: Iterable[Any] = [row.server] if row.links is None else set(row.links) - cut
            for place, (name, value) in product(places, (row.changes or {}).items()):
                usual = None if row.links is None else getattr(self.target.faults.usual_link(*place), name)
                _, current = setters.get((place, name), (None, usual))
                if current != value:
                    setters[place, name] = row, value
        in_force: dict[Fault, list[tuple[Any, str]]] = {}
        for key, (setter, _) in setters.items():
            in_force.setdefault(setter, []).append(key)
        return in_force

    def adds_nothing(self, fault: Fault) -> bool:
        """Whether earlier faults with the same `report` cut all these links. Steps repair all links together.

        A server can be isolated after all others: it then stays cut off from servers that join.
        """
        earlier = [row for row in self.of("links") if row.changes is None and row.report == fault.report]
        if fault.server:
            earlier = [row for row in earlier if row.server in ("", fault.server)]
        cut = {link for row in earlier for link in row.links or ()}
        return fault.changes is None and bool(fault.links) and cut.issuperset(fault.links or ())

    def joined(self, name: str) -> None:
        """Cut the links between a new server and the isolated ones."""
        isolated = [fault for fault in self.of("links") if fault.server and fault.links]
        for fault in isolated:
            fault.links = {*(fault.links or ()), (fault.server, name), (name, fault.server)}
        if isolated:
            self._restore("links", "")

    def end(self, faults: Iterable[Fault]) -> None:
        """End these faults, and nothing that another fault causes too."""
        ended = self.forget(faults)
        places = [(fault.kind, "" if fault.kind == "links" else fault.server) for fault in ended]
        for kind, server in dict.fromkeys(places):
            self._restore(kind, server)

    def forget(self, faults: Iterable[Fault]) -> list[Fault]:
        """Report and remove those of these faults that have not ended yet, and return them.

        The caller repairs the cluster.
        """
        ended = [fault for fault in faults if fault in self.rows]
        for fault in ended:
            fault.tell()
        self.rows[:] = [fault for fault in self.rows if fault not in ended]
        return ended

    def observe(self, kind: Kind, servers: Collection[str]) -> None:
        """Note that these servers have such a fault now, and no others: other commands change the cluster too."""
        known = {fault.server for fault in self.of(kind)}
        self.rows[:] = [row for row in self.rows if row.kind != kind or row.server in ("", *servers)]
        self.rows.extend(Fault(kind, server) for server in sorted(set(servers) - known))

    def effects_on(self, links: Pairs, effects: Collection[str]) -> EffectCount:
        """Counts these effects on the links from now on. It returns 0 unless each of them has occurred."""
        faults = self.target.faults
        signs = sorted(effects)
        before = faults.link_effects(links, signs)

        def felt() -> int:
            news = [now - then for now, then in zip(faults.link_effects(links, signs), before, strict=True)]
            return sum(news) if all(news) else 0

        return felt

    def clock_rate(self, server: str) -> float:
        return prod((fault.level for fault in self.of("clock", server)), start=1.0)

    def _restore(self, kind: Kind, server: str) -> None:
        """Give a server, or all links, the state that the rows describe."""
        left = self.of(kind, server)
        faults = self.target.faults
        if kind == "links":
            cuts: set[tuple[str, str]] = set()
            changes: dict[tuple[str, str], dict[str, Any]] = {}
            for fault in left:
                for link in fault.links or ():
                    if fault.changes is None:
                        cuts.add(link)
                    else:
                        changes[link] = {**changes.get(link, {}), **fault.changes}
            faults.set_links(cuts, changes)
        elif kind == "clock":
            faults.clock(server, self.clock_rate(server), 0.0)
        elif kind == "disk" and left:
            faults.disk(server, "slow", next((fault.level for fault in reversed(left) if fault.level > 1), 1))
        elif kind == "disk":
            faults.disk(server, "mend", value=True)
        elif kind == "pause" and not left:
            faults.resume(server)
        elif kind == "down" and not left and not self.target.is_up(server):
            self.target.restart(server)
