"""Plays a scenario once. The result is plain data, because another copy of this package may have played it."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from raftsim.bughunt.sweep.seed_result import signature
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.model.conditions import NUMBERS
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import play_simulated
from raftsim.scenario.steps.run_report import EXPECTATION, LIVENESS, VIOLATED
from raftsim.trace import events
from raftsim.trace.events import Event

# Measures the faults in a run and the calm after them, so that shrinking does not change the kind of a failure.
#
# A file that demands a result within a time can be made to fail by giving less time, by not mending a fault, or by
# leaving out the fault that the demand is about; then it fails with every Raft. So at the failure the same faults must
# be active as in the first run, requests must wait if they did, and the calm must have lasted as long. A demand with a
# number may have been reached by the requests of the run, so there must be at least as many.
#
# An invariant needs no such care, but no Raft keeps its promises when more disks are lost than a minority.

_LOSING: Final = ("lying syncs", "rot")  # disks that lose data that they reported as durable
_ROUNDING: Final = 0.99


@dataclass(frozen=True, slots=True)
class Condition:
    """The condition of a run at its end. `broken`: the number of active faults by kind. `calm`: in election timeouts.

    `asked`: requests that servers received, of which some may be `waiting`. `forgetful`: servers whose disk has lost
    durable data, of all `servers`; `rotten`: a bit of some disk has changed.
    """

    broken: Mapping[str, int]
    calm: float
    asked: int
    waiting: bool
    forgetful: int
    rotten: bool
    servers: int

    def is_as_able_as(self, other: Condition) -> bool:
        """Whether a cluster in this condition can be expected to do as much as one in `other`.

        The active faults may be the reason for the expectation, so they must be the same, and of as many servers.
        """
        as_many = self.servers == other.servers or not self.broken
        as_long = self.calm >= other.calm * _ROUNDING and self.waiting == other.waiting
        return self.broken == other.broken and as_many and as_long

    def remembers_as_much_as(self, other: Condition) -> bool:
        if other.rotten and self.asked < other.asked:
            return False  # at the end of a log the damage looks like a torn write
        return self.forgetful <= other.forgetful and (self._bears(self.forgetful) or not other._bears(other.forgetful))

    def _bears(self, losses: int) -> bool:
        """Whether the other servers are a majority."""
        return losses <= (self.servers - 1) // 2


class FaultMeter:
    """Give every event of a run to `observe`."""

    def __init__(self) -> None:
        self._broken: dict[str, set[Any]] = {}
        self._forgetful: set[str] = set()
        self._rotten = False
        self._asked = 0
        self._open: dict[str, set[int]] = {}  # server -> the numbers of its requests
        self._last = 0.0

    def observe(self, event: Event) -> None:
        kind, name = event.kind, event.node
        if kind == events.CRASH:
            self._note(event, "down", name)
            self._mended("paused", name)
            self._open.pop(name, None)
        elif kind == events.REQUEST:
            self._asked += 1
            self._open.setdefault(name, set()).add(event.subject[0])
        elif kind == events.OUTCOME:
            self._open.get(name, set()).discard(event.subject[0])
        elif kind == events.PAUSE:
            self._note(event, "paused", name)
        elif kind == events.RESUME:
            self._last = event.time
            self._mended("paused", name)
        elif kind == events.WIPE:
            self._forgetful.add(name)
        elif kind == events.FAULT:
            self._fault(event, *event.subject)

    def condition(self, now: float, election_s: float, servers: int) -> Condition:
        broken = {what: len(places) for what, places in sorted(self._broken.items()) if places}
        calm, waiting = (now - self._last) / election_s, any(self._open.values())
        return Condition(broken, calm, self._asked, waiting, len(self._forgetful), self._rotten, servers)

    def _fault(self, event: Event, verb: str, *what: str) -> None:
        self._last = event.time
        if verb == "heal":
            self._broken.pop("cut", None)
        elif verb == "restart":  # even if the server does not start
            self._mended("down", what[0])
        elif verb == "disk":
            name, fault = what[:2]
            if fault == "mend":
                self._mended("disk", name)
            else:
                self._note(event, "disk", name)
            if fault in _LOSING:
                self._forgetful.add(name)
            self._rotten |= fault == "rot"
        elif verb == "link" and what[-1] == "None":
            self._mended("link", what[:2])
        elif verb in ("cut", "link", "clog"):
            self._note(event, verb, what[:2])
        elif verb in ("hold", "clock", "slow apply"):
            self._note(event, verb, what)

    def _note(self, event: Event, what: str, place: object) -> None:
        self._last = event.time
        self._broken.setdefault(what, set()).add(place)

    def _mended(self, what: str, place: object) -> None:
        self._broken.get(what, set()).discard(place)


DEMANDS: Final = (LIVENESS, EXPECTATION)  # judges of the demands in the file itself
_COUNTS: Final = re.compile(rf"\b(?:{'|'.join(NUMBERS)}|acked):")


@dataclass(frozen=True, slots=True)
class Played:
    """The result of a run. `judge` and `reason` describe the violation, and are empty if there was none.

    `step`: the number of the step in which the run ended, None for the end; `demand`: the text of that step or
    expectation. `account`: the story of the run, line by line. `lease`: the allowed clock drift with leases.
    """

    seed: int
    judge: str
    reason: str
    step: int | None
    demand: str
    account: tuple[str, ...]
    condition: Condition
    lease: float | None

    @property
    def signature(self) -> str:
        """See `seed_result.signature`: a sweep groups failures by it."""
        return signature(self.judge, self.reason)


Play = Callable[[str, int], Played | None]  # the text of a scenario, a seed -> None: the text is no scenario


def play(text: str, seed: int) -> Played | None:
    """Play the scenario in `text` in virtual time."""
    try:
        scenario = parse(text, "")
    except BadScenario:
        return None
    faults, account = FaultMeter(), []
    report = play_simulated(
        scenario,
        seed,
        lambda line: account.append(f"{line.time_s:8.3f}s  {line.text}"),
        [faults.observe],
        digested=False,
    )
    settings = scenario.cluster.settings
    return Played(
        seed,
        report.judge if report.verdict == VIOLATED else "",
        report.reason if report.verdict == VIOLATED else "",
        *_ended_in(scenario, text, report.line),
        tuple(account),
        faults.condition(report.virtual_s or 0.0, settings.election_timeout_max_s, scenario.cluster.nodes),
        settings.max_clock_drift if settings.lease_reads else None,
    )


def is_the_same(first: Played, other: Played) -> bool:
    """Whether `other` is the same failure as `first`: with the same signature, and not easier to cause."""
    if other.signature != first.signature or other.lease not in (None, first.lease):
        return False
    if first.judge in DEMANDS:
        if other.demand != first.demand or not other.condition.is_as_able_as(first.condition):
            return False
        if _COUNTS.search(first.demand) and other.condition.asked < first.condition.asked:
            return False  # the first run may have reached this number by its requests
    return other.condition.remembers_as_much_as(first.condition)


def _ended_in(scenario: Scenario, text: str, line: int) -> tuple[int | None, str]:
    """The number of the step at that line, if there is one, and the demand there."""
    for condition in scenario.expect:
        if condition.line == line:
            return None, condition.text
    for number, step in enumerate(scenario.steps):
        if step.line == line:
            return number, text.splitlines()[line - 1]
    return None, ""
