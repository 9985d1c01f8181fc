"""Generates and executes swarm plans in either tier, with or without a mutant or a custom state machine."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, Protocol, cast

from raftsim import __version__
from raftsim.agent import ConfigError
from raftsim.agent.import_state_machine import NamedMachine
from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.quoting import escaped
from raftsim.base.tiers import AGENT, PROTOCOL
from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.plans.plan_file import PlanFile, plan_text, read_plan
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.swarm.swarm_run import Recording, RunResult, reason_of
from raftsim.scenario.language.problems import BadScenario
from raftsim.sim.server_config import Observer
from raftsim.trace.file import Header, TraceWriter

# Imported on demand, because the agent tier needs aiohttp.
SWARM_MODULES: Final[dict[str, str]] = {PROTOCOL: "bughunt.swarm.swarm_run", AGENT: "bughunt.agent_swarm.agent_run"}
NO_CUSTOM_MACHINE: Final = "the agent tier's swarm doesn't support custom state machines"


class TierSwarm(Protocol):
    """What each of the SWARM_MODULES provides. swarm/swarm_run.py describes the functions."""

    STORM_S: float
    FACTS: Sequence[str]

    def generate(self, seed: int, storm_s: float) -> RunPlan: ...
    def validate(self, plan: RunPlan) -> None: ...
    def execute(self, plan: RunPlan, **options: Any) -> RunResult: ...
    def record(self, plan: RunPlan, observers: Iterable[Observer], **options: Any) -> Recording: ...
    def trace_header(self, plan: RunPlan, header: Header, **options: Any) -> Header: ...


def swarm_of(tier: str, mutant: str = "") -> TierSwarm:
    return cast("TierSwarm", package(mutant).module(SWARM_MODULES[tier]))


@dataclass(frozen=True, slots=True)
class PlanRunner:
    """Executes valid plans. `mutant` and `machine` are names, and may be empty."""

    mutant: str = ""
    machine: str = ""

    def execute(self, plan: RunPlan) -> RunResult:
        return swarm_of(plan.tier, self.mutant).execute(plan, **self._options())

    def record(self, plan: RunPlan, observers: Iterable[Observer]) -> Recording:
        return swarm_of(plan.tier, self.mutant).record(plan, observers, **self._options())

    def trace(self, plan: RunPlan, path: str, file: str, text: str, observers: Iterable[Observer] = ()) -> Recording:
        """Write a trace to `path`, with `file` and its `text` as the source. Raises OSError."""
        header = Header(file, text, plan.seed, {}, __version__, self.mutant)
        header = swarm_of(plan.tier, self.mutant).trace_header(plan, header, **self._options())
        with TraceWriter(path, header) as trace:
            recording = self.record(plan, [trace, *observers])
            trace.end(recording.result.verdict, reason_of(recording.result), recording.first_checked)
        return recording

    def _options(self) -> dict[str, Any]:
        if not self.machine:
            return {}
        return {"machine": package(self.mutant).module("agent.import_state_machine").NamedMachine(self.machine)}


def load_plan(file: str, machine: str = "", tier: str | None = None) -> PlanFile | None:
    """Return None unless `file` is a plan file. The other arguments are the options' values. Raises Failure."""
    with failing(BadScenario, code=BAD_INPUT):
        saved = read_plan(file)
    if saved is None:
        return None
    if tier not in (None, saved.plan.tier):
        raise Failure(f"-tier: {escaped(file)} is a plan for the {saved.plan.tier} tier", code=BAD_INPUT)
    if machine:
        saved = replace(saved, text=plan_text(saved.plan, file, machine), machine=machine)
    check_plan(saved)
    return saved


def check_plan(saved: PlanFile) -> None:
    """Raise Failure unless the plan's tier can run it. This imports its custom state machine."""
    try:
        swarm_of(saved.plan.tier).validate(saved.plan)
        if saved.machine and saved.plan.tier == AGENT:
            raise ValueError(NO_CUSTOM_MACHINE)
        if saved.machine:
            NamedMachine(saved.machine).check_for_clients()
    except (ValueError, ConfigError) as error:
        raise Failure(f"{escaped(saved.file)}: error: {error}", code=BAD_INPUT) from None
