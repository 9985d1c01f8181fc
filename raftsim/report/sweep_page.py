"""Render a sweep's HTML report, with its distinct failures, the distributions of its figures, and its rare events."""

from collections.abc import Mapping, Sequence
from typing import Final, Literal
from urllib.parse import quote

from raftsim.base.phrases import counted
from raftsim.report import breakdown_section, distribution_section, widgets
from raftsim.report.breakdown_text import row_label
from raftsim.report.html import Child, Html, tag
from raftsim.report.html_document import html_document, kind, sign
from raftsim.report.sweep_result import ComparisonResult, SweepFailure, SweepResult

# Maps a sweep verdict to the equivalent run verdict and its label, worst first.
VERDICTS: Final = {"failed": ("violated", "FAIL"), "vacuous": ("vacuous", "VACUOUS")}


def index(sweep: SweepResult, reports: Mapping[int, str], labels: Mapping[str, str]) -> str:
    """Render the report.

    `sweep` is the output of `raftsim sweep -json`, `reports` maps seeds to report files, and `labels` maps the names of
    rare events to their display text.
    """
    failures = [_failure(failure, reports.get(failure["first_seed"])) for failure in sweep["failures"]]
    figures = distribution_section.render(sweep["figures"])
    caveat = tag("p", sweep["caveat"]) if sweep.get("caveat") else None
    return _page([sweep], _failure_section(failures), figures, caveat, *_vary_sections(sweep), _coverage(sweep, labels))


def comparison_index(result: ComparisonResult, reports: Sequence[Mapping[int, str]]) -> str:
    """Render the report of a sweep that compared the values in `-set`. `reports` has each design's report files."""
    designs, comparison = result["designs"], result["comparison"]
    shared = [setting for setting in designs[0]["set"] if setting.partition("=")[0] not in comparison["keys"]]
    failures = [
        _failure(failure, files.get(failure["first_seed"]), f" in #{number}, {row_label(comparison, row)}")
        for number, (design, row, files) in enumerate(zip(designs, comparison["rows"], reports, strict=True), 1)
        for failure in design["failures"]
    ]
    return _page(
        designs,
        breakdown_section.render(comparison, result["subject"], shared),
        _failure_section(failures),
        *(section for design in designs for section in _vary_sections(design)),
    )


def _page(sweeps: Sequence[SweepResult], *sections: Child) -> str:
    subject = sweeps[0]["subject"]
    verdict, label = _verdict(sweeps)
    head = tag(
        "header",
        tag(
            "h1",
            tag("span", sign(verdict), class_="sign", aria_hidden="true"),
            tag("span", label, class_="word"),
            f" {subject}",
        ),
        tag("p", _counts(sweeps)),
        class_=f"verdict {kind(verdict)}",
    )
    return html_document(f"{label} {subject}", verdict, tag("main", head, *sections))


def _failure_section(failures: Sequence[Html]) -> Html | None:
    return tag("section", tag("h2", "Failures"), tag("ol", *failures, class_="failures")) if failures else None


def _vary_sections(sweep: SweepResult) -> list[Html]:
    return [breakdown_section.render(breakdown, sweep["subject"], sweep["set"]) for breakdown in sweep.get("vary", ())]


def _verdict(sweeps: Sequence[SweepResult]) -> tuple[str, str]:
    """Return the style and label for the overall result."""
    found = {failure["verdict"] for sweep in sweeps for failure in sweep["failures"]}
    if worst := next((verdict for verdict in VERDICTS if verdict in found), None):
        return VERDICTS[worst]
    if any(map(_unfinished, sweeps)):
        return "stopped", "STOPPED"
    if not any(sweep["passed"] for sweep in sweeps):
        return "vacuous", "BLOCKED"
    return "pass", "PASS"


def _counts(sweeps: Sequence[SweepResult]) -> str:
    def total(key: Literal["passed", "done", "failed", "vacuous", "blocked"]) -> int:
        return sum(sweep.get(key, 0) for sweep in sweeps)

    counts = [
        f"{total('passed'):,} of {counted(total('done'), 'run' if len(sweeps) > 1 else 'seed')} passed",
        f"{total('failed'):,} failed",
        f"{total('vacuous'):,} vacuous",
    ]
    if blocked := total("blocked"):
        counts.append(f"{blocked:,} unavoidably blocked")
    if unfinished := sum(map(_unfinished, sweeps)):
        counts.append(f"{unfinished:,} not run")
    return ", ".join(counts) + "."


def _unfinished(sweep: SweepResult) -> int:
    """Return the number of seeds that weren't run."""
    first, last = sweep["seeds"]
    return last - first + 1 - sweep["done"]


def _failure(failure: SweepFailure, report: str | None, where: str = "") -> Html:
    verdict, label = VERDICTS[failure["verdict"]]
    seed = failure["first_seed"]
    return tag(
        "li",
        tag("h3", tag("span", f"{sign(verdict)} {label}", class_=kind(verdict)), f" {failure['failed_check']}"),
        tag("p", failure["text"], class_="reason"),
        tag("p", f"{counted(failure['count'], 'seed')}{where} (lowest: {seed}):", class_="aside"),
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
