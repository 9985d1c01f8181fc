"""The result of a sweep with all of its findings, as files and as JSON."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from raftsim.bughunt.sweep.seed_result import PASS
from raftsim.grader.findings.baseline import Baseline, KnownFinding
from raftsim.grader.findings.investigation import Details, Finding
from raftsim.grader.findings.issue_text import issue_text
from raftsim.grader.findings.sweep import Sweep
from raftsim.grader.invariants.rules import DESCRIPTIONS
from raftsim.grader.results.grading import GraderResult
from raftsim.grader.simulating.run import Run


class SweepReport:
    """A sweep that has at least one result, and a finding for each of its symptoms.

    `findings` are the new ones, and `known` are those in the baseline. In `result`, the seeds of known findings pass.
    """

    def __init__(self, sweep: Sweep, findings: Sequence[Finding], baseline: Baseline | None) -> None:
        self.sweep = sweep
        self.subject = sweep.subject
        self.baseline = baseline
        self.findings: list[Finding] = []
        self.known: list[Finding] = []
        for finding in findings:
            (self.known if baseline and baseline.has(finding.group.symptom) else self.findings).append(finding)
        accepted = {seed for finding in self.known for seed in finding.group.seeds}
        results = [
            replace(result, verdict=PASS, failed_check="", text="") if result.seed in accepted else result
            for result in sweep.results
        ]
        first_seed = sweep.results[0].seed
        plan = Run(self.subject.load(), first_seed, self.subject.options).plan
        self.result = GraderResult(self.subject, results, None, first_seed, plan)

    @property
    def is_complete(self) -> bool:
        """Whether every seed ran."""
        return len(self.sweep.results) == len(self.sweep.seeds)

    @property
    def is_conclusive(self) -> bool:
        """Whether every seed ran, and either passed or failed."""
        return self.is_complete and not self.result.undecided

    @property
    def gone(self) -> list[KnownFinding]:
        """The baseline's findings that no seed had. An inconclusive sweep can't show that any are gone."""
        return self.baseline.gone(self.sweep.first_failures) if self.baseline and self.is_conclusive else []

    @property
    def warnings(self) -> list[str]:
        """The known findings that have become much more frequent, followed by the warnings from passing seeds."""
        baseline = self.baseline
        seed_count = len(self.sweep.results)
        surges = [
            f"a known finding is much more frequent ({len(finding.group.seeds):,} of {seed_count:,} seeds, up from "
            f"{baseline.failure_count(finding.group.symptom):,} of {baseline.seed_count:,}), so a new bug may have the "
            f"same symptom: {finding.headline}"
            for finding in self.known
            if baseline and baseline.is_surge(finding.group.symptom, len(finding.group.seeds), seed_count)
        ]
        return [*surges, *self.result.warnings]

    def write_files(self) -> None:
        """Write the Markdown text and the full log of each finding that has details. Raises OSError."""
        for finding in self.findings:
            if details := finding.details:
                text = issue_text(finding, details, len(self.sweep.results))
                log = "".join(f"{line}\n" for line in details.observation.logs)
                details.markdown.write_text(text, encoding="utf-8", errors="backslashreplace")
                details.log.write_text(log, encoding="utf-8", errors="backslashreplace")

    def document(self) -> dict[str, Any]:
        """Return the same JSON-compatible data as for a single failure, plus the findings."""
        document = self.result.document(None)
        findings = [self._finding_document(finding, is_new=True) for finding in self.findings]
        if findings:
            document |= {"verdict": "fail", "failure": findings[0]["failure"]}
        elif not self.is_complete:
            document["verdict"] = "unknown"
        findings += [self._finding_document(finding, is_new=False) for finding in self.known]
        gone = [{"symptom": finding.symptom.document(), "headline": finding.text} for finding in self.gone]
        return {**document, "complete": self.is_complete, "findings": findings, "gone": gone, "warnings": self.warnings}

    def _finding_document(self, finding: Finding, *, is_new: bool) -> dict[str, Any]:
        group = finding.group
        issues = self.subject.known_issues(group.symptom.issues)
        return {
            "symptom": group.symptom.document(),
            "new": is_new,
            "headline": finding.headline,
            "matches": [{"reference": issue.reference, "url": issue.url, "title": issue.title} for issue in issues],
            "says": DESCRIPTIONS[group.symptom.invariant],
            "seeds": group.seeds,
            "seed": group.example.seed,
            "text": finding.description,
            "replay": self.subject.replay(group.example.seed),
            "problem": finding.problem,
            **(_details_document(finding.details) if finding.details else {"failure": None}),
        }


def _details_document(details: Details) -> dict[str, Any]:
    observation = details.observation
    stuck = [
        {"server": stack.server, "state": stack.state, "frames": [frame._asdict() for frame in stack.frames]}
        for stack in observation.stacks
        if stack.is_stuck
    ]
    return {
        "failure": details.result.document(*details.reported)["failure"],
        "shrunk": details.is_shrunk,
        "shrinking_cut_short": details.is_cut_short,
        "stuck": stuck,
        "repeating": [{"server": line.server, "text": line.text} for line in observation.repeating],
        "markdown": str(details.markdown),
        "log": str(details.log),
        "trace": str(details.trace),
    }
