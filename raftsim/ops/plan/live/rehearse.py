"""Rehearses a plan on local servers, one step at a time."""

import os
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

from raftsim.agent.process import poll_until
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.live import compare, initial_state, local_model, obstacles
from raftsim.ops.plan.live.predictions import predictions
from raftsim.ops.plan.live.programs import Programs
from raftsim.ops.plan.live.results import Difference, Expected, Measurement, Observation, Rehearsal
from raftsim.ops.plan.live.runbook_operator import Operator
from raftsim.ops.plan.live.servers import local_servers
from raftsim.ops.plan.live.writer import INTERVAL_S, Writer
from raftsim.ops.plan.plan import ELECTIONS, Plan
from raftsim.ops.plan.runbook import NoRunbook, RunbookStep, runbook_steps

MIN_TIMEOUT_S: Final = 75.0  # Nomad and Consul reconcile their members once a minute.
_MIN_MARGIN_S: Final = 1.0
_OVERLOAD_PER_CORE: Final = 2
_SETTLE_TIMEOUTS: Final = 3  # election timeouts for followers to find a new leader

Show = Callable[[str], None]  # receives a description of what the rehearsal is doing


def rehearse(assessment: Assessment, programs: Programs, show: Show) -> Rehearsal:
    """Carry out a plan's runbook on local servers, and compare each step with its prediction."""
    plan, product = assessment.plan, programs.product.name
    if not assessment.works:
        return Rehearsal(product, obstacle="there's no runbook, because the plan isn't predicted to work")
    try:
        steps = runbook_steps(plan)
    except NoRunbook as reason:
        return Rehearsal(product, obstacle=f"there's no runbook, because {reason}")
    if obstacle := obstacles.obstacle(plan, steps, programs):
        return Rehearsal(product, obstacle=obstacle)
    # The servers share one machine, so delays that are too short for an election are treated as noise.
    margin_s = max(_MIN_MARGIN_S, obstacles.election_timeout_s(plan.cluster, programs))
    expected = predictions(assessment)
    measurements: list[Measurement] = []
    differences: list[Difference] = []
    try:
        for measurement in _measurements(plan, steps, expected, programs, show):
            measurements.append(measurement)
            differences += compare.differences(expected[measurement.step], measurement, margin_s)
    except (ClusterError, OSError) as error:
        place = f"step {len(measurements)} failed" if measurements else "the local cluster couldn't be set up"
        obstacle = f"{place}: {error}"
    notes = [*obstacles.approximations(plan.cluster, programs), *(_load_note() if differences or obstacle else ())]
    return Rehearsal(product, expected, tuple(measurements), tuple(differences), obstacle, tuple(notes))


def _load_note() -> Iterator[str]:
    load = 0.0
    if sys.platform != "win32":
        load = os.getloadavg()[0]
    cores = os.cpu_count() or 1
    if load > _OVERLOAD_PER_CORE * cores:
        yield (
            f"This machine is overloaded (load average {load:.0f}, CPU count {cores}), which can cause elections and"
            " downtime. Rehearse again when it's idle."
        )


def _measurements(
    plan: Plan, steps: Sequence[RunbookStep], expected: Sequence[Expected], programs: Programs, show: Show
) -> Iterator[Measurement]:
    """Yield a measurement for each step, up to the first one that fails. Raises ClusterError."""
    model = plan.cluster
    election_s = obstacles.election_timeout_s(model, programs)
    within_s = max(MIN_TIMEOUT_S, ELECTIONS * election_s)
    settle_s = _SETTLE_TIMEOUTS * max(election_s, _MIN_MARGIN_S)
    new_servers = _new_servers(steps, model.names)
    names = local_model.local_names(model, new_servers, programs)
    show(f"starting {programs.product.name}")
    with local_servers(local_model.local_spec(plan, names, new_servers, programs), names, programs) as servers:
        show("giving the servers their roles from the model")
        identities = initial_state.set_up(servers, model, within_s)
        local_steps = runbook_steps(local_model.local_plan(plan, identities))
        with Writer(servers.running, servers.write) as writer:
            if not _await_write(writer, within_s):
                raise ClusterError(f"it accepted no write within {within_s:g} s")
            writer.take_downtime_s()
            for number, prediction in enumerate(expected):
                position = f"step {number}/{len(expected) - 1}"
                operator = Operator(servers, within_s, partial(_show_at, show, position), rejoins=model.retry_join)
                operator.execute(_steps_of(number, steps), _steps_of(number, local_steps))
                show(f"{position}: measuring")
                is_writable = _await_write(writer, settle_s if operator.has_failed else within_s)
                observation = servers.await_observation(partial(_has_settled, prediction), settle_s)
                downtime_s = writer.take_downtime_s()
                yield Measurement(
                    number, observation, downtime_s, is_writable, tuple(operator.commands), tuple(operator.failures)
                )
                if operator.has_failed or not is_writable:
                    return


def _new_servers(steps: Sequence[RunbookStep], modeled: Sequence[str]) -> list[str]:
    """Return the servers that the runbook adds. They can include former members that start over."""
    added = (step for step in steps if step.action == "provision" or step.subject not in modeled)
    return [*dict.fromkeys(step.subject for step in added if step.subject)]


def _steps_of(number: int, steps: Sequence[RunbookStep]) -> list[RunbookStep]:
    return [step for step in steps if step.step == number]


def _has_settled(prediction: Expected, seen: Observation) -> bool:
    return bool(seen.leader) and compare.is_predicted(prediction, seen)


def _show_at(show: Show, position: str, activity: str) -> None:
    show(f"{position}: {activity}")


def _await_write(writer: Writer, within_s: float) -> bool:
    now = time.monotonic()
    return poll_until(lambda: writer.has_written_since(now), within_s, INTERVAL_S)
