"""The parts of the dashboard other than the table of servers. Each function returns lines that fit its canvas.

The exceptions are URLs and commands, which are never cut because the user needs to copy them.
"""

import time
from collections.abc import Iterator, Sequence
from typing import Final

from rich.text import Text

from raftsim.cli.dashboard.action_runner import Report
from raftsim.cli.dashboard.cluster_feed import MEMBERSHIP_LABELS, ROLE_LABELS, Event
from raftsim.cli.dashboard.cluster_view import ClusterView
from raftsim.cli.dashboard.drawing import KEY_STYLE, Canvas, highlight_keys
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.dashboard.shell_commands import Command, wrap_command
from raftsim.cli.printing.change_output import change_style
from raftsim.cli.printing.terminal import Style, role_style
from raftsim.cli.printing.verdict_output import HEALTH_STYLES
from raftsim.local_cluster.api_requests import Outcome

KEY_HELP: Final = {
    Key.KILL: "Kill the leader",
    Key.POWER_OFF: "Power off the leader",
    Key.ISOLATE: "Isolate the leader",
    Key.RESTART: "Restart a stopped server",
    Key.HEAL: "Heal all links",
    Key.WRITE: "Write a value",
    Key.REMOVE: "Remove a dead peer",
    Key.ADD: "Add or promote a peer",
    Key.HELP: "Show or hide the help",
    Key.QUIT: "Stop the cluster and quit",
}
_CURSOR_HELP: Final = {"Up/Down": "Select the target", "Esc": "Clear the selection"}
_COLUMN_HELP: Final = {
    "TERM": "Increases with every election",
    "COMMIT": "Last entry known to be committed",
    "LAG": "Entries behind the highest commit",
}
_TERM_HELP: Final = {
    "peer": "A member, even while it's down",
    "voter": "A peer that counts for the quorum",
    "quorum": "The majority that a write needs",
}
_OUTCOME_HELP: Final = {
    Outcome.OK: "The action took effect",
    Outcome.REFUSED: "It failed and changed nothing",
    Outcome.UNKNOWN: "It may or may not take effect",
}
_OUTCOME_STYLES: Final = {
    Outcome.OK: Style.GOOD,
    Outcome.NO_EFFECT: Style.WARNING,
    Outcome.REFUSED: Style.BAD,
    Outcome.UNKNOWN: Style.WARNING,
}
_MESSAGE_ROWS: Final = 3
_WIDE_EVENTS: Final = 52  # the width at which the events' details line up even after the longest label
_COMMAND_INDENT: Final = "  "


def status_line(canvas: Canvas, view: ClusterView, attached_to: str) -> list[Text]:
    verdict = view.verdict
    state, _, details = (verdict.headline if verdict else "Loading: checking the servers").partition(": ")
    style = HEALTH_STYLES[verdict.health] if verdict else Style.DIM
    status = Text.assemble(" ", (f"{state}:", f"{Style.BOLD} {style}"), f" {canvas.safe(details)}")
    title = f" cluster {attached_to} " if attached_to else " raftsim demo "
    titled = Text.assemble((title, f"{KEY_STYLE} reverse"), " ", status)
    return [titled if titled.cell_len <= canvas.width else canvas.fit(status)]


def addresses(canvas: Canvas, api_url: str, description: str, ui_url: str) -> list[Text]:
    api = Text.assemble(("  API     ", Style.DIM), api_url)
    described = Text.assemble(api, (f"  {canvas.safe(description)}", Style.DIM))
    web_ui = Text.assemble(("  Web UI  ", Style.DIM), (ui_url, "underline"))
    return [described if described.cell_len <= canvas.width else api, web_ui]


def event_lines(canvas: Canvas, events: Sequence[Event], height: int) -> list[Text]:
    """Return the most recent events that fit, oldest first.

    The role changes that follow a membership change never push it out of view.
    """
    cause = next((event for event in reversed(events) if event.change.label not in ROLE_LABELS), None)
    pinned = _event_rows(canvas, cause, height)[:height] if cause and cause.change.label in MEMBERSHIP_LABELS else []
    lines: list[Text] = []
    for event in reversed(events):
        if event is cause:
            pinned = []
        rows = _event_rows(canvas, event, height)
        if len(pinned) + len(rows) + len(lines) > height:
            break
        lines = rows + lines
    return pinned + lines


def _event_rows(canvas: Canvas, event: Event, height: int) -> list[Text]:
    timestamp, change = event
    label_width = len("PRE-CANDIDATE" if canvas.width >= _WIDE_EVENTS else "RESTARTED")
    prefix = Text.assemble(
        (time.strftime("%H:%M:%S ", time.localtime(timestamp)), Style.DIM),
        (f"{canvas.safe(change.server):<3} ", Style.BOLD),
        (f"{canvas.safe(change.label):<{label_width}} ", change_style(change)),
    )
    return canvas.paragraph(prefix, change.detail, rows=min(height, _MESSAGE_ROWS) or 1)


def faults(view: ClusterView) -> Iterator[tuple[str, Style]]:
    """Yield a description and a style for each fault in effect."""
    for server in view.servers:
        if not server.is_responding and server.membership.is_member:
            yield f"{server.name} is {server.role}", role_style(server.role)
    yield from ((fault.describe(), Style.WARNING) for fault in view.faults)
    yield from ((f"peer {address} isn't a local server", Style.WARNING) for address in view.unknown_peers)


def fault_lines(canvas: Canvas, view: ClusterView, height: int) -> list[Text]:
    bullet = f"{canvas.symbols.up} "
    entries = [canvas.paragraph(Text(bullet, style), description) for description, style in faults(view)]
    lines = [line for entry in entries for line in entry]
    if len(lines) <= height:
        return lines or [Text("None", Style.DIM)]
    lines = []
    while len(lines) + len(entries[0]) < height:
        lines += entries.pop(0)
    return [*lines, Text(f"and {len(entries)} more" if lines else f"{len(entries)} in effect", Style.DIM)]


def report_lines(canvas: Canvas, report: Report | None) -> list[Text]:
    """Return the response to the last key, without its command."""
    if report is None:
        introduction = "Each key shows its outcome here, with the command that does the same."
        return canvas.paragraph(Text("  "), introduction, Style.DIM)
    if report.outcome is not None:
        symbols = {Outcome.OK: canvas.symbols.ok, Outcome.NO_EFFECT: "-", Outcome.REFUSED: canvas.symbols.down}
        symbol = symbols.get(report.outcome, "?")
        label = Text(f"  {symbol} {report.outcome}  ", f"{Style.BOLD} {_OUTCOME_STYLES[report.outcome]}")
    elif report.command:
        label = Text(f"  {canvas.symbols.campaigning} waiting  ", Style.CANDIDATE)
    else:
        label = Text("  ! ", f"{Style.BOLD} {Style.WARNING}")
    return canvas.paragraph(label, report.message, rows=_MESSAGE_ROWS)


def command_lines(canvas: Canvas, command: Command) -> list[Text]:
    """Return a command without a prompt or a border, so that its lines can be copied as they are."""
    lines = wrap_command(command, canvas.width - len(_COMMAND_INDENT)) if command else []
    return [Text.assemble(_COMMAND_INDENT, (canvas.safe(line), Style.COMMAND)) for line in lines]


def hint_lines(canvas: Canvas, hint: str) -> list[Text]:
    label = Text.assemble((" Try next ", f"{Style.BOLD} {Style.CANDIDATE} reverse"), "  ")
    return [highlight_keys(line) for line in canvas.paragraph(label, hint)]


def key_bar(canvas: Canvas) -> list[Text]:
    """Return the list of keys, or only the essential keys if they don't all fit in two lines."""
    separator = " " if canvas.has_color else ":"
    entries = {key: Text.assemble((key.value, KEY_STYLE), separator, key.label) for key in Key}
    all_keys = list(entries.values())
    common_keys = [entry for key, entry in entries.items() if key is not Key.POWER_OFF]  # The help still lists it.
    half = len(common_keys) // 2
    for rows in (
        [all_keys],
        [common_keys],
        [common_keys[:half], common_keys[half:]],
        [[entries[Key.HELP], entries[Key.QUIT]]],
    ):
        lines = [Text.assemble(" ", Text("  ").join(row)) for row in rows]
        if all(line.cell_len <= canvas.width for line in lines):
            break
    return [canvas.fit(line) for line in lines]


def key_help(attached_to: str) -> list[Text]:
    keys = KEY_HELP | ({Key.QUIT: "Quit and keep the cluster"} if attached_to else {})
    entries = [*keys.items(), *_CURSOR_HELP.items()]
    return [Text.assemble((str(key), KEY_STYLE), f"  {meaning}") for key, meaning in entries]


def legend(canvas: Canvas) -> list[Text]:
    symbols = canvas.symbols
    log = Text.assemble(
        (f"{'LOG':<9}", Style.BOLD),
        *((symbols.committed, Style.GOOD), " committed  ", (symbols.uncommitted, Style.WARNING), " not yet  "),
        *((symbols.missing, Style.BAD), " missing"),
    )
    return [
        *(Text.assemble((f"{name:<9}", Style.BOLD), meaning) for name, meaning in _COLUMN_HELP.items()),
        log,
        Text("Dimmed values are the last known ones.", Style.DIM),
        *(Text.assemble((f"{name:<9}", Style.BOLD), meaning) for name, meaning in _TERM_HELP.items()),
        *(Text.assemble((f"{name:<9}", _OUTCOME_STYLES[name]), meaning) for name, meaning in _OUTCOME_HELP.items()),
    ]
