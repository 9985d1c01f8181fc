"""What a sweep can run: the swarm or a scenario. Subjects are plain data, because they're sent to other processes."""

import traceback
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from time import perf_counter
from typing import Any, ClassVar, Final, Protocol

from raftsim.base.tiers import AGENT, PROTOCOL, Tier, tier_flag
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.bughunt.plans.plan_file import PlanFile
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.single_run.plan_runner import PlanRunner, swarm_of
from raftsim.bughunt.swarm.coverage import SCENARIO_FACTS, Coverage
from raftsim.bughunt.swarm.swarm_run import STORM_S
from raftsim.bughunt.sweep.possible_events import possible_events
from raftsim.bughunt.sweep.seed_result import BLOCKED, FAILED, PASS, VACUOUS, Figure, Result
from raftsim.report.sweep_result import COMMIT_LATENCY, FIGURES, NO_LEADER, WRITE_STALL
from raftsim.scenario.language.load import PROGRAM, parse, vary_choices
from raftsim.scenario.language.vary import Choice, draw_values
from raftsim.scenario.library import shell_quote
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import mutant_flag, override_flags
from raftsim.scenario.steps import run_report as reports
from raftsim.trace.timeline.figures import Figures

SWARM: Final = "swarm"
EXCEPTION: Final = "exception"
MAX_DESIGNS: Final = 32  # the most combinations of values that one sweep compares
_VERDICTS: Final = {reports.PASS: PASS, reports.VIOLATED: FAILED}  # any other verdict is treated as vacuous


class Runnable(Protocol):
    """The part of a subject that a worker needs."""

    def run(self, seed: int) -> Result:
        """Run one seed."""


class Subject(Runnable, Protocol):
    """Something that a sweep can run. `name` is for display, and `facts` lists the rare events that it counts."""

    @property
    def name(self) -> str: ...

    @property
    def facts(self) -> Sequence[str]: ...

    @property
    def possible_facts(self) -> Collection[str]:
        """The rare events that this subject could cause."""

    @property
    def runs_agents(self) -> bool:
        """Whether it runs in the agent tier, which a flag or its file can select."""

    def identity(self) -> dict[str, Any]:
        """Return the values that must match for two sweeps to have the same subject."""

    def replay(self, seed: int) -> str:
        """Return the command that repeats the run."""

    def shrink(self, seed: int) -> str:
        """Return the command that shrinks the run, or an empty string if it can't be shrunk."""


@dataclass(frozen=True, slots=True)
class Swarm:
    """One tier's swarm. With `saved`, every seed runs that file's plan instead of generating one."""

    storm_s: float = STORM_S
    mutant: str = ""  # empty if there's no mutant
    machine: str = ""  # the name of a custom state machine
    tier: str = PROTOCOL
    saved: PlanFile | None = None

    @property
    def name(self) -> str:
        if self.saved is not None:
            return self.saved.name
        return SWARM if self.tier == PROTOCOL else f"{self.tier}-{SWARM}"

    @property
    def facts(self) -> Sequence[str]:
        return swarm_of(self.tier).FACTS

    @property
    def runs_agents(self) -> bool:
        return self.tier == AGENT

    @property
    def possible_facts(self) -> Collection[str]:
        return self.facts

    def identity(self) -> dict[str, Any]:
        custom_machine = {"machine": self.machine} if self.machine else {}
        source = {"storm_s": self.storm_s} if self.saved is None else {"text": self.saved.text}
        return {"subject": self.name, **source, "mutant": self.mutant, **custom_machine}

    def plan(self, seed: int) -> RunPlan:
        if self.saved is not None:
            return replace(self.saved.plan, seed=seed)
        return swarm_of(self.tier).generate(seed, self.storm_s)

    def run(self, seed: int) -> Result:
        return self.execute(self.plan(seed))

    def execute(self, plan: RunPlan) -> Result:
        """Run a valid plan. An exception in the run is reported like any other failure."""
        try:
            run_result = PlanRunner(self.mutant, self.machine).execute(plan)
        except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a failure
            return replace(_exception_result(plan.seed, error), virtual_s=plan.storm_s)
        verdict = {"pass": PASS, "violated": FAILED, "blocked": BLOCKED}.get(run_result.verdict, VACUOUS)
        return Result(
            plan.seed,
            verdict,
            failed_check=run_result.failed_check,
            text=run_result.text,
            facts=run_result.facts,
            drawn=run_result.drawn,
            events=run_result.events,
            virtual_s=run_result.virtual_s,
            digest=run_result.digest,
        )

    def replay(self, seed: int) -> str:
        if self.saved is not None:
            return f"raftsim run {shell_quote(self.saved.file)} -seed={seed}{self._flags}"
        return f"raftsim sweep {SWARM} -seeds={seed}..{seed}{self._flags}"

    def shrink(self, seed: int) -> str:
        subject = SWARM if self.saved is None else shell_quote(self.saved.file)
        return f"raftsim shrink {subject} -seed={seed}{self._flags}"

    @property
    def _flags(self) -> str:
        flags = mutant_flag(self.mutant) + override_flags(self.machine)
        if self.saved is not None:
            return flags
        is_default = self.tier == PROTOCOL and not (self.mutant and CATALOGUE[self.mutant].tier != PROTOCOL)
        tier = "" if is_default else f" -tier={self.tier}"
        storm = "" if self.storm_s == swarm_of(self.tier).STORM_S else f" -storm={self.storm_s:g}s"
        return tier + storm + flags


@dataclass(frozen=True, slots=True)
class ScenarioSubject:
    """A scenario to sweep. It includes the file's text, because the file may not exist on the machine that runs it."""

    file: str
    text: str
    mutant: str = ""
    tier: Tier | None = None  # the value of -tier, which has already been applied to `text`
    machine: str = ""  # likewise for -machine
    settings: tuple[str, ...] = ()  # and for -set
    facts: ClassVar[Sequence[str]] = SCENARIO_FACTS

    @property
    def name(self) -> str:
        return _parsed(self.text, self.file).name

    @property
    def possible_facts(self) -> Collection[str]:
        return possible_events(_parsed(self.text, self.file))

    @property
    def runs_agents(self) -> bool:
        return _parsed(self.text, self.file).tier == AGENT

    @property
    def choices(self) -> Mapping[str, Choice]:
        """The entries in the scenario's `vary` section."""
        return _choices(self.text, self.file)

    def identity(self) -> dict[str, Any]:
        return {"subject": self.file, "text": self.text, "mutant": self.mutant}

    def run(self, seed: int) -> Result:
        try:
            result = self._execute(seed)
        except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a failure
            result = replace(_exception_result(seed, error), figures=dict.fromkeys(FIGURES), cut_short=True)
        values = draw_values(self.choices, seed)
        return replace(result, varied={name: choice.group_of(values[name]) for name, choice in self.choices.items()})

    def _execute(self, seed: int) -> Result:
        coverage = Coverage()
        scenario = _parsed(self.text, self.file)
        report = mutant_runner(self.mutant)(scenario, seed, lambda _: None, [coverage.observe])
        failed_check = (report.failed_check or report.verdict) if report.reason else ""
        if report.line and report.violation is None:
            failed_check += f", line {report.line}"
        return Result(
            seed,
            _VERDICTS.get(report.verdict, VACUOUS),
            failed_check=failed_check,
            text=reports.with_state(report.detail, report.state),
            problem=report.detail,
            facts=dict(sorted(coverage.seen.items())),
            events=report.events or 0,
            virtual_s=report.virtual_s or 0.0,
            digest=report.digest or "",
            figures=_figures(report.figures),
            caveat=report.caveat,
            cut_short=not report.ran_all_steps or report.verdict not in _VERDICTS or report.figures.outages is None,
        )

    def replay(self, seed: int) -> str:
        return f"raftsim run {shell_quote(self.file)} -seed={seed}{self.flags}"

    def shrink(self, seed: int) -> str:
        if self.file.endswith(PROGRAM):
            return ""
        return f"raftsim shrink {shell_quote(self.file)} -seed={seed}{self.flags}"

    @property
    def flags(self) -> str:
        return tier_flag(self.tier) + mutant_flag(self.mutant) + override_flags(self.machine, self.settings)


def _figures(figures: Figures) -> dict[str, Figure | None]:
    """Return the figures that a sweep summarizes, rounded as `raftsim run -json` rounds them."""
    plain = figures.plain()
    outages, stall, latency_s = plain["outages"], plain["write_stall"], plain["commit_latency_s"]
    is_down = not all(each["ended"] for each in outages or ())
    return {
        NO_LEADER: None if outages is None else Figure(plain["no_leader_s"], is_down),
        WRITE_STALL: None if stall is None else Figure(stall["length_s"], is_down or not stall["ended"]),
        COMMIT_LATENCY: None if latency_s is None else Figure(latency_s),
    }


def run_seeds(subject: Runnable, seeds: Sequence[int]) -> list[Result]:
    """Run seeds in the current process. An exception in a run is reported like any other failure."""
    return [_run(subject, seed) for seed in seeds]


def _run(subject: Runnable, seed: int) -> Result:
    start = perf_counter()
    try:
        result = subject.run(seed)
    except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a failure
        result = _exception_result(seed, error)
    return replace(result, wall_s=perf_counter() - start)


def _exception_result(seed: int, error: Exception) -> Result:
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return Result(seed, FAILED, EXCEPTION, f"{type(error).__name__}: {error} ({frame.name}, line {frame.lineno})")


@lru_cache(maxsize=MAX_DESIGNS)
def _parsed(text: str, file: str) -> Scenario:
    return parse(text, file)


@lru_cache(maxsize=MAX_DESIGNS)
def _choices(text: str, file: str) -> dict[str, Choice]:
    return vary_choices(_parsed(text, file))
