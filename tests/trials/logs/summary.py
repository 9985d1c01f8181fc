"""Describe graded log trials, and compare their totals with the targets."""

from dataclasses import dataclass
from functools import cache
from pathlib import Path

from tests.trials.cluster import Json
from tests.trials.logs.answers import explain_all_ways
from tests.trials.logs.evidence import logged_faults
from tests.trials.logs.grader import Answer, Check, grade, named_faults
from tests.trials.logs.outage import Outage
from tests.trials.outages.faults import FAULTS

_REQUIRED_NAMED_PERCENT = 85


@dataclass(frozen=True)
class Result:
    """The grades of one trial. `grades` starts with the answer for all logs, followed by those for single logs."""

    grades: dict[str, dict[Check, list[str]]]
    faults: list[str]
    logged: list[str]
    named: list[str]

    @classmethod
    def of(cls, outage: Outage, answers: list[Answer]) -> Result:
        together, *alone = answers
        grades = {"all logs": grade(outage, together)}
        grades |= {f"{outage.names(answer.readable)} alone": grade(outage, answer) for answer in alone}
        return cls(grades, list(outage.record.victims), logged_faults(outage), named_faults(outage, together))

    @property
    def missed(self) -> list[str]:
        return [fault for fault in self.logged if fault not in self.named]

    @property
    def names_cause(self) -> bool:
        """Return whether the answer names a fault, and misses none that the logs contain."""
        return bool(self.named) and not self.missed

    def violations(self) -> list[str]:
        messages = [
            f"from {source}, {check}: {violation}"
            for source, grades in self.grades.items()
            for check, found in grades.items()
            for violation in found
        ]
        return messages + [f"cause not named: {fault}" for fault in self.missed]


def violations(document: Json) -> list[str]:
    return _grade_trial(document["directory"]).violations()


def summarize(documents: list[Json]) -> tuple[list[str], bool]:
    return summarize_results([_grade_trial(document["directory"]) for document in documents])


@cache
def _grade_trial(directory: str) -> Result:
    outage = Outage.read(Path(directory))
    return Result.of(outage, explain_all_ways(outage))


def summarize_results(results: list[Result]) -> tuple[list[str], bool]:
    by_trial = [list(result.grades.values()) for result in results]
    together = [grades[0] for grades in by_trial]
    alone = [single for grades in by_trial for single in grades[1:]]

    lines = [_row("Answers", "All logs", "Each log alone", "Target")]
    meets_targets = True
    for check in Check:
        columns = [[bool(grades[check]) for grades in column] for column in (together, alone)]
        is_met = not any(map(any, columns))
        meets_targets &= is_met
        lines.append(_row(check.capitalize(), *map(_share, columns), _target("0", is_met=is_met)))

    named_if_logged = [result.names_cause for result in results if result.logged]
    is_met = 100 * sum(named_if_logged) >= _REQUIRED_NAMED_PERCENT * len(named_if_logged)
    target = _target(f"{_REQUIRED_NAMED_PERCENT}%", is_met=is_met)
    lines.append(_row("Cause named, if the logs contain it", _share(named_if_logged), "", target))
    named_if_faulty = [result.names_cause for result in results if result.faults]
    lines.append(_row("Cause named, in all faulty trials", _share(named_if_faulty)))
    return [*lines, "", *_fault_table(results)], meets_targets and is_met


def _fault_table(results: list[Result]) -> list[str]:
    lines = [_row("Fault", "In the logs", "Named, of those")]
    for fault in FAULTS:
        logged = [fault in result.logged for result in results if fault in result.faults]
        named = [fault in result.named for result in results if fault in result.logged]
        if logged:
            lines.append(_row(fault, _share(logged), _share(named)))
    return lines


def _target(text: str, *, is_met: bool) -> str:
    return text if is_met else f"{text}  MISSED"


def _share(values: list[bool]) -> str:
    percent = f" ({sum(values) / len(values):.1%})" if values else ""
    return f"{sum(values)}/{len(values)}{percent}"


def _row(label: str, *cells: str) -> str:
    return f"{label:<38}{''.join(f'{cell:<18}' for cell in cells)}".rstrip()
