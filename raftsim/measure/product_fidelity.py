"""Run a scenario on a product's live servers and on a simulated model of them, and summarize each run."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import pairwise
from math import inf
from typing import Final

from raftsim.measure.fidelity import CLIENTS, GROUP, longest_outage
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.live.on_product import as_simulated, on_product, slack_of
from raftsim.scenario.live.probes import with_probe_clients
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.model.conditions import Acked, Condition, Converged, OneLeader
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.model.target import Action
from raftsim.scenario.runner import run
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.basic_actions import Until
from raftsim.scenario.steps.final_checks import Durable
from raftsim.scenario.steps.run_context import OnOutput, OnState
from raftsim.scenario.steps.run_report import DURABILITY, PASS, Report
from raftsim.server.faults.message_match import Comparison as NumberComparison

FEW_CLIENTS: Final = replace(CLIENTS, count=4, rate=20.0)  # real products use far more CPU time per write
_BETWEEN_TRIALS: Final = 0  # the line number of the step that precedes and follows each trial


@dataclass(frozen=True, slots=True)
class Trial:
    """One pass through a scenario's steps: its total time without a leader, and its longest write downtime."""

    no_leader_s: float
    pause_s: float


@dataclass(frozen=True, slots=True)
class RunSummary:
    """A summary of one run.

    `leaders` lists the leaders in order. `lost` is whether an acknowledged write was lost, or None if that wasn't
    checked.
    """

    verdict: str
    reason: str
    leaders: tuple[str, ...]
    pause_s: float
    lost: bool | None
    checked_reads: int = 0
    trials: tuple[Trial, ...] = ()


@dataclass(frozen=True, slots=True)
class _AllCaughtUp:
    """A substitute for `converged`, because the logs are almost never identical while clients are writing."""

    def holds(self, view: ObservedState) -> bool:
        leader = view.leader() or ""
        return (
            OneLeader(()).holds(view)
            and view.all_caught_up()
            and {*view.members(leader)} <= {leader, *view.followers()}
        )

    def mismatch(self, view: ObservedState) -> str:
        leader = OneLeader(())
        return "a member hasn't caught up with the leader" if leader.holds(view) else leader.mismatch(view)


def run_both(scenario: Scenario, seed: int, slack: float, repeat: int = 1) -> tuple[RunSummary, RunSummary]:
    """Run a scenario in the simulator and on its product, while clients read and write. Return both summaries.

    Each of the two clusters goes through the steps `repeat` times.
    """
    scenario = on_product(replace(resolve_vary(scenario, seed), varies={}), scenario.on)
    checks = [check for condition in scenario.expect for check in condition.final_checks]
    expect = scenario.expect
    if not any(isinstance(check, Durable) for check in checks):
        expect = (*expect, Condition("{acked: present}", 0, (), final_checks=(Durable(),)))
    # Downtime is measured between two responses, so wait for a few responses before the first step and after the last.
    has_responses = Condition(
        "{the clients have received responses}", 0, (Acked(GROUP, NumberComparison(">=", 3), GROUP),)
    )
    wait_for_responses = Step(_BETWEEN_TRIALS, GROUP, Until(has_responses, scenario.cluster.default_within_s, None))
    steps = [replace(step, action=_replace_converged(step.action)) for step in scenario.steps]
    comparable = replace(
        scenario,
        steps=(wait_for_responses, *(*steps, wait_for_responses) * repeat),
        clients=(*with_probe_clients(scenario).clients, FEW_CLIENTS),
        expect=expect,
    )
    model = as_simulated(comparable)
    target = SimTarget(model, seed, digested=False)
    target.slack = slack * slack_of(scenario.on)
    return _summarize(partial(run, model, target, seed)), _summarize(partial(run_live, comparable, seed, slack))


def _replace_converged(action: Action) -> Action:
    if not isinstance(action, Until):
        return action
    clauses = tuple(_AllCaughtUp() if isinstance(clause, Converged) else clause for clause in action.condition.clauses)
    return replace(action, condition=replace(action.condition, clauses=clauses))


def _summarize(run_scenario: Callable[[OnOutput, OnState], Report]) -> RunSummary:
    leaders: list[str] = []

    def observe(_now_s: float, _line: int, view: ObservedState) -> None:
        if (leader := view.leader()) and [leader] != leaders[-1:]:
            leaders.append(leader)

    report = run_scenario(lambda _: None, observe)
    lost = None
    if report.failed_check == DURABILITY:
        lost = True
    elif report.verdict == PASS:
        lost = False
    pause_s = longest_outage(report.histories.get(GROUP, []))
    reads = report.checked.linearizable_reads
    return RunSummary(report.verdict, report.problem, tuple(leaders), pause_s, lost, reads, trials_of(report))


def trials_of(report: Report) -> tuple[Trial, ...]:
    """Measure each trial that a run finished. An outage belongs to the trial in which it began."""
    ends_s = [start_s for line, start_s in report.step_starts if line == _BETWEEN_TRIALS][1:]
    if report.verdict == PASS:
        ends_s[-1] = inf
    outages = report.figures.outages or ()
    return tuple(
        Trial(
            sum((outage.length_s for outage in outages if start_s <= outage.start_s < end_s), 0.0),
            longest_outage(report.histories.get(GROUP, []), start_s, end_s),
        )
        for start_s, end_s in pairwise([-inf, *ends_s])
    )


@dataclass(frozen=True, slots=True)
class ProductComparison:
    """The results of comparing a product with its model.

    `runs` holds the runs for each mode, "simulated" or "real". `failures` holds each failed run with its mode and
    seed.
    """

    runs: dict[str, list[RunSummary]]
    failures: list[tuple[str, int, RunSummary]]


def compare_with_product(
    scenario: Scenario, seeds: Sequence[int], slack: float, repeat: int, show_progress: Callable[[str], None]
) -> ProductComparison:
    """Run a scenario with each seed, both in the simulator and on its product's live servers."""
    comparison = ProductComparison({"simulated": [], "real": []}, [])
    for number, seed in enumerate(seeds, 1):
        show_progress(f"{scenario.name} on {scenario.cluster.product.name}: run {number} of {len(seeds)}")
        for mode, summary in zip(comparison.runs, run_both(scenario, seed, slack, repeat), strict=True):
            comparison.runs[mode].append(summary)
            if summary.reason:
                comparison.failures.append((mode, seed, summary))
    return comparison
