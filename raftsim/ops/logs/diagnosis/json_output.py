"""Build the document that `raftsim explain -json` prints. Its keys are public."""

from collections.abc import Sequence
from typing import Any

from raftsim.ops.logs.diagnosis.advice import steps_for
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.ranking import importance
from raftsim.ops.logs.diagnosis.usual_causes import usual_causes
from raftsim.ops.logs.diagnosis.wording import history_remarks, incident_outcome, quoted, related_remarks, summary
from raftsim.ops.logs.digest_output import digest_json
from raftsim.ops.logs.events import Logs, clock
from raftsim.ops.logs.excerpts import line_excerpt
from raftsim.ops.why.findings import Finding, finding_json


def document(logs: Logs, conclusions: Sequence[Conclusion]) -> dict[str, Any]:
    return {
        "Lines": logs.lines,
        "Notes": logs.notes,
        "Products": logs.products,
        "Findings": [_finding_json(problem) for problem in problems(conclusions)],
        "Incidents": [_incident_json(conclusion) for conclusion in conclusions],
        "Digest": digest_json(logs.digest) | _context_json(logs),
    }


def _context_json(logs: Logs) -> dict[str, Any]:
    shown = [group.example.text for group in logs.digest.groups]
    sections = {"OtherLines": logs.context.hints_besides(shown), "LastLines": logs.context.endings_besides(())}
    return {
        key: [{"File": line.file, "Line": line.number, "Text": line_excerpt(line)} for line in lines]
        for key, lines in sections.items()
    }


def problems(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Return the conclusions that aren't harmless, with related symptoms as separate items after their causes."""
    causes = [conclusion for conclusion in conclusions if not conclusion.is_harmless]
    symptoms = sorted((symptom for cause in causes for symptom in cause.related), key=importance)
    return sorted(causes + symptoms, key=lambda conclusion: not conclusion.is_ongoing)


def finding(conclusion: Conclusion) -> Finding:
    """Convert a conclusion to the form that `raftsim why` uses."""
    return Finding(
        cause=conclusion.cause.category,
        servers=conclusion.servers,
        summary=summary(conclusion),
        evidence=tuple(map(quoted, conclusion.evidence)),
        confidence=conclusion.confidence,
        steps=steps_for(conclusion),
    )


def _finding_json(conclusion: Conclusion) -> dict[str, Any]:
    return {
        **finding_json(finding(conclusion)),
        "Cause": conclusion.cause.id,
        "Ongoing": conclusion.is_ongoing,
        "UsualCauses": [
            {"Summary": cause.summary, "Check": cause.check.description, "Command": cause.check.command}
            for cause in usual_causes(conclusion)
        ],
    }


def _incident_json(conclusion: Conclusion) -> dict[str, Any]:
    times = sorted(occurrence.start for occurrence in (conclusion, *conclusion.repeats) if occurrence.start)
    steps = steps_for(conclusion)
    next_steps = " ".join(
        f"{step.instruction}: `{step.command}`." if step.command else step.as_line() for step in steps
    )
    next_remarks = [f"Next: {next_steps}"] if steps else []
    return {
        "Cause": conclusion.cause.id,
        "Level": conclusion.verdict.value,
        "Product": conclusion.product,
        "Times": [clock(time, date=True) for time in times],
        "Says": summary(conclusion),
        "Outcome": incident_outcome(conclusion),
        "Unfinished": conclusion.is_ongoing and (conclusion.incident is None or conclusion.incident.is_open),
        "Next": next_steps,
        "Remarks": [*history_remarks(conclusion), *next_remarks, *related_remarks(conclusion)],
        "Proof": [{"File": quote.file, "Line": quote.number, "Text": quote.text} for quote in conclusion.evidence],
    }
