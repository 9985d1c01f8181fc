"""Pair each step in a scenario file with its start time and output."""

from collections.abc import Iterable, Mapping, Sequence

from raftsim.report.report_model import OutputLine, Step


def scenario_steps(
    text: str, lines: Iterable[int], start_times: Mapping[int, float], outputs: Iterable[tuple[int, OutputLine]]
) -> list[Step]:
    """Return the steps of the scenario in `text`.

    `lines` has the first line number of each step, and `start_times` maps those line numbers to times. `outputs` pairs
    each line of output with the line number that produced it. Output that doesn't belong to any step, such as the
    result of a final expectation, is listed as a separate step.
    """
    source = text.splitlines()
    output_by_line: dict[int, list[OutputLine]] = {line: [] for line in lines}
    step_of = {within: line for line in output_by_line for within in range(line, _end(source, line) + 1)}
    for line, output in outputs:
        if line:
            output_by_line.setdefault(step_of.get(line, line), []).append(output)
    return [
        Step(line, *_source(source, line), start_times.get(line, output[0].time_s if output else None), tuple(output))
        for line, output in output_by_line.items()
    ]


def _end(source: Sequence[str], line: int) -> int:
    """Return the last line of the block that starts at `line`. The block includes the more deeply indented lines."""
    indent = _indent(source[line - 1])
    end = line
    while end < len(source) and (not source[end].strip() or _indent(source[end]) > indent):
        end += 1
    return end


def _source(source: Sequence[str], line: int) -> tuple[str, str]:
    """Return the comment above a block, and the block's text."""
    indent = _indent(source[line - 1])
    above = line - 1
    while above > 0 and source[above - 1].strip().startswith("#") and _indent(source[above - 1]) == indent:
        above -= 1
    note = " ".join(text.strip().lstrip("# ") for text in source[above : line - 1])
    if source[line - 1].startswith("- ", indent):
        indent += 2  # strip the list item's dash
    return note, "\n".join(text[indent:] for text in source[line - 1 : _end(source, line)]).rstrip()


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip())
