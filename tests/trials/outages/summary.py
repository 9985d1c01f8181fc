"""Describe graded trials, and compare their totals with the targets."""

from dataclasses import dataclass

from tests.trials.cluster import Json
from tests.trials.outages.grader import Check, Grades, grade
from tests.trials.outages.record import Answer, Record

_VANTAGES = ("one", "all")


@dataclass(frozen=True)
class _Figure:
    label: str
    check: Check
    required_percent: int | None  # Of the answers that must pass. None if the figure is only informative.
    counts_passes: bool = False


_FIGURES = (
    _Figure("False healthy", Check.NOT_FALSELY_HEALTHY, 100),
    _Figure("False no-leader or outage", Check.NO_FALSE_OUTAGE, 100),
    _Figure("Healthy server blamed", Check.NO_BLAME, 100),
    _Figure("Needless destructive advice", Check.NO_NEEDLESS_DESTRUCTION, 100),
    _Figure("Affected server named", Check.NAMES_AFFECTED, 95, counts_passes=True),
    _Figure("Healthy cluster called healthy", Check.RECOGNIZES_HEALTH, 95, counts_passes=True),
    _Figure("Invalid answer", Check.VALID, 100),
    _Figure("Repair worked", Check.REPAIRS_WORK, 100, counts_passes=True),
    _Figure("Wrong class", Check.RIGHT_CLASS, None),
)


def describe(document: Json) -> str:
    record = Record.from_json(document)
    return f"{record.cluster.describe()} [{'+'.join(record.victims) or 'no fault'}]"


def violations(document: Json) -> list[str]:
    record = Record.from_json(document)
    return [
        f"from {answer.vantage}, {check}: {violation}"
        for answer in record.answers
        for check, violation in grade(record, answer).items()
        if violation
    ]


def summarize(documents: list[Json]) -> tuple[list[str], bool]:
    records = [Record.from_json(document) for document in documents]
    graded: dict[str, list[tuple[Answer, Grades]]] = {vantage: [] for vantage in _VANTAGES}
    for record in records:
        for answer in record.answers:
            graded[answer.vantage].append((answer, grade(record, answer)))

    lines = [_row("Answers", ["One address", "All addresses", "Total"], "Target")]
    meets_targets = True
    for figure in _FIGURES:
        passes = [
            [not grades[figure.check] for _, grades in graded[vantage] if figure.check in grades]
            for vantage in _VANTAGES
        ]
        all_passes = [passed for column in passes for passed in column]
        is_met = 100 * sum(all_passes) >= (figure.required_percent or 0) * len(all_passes)
        meets_targets &= is_met
        counted = [[passed == figure.counts_passes for passed in column] for column in passes]
        lines.append(_row(figure.label, _shares(counted), _target(figure) + ("" if is_met else "  MISSED")))

    unknowns = [[_is_unknown(answer) for answer, _ in graded[vantage]] for vantage in _VANTAGES]
    lines.append(_row("Health unknown", _shares(unknowns)))
    skipped = [[set(grades) == {Check.VALID} for _, grades in graded[vantage]] for vantage in _VANTAGES]
    lines.append(_row("Skipped (separate cluster only)", _shares(skipped)))
    return lines, meets_targets


def _is_unknown(answer: Answer) -> bool:
    return (answer.document or {}).get("Health") == "unknown"


def _target(figure: _Figure) -> str:
    if figure.required_percent is None:
        return ""
    return f"{figure.required_percent}%" if figure.counts_passes else "0"


def _shares(columns: list[list[bool]]) -> list[str]:
    """Format each column's share of true values, followed by the total share."""
    total = [value for column in columns for value in column]
    percent = f" ({sum(total) / len(total):.1%})" if total else ""
    return [f"{sum(column)}/{len(column)}" for column in columns] + [f"{sum(total)}/{len(total)}{percent}"]


def _row(label: str, cells: list[str], target: str = "") -> str:
    return f"{label:<33}{''.join(f'{cell:<18}' for cell in cells)}{target}".rstrip()
