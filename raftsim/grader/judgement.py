"""Judges an implementation: plays seeds until one fails, then looks for the shortest run with the same failure."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache
from io import StringIO
from pathlib import Path
from types import FrameType
from typing import Any, ClassVar, Final, TextIO

from raftsim.bughunt.sweep.process_pool import Inline, processes, spread
from raftsim.bughunt.sweep.seed_result import FAILED, PASS, VACUOUS, Result
from raftsim.check.messages import NoException
from raftsim.grader.cluster import UnreadableLog
from raftsim.grader.implementation import (
    ENABLED_BY,
    ENABLED_BY_LABS,
    ENABLED_BY_PROGRAMS,
    MESSAGES,
    SAYS,
    SERVICE,
    SNAPSHOT,
    BadImplementation,
    Implementation,
    Unchecked,
    implementation,
    load,
    load_program,
    unchecked,
    unpacked,
)
from raftsim.grader.lab import LabServer
from raftsim.grader.program import MAX_PRINTED, Programs
from raftsim.grader.shortest_run import Recorded, Search, record
from raftsim.grader.state_facts import LOG, ROLE, TERM, VOTE, Numbering
from raftsim.grader.user_run import ELECTIONS, MIXED, REPLICATION, SNAPSHOTS, Options, Plan, Run
from raftsim.scenario.library import shell_word
from raftsim.scenario.runner import EXEC
from raftsim.trace.events import SEND, Event

# An implementation as the subject of a sweep, which runs its seeds in several processes.

_CLOCKS: Final = {time.time, time.monotonic, time.perf_counter, time.sleep, datetime.now}
_NUMBERINGS: Final = (Numbering(), *(Numbering(1, commit, apply) for apply in (0, 1) for commit in (1, 0)))
UNREPEATABLE: Final = {  # by `is_lab`
    False: "its runs cannot be repeated. It must use node.now and node.random in place of any other clock and random"
    " numbers, no threads, and no variables outside its objects",
    True: "its runs cannot be repeated. It must use math/rand in place of crypto/rand, and must not read files",
}


@dataclass(frozen=True, slots=True)
class UserRaft:
    """The implementation in `source`, a file or the command line of a program. The facts of its results are the rules
    that were checked. With `lab`, the command from `lab.build`, `source` is the folder of a solution of the MIT lab.
    """

    source: str
    options: Options
    is_program: bool = False
    lab: tuple[str, ...] = ()
    facts: ClassVar[Sequence[str]] = ()

    @property
    def name(self) -> str:
        return self.source

    def identity(self) -> dict[str, Any]:
        return {"subject": self.source, "servers": self.options.servers}

    @property
    def enabled_by(self) -> Mapping[str, str]:
        """For each fact, how the implementation can show it."""
        return ENABLED_BY_LABS if self.lab else ENABLED_BY_PROGRAMS if self.is_program else ENABLED_BY

    def load(self) -> Implementation:
        """Raises BadImplementation."""
        return _loaded(self.source, self.is_program, self.lab)

    def run(self, seed: int) -> Result:
        ending = Run(self.load(), seed, self.options).play()
        rules, broken = dict.fromkeys(sorted(ending.judged), 1), ending.violation
        verdict = FAILED if broken else VACUOUS if ending.undecided else PASS
        judge, text = (broken.invariant, broken.sentence) if broken else ("", ending.undecided)
        return Result(seed, verdict, judge, text, rules, {}, ending.events, ending.virtual_s)

    def check(self) -> None:
        """Raises BadImplementation if the source cannot be used."""
        facts = self.load().facts
        if self.options.only == ELECTIONS and not {TERM, ROLE} <= facts:
            needs = " and ".join(self.enabled_by[fact] for fact in (TERM, ROLE))
            raise BadImplementation(f"{self.source}: to judge elections alone, raftsim needs {needs}")
        if self.options.only == SNAPSHOTS and SNAPSHOT not in facts:
            raise BadImplementation(f"{self.source}: to judge snapshots, raftsim needs {self.enabled_by[SNAPSHOT]}")

    def replay(self, seed: int) -> str:
        """The command that repeats the run of a seed."""
        usual = MIXED if self.lab else Options().servers
        servers = "" if self.options.servers == usual else f" -servers={self.options.servers}"
        source = ("-lab=" if self.lab else EXEC if self.is_program else "") + shell_word(self.source)
        only = f" -only={self.options.only}" if self.options.only else ""
        return f"raftsim test {source}{servers}{only} -seed={seed}"

    def shrink(self, seed: int) -> str:  # noqa: ARG002
        """Empty: the command that repeats a run shrinks it."""
        return ""


@lru_cache(maxsize=4)
def _loaded(source: str, is_program: bool, lab: tuple[str, ...]) -> Implementation:
    """The implementation, once in each process, with the facts that only a run shows: the forms of log and messages.

    If a run without faults breaks a rule, and breaks none with indexes that are counted in another way, that way holds.

    Raises BadImplementation, also if the same run is another one the second time.
    """
    if lab:
        file = str(Path(source, "raft.go").resolve())
        user = replace(implementation(Programs(lab, LabServer).start, file=file, limit_s=0), is_lab=True)
    else:
        user = load_program(source) if is_program else load(source)
    trial = replace(user, facts=user.facts | {MESSAGES})
    with _no_real_clock(user):
        first = _Trial(trial)
    if first.events != _Trial(trial).events:
        raise BadImplementation(f"{source}: {UNREPEATABLE[user.is_lab]}")
    while trial.facts & first.unreadable:
        first = _Trial(trial := replace(trial, facts=trial.facts - first.unreadable))
    for numbering in (*_NUMBERINGS, Numbering(nothing=-1)) if first.breaks_rule else ():
        if not (other := _Trial(replace(trial, numbering=numbering))).breaks_rule:
            first, trial = other, replace(trial, numbering=numbering)
            break
    facts = trial.facts - {MESSAGES}
    if SNAPSHOT in facts and trial.hides_first_index and not first.breaks_rule and _Trial(trial, SNAPSHOTS).breaks_rule:
        facts -= {LOG}  # its log becomes shorter, and nothing tells where it begins
    if lab and SNAPSHOT in facts and not (short := _Trial(trial, SNAPSHOTS)).violation:
        firsts = {host.saved and unpacked(host.saved).get("first_index") for host in short.hosts}
        facts -= {SNAPSHOT} if firsts == {1} else set()  # the lab's empty method
    sent = {subject for _, _, kind, subject in first.events if kind == SEND}
    if "Vote" in sent and ("VoteReply" in sent or "CustomMessage" not in sent):
        facts |= {MESSAGES}
    return replace(trial, facts=facts)


class _Trial:
    """A run without faults: its events, each with the class of its subject, and the facts that cannot be read."""

    def __init__(self, user: Implementation, only: str = "") -> None:
        seen: list[Event] = []
        only = only or (REPLICATION if user.is_lab else "")  # until 3C a solution saves nothing
        run = Run(user, 0, Options(only=only), Plan(()), [seen.append])
        try:
            violation, self.unreadable = run.play().violation, set[str]()
        except UnreadableLog:
            violation, self.unreadable = None, {LOG}
        self.events = [(event.time, event.node, event.kind, type(event.subject).__name__) for event in seen]
        self.violation, self.hosts = violation, run.world.hosts.values()
        if any(user.reader.votes_by_number(host.node) for host in self.hosts):
            self.unreadable.add(VOTE)
        self.breaks_rule = violation is not None and violation.invariant not in (SERVICE, NoException.name)


class _RealClock(BaseException):
    """Ends a run in which the user's code calls a real clock: the call may wait for long."""


@contextmanager
def _no_real_clock(user: Implementation) -> Iterator[None]:
    """Raises BadImplementation at the end of the block if the user's code has called a real clock in it."""
    calls: list[str] = []

    def watch(frame: FrameType, event: str, function: Any) -> None:
        """Called for each call in the run, also of functions that the user's code has imported by their names."""
        if event == "c_call" and not calls and function in _CLOCKS and user.has_code_in(frame.f_code.co_filename):
            calls.append(f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno} calls {function.__qualname__}()")
            raise _RealClock

    former = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield
    finally:
        sys.setprofile(former)
        if calls:
            hint = "Its runs are in virtual time: use node.now and node.set_timer"
            raise BadImplementation(f"{calls[0]}. {hint}") from None


SCHEMA: Final = "raftsim.test/1"


@dataclass(frozen=True, slots=True)
class Judgement:
    """`results`: of all seeds up to the first that fails, or of all. `failure` is the result of that one.

    `seed` and `plan` are of the shortest run found that breaks the same rule; without a failure, of the first run.
    """

    subject: UserRaft
    results: Sequence[Result]
    failure: Result | None
    seed: int
    plan: Plan

    @property
    def judged(self) -> list[str]:
        """The rules that had something to check."""
        return sorted({rule for result in self.results for rule in result.facts})

    @property
    def undecided(self) -> list[Result]:
        return [result for result in self.results if result.verdict == VACUOUS]

    @property
    def unchecked(self) -> list[Unchecked]:
        return unchecked(self.subject.load().facts, self.judged)

    def record(self, trace: str, output: TextIO | None = None) -> Recorded:
        """Play the run of `plan` again and write its trace. The user's code prints to `output`.

        Raises BadImplementation if it does not fail again, and OSError if the trace cannot be written.
        """
        subject, user = self.subject, self.subject.load()
        # By this name other commands see that they cannot repeat the run: it needs the program.
        source = f"{EXEC}{subject.source}" if subject.is_program else Path(user.file).name
        run = record(user, self.seed, subject.options, self.plan, trace, source, output)
        if self.failure is not None and run.ending.violation is None:
            why = UNREPEATABLE[user.is_lab]
            raise BadImplementation(f"{subject.name}, seed {self.seed}: {self.failure.text}\nBut {why}")
        return run

    def document(self, run: Recorded | None, page: str = "") -> dict[str, Any]:
        """The judgement as JSON values, with the recorded run and the address of the page that shows it."""
        failure: dict[str, Any] | None = None
        if run is not None and (violation := run.ending.violation) is not None:
            failure = {
                "seed": self.seed,
                "rule": violation.invariant,
                "says": SAYS[violation.invariant],
                "text": violation.sentence,
                "time_s": violation.time,
                "faults": [{"time_s": time, "text": step} for time, step in run.steps],
                "place": run.place,
                "traceback": "".join(run.ending.tracebacks[-1:]),
                "replay": self.subject.replay(self.seed),
                "page": page,
                "event": run.event,
            }
        return {
            "schema": SCHEMA,
            "file": self.subject.source,
            "verdict": "fail" if failure else "unknown" if self.undecided else "pass",
            "undecided": [result.seed for result in self.undecided],
            "seeds": len(self.results),
            "failure": failure,
            "checked": self.judged,
            "not_checked": [
                {"rules": [*rules], "needs": [self.subject.enabled_by[fact] for fact in lacks]}
                for rules, lacks in self.unchecked
            ],
        }


def judge(
    subject: UserRaft,
    seeds: Sequence[int],
    progress: Callable[[str], None],
    workers: int = 1,
    passed: Callable[[int], None] | None = None,
) -> Judgement:
    """Judge an implementation in so many processes. `progress` is called with a few words, often.

    With `passed`, the seeds go on until Ctrl-C, and their count goes to that function as long as they pass.
    Raises BadImplementation if the source cannot be used.
    """
    tell = passed or (lambda count: progress(f"{count:,} of {len(seeds):,} seeds"))
    tell(0)
    subject.check()
    results = [subject.run(seeds[0])]  # most bugs show here, and processes take time to start
    if not results[0].judge and len(seeds) > 1:
        with suppress(KeyboardInterrupt) if passed else nullcontext():
            _play(subject, seeds, results, tell, workers)
        results.sort(key=lambda result: result.seed)
    failure = min((result for result in results if result.judge), key=lambda result: result.seed, default=None)
    seed = seeds[0] if failure is None else failure.seed
    plan = Run(subject.load(), seed, subject.options).plan
    if failure is not None:
        found = f"seed {seed} breaks the rule '{failure.judge}'; looking for the shortest run"
        search = Search(subject.load(), seed, subject.options, lambda runs: progress(f"{found}: {runs}"))
        plan = search.shortest(plan, failure.judge)
    return Judgement(subject, results, failure, seed, plan)


class _Decided(Exception):
    """A seed has failed, and all before it have passed."""


def _play(
    subject: UserRaft, seeds: Sequence[int], results: list[Result], passed: Callable[[int], None], workers: int
) -> None:
    """Add the results of the seeds after the first, until one fails. All seeds before that one are played, too."""
    failed: list[int] = []  # seeds

    def until_failure() -> Iterator[int]:
        for seed in seeds[1:]:
            if failed:
                return
            yield seed

    def take(result: Result) -> None:
        results.append(result)
        if result.judge:
            failed.append(result.seed)
        if not failed:
            passed(len(results))
        elif sum(result.seed < min(failed) for result in results) == min(failed) - seeds[0]:
            raise _Decided

    workers = min(workers, len(seeds) - 1)
    with Inline() if workers == 1 else processes(workers) as pool, suppress(_Decided):
        spread(subject, until_failure(), pool, workers, take)


# Judges a Raft that the user writes on the page, in a process of its own: a Web Worker with Python.

FILE: Final = "my_raft.py"
SEEDS: Final = 200  # as many as the command plays
_TRACE: Final = "run.jsonl"


def judge_text(text: str, only: str, progress: Callable[[str], None]) -> dict[str, Any]:
    """The output of `raftsim test -json` for this source, with the text of a `trace`, and what the code `printed` last.

    The trace is of the shortest run that fails, or of the first run. `{"error": …}` if the source cannot be used.
    Writes files into the working folder. A process calls this once, as the command does: it keeps the user's modules.
    """
    Path(FILE).write_text(text, encoding="utf-8")
    printed = StringIO()
    try:
        judgement = judge(UserRaft(FILE, Options(only=only)), range(SEEDS), progress)
        run = judgement.record(_TRACE, printed)
    except BadImplementation as bad:
        return {"error": str(bad)}
    trace = Path(_TRACE).read_text(encoding="utf-8")
    return {**judgement.document(run), "trace": trace, "printed": printed.getvalue()[-MAX_PRINTED:]}
