"""The report of a run: its verdict, and the numbers that support it."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from raftsim.check import Judgement, Operation
from raftsim.check.violation import Violation

PASS = "pass"
VIOLATED = "violated"  # an invariant or a condition does not hold, a wait timed out, or an acknowledged write is lost
INVALID = "invalid"  # a step could not be taken, as its selector found no server
VACUOUS = "vacuous"  # a fault had no effect, so that the run proves nothing
UNDECIDED = "unknown"  # a checker could not decide whether a history of clients is correct
STOPPED = "stopped"  # the run was stopped before its last step, so that some conditions were not checked
UNREACHABLE = "unreachable"  # the cluster could not be started or reached

LIVENESS = "liveness"  # a wait timed out
DURABILITY = "acknowledged writes"  # an acknowledged write cannot be read any more
EXPECTATION = "expectation"  # any other condition of the file does not hold


@dataclass(slots=True)
class Report:
    """The result of one run of a scenario.

    `reason` is the full message for users. Code should read these fields instead of parsing it:

    - `problem`: why the verdict isn't `pass`, without the cluster state. Empty if the run passed.
    - `state`: a description of the servers at the time of the failure. Empty if the failure has none.
    - `judge`: the check that failed, which is the name of an invariant, LIVENESS, DURABILITY or EXPECTATION.
    - `violation`: the violation of an invariant, or None if no invariant was violated.
    - `detail`: the same as `problem`, but without the name of the violated invariant.
    - `line`: the line of the step in the file, or 0 if there's none.

    `taken` holds the line and the time of every step.
    """

    name: str
    file: str
    seed: int
    verdict: str = PASS
    problem: str = ""
    state: str = ""
    judge: str = ""
    line: int = 0
    violation: Violation | None = None
    taken: list[tuple[int, float]] = field(default_factory=list)
    expectations: int = 0  # conditions that were checked and held
    faults: list[tuple[str, int]] = field(default_factory=list)  # the number of effects of each; 0 makes a run vacuous
    judgement: Judgement | None = None  # on the histories of clients
    histories: dict[str, list[Operation]] = field(default_factory=dict)  # the operations of each group of clients
    elections: int = 0  # leaders seen, each term counted once
    writes: Counter[str] = field(default_factory=Counter)
    digest: str | None = None
    events: int | None = None
    virtual_s: float | None = None  # simulated runs only
    judged: dict[str, float] = field(default_factory=dict)  # the time at which each invariant was first checked
    wall_s: float = 0.0
    story: str = ""  # a sentence on the times without a leader and without a write, if the caller observed the run
    page: Any = None  # set by callers that write an HTML report; this package never reads it

    @property
    def reason(self) -> str:
        """The full message for users: the problem, followed by the cluster state."""
        return with_state(self.problem, self.state)

    @property
    def detail(self) -> str:
        """The problem without the name of the violated invariant, for output that shows `judge` separately."""
        if self.violation is None:
            return self.problem
        return f"at {self.violation.time:.6f} s: {self.violation.sentence}"

    def plain(self) -> dict[str, object]:
        """For `-json`."""
        return {
            "schema": "raftsim.run/1",
            "name": self.name,
            "file": self.file,
            "verdict": self.verdict,
            "reason": self.reason,
            "judge": self.judge,
            "line": self.line,
            "seed": self.seed,
            "story": self.story,
            "faults": [{"fault": fault, "felt": felt} for fault, felt in self.faults],
            "digest": self.digest,
            "events": self.events,
            "virtual_s": None if self.virtual_s is None else round(self.virtual_s, 6),
            "wall_s": round(self.wall_s, 3),
        }


def with_state(problem: str, state: str) -> str:
    """Append the description of the cluster state, if there is one, to a failure message."""
    return f"{problem}; there is: {state}" if state else problem
