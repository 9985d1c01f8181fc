"""Recognize a finding as a bug that has already been reported in public."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from raftsim.grader.libraries.versions import Versions


@dataclass(frozen=True, slots=True)
class Symptom:
    """One way in which a bug shows up.

    A finding has this symptom if it violates one of `invariants`, every regular expression in `patterns` occurs in its
    evidence, and none in `unless` does. The evidence is the violation's message, the log lines (each after its
    server's name and a space), and the stack traces, in that order and on separate lines. If there are
    `blockages`, the cluster must be stuck for one of those causes.
    """

    invariants: tuple[str, ...]
    patterns: tuple[str, ...] = ()
    unless: tuple[str, ...] = ()
    blockages: tuple[str, ...] = ()

    def matches(self, invariant: str, evidence: str, blockage: str = "") -> bool:
        def occurs(pattern: str) -> bool:
            return re.search(pattern, evidence, re.MULTILINE) is not None

        if self.blockages and blockage not in self.blockages:
            return False
        return invariant in self.invariants and all(map(occurs, self.patterns)) and not any(map(occurs, self.unless))


@dataclass(frozen=True, slots=True)
class KnownIssue:
    """A public bug report or fix. `reference` is its short name, such as `hashicorp/raft#696`."""

    reference: str
    url: str
    title: str
    symptoms: tuple[Symptom, ...]
    affected: Versions = field(default_factory=Versions)


def matching_issues(
    issues: Iterable[KnownIssue], version: str, invariant: str, evidence: str, blockage: str = ""
) -> list[KnownIssue]:
    """Return the issues that may affect `version` ("" for a fork) and that have a symptom like this finding."""
    return [
        issue
        for issue in issues
        if issue.affected.may_include(version)
        and any(symptom.matches(invariant, evidence, blockage) for symptom in issue.symptoms)
    ]
