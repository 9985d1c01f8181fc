"""Arranges the dashboard's panels to fit a terminal of any size."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from rich.text import Text

from raftsim.cli.dashboard import panels
from raftsim.cli.dashboard.action_runner import Report
from raftsim.cli.dashboard.cluster_feed import Event
from raftsim.cli.dashboard.cluster_view import ClusterView
from raftsim.cli.dashboard.drawing import BOX_COLUMNS, BOX_ROWS, Canvas, highlight_keys
from raftsim.cli.dashboard.server_table import server_table
from raftsim.cli.dashboard.shell_commands import Command
from raftsim.cli.printing.terminal import Style

_BOXED_WIDTH: Final = 72  # narrower terminals get no borders
_ROOMY_HEIGHT: Final = 30
_LEAST_SERVERS: Final = 5  # with less space than this many servers and events need, the borders are dropped too
_LEAST_EVENTS: Final = 2
_LEAST_FAULTS: Final = 4
_KEYS_WIDTH: Final = 32
_ACTION_ROWS: Final = 4  # fits most reports, so that the panels above keep their size


@dataclass(frozen=True, slots=True)
class Frame:
    """Everything that's on the screen. `help_commands` is only set while the help is open."""

    view: ClusterView
    events: tuple[Event, ...]
    report: Report | None
    hint: str
    api_url: str
    ui_url: str
    description: str
    help_commands: tuple[Command, ...] = ()
    attached_to: str = ""  # the cluster's name, if it keeps running after the dashboard quits


def render(frame: Frame, canvas: Canvas, height: int) -> list[Text]:
    """Return lines that fill exactly `height` rows. The terminal wraps any line that's wider than the canvas."""
    if frame.help_commands:
        return _help(frame, canvas, height)
    return _boxed(frame, canvas, height) or _compact(frame, canvas, height)


def rows_of(lines: Sequence[Text], canvas: Canvas) -> int:
    return sum(max(1, -(-line.cell_len // canvas.width)) for line in lines)


def _padded(lines: list[Text], canvas: Canvas, height: int) -> list[Text]:
    return lines + [Text()] * (height - rows_of(lines, canvas))


def _boxed(frame: Frame, canvas: Canvas, height: int) -> list[Text]:
    """Return the full layout, or nothing if it doesn't fit."""
    view = frame.view
    top = [
        *panels.status_line(canvas, view, frame.attached_to),
        *panels.addresses(canvas, frame.api_url, frame.description, frame.ui_url),
    ]
    if height >= _ROOMY_HEIGHT:
        top.append(Text())
    command = panels.command_lines(canvas, frame.report.command if frame.report else ())
    action = [canvas.rule("Last action"), *panels.report_lines(canvas, frame.report), *command]
    bottom = [*_padded(action, canvas, _ACTION_ROWS), *panels.hint_lines(canvas, frame.hint), *panels.key_bar(canvas)]
    free_rows = height - rows_of([*top, *bottom], canvas)
    table_rows = min(len(view.servers) + 1, free_rows - 2 * BOX_ROWS - _LEAST_EVENTS)
    if canvas.width < _BOXED_WIDTH or table_rows <= min(len(view.servers), _LEAST_SERVERS):
        return []
    table = server_table(canvas.narrowed(BOX_COLUMNS), view, table_rows)
    servers = canvas.box("Servers (Up/Down to select)", table, table_rows + BOX_ROWS)
    return [*top, *servers, *_events_and_faults(frame, canvas, free_rows - len(servers)), *bottom]


def _events_and_faults(frame: Frame, canvas: Canvas, height: int) -> list[Text]:
    """Return the events on the left, and the faults on the right. If there's space, the keys go below the faults."""
    right = canvas._replace(width=min(canvas.width * 3 // 10, 48))
    keys = panels.key_help(frame.attached_to)
    keys_height = len(keys) + BOX_ROWS
    if height < keys_height + _LEAST_FAULTS + BOX_ROWS or right.width < _KEYS_WIDTH:
        keys_height = 0
    faults_height = height - keys_height
    faults = panels.fault_lines(right.narrowed(BOX_COLUMNS), frame.view, faults_height - BOX_ROWS)
    border = Style.WARNING if any(panels.faults(frame.view)) else Style.DIM
    sidebar = right.box("Faults", faults, faults_height, border)
    if keys_height:
        sidebar += right.box("Keys", keys, keys_height)
    left = canvas.narrowed(right.width)
    events = panels.event_lines(left.narrowed(BOX_COLUMNS), frame.events, height - BOX_ROWS)
    return _side_by_side(left.box("Events", events, height), sidebar)


def _side_by_side(left: Sequence[Text], right: Sequence[Text]) -> list[Text]:
    return [Text.assemble(*pair) for pair in zip(left, right, strict=True)]


def _compact(frame: Frame, canvas: Canvas, height: int) -> list[Text]:
    """Return a layout without borders, which has the most important parts that fit."""
    view, indented = frame.view, canvas.narrowed(1)
    faults = ", ".join(description for description, _ in panels.faults(view))
    by_importance = {
        "status": panels.status_line(canvas, view, frame.attached_to),
        "keys": panels.key_bar(canvas),
        "servers": server_table(indented, view, 4),
        "report": panels.report_lines(canvas, frame.report) if frame.report else [],
        "command": panels.command_lines(canvas, frame.report.command if frame.report else ()),
        "faults": canvas.paragraph(Text(" Faults: ", Style.WARNING), faults, rows=1) if faults else [],
        "hint": panels.hint_lines(canvas, frame.hint),
        "addresses": panels.addresses(canvas, frame.api_url, frame.description, frame.ui_url),
    }
    parts, free_rows = _fitting_parts(by_importance, canvas, height)
    if parts["servers"]:
        free_rows += len(parts["servers"])
        parts["servers"] = _indent(server_table(indented, view, free_rows), canvas)
        free_rows -= len(parts["servers"])
    events = _indent(panels.event_lines(indented, frame.events, free_rows), canvas)
    parts["events"] = _padded(events, canvas, free_rows)
    order = ("status", "addresses", "servers", "faults", "events", "report", "command", "hint", "keys")
    return [line for name in order for line in parts[name]]


def _help(frame: Frame, canvas: Canvas, height: int) -> list[Text]:
    keys, legend = panels.key_help(frame.attached_to), panels.legend(canvas)
    box_height = max(len(keys), len(legend)) + BOX_ROWS
    by_importance = {
        "footer": [canvas.fit(highlight_keys(Text(" Press [?] or Esc to go back.")))],
        "keys": _indent(keys, canvas)[: height - 1],
        "status": panels.status_line(canvas, frame.view, frame.attached_to),
        "addresses": panels.addresses(canvas, frame.api_url, frame.description, frame.ui_url),
    }
    if canvas.width >= _BOXED_WIDTH and height > box_height:
        left, right = canvas._replace(width=_KEYS_WIDTH), canvas.narrowed(_KEYS_WIDTH)
        boxes = left.box("Keys", keys, box_height), right.box("Legend", legend, box_height)
        by_importance["keys"] = _side_by_side(*boxes)
    parts, free_rows = _fitting_parts(by_importance, canvas, height)
    commands = _padded(_other_terminal(frame.help_commands, canvas, free_rows), canvas, free_rows)
    return [*parts["status"], *parts["addresses"], *parts["keys"], *commands, *parts["footer"]]


def _other_terminal(commands: Sequence[Command], canvas: Canvas, height: int) -> list[Text]:
    """Return as many of the first commands as fit, under a heading."""
    lines = [canvas.rule("In another terminal")]
    for command in commands:
        longer = [*lines, *panels.command_lines(canvas, command)]
        if rows_of(longer, canvas) > height:
            break
        lines = longer
    return lines if len(lines) > 1 else []


def _fitting_parts(parts: dict[str, list[Text]], canvas: Canvas, height: int) -> tuple[dict[str, list[Text]], int]:
    """Empty each part that no longer fits after the earlier ones. Also return the number of unused rows."""
    kept = {}
    for name, lines in parts.items():
        kept[name] = lines if rows_of(lines, canvas) <= height else []
        height -= rows_of(kept[name], canvas)
    return kept, height


def _indent(lines: Sequence[Text], canvas: Canvas) -> list[Text]:
    return [canvas.fit(Text.assemble(" ", line)) for line in lines]
