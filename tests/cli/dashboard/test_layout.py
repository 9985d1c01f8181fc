"""Every frame fills the terminal exactly, whatever its size and whatever the cluster's state."""

import re
from dataclasses import replace
from itertools import product

import pytest

from raftsim.cli.dashboard.action_runner import Report
from raftsim.cli.dashboard.cluster_feed import Event
from raftsim.cli.dashboard.drawing import ASCII, UNICODE, Canvas, Symbols
from raftsim.cli.dashboard.layout import Frame, render, rows_of
from raftsim.local_cluster.api_requests import Outcome
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.status_changes import Change
from tests.cli.dashboard.views import view_of

UNTRUSTED = "[bold]é\x1b[2J\x07 " + "日本語" * 40
FRAME = Frame(
    view=view_of("stale leader follower", isolated="n1"),
    events=(Event(0.0, Change("n2", "LEADER", "term 2")),),
    report=Report("Killed n1", ("raftsim", "cluster node kill", "leader"), Outcome.OK),
    hint="Press [h] to heal.",
    api_url="http://127.0.0.1:4646",
    ui_url=f"http://127.0.0.1:40000/ui/?live#token={'x' * 22}",
    description="Raft protocol 2",
)
CROWDED = replace(
    FRAME,
    view=view_of("follower " * 22 + "dead paused leader", other_faults=[InjectedFault("hold", ((UNTRUSTED,),))] * 9),
    events=(Event(0.0, Change("n1", "DOWN", UNTRUSTED)),) * 50,
    report=Report(UNTRUSTED, ("curl", f"--cert /{'long' * 30}", "URL"), Outcome.UNKNOWN),
)


def text_of(frame: Frame, columns: int, rows: int, symbols: Symbols = UNICODE) -> str:
    return "\n".join(line.plain for line in render(frame, Canvas(columns, symbols, has_color=True), rows))


@pytest.mark.parametrize("frame", [FRAME, CROWDED, replace(FRAME, help_commands=(("raftsim", "why"),))])
def test_frame_fills_any_terminal(frame: Frame) -> None:
    for columns, rows in product((1, 9, 40, 72, 80, 120), (1, 2, 5, 12, 18, 24, 40)):
        canvas = Canvas(columns, UNICODE, has_color=True)
        lines = render(frame, canvas, rows)
        assert rows_of(lines, canvas) == rows, (columns, rows)
        too_wide = [line.plain for line in lines if line.cell_len > columns]
        assert all(re.search("http://|raftsim|cluster|leader|why|curl|--cert|URL", line) for line in too_wide)


def test_isolated_leader_is_shown_next_to_its_successor() -> None:
    text = text_of(FRAME, 80, 24)
    assert re.search(r"n1 +★ leader +1 +4 +3 +■■■■□··· +isolated, acts as leader", text)
    assert re.search(r"n2 +★ leader +2 +7 +0 ", text)
    assert "n1 is isolated" in text


def test_dead_server_keeps_its_last_known_progress() -> None:
    view = view_of("dead leader follower", previous=FRAME.view)
    assert re.search(r"n1 +✗ down +1 +4 +3 .* still a voter", text_of(replace(FRAME, view=view), 80, 24))


def test_large_cluster_keeps_leader_and_faulty_servers_visible() -> None:
    text = text_of(replace(FRAME, view=CROWDED.view), 80, 24)
    assert re.search(r"n23 +✗ down.*\n.*n24 +○ paused.*\n.*n25 +★ leader.*\n.*and \d+ more", text)


@pytest.mark.parametrize(("columns", "rows"), [(80, 24), (40, 8)])
def test_selected_server_stays_visible(columns: int, rows: int) -> None:
    assert "> n17" in text_of(replace(FRAME, view=replace(CROWDED.view, cursor="n17")), columns, rows, ASCII)


def test_only_a_former_member_is_shown_as_removed() -> None:
    for previous, note in ((FRAME.view, "removed"), (None, "not a peer")):
        view = view_of("leader follower follower", removed="n3", previous=previous)
        assert re.search(f"n3 .* {note}", text_of(replace(FRAME, view=view), 80, 24))


def test_server_text_is_escaped() -> None:
    text = text_of(CROWDED, 120, 60)
    assert "[bold]é?[2J?" in text
    assert text.replace("\n", "").isprintable()
    assert text_of(CROWDED, 120, 60, ASCII).isascii()
