"""Render a sweep's HTML report, with its distinct failures, the distributions of its figures, and its rare events."""

from collections.abc import Mapping
from typing import Final
from urllib.parse import quote

from raftsim.base.phrases import counted
from raftsim.report import distribution_section, widgets
from raftsim.report.html import Html, tag
from raftsim.report.html_document import html_document, kind, sign
from raftsim.report.sweep_result import SweepFailure, SweepResult

# Maps a sweep verdict to the equivalent run verdict and its label.
VERDICTS: Final = {"failed": ("violated", "FAIL"), "vacuous": ("vacuous", "VACUOUS")}


def index(sweep: SweepResult, reports: Mapping[int, str], labels: Mapping[str, str]) -> str:
    """Render the report.

    `sweep` is the output of `raftsim sweep -json`, `reports` maps seeds to report files, and `labels` maps the names of
    rare events to their display text.
    """
    failures = sweep["failures"]  # sorted worst first
    verdict, label = _verdict(sweep)
    head = tag(
        "header",
        tag(
            "h1",
            tag("span", sign(verdict), class_="sign", aria_hidden="true"),
            tag("span", label, class_="word"),
            f" {sweep['subject']}",
        ),
        tag("p", _counts(sweep)),
        class_=f"verdict {kind(verdict)}",
    )
    rows = [_failure(failure, reports.get(failure["first_seed"])) for failure in failures]
    failure_section = tag("section", tag("h2", "Failures"), tag("ol", *rows, class_="failures")) if rows else None
    body = tag("main", head, failure_section, distribution_section.render(sweep["figures"]), _coverage(sweep, labels))
    return html_document(f"{label} {sweep['subject']}", verdict, body)


def _verdict(sweep: SweepResult) -> tuple[str, str]:
    """Return the style and label for the sweep's overall result."""
    if sweep["failures"]:
        return VERDICTS[sweep["failures"][0]["verdict"]]
    if _unfinished(sweep):
        return "stopped", "STOPPED"
    if not sweep["passed"]:
        return "vacuous", "BLOCKED"
    return "pass", "PASS"


def _counts(sweep: SweepResult) -> str:
    unfinished = _unfinished(sweep)
    counts = [
        f"{sweep['passed']:,} of {counted(sweep['done'], 'seed')} passed",
        f"{sweep['failed']:,} failed",
        f"{sweep['vacuous']:,} vacuous",
    ]
    if sweep.get("blocked"):
        counts.append(f"{sweep['blocked']:,} unavoidably blocked")
    if unfinished:
        counts.append(f"{unfinished:,} not run")
    return ", ".join(counts) + "."


def _unfinished(sweep: SweepResult) -> int:
    """Return the number of seeds that weren't run."""
    first, last = sweep["seeds"]
    return last - first + 1 - sweep["done"]


def _failure(failure: SweepFailure, report: str | None) -> Html:
    verdict, label = VERDICTS[failure["verdict"]]
    seed = failure["first_seed"]
    return tag(
        "li",
        tag("h3", tag("span", f"{sign(verdict)} {label}", class_=kind(verdict)), f" {failure['failed_check']}"),
        tag("p", failure["text"], class_="reason"),
        tag("p", f"{counted(failure['count'], 'seed')} (lowest: {seed}):", class_="aside"),
        tag("code", failure["replay"], class_="replay"),
        None if report is None else tag("p", tag("a", f"View the report for seed {seed}", href=quote(report))),
    )


def _coverage(sweep: SweepResult, labels: Mapping[str, str]) -> Html:
    seen = (
        (labels.get(fact, fact), f"{totals['seeds']:,}", str(totals["first_seed"]))
        for fact, totals in sweep["seen"].items()
    )
    never = [tag("li", labels.get(fact, fact)) for fact in sweep["missed"]]
    return tag(
        "section",
        tag("h2", "Coverage"),
        widgets.table(
            "Rare events, and how many seeds triggered them", ("Event", "Seeds", "Lowest seed"), seen, fold=False
        ),
        tag("h3", "Never triggered, so not tested") if never else None,
        tag("ul", *never) if never else None,
    )
