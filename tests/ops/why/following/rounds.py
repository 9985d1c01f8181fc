"""Runs `raftsim why` and follows its repair, until the cluster is healthy."""

from dataclasses import dataclass
from typing import Any, Protocol

ROUNDS = 2
Document = dict[str, Any]


class StepFailed(Exception):
    """Raised when a printed command fails. The operator then stops following the steps, and checks again."""


class Site(Protocol):
    """A broken cluster and its operator. The methods raise AssertionError for harmful advice."""

    transcript: list[str]

    def why(self) -> Document: ...

    def follow(self, step: Document) -> None:
        """Carry out a step, unless its condition is false."""

    def settle(self) -> str:
        """Wait for the cluster to become healthy, judging without `why`. Return what's still wrong, or ""."""

    def check_writes(self) -> None: ...


@dataclass(frozen=True)
class Outcome:
    rounds: int
    problem: str
    failed_commands: list[str]
    transcript: str


def check_findings_divide_the_repair(document) -> None:
    """Check that a script that follows each finding in turn takes every step once, in the repair's order."""
    assert all(finding["Steps"] for finding in document["Findings"])
    listed = [step for finding in document["Findings"] for step in finding["Steps"]]
    for part in document["Repair"].values():
        assert [step for step in listed if step in part] == part


def follow_advice(site: Site) -> Outcome:
    failures = []
    rounds = 0
    document = site.why()
    problem = site.settle() if document["Health"] == "healthy" else ""
    while rounds < ROUNDS and (problem or document["Health"] != "healthy"):
        rounds += 1
        check_findings_divide_the_repair(document)
        try:
            for step in (*document["Repair"]["Steps"], *document["Repair"]["Fallbacks"]):
                site.follow(step)
        except StepFailed as failure:
            failures.append(str(failure))
            site.transcript.append(f"FAILED: {failure}")
        problem = site.settle()
        document = site.why()
    if document["Health"] != "healthy":
        problem = problem or document["Verdict"]
    site.check_writes()
    return Outcome(rounds, problem, failures, "\n\n".join(site.transcript))


def history_to_keep(document: Document) -> str:
    """Return the server of the first history that `why` asks the operator to choose from, or "" if it doesn't ask."""
    choices = (step["Command"].partition(" -keep=")[2] for step in document["Repair"]["Steps"])
    return next(filter(None, choices), "")
