"""Check that faults take effect. A run proves nothing if one of its faults doesn't."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import product
from typing import Any, Final

from raftsim.faults.fault import AnyFault, Effect, EffectCount
from raftsim.faults.index import FaultIndex
from raftsim.faults.kinds.disks import CorruptLog
from raftsim.faults.kinds.links import Cut, Isolate, LinkChange, LinkFault
from raftsim.faults.kinds.processes import Wipe
from raftsim.faults.partition_shapes import Link
from raftsim.faults.table import ActiveFault
from raftsim.scenario.model.target import Target
from raftsim.server.faults.link_model import CLOG, CUT, SENT, effects_of

ReportEffect = Callable[[str, int, str], None]  # takes a fault's text, its effect count, and the reason if that's 0
_Setting = tuple[Any, str]  # a link or a server, and the name of one of its settings
_Rivals = tuple[type[AnyFault], str]  # the class and location of faults that can override each other

_NOT_AFFECTED: Final = "no messages were affected"
_NO_CHANGE: Final = Effect(lambda: 0, "it didn't change anything")
_CERTAIN: Final = Effect(lambda: 1, "")


@dataclass(slots=True, eq=False)
class Watch:
    """An effect that hasn't been reported yet. `fault` is None for a step that isn't a fault, such as `hold`."""

    text: str
    effect: Effect
    fault: AnyFault | None = None
    settings: Mapping[_Setting, object] = field(default_factory=dict)
    final_count: int | None = None

    def count(self) -> int:
        """Return how many times the fault took effect before it ended, or so far."""
        return int(self.effect.count()) if self.final_count is None else self.final_count


class _Owners:
    """Tracks which fault is responsible for the current value of each setting."""

    def __init__(self, target: Target, watches: Iterable[Watch]) -> None:
        self._target = target
        self._owners: dict[_Setting, Watch] = {}
        self._cuts: list[Watch] = []
        for watch in watches:
            self.add(watch)

    def add(self, watch: Watch) -> None:
        if isinstance(watch.fault, Cut):
            self._cuts.append(watch)
        for setting, value in watch.settings.items():
            subject, name = setting
            if setting in self._owners:
                current = self._owners[setting].settings[setting]
            elif isinstance(watch.fault, LinkFault):
                current = getattr(self._target.faults.baseline_link(*subject), name)
            else:
                current = None
            if watch.fault is not None and watch.fault.overrides(current, value):
                self._owners[setting] = watch

    def settings_by_owner(self) -> dict[Watch, list[_Setting]]:
        """Return each fault's settings, except those of links that are cut."""
        cut = _cut_links(self._cuts, self._target.names)
        owned: dict[Watch, list[_Setting]] = {}
        for (subject, name), owner in self._owners.items():
            if subject not in cut:
                owned.setdefault(owner, []).append((subject, name))
        return owned


def _rivals(fault: AnyFault) -> _Rivals:
    kind: type[AnyFault] = LinkFault if isinstance(fault, LinkFault) else fault.family  # A cut overrides link changes.
    return kind, fault.location


def _cut_links(watches: Iterable[Watch], names: Sequence[str]) -> set[Link]:
    return {link for watch in watches if isinstance(watch.fault, Cut) for link in watch.fault.links(names)}


class EffectMonitor:
    """Injects faults, and calls `report` for each one when it ends.

    Only settings that actually change count toward a fault's effects. Faults from other monitors aren't considered,
    because they can end at any time. With `faults_expire`, a server's faults don't override each other, because either
    one may outlast the other.
    """

    def __init__(self, target: Target, report: ReportEffect, *, faults_expire: bool = False) -> None:
        self.watches: FaultIndex[Watch] = FaultIndex()
        self._target = target
        self._report = report
        self._faults_expire = faults_expire
        self._owners: dict[_Rivals, _Owners] = {}  # Missing ones have to be worked out from `watches` again.

    def of(self, kind: type[AnyFault], location: str = "") -> list[Watch]:
        """Return the watches for a class of faults, on one server or everywhere."""
        return self.watches.of(kind, location)

    def watch(self, text: str, effect: Effect) -> Watch:
        """Monitor an effect that doesn't belong to a fault in the table."""
        watch = Watch(text, effect)
        self.watches.append(watch)
        return watch

    def inject(self, fault: AnyFault, text: str) -> ActiveFault:
        """Inject a fault and monitor it. See `FaultTable.inject`."""
        try:
            return self._inject(fault, text)
        except BaseException:
            self._owners.pop(_rivals(fault), None)  # They may include this fault.
            raise

    def _inject(self, fault: AnyFault, text: str) -> ActiveFault:
        watch = Watch(text, _CERTAIN, fault, self._settings(fault))
        rivals = _rivals(fault)
        owners = self._owners[rivals] = self._owners.get(rivals) or _Owners(self._target, self.of(*rivals))
        before = owners.settings_by_owner()
        owners.add(watch)
        after = owners.settings_by_owner()
        for overridden in before.keys() - after.keys():
            final_count = overridden.effect.count()
            overridden.effect = replace(overridden.effect, count=partial(int, final_count))
        if isinstance(fault, LinkFault):
            watch.effect = self._link_effect(fault, after.get(watch, ()))
        row = self._target.fault_table.inject(fault)
        changes_nothing = bool(watch.settings) and watch not in after
        watch.effect = _NO_CHANGE if changes_nothing else row.effect or watch.effect
        self.watches.append(watch)
        if self._faults_expire or not isinstance(fault, Wipe | CorruptLog):  # No repair brings back the data.
            row.on_end = partial(self.finish, [watch])
        return row

    def finish(self, watches: Iterable[Watch]) -> None:
        """Report whichever of these effects haven't been reported yet."""
        for watch in list(watches):
            if watch in self.watches:
                self.watches.remove(watch)
                if watch.fault is not None:
                    self._owners.pop(_rivals(watch.fault), None)
                watch.final_count = watch.count()
                self._report(watch.text, watch.final_count, watch.effect.no_effect_reason)

    def is_redundant(self, cut: Cut) -> bool:
        """Return whether earlier faults have already cut all of these links.

        Such a cut is redundant, because `heal` ends all cuts together. Isolating a server after all the others
        is an exception, because it also separates that server from any that join later.
        """
        earlier = self.of(Cut)
        if isinstance(cut, Isolate):
            earlier = [watch for watch in earlier if not isinstance(watch.fault, Isolate) or watch.fault == cut]
        links = cut.links(self._target.names)
        return bool(links) and _cut_links(earlier, self._target.names).issuperset(links)

    def _settings(self, fault: AnyFault) -> dict[_Setting, object]:
        if self._faults_expire and not isinstance(fault, LinkFault):
            return {}
        subjects: Iterable[object] = (
            fault.links(self._target.names) if isinstance(fault, LinkFault) else [fault.location]
        )
        settings = fault.settings(self._target.now())
        return {(subject, name): settings[name] for subject, name in product(subjects, settings)}

    def _link_effect(self, fault: LinkFault[Any], owned: Sequence[_Setting]) -> Effect:
        links = fault.links(self._target.names)
        if isinstance(fault, Cut):
            return Effect(self._count_from_now(links, {CUT}), "no messages were dropped")
        if isinstance(fault, LinkChange):
            # Reordering and the removal of message loss have no dedicated counter, because they affect every message.
            counters = effects_of({name: fault.properties()[name] for _, name in owned}) or {SENT}
            return Effect(self._count_from_now({link for link, _ in owned}, counters), _NOT_AFFECTED)
        return Effect(self._count_from_now(links, {CLOG}), _NOT_AFFECTED)

    def _count_from_now(self, links: Collection[Link], counters: Collection[str]) -> EffectCount:
        """Count these effects on these links. The count is 0 until every effect has occurred at least once."""
        read_counters = partial(self._target.faults.link_effects, links, sorted(counters))
        initial_counts = read_counters()

        def count() -> int:
            deltas = [current - initial for current, initial in zip(read_counters(), initial_counts, strict=True)]
            return sum(deltas) if all(deltas) else 0

        return count
