"""Runs raftsim as a separate process and waits for its output."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from http.client import HTTPConnection
from typing import Any

from raftsim.agent.free_ports import free_ports, reserve
from raftsim.base import system
from tests import forked
from tests.polling import PATIENCE_S, wait_until

REAL = (sys.executable, "-m", "raftsim")


def raftsim(*args: str, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Run one command until it exits."""
    return run_to_exit([*forked.command(), *args], env=env)


def run_to_exit(command: Sequence[str], env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Run any program until it exits."""
    try:
        return subprocess.run(
            command,
            env=os.environ | (env or {}),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
    except subprocess.TimeoutExpired as error:
        output = (error.stdout or b"") + (error.stderr or b"")
        error.add_note(f"Output so far:\n{output.decode(errors='replace')}")
        raise


class Running:
    """A running command. A thread collects its output, so that a full pipe cannot block it."""

    def __init__(self, command: Sequence[str], options: dict[str, Any]) -> None:
        self.lines: list[str] = []
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            **options,
        )
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    @property
    def output(self) -> str:
        return "\n".join(self.lines)

    def wait_for(self, text: str) -> str:
        """Wait for the first line that contains `text`, and return it."""
        with self.output_on_timeout():
            wait_until(lambda: text in self.output or self.process.poll() is not None)
            wait_until(lambda: text in self.output or not self._reader.is_alive())
        found = [line for line in self.lines if text in line]
        assert found, f"{text!r} is not in:\n{self.output}"
        return found[0]

    def end(self, number: signal.Signals) -> int:
        """Send a signal and wait for the process to exit. Return the exit code."""
        self.process.send_signal(number)
        return self.wait()

    def wait(self) -> int:
        with self.output_on_timeout():
            code = self.process.wait(PATIENCE_S)
        self._reader.join(PATIENCE_S)
        return code

    @contextmanager
    def output_on_timeout(self) -> Iterator[None]:
        try:
            yield
        except (AssertionError, subprocess.TimeoutExpired) as error:
            error.add_note(f"Output so far:\n{self.output}")
            raise


def running(*args: str, real: bool = False, **options: Any) -> AbstractContextManager[Running]:
    """Run a command for the duration of the block.

    With `real`, start a new Python process instead of a fork. `options` are passed to `Popen` and imply `real`.
    """
    start = REAL if real or options else forked.command()
    return running_program([*start, *args], **options)


@contextmanager
def running_program(arguments: Sequence[str], **options: Any) -> Iterator[Running]:
    """Run any program for the duration of the block."""
    command = Running(arguments, options)
    try:
        yield command
    finally:
        if command.process.poll() is None:
            command.process.kill()
        command.wait()
        assert command.process.stdout is not None
        command.process.stdout.close()


def get(address: str, path: str) -> tuple[int, bytes]:
    connection = HTTPConnection(address, timeout=PATIENCE_S)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def free_base_ports(nodes: int) -> tuple[int, int]:
    """Base ports for HTTP and RPC, such that the ports of all nodes are free."""
    for _ in range(100):
        (base,) = free_ports("127.0.0.1", 1)
        others = [base + 10 * i + j for i in range(nodes) for j in range(2)][1:]
        if all(reserve("127.0.0.1", port) for port in others):
            return base, base + 1
    raise AssertionError("no ports")


def alive(pid: int) -> bool:
    """Whether this process runs: it exists and is not a zombie."""
    info = system.process_info(pid)
    return info is not None and not info.has_ended
