"""Run a complete scenario on live servers."""

from collections.abc import Callable
from math import inf
from typing import Final

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.products.needs import Need
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.live.live_target import LiveTarget, live_target
from raftsim.scenario.live.on_product import on_product
from raftsim.scenario.live.premises import skip_reason
from raftsim.scenario.live.probes import with_probes
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.runner import run
from raftsim.scenario.steps.run_context import OnOutput, OnState
from raftsim.scenario.steps.run_report import EXPECTATION, INVALID, LIVENESS, PASS, UNREACHABLE, VACUOUS, Report

_HARMFUL_STALL_S: Final = 0.3  # A leader's lease can be 0.5 s, and up to 0.2 s pass between its heartbeats.


def run_live(
    scenario: Scenario,
    seed: int,
    slack: float,
    on_output: OnOutput,
    on_state: OnState | None = None,
    until_s: float = inf,
    at_end: Callable[[LiveTarget], None] | None = None,
) -> Report:
    """Run the scenario on real server processes.

    The processes are always stopped before this function returns or raises, even after a signal. The seed determines
    random selectors and client operations. `at_end` is called while the servers are still running.
    """
    scenario = on_product(resolve_vary(scenario, seed), scenario.on)
    if reason := skip_reason(scenario):  # This seed may have chosen values that weren't checked earlier.
        return Report(scenario.name, scenario.file, seed, INVALID, reason)
    needs = scenario.needs if scenario.on else ()
    if Need.LINEARIZABLE_READS in needs:
        scenario = with_probes(scenario)
    report = Report(scenario.name, scenario.file, seed)
    try:
        with DeferredSignals() as interrupts, live_target(scenario, seed, slack) as target:
            initial_installs = target.snapshot_installs()  # A server may install one when the cluster forms.
            report = interrupts.during(lambda: run(scenario, target, seed, on_output, on_state, until_s))
            if Need.SNAPSHOT_INSTALL in needs:
                _require_snapshot(report, target.snapshot_installs() - initial_installs)
            _mention_stall(report, target.longest_relay_stall_s())
            if at_end is not None:
                at_end(target)
    except TargetError as error:
        return Report(scenario.name, scenario.file, seed, UNREACHABLE, str(error))
    return report


def _mention_stall(report: Report, stall_s: float) -> None:
    """Point out that raftsim itself may have caused a failure. A delay never excuses a lost write or a stale read."""
    if report.failed_check in {EXPECTATION, LIVENESS} and stall_s >= _HARMFUL_STALL_S:
        report.problem += (
            f". raftsim's relays stalled for {stall_s:.1f} s, which can cause an election. Rerun on an idle machine"
        )


def _require_snapshot(report: Report, installs: int) -> None:
    report.checked.snapshot_installs = installs
    if report.verdict == PASS and not installs:
        report.verdict = VACUOUS
        report.problem = f"the scenario needs {Need.SNAPSHOT_INSTALL}, but no server logged that it installed one"
