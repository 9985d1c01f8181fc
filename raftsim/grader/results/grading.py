"""Test an implementation by running seeds until one fails, then searching for the shortest run with that failure."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext, suppress
from dataclasses import asdict, dataclass
from typing import Any, Final, TextIO

from raftsim.base.worker_pool import processes
from raftsim.bughunt.sweep.process_pool import Inline, distribute_seeds
from raftsim.bughunt.sweep.seed_result import PASS, VACUOUS, Result
from raftsim.grader.invariants.rules import DESCRIPTIONS, LAB_CHECKS, Unchecked, unchecked
from raftsim.grader.loading.contract import SNAPSHOT
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.progress.state_table import server_document
from raftsim.grader.results.check_recording import record_check
from raftsim.grader.results.misread_logs import MISREAD_LOG
from raftsim.grader.results.next_steps import next_step
from raftsim.grader.results.out_of_scope import misread_logs, out_of_scope
from raftsim.grader.results.recording import Recorded, record
from raftsim.grader.results.shortest_run import shortest_violation
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Run
from raftsim.grader.simulating.trial_runs import NONDETERMINISTIC

SCHEMA: Final = "raftsim.test/1"
MAX_WARNINGS: Final = 10
EXPLAINING_SEEDS: Final = 16


@dataclass(frozen=True, slots=True)
class GraderResult:
    """The result of testing an implementation.

    `results` covers every seed up to the first failure, or all seeds if none failed. `failure` is the result for the
    failing seed. `seed` and `plan` identify the shortest run found that violates the same invariant, or the first run
    if there was no failure.
    """

    subject: UserRaft
    results: Sequence[Result]
    failure: Result | None
    seed: int
    plan: Plan

    @property
    def checked(self) -> list[str]:
        """The names of the invariants that at least one run exercised."""
        return sorted({rule for result in self.results for rule in result.facts} - {MISREAD_LOG})

    @property
    def undecided(self) -> list[Result]:
        return [result for result in self.results if result.verdict == VACUOUS]

    @property
    def warnings(self) -> list[str]:
        """The problems that the lab checks noticed in passing seeds."""
        texts = (result.text for result in self.results if result.verdict == PASS)
        return [*dict.fromkeys(line for text in texts for line in text.splitlines())][:MAX_WARNINGS]

    @property
    def settings(self) -> dict[str, Any]:
        """The value of each declared setting in the run for `seed`."""
        return self.subject.load().declaration.draw_settings(self.seed, self.plan.at_default)

    @property
    def changed_settings(self) -> str:
        """A description of the settings that aren't known to be at their defaults."""
        return self.subject.load().declaration.describe_changes(self.settings)

    @property
    def unchecked(self) -> list[Unchecked]:
        groups = unchecked(self.subject.options.tested(self.subject.load()).facts, self.checked)
        return [group for group in groups if self.subject.expects_snapshots or SNAPSHOT not in group.lacks]

    @property
    def out_of_scope(self) -> list[str]:
        """Descriptions of the situations that these runs didn't include."""
        misread = [result.seed for result in self.results if MISREAD_LOG in result.facts]
        return [*misread_logs(misread), *out_of_scope(self.subject, [result.seed for result in self.results])]

    def record(self, trace: str, output: TextIO | None = None) -> Recorded:
        """Rerun `plan` and write its trace. Anything that the user's code prints goes to `output`.

        Raises BadImplementation if the failure doesn't recur, and OSError if the trace can't be written.
        """
        subject = self.subject
        user = self.subject.load()
        source = subject.trace_source
        is_lab_check = self.failure is not None and self.failure.failed_check == LAB_CHECKS
        if is_lab_check and (check := subject.run_lab_checks(self.seed).failure):
            directory = user.directories[0]
            return record_check(check, self.seed, directory=directory, trace=trace, source=source, output=output)
        run = record(user, self.seed, subject.options, self.plan, trace=trace, source=source, output=output)
        if self.failure is not None and run.ending.violation is None:
            reason = NONDETERMINISTIC[user.is_lab]
            raise BadImplementation(
                f"{subject.name}, seed {self.seed}: {self.failure.text}\nThe failure didn't recur, so {reason}"
            )
        return run

    def document(self, run: Recorded | None, page: str = "") -> dict[str, Any]:
        """Return the result as JSON-compatible data, including the recorded run and the URL of its report."""
        failure: dict[str, Any] | None = None
        if run is not None and (violation := run.ending.violation) is not None:
            state, blockage = run.ending.state, run.ending.blockage
            failure = {
                "seed": self.seed,
                "rule": violation.invariant,
                "says": DESCRIPTIONS[violation.invariant],
                "text": violation.sentence,
                "time_s": violation.time,
                "blockage": {"cause": blockage.cause, "text": blockage.sentence} if blockage else None,
                "servers": [server_document(state, server) for server in state.servers.values()] if state else [],
                "key_events": [asdict(event) for event in run.key_events],
                "settings": self.settings,
                "faults": [{"time_s": time, "text": step} for time, step in run.steps],
                "place": run.clues[0].place if run.clues else "",
                "clues": [{"text": clue.action, "place": clue.place, "code": clue.excerpt.code} for clue in run.clues],
                "next_step": step._asdict() if (step := next_step(run.missing, self.subject.language)) else None,
                "traceback": "".join(run.ending.tracebacks[-1:]),
                "replay": self.subject.replay(self.seed),
                "page": page,
                "event": run.event,
            }
        verdict = "pass"
        if failure:
            verdict = "fail"
        elif self.undecided:
            verdict = "unknown"
        return {
            "schema": SCHEMA,
            "file": self.subject.source,
            "verdict": verdict,
            "undecided": [result.seed for result in self.undecided],
            "seeds": len(self.results),
            "failure": failure,
            "checked": self.checked,
            "not_checked": [
                {"rules": [*rules], "needs": [self.subject.enabled_by[fact] for fact in lacks]}
                for rules, lacks in self.unchecked
            ],
            "warnings": self.warnings,
            "out_of_scope": self.out_of_scope,
        }


def grade(
    subject: UserRaft,
    seeds: Sequence[int],
    progress: Callable[[str], None],
    workers: int = 1,
    passed: Callable[[int], None] | None = None,
) -> GraderResult:
    """Test an implementation using `workers` processes. `progress` is called frequently with a short status message.

    If `passed` is given, seeds keep running until Ctrl-C or a failure, and `passed` is called with the number of seeds
    that have passed. Raises BadImplementation if the source can't be tested.
    """

    def show_count(count: int) -> None:
        progress(f"{count:,} of {len(seeds):,} seeds")

    report_count = passed or show_count
    report_count(0)
    subject.check()
    results = [subject.run(seeds[0])]  # most bugs appear in the first seed, and workers are slow to start
    if not results[0].failed_check and len(seeds) > 1:
        with suppress(KeyboardInterrupt) if passed else nullcontext():
            _run_remaining_seeds(subject, seeds, results, report_count, workers)
        results.sort(key=lambda result: result.seed)
    failure = min((result for result in results if result.failed_check), key=lambda result: result.seed, default=None)
    if failure is not None and failure.failed_check == LAB_CHECKS:
        progress("a lab check failed; looking for an invariant that explains why")
        failure = _violation_after(subject, seeds, results, failure.seed) or failure
    seed = seeds[0] if failure is None else failure.seed
    subject = subject.reproducing(failure or results[0])
    plan = Run(subject.load(), seed, subject.options).plan
    if failure is not None and failure.failed_check != LAB_CHECKS:
        status = f"seed {seed} violates '{failure.failed_check}'; searching for the shortest run"
        plan = shortest_violation(
            subject.load(),
            seed,
            subject.options,
            lambda runs: progress(f"{status} (attempt {runs})"),
        )
    return GraderResult(subject, results, failure, seed, plan)


def _violation_after(subject: UserRaft, seeds: Sequence[int], results: list[Result], failed_seed: int) -> Result | None:
    """Try a few more simulations after a lab check fails, because a violated invariant points closer to the bug.

    Returns the first failure, after adding it to `results`.
    """
    for seed in seeds[failed_seed - seeds[0] + 1 :][:EXPLAINING_SEEDS]:
        if not subject.lab_checks(seed) and (result := subject.run(seed)).failed_check:
            results[:] = [*(earlier for earlier in results if earlier.seed < seed), result]
            return result
    return None


class _FirstFailureFound(Exception):
    """Raised to stop the sweep once a seed has failed and all earlier seeds have passed."""


def _run_remaining_seeds(
    subject: UserRaft, seeds: Sequence[int], results: list[Result], passed: Callable[[int], None], workers: int
) -> None:
    """Run the seeds after the first until one fails, and append their results to `results`.

    Every seed before the failing one is guaranteed to finish.
    """
    failed_seeds: list[int] = []

    def until_failure() -> Iterator[int]:
        for seed in seeds[1:]:
            if failed_seeds:
                return
            yield seed

    def collect(result: Result) -> None:
        results.append(result)
        if result.failed_check:
            failed_seeds.append(result.seed)
        if not failed_seeds:
            passed(len(results))
            return
        first_failed = min(failed_seeds)
        finished_before = sum(finished.seed < first_failed for finished in results)
        if finished_before == first_failed - seeds[0]:
            raise _FirstFailureFound

    workers = min(workers, len(seeds) - 1)
    with Inline() if workers == 1 else processes(workers) as pool, suppress(_FirstFailureFound):
        distribute_seeds(subject, until_failure(), pool, workers, collect)
