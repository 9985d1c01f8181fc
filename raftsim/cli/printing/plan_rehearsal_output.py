"""The output of `raftsim plan -on`: the differences from the prediction, and a table of the steps, as text or JSON."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict
from typing import Any, Final

from raftsim.cli.printing.tables import columnize, escaped
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.live.results import CONFIRMED, WORSE, Difference, Expected, Measurement, Rehearsal
from raftsim.ops.plan.outcomes import SAFE
from raftsim.ops.plan.verdict_text import span

_HEADING: Final = (
    ("", "", "Voters", "", "Voters up", "", "Write downtime"),
    ("", "Step", *("predicted", "measured") * 3, "Leader"),
)


def with_prediction(rehearsal: Rehearsal, prediction: str, assessment: Assessment) -> str:
    """Return the rehearsal's text and the prediction's. The rehearsal comes first if it casts doubt on the other."""
    if rehearsal.differences or (rehearsal.obstacle and assessment.outcome == SAFE):
        return f"{text(rehearsal)}\n\nBefore the rehearsal, the prediction was:\n\n{prediction}"
    return f"{prediction}\n\n{text(rehearsal)}"


def text(rehearsal: Rehearsal) -> str:
    """Return the result, the differences with the worse ones first, and the table."""
    differences = sorted(rehearsal.differences, key=lambda difference: not difference.is_worse)
    paragraphs = [_headline(rehearsal), *(_difference(rehearsal, difference) for difference in differences)]
    if rehearsal.obstacle:
        paragraphs.append(escaped(f"{rehearsal.obstacle[:1].upper()}{rehearsal.obstacle[1:].rstrip('.')}."))
    if rehearsal.measurements:
        paragraphs.append(columnize([*_HEADING, *_rows(rehearsal)]))
    paragraphs.append("\n".join(rehearsal.notes))
    return "\n\n".join(filter(None, paragraphs))


def _headline(rehearsal: Rehearsal) -> str:
    subject = "the safe order" if rehearsal.is_safe_order else "the plan"
    if rehearsal.result == WORSE:
        return f"REHEARSAL FAILED: {subject} went worse than predicted on {rehearsal.product}"
    if rehearsal.result != CONFIRMED:
        return f"CAN'T TELL: {subject} couldn't be rehearsed on {rehearsal.product}"
    if rehearsal.differences:
        return f"REHEARSED: {subject} went differently on {rehearsal.product}, but no worse than predicted"
    return f"REHEARSED: {subject} went as predicted on {rehearsal.product}"


def _difference(rehearsal: Rehearsal, difference: Difference) -> str:
    title = rehearsal.expected[difference.step].title
    place = f"Step {difference.step} ({title})" if difference.step else "The start"
    predicted, measured = escaped(difference.predicted), escaped(difference.measured)
    if difference.kind == "command":
        return f"{place}: a command failed.\n    {predicted}\n  Error: {measured}"
    if difference.kind == "effect":
        return f"{place} didn't have its stated effect.\n  Expected: {predicted}\n  Measured: {measured}"
    finding = "went worse than predicted" if difference.is_worse else "differed from the prediction"
    return f"{place} {finding}.\n  Predicted: {predicted}\n  Measured:  {measured}"


def _rows(rehearsal: Rehearsal) -> Iterator[tuple[str, ...]]:
    for expected, measured in zip(rehearsal.expected, rehearsal.measurements, strict=False):
        yield (
            str(measured.step),
            expected.title or "(start)",
            _count_range(len(state.voters) for state in expected.states),
            str(len(measured.observation.voters)),
            _count_range(len(state.voters_up) for state in expected.states),
            str(len(measured.observation.voters_up)),
            span(expected.downtime),
            _measured_downtime(measured),
            measured.observation.leader or "none",
        )


def _count_range(counts: Iterable[int]) -> str:
    distinct = sorted(set(counts))
    return str(distinct[0]) if len(distinct) == 1 else f"{distinct[0]}-{distinct[-1]}"


def _measured_downtime(measured: Measurement) -> str:
    seconds = f"{measured.downtime_s:.1f}s"
    return seconds if measured.is_writable else f"over {seconds}"


def plain(rehearsal: Rehearsal) -> dict[str, Any]:
    """Return the value of the `rehearsal` key for `-json`."""
    pairs = zip(rehearsal.expected, rehearsal.measurements, strict=False)
    return {
        "product": rehearsal.product,
        "rehearsed": "safe_order" if rehearsal.is_safe_order else "plan",
        "result": rehearsal.result,
        "reason": rehearsal.obstacle or None,
        "differences": [asdict(difference) for difference in rehearsal.differences],
        "steps": [_plain_step(expected, measured) for expected, measured in pairs],
        "notes": rehearsal.notes,
    }


def _plain_step(expected: Expected, measured: Measurement) -> dict[str, Any]:
    least_safe, seen = expected.states[0], measured.observation
    return {
        "step": expected.title,
        "predicted": {
            "voters": sorted(least_safe.voters),
            "voters_up": sorted(least_safe.voters_up),
            "downtime_s": expected.downtime,
        },
        "measured": {
            "voters": sorted(seen.voters),
            "voters_up": sorted(seen.voters_up),
            "non_voters": sorted(seen.non_voters),
            "leader": seen.leader or None,
            "downtime_s": round(measured.downtime_s, 3),
            "writable": measured.is_writable,
        },
        "commands": [asdict(command) for command in measured.commands],
    }
