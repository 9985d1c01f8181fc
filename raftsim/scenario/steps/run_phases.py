"""The phases of a run: set up the cluster, run each step, and check the final conditions."""

from dataclasses import dataclass

from raftsim.faults.fault import Effect
from raftsim.scenario.model.conditions import Condition
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.background_faults import BackgroundFaults, drift_clock
from raftsim.scenario.steps.basic_actions import expect
from raftsim.scenario.steps.final_checks import Linearizable
from raftsim.scenario.steps.initial_roles import assign_initial_roles
from raftsim.scenario.steps.model_notes import model_notes
from raftsim.scenario.steps.request_check import check_requests
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import VACUOUS


async def begin(context: RunContext, scenario: Scenario) -> None:
    """Assign the initial roles, and start the clients, the clock drift, and the background faults."""
    context.say(f"{len(context.target.names)} servers started")
    for name, value in scenario.varies.items():
        context.say(f"vary {name} = {value}")
    for note in model_notes(scenario.cluster):
        context.say(note)
    context.waits_for_leader = not scenario.violates  # A counterexample skips the steps that can't run immediately.
    await assign_initial_roles(context, scenario.cluster)
    context.product = scenario.cluster.product
    context.has_safeguards = scenario.cluster.settings.protect_quorum
    context.default_within_s = scenario.cluster.default_within_s
    context.start_clients(scenario.clients)
    for clock in scenario.clocks:
        drift_clock(context, clock)
    start_background(context, scenario)


def start_background(context: RunContext, scenario: Scenario) -> None:
    """Start the background faults, and the checks of the `always` conditions."""
    context.always = scenario.always
    if scenario.background is not None:
        background = BackgroundFaults(context, scenario.background)
        effect = Effect(background.count_effective, "none of the faults took effect")
        context.background.append(context.effects.watch("background", effect))


async def execute(context: RunContext, step: Step) -> None:
    """Run one step. Raises Ended."""
    start_step(context, step)
    await step.action.execute(context)


def start_step(context: RunContext, step: Step) -> None:
    """Record that a step is about to run, and make it read the servers' statuses again."""
    record_step(context, step)
    context.target.discard_statuses()


def record_step(context: RunContext, step: Step) -> None:
    now = context.target.now()
    context.report.line = step.line
    context.report.step_starts.append((step.line, now))
    context.server_groups.history.marks[step.verb] = now


@dataclass(frozen=True, slots=True)
class Repeat:
    """Repeat a list of steps `count` times."""

    count: int
    steps: tuple[Step, ...]

    async def execute(self, context: RunContext) -> None:
        for step in self.unrolled:
            await execute(context, step)

    @property
    def unrolled(self) -> tuple[Step, ...]:
        return self.steps * self.count


async def finish(context: RunContext, scenario: Scenario) -> None:
    """Check the final conditions and the requests, and check that every fault took effect. Raises Ended."""
    context.report.line = 0
    context.report.ran_all_steps = True
    await context.finish_commands()
    context.target.discard_statuses()
    await expect(context, final_conditions(scenario), "expect")
    context.report.line = 0
    check_requests(context)
    context.effects.finish(context.effects.watches)
    if not scenario.requires_effects:
        context.vacuous.clear()
    context.vacuous += context.unrepaired_servers()
    for name, results in context.server_groups.history.client_results.items():
        if not results.acked(0.0):
            context.vacuous.append(f"clients {name}: no operation was ever acknowledged")
    if context.vacuous and not scenario.violates:
        raise Ended(VACUOUS, "; ".join(context.vacuous))


def final_conditions(scenario: Scenario) -> tuple[Condition, ...]:
    """Return the final conditions: the scenario's own, plus linearizability if it has clients."""
    checks_linearizability = any(
        isinstance(final_check, Linearizable) for condition in scenario.expect for final_check in condition.final_checks
    )
    if checks_linearizability or not scenario.clients:
        return scenario.expect
    return *scenario.expect, Condition("{linearizable: true}", 0, (), final_checks=(Linearizable(),))
