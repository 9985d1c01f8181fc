"""Records a real run of `raftsim demo` as the README's animation: `python -m tests.docs.animation`.

The demo uses the default ports, so stop any other cluster first.
"""

import os
import re
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from pyte.screens import Char

from tests.cli.pseudo_terminal import SHELL, PseudoTerminal
from tests.docs.pages import DOCS
from tests.docs.terminal_svg import Shot, animation

FILE = DOCS / "images" / "demo.svg"
TITLE = "raftsim demo: write a value, kill the leader, watch the election, and remove the dead peer"
COLUMNS, ROWS = 88, 24
FRAME_S = 0.02
KEYSTROKE_S = 0.06
TOKEN = re.compile(r"(?<=#token=)\S+")


class Scene(NamedTuple):
    caption: str
    key: str
    result: str  # a pattern that matches once the key has had its effect
    hold_s: float  # how long the viewer gets to read the result


SCENES = (
    Scene("Press w to write a value", "w", r"✓ ok  Wrote", 2.6),
    Scene("Press k to kill the leader", "k", r"✓ ok  Killed", 0.6),
    Scene("The other two servers elect a new leader", "", r"won the election", 3.0),
    Scene("Press d to remove the dead peer", "d", r"✓ ok  Removed", 4.0),
)


class Recorder:
    def __init__(self, terminal: PseudoTerminal) -> None:
        self._terminal = terminal
        self._start_s = time.monotonic()
        self.caption = ""
        self.shots: list[Shot] = []

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._start_s if self.shots else 0.0

    def record_until(self, pattern: str) -> None:
        def has_matched() -> bool:
            with self._terminal.lock:
                self._capture()
                return re.search(pattern, self._terminal.text) is not None

        self._terminal.wait_until(has_matched, f"/{pattern}/")

    def skip_until(self, pattern: str) -> None:
        """Wait without recording, so that the animation is equally short on a slow machine."""
        started_s = time.monotonic()
        self._terminal.wait_for(pattern)
        self._start_s += time.monotonic() - started_s

    def record_for(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._capture()
            time.sleep(FRAME_S)

    def _capture(self) -> None:
        screen = self._terminal.screen
        with self._terminal.lock:
            rows = [[screen.buffer[row][column] for column in range(COLUMNS)] for row in range(ROWS)]
            is_starting = not screen.is_alternate and "==>" in self._terminal.text
            is_partly_drawn = screen.is_alternate and not self._terminal.lines[-1].endswith("quit")
        # The startup messages contain a path on this machine, so the previous shot stays visible instead.
        if is_starting or is_partly_drawn:
            return
        shot = Shot(self.elapsed_s, [without_token(row) for row in rows], self.caption)
        if not self.shots or shot[1:] != self.shots[-1][1:]:
            self.shots.append(shot)


def without_token(row: Sequence[Char]) -> list[Char]:
    """Replace the web UI's token with an ellipsis."""
    token = TOKEN.search("".join(cell.data for cell in row))
    if token is None:
        return list(row)
    start, end = token.span()
    return [*row[:start], row[start]._replace(data="…"), *[Char(" ")] * (end - start - 1), *row[end:]]


def record(home: Path, command: str = "raftsim demo", speed: float = 1.0) -> str:
    """Run the demo with `home` as the home directory, and return the animation. `speed` shortens the pauses."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.defpath}"
    # Variables such as a proxy would show up in the commands.
    clean = ["env", "-i", f"HOME={home}", f"PATH={path}", "PS1=$ ", "TERM=xterm-256color", "LANG=C.UTF-8"]
    with PseudoTerminal([*clean, *SHELL], columns=COLUMNS, rows=ROWS, cwd=home) as terminal:
        terminal.wait_for(r"^\$")
        recorder = Recorder(terminal)
        recorder.caption = "Start three real Raft servers"
        for character in command:
            terminal.type(character)
            recorder.record_for(KEYSTROKE_S / speed)
        recorder.record_until(re.escape(command))
        terminal.type("\n")
        recorder.record_for(0.5 / speed)
        recorder.skip_until("Healthy")
        recorder.record_for(2.0 / speed)
        for scene in SCENES:
            recorder.caption = scene.caption
            terminal.type(scene.key)
            recorder.record_until(scene.result)
            recorder.record_for(scene.hold_s / speed)
        duration_s = recorder.elapsed_s
        terminal.type("q")
        terminal.wait_for(r"Stopping\.\.\.\n\$")
    svg = animation(recorder.shots, duration_s, TITLE)
    check_is_anonymous(svg)
    return svg


def check_is_anonymous(svg: str) -> None:
    text = " ".join(re.findall(r"<text[^>]*>([^<]*)", svg))
    assert not re.search(r"(?<![\w:/])~?/[\w.]+/", text), "the animation shows a path"
    assert not re.search(r"token=[\w-]", text), "the animation shows a token"


def main() -> None:
    with tempfile.TemporaryDirectory() as home:
        FILE.write_text(record(Path(home)), encoding="utf-8")
    sys.stdout.write(f"Wrote {FILE} ({FILE.stat().st_size // 1024} KiB)\n")


if __name__ == "__main__":
    main()
