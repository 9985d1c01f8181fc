"""Shows long text in the user's pager."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import suppress

from raftsim.base.terminal_escaping import for_terminal
from raftsim.cli.printing.terminal import is_terminal


def page(text: str) -> None:
    """Print `text`. If it doesn't fit on the screen, use $PAGER, or else `less` if it's installed."""
    is_interactive = is_terminal(sys.stdin) and is_terminal(sys.stdout) and os.environ.get("TERM") != "dumb"
    is_long = text.count("\n") >= shutil.get_terminal_size().lines
    if not (is_interactive and is_long and _run_pager(text)):
        print(text, end="")


def _run_pager(text: str) -> bool:
    """Wait until the user quits the pager. Return False if there's no pager, or if it fails."""
    # R shows colors, and X leaves the text on the screen afterward.
    environment = {**os.environ, "LESS": f"-R {os.environ.get('LESS', '-FX')}"}
    try:
        command = shlex.split(os.environ.get("PAGER", "less"), posix=os.name == "posix")
        if not command:
            return False
        pager = subprocess.Popen(command, stdin=subprocess.PIPE, env=environment)
    except OSError, ValueError:
        return False
    # Ctrl-C belongs to the pager. Exiting first would leave it competing with the shell for the terminal.
    previous_handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        with suppress(OSError):  # The user can quit before the pager has read everything.
            pager.communicate(for_terminal(text).encode(sys.stdout.encoding, "backslashreplace"))
        return pager.wait() != 1
    finally:
        signal.signal(signal.SIGINT, previous_handler)
