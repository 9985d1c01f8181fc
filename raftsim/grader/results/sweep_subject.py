"""Wrap an implementation as a sweep subject, so that its seeds can run in several processes."""

import os
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, ClassVar, Final

from raftsim.bughunt.sweep.seed_result import FAILED, PASS, VACUOUS, Result
from raftsim.grader.invariants.rules import ENABLED_BY, ENABLED_BY_LABS, ENABLED_BY_PROGRAMS, LAB_CHECKS, MESSAGES
from raftsim.grader.lab import checks
from raftsim.grader.libraries.known_issues import KnownIssue
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.loading.contract import SNAPSHOT
from raftsim.grader.loading.feature_declaration import NEEDED_FACTS
from raftsim.grader.loading.implementation import BadImplementation, Implementation
from raftsim.grader.loading.state_facts import LOG, ROLE, TERM, VOTE
from raftsim.grader.results import next_steps
from raftsim.grader.results.misread_logs import MISREAD_LOG, is_log_misread
from raftsim.grader.simulating.run import ELECTIONS, MIXED, SNAPSHOTS, Options, Run, RunResult
from raftsim.grader.simulating.trial_runs import load_and_probe
from raftsim.scenario.library import shell_quote
from raftsim.scenario.record_replay import EXEC, LAB, LIBRARY

_CONSISTENT_LOG: Final = "a log slice that ends at the LastLogIndex in the server's RequestVote"


@dataclass(frozen=True, slots=True)
class UserRaft:
    """The implementation in `source`, which is either a file or a program's command line.

    For an MIT lab solution, `source` is the solution's directory and `lab` is the command returned by `lab.build`. For
    a library, `source` is the value of `-library` that selects exactly `library`, which each worker builds for itself.
    In each result, `facts` holds the invariants that were checked, and the `text` of a pass has one line per warning.
    """

    source: str
    options: Options
    is_program: bool = False
    lab: tuple[str, ...] = ()
    flags: tuple[str, ...] = ()  # the other flags that a replay needs
    library: PinnedLibrary | None = None
    ignores_log: bool = False  # for a seed in which raftsim misreads the log
    facts: ClassVar[Sequence[str]] = ()

    @property
    def name(self) -> str:
        return self.source

    def identity(self) -> dict[str, Any]:
        return {"subject": self.source, "servers": self.options.servers}

    @property
    def enabled_by(self) -> Mapping[str, str]:
        """Instructions for exposing each fact in this kind of implementation."""
        if self.lab:
            instructions = _enabled_by_labs(self.load().missing_fields)
            return {**instructions, LOG: _CONSISTENT_LOG} if self.ignores_log else instructions
        return ENABLED_BY_PROGRAMS if self.is_program else ENABLED_BY

    @property
    def expects_snapshots(self) -> bool:
        """Whether snapshots are part of the task. They aren't in the early years of the MIT lab."""
        return not self.lab or bool(checks.selected_checks(int(self.lab[-1]), SNAPSHOTS, has_snapshots=True))

    @property
    def language(self) -> str:
        """The file extension of the template that the implementation is based on, `next_steps.LAB`, or ""."""
        if self.library:
            return ""
        if not self.is_program:
            return ".py"
        if self.lab:
            return next_steps.LAB
        words = shlex.split(self.source)
        sources = [Path(word) for word in words] + [Path(f"{word}.go") for word in words[:1]]  # as in `go build`
        return next((file.suffix for file in sources if file.suffix in (".js", ".go") and os.path.isfile(file)), "")

    @property
    def trace_source(self) -> str:
        """The source for a trace's header. Its form tells other commands that they can't replay the run."""
        if self.is_program:
            return f"{self._flag}{self.source}"
        return Path(self.load().file).name

    @property
    def _flag(self) -> str:
        """The flag that precedes `source` on the command line, unless the source is a file."""
        if self.library:
            return LIBRARY
        return LAB if self.lab else EXEC

    def load(self) -> Implementation:
        """Load and probe the implementation. Raises BadImplementation."""
        user = load_and_probe(self.source, self.is_program, self.lab, self.library)
        return replace(user, facts=user.facts - {LOG}) if self.ignores_log else user

    def reproducing(self, result: Result) -> UserRaft:
        """Return the subject that reproduces `result`."""
        return replace(self, ignores_log=MISREAD_LOG in result.facts)

    def known_issues(self, references: Sequence[str]) -> list[KnownIssue]:
        """Return the library's known issues that have these references."""
        issues = self.library.library.known_issues if self.library else ()
        return [issue for issue in issues if issue.reference in references]

    def lab_checks(self, seed: int) -> tuple[checks.Check, ...]:
        """Return the lab checks that run after this seed's simulation."""
        if not self.lab or seed % checks.SEED_INTERVAL:
            return ()
        _, _, year = self.lab
        return checks.selected_checks(int(year), self.options.only, has_snapshots=SNAPSHOT in self.load().facts)

    def run_lab_checks(self, seed: int) -> checks.Round:
        return checks.run_round(self.lab, self.lab_checks(seed), seed)

    def run(self, seed: int) -> Result:
        return self.result(seed, Run(self.load(), seed, self.options).simulate())

    def result(self, seed: int, ending: RunResult) -> Result:
        """Return the result for a seed whose simulation has ended. This runs the seed's lab checks, if it has any."""
        if ending.violation and is_log_misread(self.load(), seed, self.options, ending.violation.invariant):
            rerun = replace(self, ignores_log=True).run(seed)
            return replace(rerun, facts={**rerun.facts, MISREAD_LOG: 1})
        rules = dict.fromkeys(sorted(ending.exercised), 1)
        if ending.violation:
            verdict = FAILED
            invariant = ending.violation.invariant
            text = ending.violation.sentence
        elif self.lab_checks(seed) and not ending.undecided:
            failure, warnings = self.run_lab_checks(seed)
            rules[LAB_CHECKS] = 1
            verdict, invariant = (FAILED, LAB_CHECKS) if failure else (PASS, "")
            text = failure.sentence if failure else "\n".join(warnings)
        else:
            verdict = VACUOUS if ending.undecided else PASS
            invariant = ""
            text = ending.undecided
        return Result(seed, verdict, invariant, text, rules, {}, ending.events, ending.virtual_s)

    def check(self) -> None:
        """Raise BadImplementation if the source can't be tested with these options."""
        facts = self.load().facts
        if self.options.only == ELECTIONS and not {TERM, ROLE} <= facts:
            needs = " and ".join(self.enabled_by[fact] for fact in (TERM, ROLE))
            raise BadImplementation(f"{self.source}: to test only elections, raftsim needs {needs}")
        if self.options.only == SNAPSHOTS and SNAPSHOT not in facts:
            if not self.expects_snapshots:
                raise BadImplementation(
                    f"{self.source}: this year's lab has no part D, so there are no snapshots to test"
                )
            raise BadImplementation(f"{self.source}: to test snapshots, raftsim needs {self.enabled_by[SNAPSHOT]}")
        for feature, needed in NEEDED_FACTS.items():
            missing = [self.enabled_by[fact] for fact in needed if fact not in facts]
            if feature in facts and missing and not self.options.only:
                raise BadImplementation(f"{self.source}: to test {feature!r}, raftsim needs {' and '.join(missing)}")

    def replay(self, seed: int) -> str:
        """Return the command that reproduces this seed's run."""
        return " ".join([self.command(self.options.only), *self.flags, f"-seed={seed}"])

    def command(self, only: str) -> str:
        """Return the command that tests one part of this implementation, or all parts if `only` is ""."""
        words = ["raftsim test", shell_quote(self.source)]
        if self.is_program:
            words[-1] = f"{self._flag}{words[-1]}"
        if self.options.servers != (MIXED if self.lab else Options().servers):
            words.append(f"-servers={self.options.servers}")
        if only:
            words.append(f"-only={only}")
        return " ".join(words)

    def shrink(self, seed: int) -> str:  # noqa: ARG002
        """Return an empty string, because the replay command already shrinks the run."""
        return ""


def _enabled_by_labs(missing_fields: Sequence[str]) -> Mapping[str, str]:
    """Return the instructions for a lab solution, with the names of any fields that its RPCs are missing."""
    if not missing_fields:
        return ENABLED_BY_LABS
    fields = " and ".join(missing_fields)
    return {**ENABLED_BY_LABS, MESSAGES: fields, VOTE: f"{ENABLED_BY_LABS[VOTE]} and {fields}"}
