"""Describe graded trials, and compare their totals with the targets."""

from tests.trials.cluster import Json
from tests.trials.partial.grader import Check, grade
from tests.trials.partial.record import Record

_VIEWS = ("full", "limited")
# Every other check must always pass. With limited access, "unknown" can be the right verdict.
_REQUIRED_PERCENT = {
    (Check.DEFINITE, "full"): 90,
    (Check.DEFINITE, "limited"): 0,
    (Check.RECOGNIZES_HEALTH, "limited"): 0,
}


def describe(document: Json) -> str:
    return document["description"]


def violations(document: Json) -> list[str]:
    record = Record.from_json(document)
    return [
        f'{name} access failed "{check}"'
        for name, view in record.views.items()
        for check, passed in grade(record, view).items()
        if not passed and _required_percent(check, name)
    ]


def summarize(documents: list[Json]) -> tuple[list[str], bool]:
    records = [Record.from_json(document) for document in documents]
    graded = {name: [grade(record, record.views[name]) for record in records] for name in _VIEWS}
    lines = [_row("Check", "Full access", "Limited access")]
    meets_targets = True
    for check in Check:
        cells = []
        for name in _VIEWS:
            results = [grades[check] for grades in graded[name] if check in grades]
            is_met = 100 * sum(results) >= _required_percent(check, name) * len(results)
            meets_targets &= is_met
            cells.append(f"{sum(results)}/{len(results)}{'' if is_met else '  MISSED'}")
        lines.append(_row(check, *cells))
    outages = sum(not record.views["full"].before.writable for record in records)
    lines.append(f"The write before `why` failed in {outages} of {len(records)} trials.")
    return lines, meets_targets


def _required_percent(check: Check, view: str) -> int:
    return _REQUIRED_PERCENT.get((check, view), 100)


def _row(*cells: str) -> str:
    return "".join(f"{cell:<28}" for cell in cells).rstrip()
