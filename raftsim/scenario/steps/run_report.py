"""A run's report, with its verdict and statistics."""

from collections import Counter
from dataclasses import asdict, dataclass, field
from typing import Any, Final, TypedDict

from raftsim.check import CheckResult, Operation
from raftsim.check.violation import Violation
from raftsim.scenario.verdicts import Verdict
from raftsim.trace.timeline.figures import Figures

PASS: Final = "pass"
VIOLATED: Final = "violated"  # an invariant or condition failed, a wait timed out, or a write was lost
INVALID: Final = "invalid"  # a step couldn't run, for example because its selector matched no server
VACUOUS: Final = "vacuous"  # a fault had no effect, so the run proves nothing
UNDECIDED: Final = "unknown"  # a check was inconclusive, or couldn't run
STOPPED: Final = "stopped"  # the run was stopped before its last step, so some conditions weren't checked
UNREACHABLE: Final = "unreachable"  # the cluster couldn't be started or reached

LIVENESS: Final = "liveness"  # a wait timed out
DURABILITY: Final = "acknowledged writes"  # an acknowledged write can no longer be read
EXPECTATION: Final = "expectation"  # any other condition in the file failed


@dataclass(slots=True)
class Checked:
    """The evidence behind a verdict. Requests to a custom state machine aren't counted."""

    invariants: int = 0  # Raft invariants that were checked after every event
    acknowledged_writes: int = 0  # unconditional writes covered by `acked: present`, which reads each key
    keys_read_back: int = 0
    linearizable_reads: int = 0  # completed operations in the client history that was found to be linearizable
    linearizable_writes: int = 0
    expected_reads: int = 0  # reads in `get` steps that were compared with an expected value
    snapshot_installs: int = 0  # according to a product's logs, if the scenario needs one


class FaultJson(TypedDict):
    fault: str
    effect_count: int


class ReportJson(TypedDict):
    """A report in `-json` output. The keys are public (docs/reference/scenario-language.md)."""

    schema: str
    name: str
    file: str
    verdict: Verdict
    reason: str
    failed_check: str
    line: int
    seed: int
    story: str
    figures: dict[str, Any]  # see `Figures.plain`
    faults: list[FaultJson]
    checked: dict[str, int]  # the fields of `Checked`
    digest: str | None
    events: int | None
    virtual_s: float | None
    wall_s: float


@dataclass(slots=True)
class Report:
    """The result of one run of a scenario.

    `reason` is the full message for users. Code should read these fields instead of parsing it:

    - `problem`: why the verdict isn't `pass`, without the cluster state. Empty if the run passed.
    - `advice`: what in the cluster's state explains the problem, and which step would help. Often empty.
    - `state`: a description of the servers at the time of the failure. Empty if the failure doesn't include one.
    - `failed_check`: the check that failed, which is an invariant's name, LIVENESS, DURABILITY, or EXPECTATION.
    - `violation`: the invariant violation, or None if no invariant was violated.
    - `detail`: the same as `problem`, but without the name of the violated invariant.
    - `line`: the step's line number in the file, or 0 if there's none.

    `step_starts` holds the line number and start time of every step that ran.
    """

    name: str
    file: str
    seed: int
    verdict: Verdict = PASS
    problem: str = ""
    state: str = ""
    failed_check: str = ""
    line: int = 0
    violation: Violation | None = None
    step_starts: list[tuple[int, float]] = field(default_factory=list)
    expectations: int = 0  # number of conditions that were checked and held
    # Each fault's effect count. A count of 0 makes the run vacuous.
    faults: list[tuple[str, int]] = field(default_factory=list)
    history_result: CheckResult | None = None  # the result of checking the client histories
    histories: dict[str, list[Operation]] = field(default_factory=dict)  # each client group's operations
    elections: int = 0  # number of leaders seen, counting each term once
    writes: Counter[str] = field(default_factory=Counter)
    checked: Checked = field(default_factory=Checked)
    digest: str | None = None
    events: int | None = None
    ended_s: float = 0.0  # the scenario time at which the run passed or failed
    virtual_s: float | None = None  # simulated runs only
    first_checked: dict[str, float] = field(default_factory=dict)  # when each invariant was first checked
    wall_s: float = 0.0
    story: str = ""  # `figures` in one sentence, for `raftsim run`
    crashed_zone: str = ""  # the first zone in which `crash` steps killed every server
    page: object = None  # the `Run` for an HTML report, whose type is in a package that this one can't import
    advice: str = ""
    logs: str = field(default="", repr=False)  # the agents' output, in the agent tier
    summary: str = ""  # the statistics of a swarm plan's run, which has no expectations or writes to count
    figures: Figures = field(default_factory=Figures)
    ran_all_steps: bool = False

    @property
    def reason(self) -> str:
        """The full message for users: the problem, followed by any advice and the cluster state."""
        return with_state(self.problem, self.state, self.advice)

    @property
    def detail(self) -> str:
        """The problem without the name of the violated invariant, for output that shows `failed_check` separately."""
        if self.violation is None:
            return self.problem
        return f"at {self.violation.time:.6f} s: {self.violation.sentence}"

    @property
    def caveat(self) -> str:
        """Why `figures` may not mean what the user thinks, or ""."""
        if not self.crashed_zone:
            return ""
        return (
            f"All of zone {self.crashed_zone} crashed, so these figures are for exiting processes, whose hosts refuse "
            "connections. A lost zone is silent: to measure that, use 'power_off'."
        )

    def plain(self) -> ReportJson:
        """Return the report as JSON data for `-json`."""
        return {
            "schema": "raftsim.run/1",
            "name": self.name,
            "file": self.file,
            "verdict": self.verdict,
            "reason": self.reason,
            "failed_check": self.failed_check,
            "line": self.line,
            "seed": self.seed,
            "story": self.story,
            "figures": self.figures.plain(),
            "faults": [{"fault": fault, "effect_count": count} for fault, count in self.faults],
            "checked": asdict(self.checked),
            "digest": self.digest,
            "events": self.events,
            "virtual_s": None if self.virtual_s is None else round(self.virtual_s, 6),
            "wall_s": round(self.wall_s, 3),
        }


def with_state(problem: str, state: str, advice: str = "") -> str:
    """Append the advice and the description of the cluster state, if there are any, to a failure message."""
    if advice:
        problem = f"{problem.removesuffix('.')}. {advice}"
    return f"{problem.removesuffix('.')}. State: {state}" if state else problem
