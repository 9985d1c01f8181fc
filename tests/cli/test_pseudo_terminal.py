"""The pseudo-terminal that other tests rely on to notice a terminal that wasn't restored."""

import shlex
import signal
import sys

import pytest

from tests.cli.pseudo_terminal import CTRL_C, PseudoTerminal

RAW_MODE = shlex.join([sys.executable, "-c", "import tty; tty.setcbreak(0)"])
PRINT_SIZE = """
import signal, termios
signal.signal(signal.SIGINT, signal.SIG_DFL)
input()
print(*termios.tcgetwinsize(0))
signal.pause()
"""


@pytest.mark.parametrize("damage", [RAW_MODE, r"printf '\033[?1049h'", r"printf '\033[?25l'"])
def test_changed_terminal_is_not_restored(damage: str) -> None:
    with PseudoTerminal(["sh", "-c", f"read line; {damage}; echo changed; read line"]) as terminal:
        assert terminal.is_restored
        terminal.type("\n")
        terminal.wait_for("changed")
        assert not terminal.is_restored


def test_leaving_the_alternate_screen_shows_the_earlier_output() -> None:
    with PseudoTerminal(["sh", "-c", r"printf 'before\n\033[?1049hhidden\033[?1049lafter\n'"]) as terminal:
        assert terminal.wait() == 0
        assert terminal.transcript == "before\nafter"


def test_frame_appears_only_once_it_is_complete() -> None:
    with PseudoTerminal(["sh", "-c", r"printf 'old\033[?2026h\rnew'; read line; printf '\033[?2026l'"]) as terminal:
        terminal.wait_until(lambda: b"new" in terminal.output)
        assert terminal.transcript == "old"
        terminal.type("\n")
        terminal.wait_for("^new$")


def test_program_sees_a_resize_and_ctrl_c() -> None:
    with PseudoTerminal([sys.executable, "-c", PRINT_SIZE]) as terminal:
        terminal.resize(100, 30)
        terminal.type("\n")
        terminal.wait_for("^30 100$")
        terminal.type(CTRL_C)
        assert terminal.wait() == -signal.SIGINT
