"""Compares the simulator with real servers: runs a scenario on both, and measures outages, elections and messages.

Both clusters have the same network, disks and clients. Real processes also need CPU time, which the simulator does not
model: it matters little beside message delays of some milliseconds, but a lot on a busy machine.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, Final

from raftsim.check import Operation
from raftsim.raft.messages import Message
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.conditions import Converged
from raftsim.scenario.model.scenario_model import Disks, Network, Scenario
from raftsim.scenario.model.target import Action
from raftsim.scenario.runner import play_live, play_simulated
from raftsim.scenario.steps.basic_actions import Run, Until
from raftsim.scenario.steps.run_report import PASS, Report
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.workload import Mix
from raftsim.trace.events import DELIVER, Event

if TYPE_CHECKING:
    from raftsim.scenario.live.live_target import LiveTarget

GROUP: Final = "fidelity"  # the name of the group of clients
NETWORK: Final = Network(NetworkModel(Uniform(0.004, 0.006)), given=("delay",))  # for scenarios that set no network
DISKS: Final = Disks(given=("sync",))
MOMENT_S: Final = 1.0
CLIENTS: Final = ClientGroup(GROUP, count=8, mix=Mix("fidelity/", gets=0, cas=0, deletes=0), rate=100.0)


@dataclass(frozen=True, slots=True)
class Figures:
    """The measurements of one run: the longest time between two responses, the leaders seen, messages per response."""

    outage_s: float
    elections: float
    messages: float


@dataclass(frozen=True, slots=True)
class Comparison:
    """The passed runs of one scenario, simulated and live."""

    name: str
    simulated: tuple[Figures, ...]
    live: tuple[Figures, ...]
    failures: tuple[str, ...]  # reasons of the runs that did not pass

    def medians(self, figure: str) -> tuple[float, float]:
        """The medians of the simulated and of the live runs. `figure` is a field of Figures."""
        simulated = [getattr(figures, figure) for figures in self.simulated]
        live = [getattr(figures, figure) for figures in self.live]
        return median(simulated), median(live)

    def ratio(self, figure: str) -> float:
        """The greater median divided by the smaller one."""
        least, most = sorted(self.medians(figure))
        if least:
            return most / least
        return 1.0 if most == least else float("inf")


class NotCompared(Exception):
    """No simulated or no live run has passed; the message gives the last reason."""


def compare(scenario: Scenario, seeds: Sequence[int], slack: float, tell: Callable[[str], None]) -> Comparison:
    """Run the scenario with each seed, simulated and live.

    `tell` receives a line before each live run. Raises NotCompared.
    """
    alike = measurable(scenario)
    failures: list[str] = []
    simulated = _passed((_simulated(alike, seed) for seed in seeds), failures)
    live = []
    for number, seed in enumerate(seeds, 1):
        tell(f"{scenario.name}: live run {number} of {len(seeds)}")
        live += _passed([_live(alike, seed, slack)], failures)
    if not simulated or not live:
        raise NotCompared(f"{scenario.name}: {failures[-1]}")
    return Comparison(scenario.name, tuple(simulated), tuple(live), tuple(failures))


def measurable(scenario: Scenario) -> Scenario:
    """The scenario with a network, disks and clients that are the same in both runs.

    The clients write all the time, so the logs are hardly ever equal: `until: {converged: true}` becomes a short pause.
    """
    return replace(
        scenario,
        steps=tuple(replace(step, action=_without_converging(step.action)) for step in scenario.steps),
        clients=(*scenario.clients, CLIENTS),
        network=scenario.network if scenario.network.given else NETWORK,
        disks=scenario.disks if scenario.disks.given else DISKS,
    )


def _without_converging(action: Action) -> Action:
    if not isinstance(action, Until) or not any(isinstance(clause, Converged) for clause in action.condition.clauses):
        return action
    others = tuple(clause for clause in action.condition.clauses if not isinstance(clause, Converged))
    if not others:
        return Run(MOMENT_S, ())
    return replace(action, condition=replace(action.condition, clauses=others))


def longest_outage(history: Iterable[Operation]) -> float:
    """The longest time between two responses.

    Clients stop while a scenario checks a history, and continue under new names, so each shift is measured by itself.
    """
    answers: dict[str, list[float]] = {}
    for operation in history:
        if operation.returned is not None:
            answers.setdefault(operation.process.rpartition("-")[0], []).append(operation.returned)
    gaps = (after - before for times in answers.values() for before, after in pairwise(sorted(times)))
    return max(gaps, default=0.0)


def _simulated(scenario: Scenario, seed: int) -> tuple[Report, int]:
    messages = 0

    def count(event: Event) -> None:
        nonlocal messages
        if event.kind == DELIVER and isinstance(event.subject, Message):
            messages += 1

    return play_simulated(scenario, seed, lambda _: None, [count]), messages


def _live(scenario: Scenario, seed: int, slack: float) -> tuple[Report, int]:
    messages = 0

    def count(target: LiveTarget) -> None:
        nonlocal messages
        messages = target.messages()

    return play_live(scenario, seed, slack, lambda _: None, at_end=count), messages


def _passed(runs: Iterable[tuple[Report, int]], failures: list[str]) -> list[Figures]:
    figures = []
    for report, messages in runs:
        history = report.histories.get(GROUP, [])
        answers = sum(operation.returned is not None for operation in history)
        if report.verdict != PASS or not answers:
            failures.append(report.reason or "clients had no answer")
        else:
            figures.append(Figures(longest_outage(history), report.elections, messages / answers))
    return figures
