"""Compares the simulator with real servers: runs a scenario on both, and measures outages, elections and messages.

Both clusters have the same network, disks and clients. Real processes also need CPU time, which the simulator does not
model: it matters little beside message delays of some milliseconds, but a lot on a busy machine.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, Final

from raftsim.check import Operation
from raftsim.raft.messages import Message
from raftsim.scenario.language.load import drawn
from raftsim.scenario.live.on_product import as_simulated, slack_of
from raftsim.scenario.model.conditions import Acked, Condition, Converged, OneLeader
from raftsim.scenario.model.observed_state import View
from raftsim.scenario.model.scenario_model import Disks, Network, Scenario, Step
from raftsim.scenario.model.target import Action, ClientGroup
from raftsim.scenario.runner import Tell, play_live, play_simulated, run
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.actions import Run, Until
from raftsim.scenario.steps.final_checks import Durable
from raftsim.scenario.steps.run_context import DEFAULT_WITHIN_S, Look
from raftsim.scenario.steps.run_report import DURABILITY, PASS, Report
from raftsim.server.faults.fault_json import Comparison as NumberComparison
from raftsim.server.faults.link_model import NetworkModel, Uniform
from raftsim.sim.clients import Mix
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
        simulated, live = ([getattr(figures, figure) for figures in world] for world in (self.simulated, self.live))
        return median(simulated), median(live)

    def ratio(self, figure: str) -> float:
        """The greater median divided by the smaller one."""
        least, most = sorted(self.medians(figure))
        return most / least if least else 1.0 if most == least else float("inf")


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
        messages += event.kind == DELIVER and isinstance(event.subject, Message)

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


# Plays a scenario on the real servers of a product and on simulated ones like them, and tells how each run went.

FEW_CLIENTS: Final = replace(CLIENTS, count=4, rate=20.0)  # a write costs the products far more CPU time


@dataclass(frozen=True, slots=True)
class Course:
    """One run. `leaders`: in their order. `lost`: whether an acknowledged write is lost, None if unchecked."""

    verdict: str
    reason: str
    leaders: tuple[str, ...]
    pause_s: float
    lost: bool | None


@dataclass(frozen=True, slots=True)
class _Whole:
    """Stands for `converged`, since the logs are hardly ever equal while clients write."""

    def holds(self, view: View) -> bool:
        leader = view.leader() or ""
        return OneLeader(()).holds(view) and view.is_whole() and {*view.members(leader)} <= {leader, *view.followers()}


def courses(scenario: Scenario, seed: int, slack: float) -> tuple[Course, Course]:
    """The simulated and the real run of a scenario on its product. Clients write all the time."""
    scenario = replace(drawn(scenario, seed), varies={}, on=scenario.on)
    checks = [check for condition in scenario.expect for check in condition.final_checks]
    durable = Condition("{acked: present}", 0, (), final_checks=(Durable(),))
    # A pause counts between two answers, so the clients get some before the first step and after the last.
    answered = Condition("{the clients have answers}", 0, (Acked(GROUP, NumberComparison(">=", 3), GROUP),))
    served = Step(0, GROUP, Until(answered, DEFAULT_WITHIN_S, None))
    alike = replace(
        scenario,
        steps=(served, *(replace(step, action=_whole_for_converged(step.action)) for step in scenario.steps), served),
        clients=(*scenario.clients, FEW_CLIENTS),
        expect=(*scenario.expect, *[durable] * (not any(isinstance(check, Durable) for check in checks))),
    )
    target = SimTarget(model := as_simulated(alike), seed, digested=False)
    target.slack = slack * slack_of(scenario.on)
    return _course(partial(run, model, target, seed)), _course(partial(play_live, alike, seed, slack))


def _whole_for_converged(action: Action) -> Action:
    if not isinstance(action, Until):
        return action
    clauses = tuple(_Whole() if isinstance(clause, Converged) else clause for clause in action.condition.clauses)
    return replace(action, condition=replace(action.condition, clauses=clauses))


def _course(play: Callable[[Tell, Look], Report]) -> Course:
    leaders: list[str] = []

    def look(_now_s: float, _line: int, view: View) -> None:
        if (leader := view.leader()) and [leader] != leaders[-1:]:
            leaders.append(leader)

    report = play(lambda _: None, look)
    lost = True if report.judge == DURABILITY else False if report.verdict == PASS else None
    pause_s = longest_outage(report.histories.get(GROUP, []))
    return Course(report.verdict, report.problem, tuple(leaders), pause_s, lost)
