"""Compare the simulator with live servers by running a scenario on both and measuring outages, elections, and messages.

Both clusters use the same network, disk, and client settings. Live processes also use CPU time, which the simulator
doesn't model. That's negligible next to message delays of a few milliseconds, but it matters a lot on a busy machine.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from math import inf
from statistics import median
from typing import Final

from raftsim.check import Operation
from raftsim.raft.messages import Message
from raftsim.scenario.live.live_target import LiveTarget
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.conditions import Converged
from raftsim.scenario.model.scenario_model import Disks, Network, Scenario
from raftsim.scenario.model.target import Action
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.basic_actions import Run, Until
from raftsim.scenario.steps.run_report import PASS, Report
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.workload import Mix
from raftsim.trace.events import DELIVER, Event

GROUP: Final = "fidelity"  # name of the client group
# The default for scenarios that don't configure a network.
NETWORK: Final = Network(NetworkModel(Uniform(0.004, 0.006)), given=("delay",))
DISKS: Final = Disks(given=("sync",))
SETTLE_S: Final = 1.0
CLIENTS: Final = ClientGroup(GROUP, count=8, mix=Mix("fidelity/", gets=0, cas=0, deletes=0), rate=100.0)


@dataclass(frozen=True, slots=True)
class RunMetrics:
    """The measurements from one run.

    These are the longest gap between responses, the number of leaders seen, and the number of messages per response.
    """

    outage_s: float
    elections: float
    messages: float


@dataclass(frozen=True, slots=True)
class Comparison:
    """The passing simulated and live runs of one scenario."""

    name: str
    simulated: tuple[RunMetrics, ...]
    live: tuple[RunMetrics, ...]
    failures: tuple[str, ...]  # the reason for each run that didn't pass

    def medians(self, figure: str) -> tuple[float, float]:
        """Return the simulated and live medians of `figure`, which is the name of a RunMetrics field."""
        simulated = [getattr(figures, figure) for figures in self.simulated]
        live = [getattr(figures, figure) for figures in self.live]
        return median(simulated), median(live)

    def ratio(self, figure: str) -> float:
        """Return the larger median divided by the smaller one."""
        smaller, larger = sorted(self.medians(figure))
        if smaller:
            return larger / smaller
        return 1.0 if larger == smaller else float("inf")


class NotCompared(Exception):
    """Raised when all the simulated runs or all the live runs failed. The message gives the last failure's reason."""


def compare(scenario: Scenario, seeds: Sequence[int], slack: float, progress: Callable[[str], None]) -> Comparison:
    """Run the scenario with each seed, both simulated and live.

    `progress` is called with a status message before each live run. Raises NotCompared.
    """
    comparable = measurable(scenario)
    failures: list[str] = []
    simulated = _passed((_simulated(comparable, seed) for seed in seeds), failures)
    live = []
    for number, seed in enumerate(seeds, 1):
        progress(f"{scenario.name}: live run {number} of {len(seeds)}")
        live += _passed([_live(comparable, seed, slack)], failures)
    if not simulated or not live:
        raise NotCompared(f"{scenario.name}: {failures[-1]}")
    return Comparison(scenario.name, tuple(simulated), tuple(live), tuple(failures))


def measurable(scenario: Scenario) -> Scenario:
    """Return a copy of the scenario that uses the same network, disks, and clients in both modes.

    The clients write continuously, so the logs are almost never identical. `until: {converged: true}` is therefore
    replaced with a short wait.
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
        return Run(SETTLE_S, ())
    return replace(action, condition=replace(action.condition, clauses=others))


def longest_outage(history: Iterable[Operation], start_s: float = -inf, end_s: float = inf) -> float:
    """Return the longest gap between two responses that begins in the given period.

    Clients stop while a scenario checks a history and then resume under new names, so each period is measured
    separately.
    """
    response_times: dict[str, list[float]] = {}
    for operation in history:
        if operation.returned is not None:
            response_times.setdefault(operation.process.rpartition("-")[0], []).append(operation.returned)
    gaps = (gap for times in response_times.values() for gap in pairwise(sorted(times)))
    return max((after - before for before, after in gaps if start_s <= before < end_s), default=0.0)


def _simulated(scenario: Scenario, seed: int) -> tuple[Report, int]:
    messages = 0

    def count(event: Event) -> None:
        nonlocal messages
        if event.kind == DELIVER and isinstance(event.subject, Message):
            messages += 1

    return run_simulated(scenario, seed, lambda _: None, [count]), messages


def _live(scenario: Scenario, seed: int, slack: float) -> tuple[Report, int]:
    messages = 0

    def count(target: LiveTarget) -> None:
        nonlocal messages
        messages = target.messages()

    return run_live(scenario, seed, slack, lambda _: None, at_end=count), messages


def _passed(runs: Iterable[tuple[Report, int]], failures: list[str]) -> list[RunMetrics]:
    figures = []
    for report, messages in runs:
        history = report.histories.get(GROUP, [])
        responses = sum(operation.returned is not None for operation in history)
        if report.verdict != PASS or not responses:
            failures.append(report.reason or "the clients received no responses")
        else:
            figures.append(RunMetrics(longest_outage(history), report.elections, messages / responses))
    return figures
