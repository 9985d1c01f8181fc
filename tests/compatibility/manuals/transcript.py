"""Runs a released page without relying on the wording of raftsim's output."""

import re
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.compatibility.manuals.pages import Page
from tests.docs.compare import normal, pattern
from tests.docs.pages import INTERRUPT, Block, Command
from tests.docs.play import Installation, Player, player
from tests.docs.shell import COMMAND_TIMEOUT_S, Terminal

_EXITS_EARLY = re.compile(r"\| *(head|grep( -\w+)* -\w*m)")  # Whether the writer then gets a SIGPIPE is a race.
# What today's demo, UI, agent, drill, and `var lock` print when the reader can continue.
_READY = re.compile(r"Ctrl-C to stop|agent started!|There's no leader|holds the lock")
_QUIET_S = 3.0  # longer than an election


@dataclass(frozen=True, slots=True)
class Result:
    """`exit_codes` has a code for each program in a pipeline, and is empty while a terminal's program is running."""

    block: Block
    command: Command
    output: str
    exit_codes: tuple[int, ...]


class Transcriber(Player):
    def results(self, block: Block) -> Iterator[Result]:
        if "file" in block.options:
            self._write_file(block)
            return
        for command in block.commands():
            if terminal := block.options.get("terminal"):
                yield self._follow(terminal, command, block)
            else:
                output, codes = self._type(command), self._shell.exit_codes
                yield Result(block, command, output, codes[-1:] if _EXITS_EARLY.search(command.text) else codes)

    def _follow(self, name: str, command: Command, block: Block) -> Result:
        # The wait is for a program that has only just started, and may not handle Ctrl-C yet.
        is_too_late = command.text == INTERRUPT and self._terminals[name].has_ended(1.0)
        if not is_too_late and not self._send(name, command):
            return Result(block, command, "", ())
        terminal = self._terminals[name]
        if command.text == INTERRUPT:
            assert terminal.has_ended(COMMAND_TIMEOUT_S), f"line {command.line}: Ctrl-C has no effect"
            while terminal.screen.read_more(0):
                pass
        else:
            self._await_output(terminal, command, block)
        output, terminal.screen.text = self._inward(terminal.screen.text), ""
        return Result(block, command, output, () if terminal.exit_code is None else (terminal.exit_code,))

    def _await_output(self, terminal: Terminal, command: Command, block: Block) -> None:
        """Wait for the output on the page. If it's been reworded, wait until the program is ready and falls silent."""
        shown, screen = pattern(command.output, varies=block.varies), terminal.screen
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while not shown.match(normal(self._inward(screen.text))):
            assert time.monotonic() < deadline, f"line {command.line}: timed out. It printed:\n{screen.text}"
            is_ready = command.text is None or _READY.search(screen.text)
            if not screen.read_more(_QUIET_S) and (is_ready or terminal.has_ended(0.1)):
                return


def run_page(page: Page, directory: Path, installation: Installation) -> list[Result]:
    # Up to 0.4.0, a page could rely on the default address.
    with player(directory, Transcriber, installation, uses_default_address=True) as transcriber:
        return [result for block in page.examples() for result in transcriber.results(block)]
