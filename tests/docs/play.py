"""Run a page's commands and compare their output. Each page gets separate directories and ports.

Pages show the default ports, 4646 and up. The player replaces them by free ports in commands and files, and puts the
default ports back into the output. NOMAD_ADDR and the proxy variables point to a decoy, so a page has to direct its
clients to the cluster that it started.
"""

import os
import random
import re
import shlex
import shutil
import signal
import stat
import sys
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from raftsim.agent.free_ports import reserve
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.products.programs import adapter_of
from tests import forked
from tests.docs.compare import agrees, counts_agree, normal, pattern
from tests.docs.pages import INTERRUPT, REPOSITORY, Block, Command, blocks
from tests.docs.shell import COMMAND_TIMEOUT_S, Shell, Terminal
from tests.isolation.decoy import Decoy
from tests.polling import TimedOut, wait_until

SHOWN_HOME = "/home/you"
HELPER_EXIT_S = 10.0
# No example uses pytest-asyncio, which warns unless a project configures it.
WARNINGS_AS_ERRORS = {"PYTHONWARNINGS": "error", "PYTEST_ADDOPTS": "-W error -p no:asyncio"}
_FIRST = 4646
_OFFSETS = sorted(step + kind for step in range(0, 50, 10) for kind in (0, 1))  # five servers of two ports each
_SHOWN_PORT = re.compile(
    "|".join(rf"\b(?<!10\.0\.0\.\d:){_FIRST + offset}\b" for offset in _OFFSETS)
)  # of this machine
_NOT_SHOWN = re.compile(r"[^\n]*\r\x1b\[K|\x1b\[[0-9;]*m|\r")  # erased lines, colors, carriage returns of HTTP
_WRAPPER = """#!/bin/sh
export COLUMNS=10000  # Pages show each message on one line, wherever a terminal would wrap it.
case "$1 $2" in
"demo -time=virtual") shift; exec {raftsim} demo {http} "$@" ;;
"demo "*|"drill "*) command=$1; shift; exec {raftsim} $command {ports} "$@" ;;
"cluster start") shift 2; exec {raftsim} cluster start {ports} "$@" ;;
"agent -dev"|"agent -server") shift; exec {raftsim} agent {ports} "$@" ;;
esac
exec {raftsim} "$@"
"""


@dataclass(frozen=True, slots=True)
class Difference:
    """A command whose output differs from the page. `actual` is its output in the form that the page would show."""

    block: Block
    command: Command
    actual: list[str]

    def __str__(self) -> str:
        wanted = "\n".join(self.command.output)
        return (
            f"line {self.block.line}: $ {self.command.text}\n--- the page says\n{wanted}\n--- it printed\n"
            + "\n".join(self.actual)
        )


@dataclass(frozen=True, slots=True)
class Installation:
    """What a page's commands run with. `command` replaces `raftsim`."""

    source: Path = REPOSITORY
    scenarios: Path = REPOSITORY / "scenarios"
    command: tuple[str, ...] = field(default_factory=forked.command)
    variables: Mapping[str, str] = field(default_factory=dict)


class Player:
    def __init__(self, directory: Path, decoy: Decoy | None, installation: Installation) -> None:
        home = directory / "home"
        self._state = home / ".local" / "state" / "raftsim"
        self._work = directory / "work"
        self._bin = directory / "bin"
        for folder in (home, self._work, self._bin):
            folder.mkdir()
        (self._work / "scenarios").symlink_to(installation.scenarios)
        self._home = str(home)
        self._base = _free_ports()
        addresses = decoy.addresses() if decoy else {"NOMAD_ADDR": f"http://127.0.0.1:{self._base}"}
        self._environment = {**addresses, **self._make_environment(installation), **installation.variables}
        self._shell = Shell(self._work, self._environment)
        self._terminals: dict[str, Terminal] = {}
        self._terminal_setup: defaultdict[str, list[str]] = defaultdict(list)

    def play(self, block: Block) -> Iterator[Difference]:
        """Run the commands of `block`, or write its file. Yields the commands whose output differs."""
        if "file" in block.options:
            self._write_file(block)
        elif block.language == "console":
            terminal = block.options.get("terminal")
            for command in block.commands():
                actual = self._type(command) if terminal is None else self._watch(terminal, command, block)
                if actual is None or (terminal is None and agrees(command.output, actual, varies=block.varies)):
                    continue
                yield Difference(block, command, actual.rstrip("\n").split("\n") if actual.strip() else [])

    def logs(self) -> Iterator[str]:
        """The last 20 lines of each server's log, for the message of a failed test."""
        for log in sorted(self._state.glob("clusters/*/*/agent.log")):
            yield f"{log.parent.name}:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-20:])

    def close(self) -> list[str]:
        """Stop all programs and clusters of the page. Returns those that the page itself should have stopped."""
        left = [f"terminal {name}" for name, terminal in self._terminals.items() if terminal.close()]
        self._shell.close()
        for folder in sorted(self._state.glob("clusters/*")):
            left.append(f"cluster {folder.name}")
            LocalCluster.open(folder, adapter_of=adapter_of).destroy()
        processes = partial(_processes_of, f"HOME={self._home}", self._work)
        with suppress(TimedOut):  # The helpers of `multiprocessing` exit just after the command that started them.
            wait_until(lambda: not processes(), within_s=HELPER_EXIT_S)
        for pid in processes():
            left.append(f"process {pid}")
            os.kill(pid, signal.SIGKILL)
        return left

    def _write_file(self, block: Block) -> None:
        text = "\n".join(block.body) + "\n"
        directory = self._shell.run("pwd").splitlines()[-1]
        Path(directory, block.options["file"]).write_text(self._outward(text))

    def _type(self, command: Command) -> str:
        assert command.text is not None, "output without a command"
        return self._inward(self._shell.run(self._outward(command.text)))

    def _send(self, name: str, command: Command) -> bool:
        """Type a command in a terminal. Returns False if it only sets variables, and so has no output."""
        if command.text is not None and command.text.startswith("eval "):
            self._terminal_setup[name].append(self._outward(command.text))
            return False
        if command.text == INTERRUPT:
            self._terminals[name].interrupt()
        elif command.text is not None:
            if name in self._terminals:
                assert not self._terminals[name].close(), f"terminal {name} is in use"
            self._terminals[name] = Terminal(
                self._outward(command.text), self._work, self._environment, self._terminal_setup[name]
            )
        return True

    def _watch(self, name: str, command: Command, block: Block) -> str | None:
        """Wait until a terminal shows the expected output. Returns None, or the output if it differs."""
        if not self._send(name, command):
            return None
        screen = self._terminals[name].screen
        wanted = pattern(command.output, varies=block.varies)
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while True:
            printed = self._inward(screen.text[: screen.text.rfind("\n") + 1])
            found = wanted.match(normal(printed))
            if found and (not block.varies or counts_agree(command.output, found)):
                break
            if not screen.read_more(deadline - time.monotonic()):
                return self._inward(screen.text)
        if command.text == INTERRUPT and not self._terminals[name].has_ended(COMMAND_TIMEOUT_S):
            return "it does not end"
        lines = screen.text.splitlines(keepends=True)
        screen.text = "".join(lines[found[0].count("\n") :])
        return None

    def _outward(self, text: str) -> str:
        return _SHOWN_PORT.sub(lambda port: str(self._base + int(port[0]) - _FIRST), text)

    def _inward(self, text: str) -> str:
        for offset in _OFFSETS:
            text = re.sub(rf"\b{self._base + offset}\b", str(_FIRST + offset), text)
        text = _NOT_SHOWN.sub("", text)
        return text.replace(self._home, SHOWN_HOME).replace(str(self._work), f"{SHOWN_HOME}/work")

    def _make_environment(self, installation: Installation) -> dict[str, str]:
        wrapper = self._bin / "raftsim"
        http = f"-http-port={self._base}"
        ports = f"{http} -rpc-port={self._base + 1}"
        wrapper.write_text(_WRAPPER.format(raftsim=shlex.join(installation.command), http=http, ports=ports))
        wrapper.chmod(wrapper.stat().st_mode | stat.S_IXUSR)
        return {
            "TERM": "dumb",  # pages show lines of plain text, without colors or redrawing
            "PATH": f"{self._bin}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PYTHONPATH": str(installation.source),  # even if another version is installed
            "HOME": self._home,
            "RAFTSIM_HOME": str(self._state),
            # Otherwise, a page's pytest deletes the files of earlier test runs, which can take minutes.
            "PYTEST_DEBUG_TEMPROOT": str(self._bin.parent),
            "LANG": "C.UTF-8",
            "TZ": "UTC",
        }


@contextmanager
def player[P: Player](
    directory: Path, kind: type[P], installation: Installation, *, uses_default_address: bool = False
) -> Iterator[P]:
    """A player for one page. Raises AssertionError if the page left a program running or reached the decoy.

    With `uses_default_address`, NOMAD_ADDR points to the page's first port instead of the decoy.
    """
    with ExitStack() as stack:
        decoy = stack.enter_context(Decoy())
        made = kind(directory, None if uses_default_address else decoy, installation)
        left: list[str] = []
        stack.callback(lambda: left.extend(made.close()))
        yield made
        stack.close()
        assert not decoy.contacts, f"the page contacts the reader's own cluster or proxy: {decoy.contacts}"
        assert not left, f"the page does not stop: {', '.join(left)}"


def differences(page: Path, directory: Path) -> list[Difference]:
    """Play a whole page. Returns the commands whose output differs."""
    found: list[Difference] = []
    with player(directory, Player, Installation(variables=WARNINGS_AS_ERRORS)) as made:
        try:
            for block in blocks(page):
                found += made.play(block)
        except AssertionError as error:  # often a consequence of the earlier differences
            raise AssertionError("\n\n".join(map(str, [*found, error, *made.logs()]))) from error
    return found


def needs(page: Path) -> list[str]:
    """Other programs that the page uses and this machine lacks."""
    typed = " ".join(command.text or "" for block in blocks(page) for command in block.commands())
    return [program for program in ("curl",) if program in typed and shutil.which(program) is None]


def _free_ports() -> int:
    """The first port of a free range. All ports have four digits, so that the columns of tables keep their width."""
    candidates = list(range(5_000, 9_900, 50))
    random.SystemRandom().shuffle(candidates)
    for base in candidates:
        if all(reserve("127.0.0.1", base + offset) for offset in _OFFSETS):
            return base
    raise AssertionError("no free ports")


def _processes_of(variable: str, directory: Path) -> list[int]:
    """Return the processes that were started with `variable`, or run in `directory`.

    A forked process shows the fork server's environment, so only its directory identifies it.
    """
    found = []
    for entry in Path("/proc").glob("[0-9]*/environ"):
        try:
            is_inside = entry.with_name("cwd").readlink().is_relative_to(directory.resolve())
            if is_inside or variable.encode() in entry.read_bytes().split(b"\0"):
                found.append(int(entry.parent.name))
        except OSError:  # the process has ended or belongs to another user
            continue
    return found
