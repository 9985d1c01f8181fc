"""The footer leaves nothing behind, and stays out of the shell's way."""

import shlex
import sys
from pathlib import Path

import pytest

from tests.cli.pseudo_terminal import CTRL_C, CTRL_Z, SHELL, PseudoTerminal

pytestmark = pytest.mark.integration

PROGRAM = """
import itertools, signal
from raftsim.cli.printing.footer import Footer
ticks = itertools.count()
def lines():
    tick = next(ticks)
    open(f"tick-{tick}", "w").close()
    return [f"tick {tick}", "x" * 200]
try:
    with Footer(lines):
        signal.pause()
except KeyboardInterrupt:
    print("stopped")
"""


def command(directory: Path) -> str:
    (directory / "program.py").write_text(PROGRAM)
    return shlex.join([sys.executable, "program.py"])


def wait_for_redraws(terminal: PseudoTerminal, directory: Path) -> None:
    later = directory / f"tick-{len(list(directory.glob('tick-*'))) + 1}"
    terminal.wait_until(later.exists)


def test_typed_input_is_not_left_on_screen(tmp_path: Path) -> None:
    with PseudoTerminal(shlex.split(command(tmp_path)), cwd=tmp_path) as terminal:
        terminal.wait_for("^tick")
        terminal.type("raftsim why\n\n")
        wait_for_redraws(terminal, tmp_path)
        terminal.type(CTRL_C)
        assert terminal.wait() == 0
        assert terminal.transcript == "stopped"
        assert terminal.is_restored


def test_background_job_draws_nothing(tmp_path: Path) -> None:
    with PseudoTerminal(SHELL, cwd=tmp_path, PS1="> ") as terminal:
        terminal.type(f"{command(tmp_path)}\n")
        terminal.wait_for("^tick")
        terminal.type(CTRL_Z)
        terminal.wait_for(r"(?s)Stopped.*\n>$")
        assert terminal.is_restored
        written = len(terminal.output)
        terminal.type("bg\n")
        wait_for_redraws(terminal, tmp_path)
        assert b"tick" not in terminal.output[written:]
        terminal.type("fg\n")
        terminal.wait_until(lambda: b"tick" in terminal.output[written:])
        terminal.type(CTRL_C)
        terminal.wait_for("^stopped")
        assert "> bg\n" in terminal.transcript
