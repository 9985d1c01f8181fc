"""The subjects of a sweep: the swarm, or a scenario. A subject is plain data, because it is sent to other processes."""

from __future__ import annotations

import shlex
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from math import exp, inf, lgamma, log, log1p
from time import perf_counter, process_time
from typing import Any, ClassVar, Final, Protocol

from raftsim.bughunt.mutants.mutant import flag
from raftsim.bughunt.mutants.run_with_mutant import Planted, package, player
from raftsim.bughunt.swarm.coverage import FACTS, Coverage
from raftsim.bughunt.swarm.swarm_run import STORM_S
from raftsim.bughunt.sweep.seed_result import BLOCKED, FAILED, PASS, VACUOUS, Result
from raftsim.machine.base import Machine
from raftsim.scenario.language.load import PROGRAM, parse
from raftsim.scenario.library import shell_word
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps import run_report as reports

SWARM: Final = "swarm"
EXCEPTION: Final = "exception"
_VERDICTS: Final = {reports.PASS: PASS, reports.VIOLATED: FAILED}  # a run with another verdict proves nothing
_INVARIANT: Final = "invariant "


class Subject(Protocol):
    """`name` is for people; `facts` are the rare events that its runs may show."""

    @property
    def name(self) -> str: ...

    @property
    def facts(self) -> Sequence[str]: ...

    def identity(self) -> dict[str, Any]:
        """The values that two sweeps of the same subject have in common."""

    def run(self, seed: int) -> Result:
        """The run of `seed`."""

    def replay(self, seed: int) -> str:
        """The command line that plays the run again."""

    def shrink(self, seed: int) -> str:
        """The command line that shrinks the run, empty if it cannot be shrunk."""


@dataclass(frozen=True, slots=True)
class Swarm:
    storm_s: float = STORM_S
    mutant: str = ""  # the planted bug
    machine: str = ""  # the name of an own state machine
    name: ClassVar[str] = SWARM
    facts: ClassVar[Sequence[str]] = FACTS

    def identity(self) -> dict[str, Any]:
        own = {"machine": self.machine} if self.machine else {}
        return {"subject": SWARM, "storm_s": self.storm_s, "mutant": self.mutant, **own}

    def run(self, seed: int) -> Result:
        there = package(self.mutant)
        ending = there.module("bughunt.swarm.swarm_run").play(
            seed, self.storm_s, machine=machine_in(there, self.machine)
        )
        verdict = {"pass": PASS, "violated": FAILED, "blocked": BLOCKED}.get(ending.verdict, VACUOUS)
        return Result(
            seed, verdict, ending.judge, ending.text, ending.facts, ending.drawn, ending.events, ending.virtual_s,
            ending.digest,
        )  # fmt: skip

    def replay(self, seed: int) -> str:
        return f"raftsim sweep {SWARM} -seeds={seed}..{seed}{self._flags}"

    def shrink(self, seed: int) -> str:
        return f"raftsim shrink {SWARM} -seed={seed}{self._flags}"

    @property
    def _flags(self) -> str:
        storm = "" if self.storm_s == STORM_S else f" -storm={self.storm_s:g}s"
        return storm + flag(self.mutant) + machine_flag(self.machine)


def machine_in(there: Planted, name: str) -> Callable[[], Machine] | None:
    """The own state machine `name`, with the classes of that package; None for an empty name."""
    if not name:
        return None
    machine: Callable[[], Machine] = there.module("agent.import_state_machine").NamedMachine(name)
    return machine


def machine_flag(name: str) -> str:
    """The option that names an own state machine in a command. Empty for an empty name."""
    return f" -machine={shlex.quote(name)}" if name else ""


@dataclass(frozen=True, slots=True)
class Story:
    """A scenario, as the text of its file: the file may not exist on the machine that runs it."""

    file: str
    text: str
    mutant: str = ""
    facts: ClassVar[Sequence[str]] = FACTS

    @property
    def name(self) -> str:
        return _parsed(self.text, self.file).name

    def identity(self) -> dict[str, Any]:
        return {"subject": self.file, "text": self.text, "mutant": self.mutant}

    def run(self, seed: int) -> Result:
        coverage = Coverage()
        scenario = _parsed(self.text, self.file)
        report = player(self.mutant)(scenario, seed, lambda _: None, [coverage.observe])
        invariant = report.reason.startswith(_INVARIANT)
        judge = (report.judge or report.verdict) if report.reason else ""
        if report.line and not invariant:
            judge += f", line {report.line}"
        text = report.reason.removeprefix(f"{_INVARIANT}{report.judge}, ")
        return Result(
            seed, _VERDICTS.get(report.verdict, VACUOUS), judge, text, dict(sorted(coverage.seen.items())), {},
            report.events or 0, report.virtual_s or 0.0, report.digest or "",
        )  # fmt: skip

    def replay(self, seed: int) -> str:
        return f"raftsim run {shell_word(self.file)} -seed={seed}{flag(self.mutant)}"

    def shrink(self, seed: int) -> str:
        if self.file.endswith(PROGRAM):
            return ""
        return f"raftsim shrink {shell_word(self.file)} -seed={seed}{flag(self.mutant)}"


def run_seeds(subject: Subject, seeds: Sequence[int]) -> list[Result]:
    """Run some seeds in this process. A run that raises an exception is a failure like any other."""
    return [_run(subject, seed) for seed in seeds]


def _run(subject: Subject, seed: int) -> Result:
    began = perf_counter()
    try:
        result = subject.run(seed)
    except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a failure
        frame = traceback.extract_tb(error.__traceback__)[-1]
        text = f"{type(error).__name__}: {error} ({frame.name}, line {frame.lineno})"
        result = Result(seed, FAILED, EXCEPTION, text)
    return replace(result, wall_s=perf_counter() - began)


@lru_cache(maxsize=4)
def _parsed(text: str, file: str) -> Scenario:
    return parse(text, file)


# How soon the swarm finds a planted bug: seeds and CPU time to detection.
#
# Every seed finds the bug with the same probability, so the number of seeds from one find to the next is geometric. A
# hunt ends with a given number of finds or with the last of its seeds. The confidence interval is exact in both cases
# (Clopper and Pearson 1934 count finds in a given number of seeds; a given number of finds is the reverse).

TAIL: Final = 0.025  # on either side of a 95 % interval
_HALVINGS: Final = 60  # of an interval: more than a float can tell apart


@dataclass(frozen=True, slots=True)
class Hunt:
    """`seeds` were played, `finds` of them found the mutant, `first` was the first of these.

    `wanted`: the number of finds that ends the hunt. `judges`: how often each judge found the mutant. `cpu_s`: of all
    runs together.
    """

    mutant: str
    seeds: int
    finds: int
    wanted: int
    first: int | None
    judges: dict[str, int] = field(default_factory=dict)
    cpu_s: float = 0.0

    @property
    def mean_seeds(self) -> float:
        """The mean number of seeds to a find, infinite without any."""
        return self.seeds / self.finds if self.finds else inf

    @property
    def mean_cpu_s(self) -> float:
        return self.cpu_s / self.finds if self.finds else inf

    @property
    def interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the true mean."""
        counted = self.finds == self.wanted  # the last seed was a find, because nothing else ends a hunt
        finds, seeds = (self.finds - 1, self.seeds - 1) if counted else (self.finds, self.seeds)
        most = _falls(lambda chance: at_most(finds, seeds, chance), TAIL)
        if not self.finds:
            return 1 / most, inf
        return 1 / most, 1 / _falls(lambda chance: at_most(self.finds - 1, self.seeds, chance), 1 - TAIL)


def hunt(mutant: str, seeds: Iterable[int], wanted: int, storm_s: float) -> Hunt:
    """Play `seeds` of the swarm with this mutant until it was found `wanted` times. Each storm lasts `storm_s`.

    An empty `mutant` plants no bug: every find is a false alarm.
    """
    package = Planted(mutant)
    play = package.module("bughunt.swarm.swarm_run").play
    judges: Counter[str] = Counter()
    played, first, began = 0, None, process_time()
    for seed in seeds:
        played += 1
        if judge := _judge(play, seed, storm_s):
            first = seed if first is None else first
            judges[judge] += 1
        if judges.total() == wanted:
            break
    spent_s = process_time() - began
    package.close()
    return Hunt(mutant, played, judges.total(), wanted, first, dict(judges.most_common()), spent_s)


def _judge(play: Callable[[int, float], Any], seed: int, storm_s: float) -> str:
    """The judge that found a violation in the run of that seed; empty if there was none."""
    try:
        ending = play(seed, storm_s)
    except Exception as error:  # noqa: BLE001 - an exception that escapes a run is a finding
        return f"exception {type(error).__name__}"
    return str(ending.judge) if ending.verdict == "violated" else ""


def at_most(finds: int, seeds: int, chance: float) -> float:
    """The probability of that many finds or fewer."""
    if not 0 < chance < 1:
        return float(chance == 0 or finds >= seeds)
    whole = lgamma(seeds + 1)
    logs = (
        whole - lgamma(k + 1) - lgamma(seeds - k + 1) + k * log(chance) + (seeds - k) * log1p(-chance)
        for k in range(min(finds, seeds) + 1)
    )
    return min(1.0, sum(map(exp, logs)))


def _falls(falling: Callable[[float], float], level: float) -> float:
    """The point in [0, 1] where a falling function goes below `level`; 1 if it never does."""
    low, high = 0.0, 1.0
    for _ in range(_HALVINGS):
        middle = (low + high) / 2
        low, high = (middle, high) if falling(middle) > level else (low, middle)
    return high
