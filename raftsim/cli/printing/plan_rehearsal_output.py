"""The output of `raftsim plan -on`: the differences from the prediction, and a table of the steps, as text or JSON."""

from collections.abc import Iterable, Iterator
from dataclasses import asdict
from typing import Any, Final

from raftsim.cli.printing.fitted_table import fitted_table
from raftsim.cli.printing.results import INDENT, command_line, verdict_line
from raftsim.cli.printing.tables import columnize, escaped
from raftsim.cli.printing.terminal import Style, terminal_width, wrapped
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.live.results import CONFIRMED, WORSE, Difference, Expected, Measurement, Rehearsal
from raftsim.ops.plan.outcomes import SAFE
from raftsim.ops.plan.verdict_text import span

_RESULT_STYLES: Final = {CONFIRMED: Style.GOOD, WORSE: Style.BAD}
_HEADING: Final = (
    ("", "", "Voters", "", "Voters up", "", "Write downtime"),
    ("", "Step", *("predicted", "measured") * 3, "Leader"),
)
_PAIRED_HEADING: Final = ("", "Step", "Voters", "Voters up", "Write downtime", "Leader")


def with_prediction(rehearsal: Rehearsal, prediction: str, assessment: Assessment) -> str:
    """Return the rehearsal's text and the prediction's. The rehearsal comes first if it casts doubt on the other."""
    if rehearsal.differences or (rehearsal.obstacle and assessment.outcome == SAFE):
        return f"{text(rehearsal)}\n\nBefore the rehearsal, the prediction was:\n\n{prediction}"
    return f"{prediction}\n\n{text(rehearsal)}"


def text(rehearsal: Rehearsal) -> str:
    """Return the result, the differences with the worse ones first, and the table."""
    differences = sorted(rehearsal.differences, key=lambda difference: not difference.is_worse)
    headline = verdict_line(_headline(rehearsal), _RESULT_STYLES.get(rehearsal.result, Style.WARNING))
    paragraphs = [headline, *(_difference(rehearsal, difference) for difference in differences)]
    if rehearsal.obstacle:
        paragraphs.append(wrapped(escaped(f"{rehearsal.obstacle[:1].upper()}{rehearsal.obstacle[1:].rstrip('.')}.")))
    if rehearsal.measurements:
        paragraphs.append(_table(rehearsal))
    paragraphs.append(wrapped("\n".join(rehearsal.notes)))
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
        error = wrapped(f"  Error: {measured}", hanging=INDENT)
        return "\n".join((wrapped(f"{place}: a command failed."), command_line(predicted), error))
    if difference.kind == "effect":
        return wrapped(f"{place} didn't have its stated effect.\n  Expected: {predicted}\n  Measured: {measured}")
    finding = "went worse than predicted" if difference.is_worse else "differed from the prediction"
    return wrapped(f"{place} {finding}.\n  Predicted: {predicted}\n  Measured:  {measured}")


def _table(rehearsal: Rehearsal) -> str:
    """Return the table. If it's too wide for the terminal, each prediction shares a cell with its measurement."""
    rows = list(_rows(rehearsal))
    table = columnize([*_HEADING, *rows])
    width = terminal_width()
    if width is None or max(map(len, table.split("\n"))) <= width:
        return fitted_table(rows, headings=_HEADING)
    paired_rows = [
        (number, step, *map(" / ".join, zip(values[::2], values[1::2], strict=True)), leader)
        for number, step, *values, leader in rows
    ]
    return f"Each value is shown as predicted / measured.\n{fitted_table(paired_rows, headings=[_PAIRED_HEADING])}"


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
