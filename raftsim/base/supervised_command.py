"""Run a user's command so that neither it nor any process that it starts outlives its timeout or this process.

A supervisor in its own session runs the command. It stops the command when its standard input ends, which also happens
if this process is killed.
"""

import json
import os
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from math import inf
from selectors import EVENT_READ, DefaultSelector
from threading import Event
from typing import IO, Final

from raftsim.base import system
from raftsim.base.child_interpreter import launching_worker
from raftsim.base.command_result import CommandResult, redacted
from raftsim.base.job import POLL_S, Job

MAX_OUTPUT_CHARS: Final = 4096
_BUFFER_BYTES: Final = 64 << 10  # far more than is kept, so that a secret is whole when it's redacted


@dataclass(frozen=True, slots=True)
class CommandSpec:
    arguments: Sequence[str]
    directory: str
    environment: Mapping[str, str]
    timeout_s: float


class SupervisedCommand:
    """A command that has been started. Raises OSError if its supervisor can't start."""

    def __init__(self, spec: CommandSpec) -> None:
        with launching_worker(f"{__name__}:_supervise") as launch:
            self._supervisor = subprocess.Popen(launch.command, start_new_session=True, **launch.options)
        self._responses = launch.responses
        self._result: CommandResult | None = None
        requests = self._supervisor.stdin
        assert requests is not None
        with suppress(BrokenPipeError):  # `result` reports that the supervisor has exited.
            requests.write(json.dumps(asdict(spec)).encode() + b"\n")
            requests.flush()

    def result(self) -> CommandResult | None:
        """Return the result once all of the command's processes have exited, and None until then."""
        if not self._responses.closed and _readable([self._responses], 0):
            self.stop()
        return self._result

    def stop(self) -> None:
        """Stop the command if it's still running, and wait until all of its processes have exited."""
        if self._responses.closed:
            return
        assert self._supervisor.stdin is not None
        with suppress(BrokenPipeError):
            self._supervisor.stdin.close()
        with self._responses:
            response = self._responses.readall()
        self._supervisor.wait()
        try:
            self._result = CommandResult(**json.loads(response))
        except ValueError:
            self._result = CommandResult(error="its supervisor process exited unexpectedly")


def _supervise(requests: IO[bytes], responses: IO[bytes]) -> None:
    result = _run(CommandSpec(**json.loads(requests.readline())), requests)
    responses.write(json.dumps(asdict(result)).encode())


def _run(spec: CommandSpec, requests: IO[bytes]) -> CommandResult:
    signaled = Event()
    for number in system.TERMINATION_SIGNALS:
        signal.signal(number, lambda *_: signaled.set())
    system.adopt_orphans()
    try:
        child = subprocess.Popen(
            spec.arguments,
            cwd=spec.directory,
            env=spec.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    except (OSError, ValueError) as error:
        return CommandResult(error=getattr(error, "strerror", None) or str(error))
    assert child.stdout is not None
    output = _Tail(child.stdout)
    deadline = time.monotonic() + spec.timeout_s
    try:
        while (code := child.poll()) is None and time.monotonic() < deadline:
            if requests in _readable([requests, *output.open_pipes], POLL_S) or signaled.is_set():
                return CommandResult(error="it was interrupted")
            output.read()
    finally:
        Job(child.pid, child.poll).stop(inf)
        _kill_orphans()
    output.read()
    text = redacted(output.data.decode(errors="replace"), spec.environment)[-MAX_OUTPUT_CHARS:]
    return CommandResult(code if code is None or code >= 0 else 128 - code, text)


class _Tail:
    """The last bytes that were written to a pipe."""

    def __init__(self, pipe: IO[bytes]) -> None:
        self.data = b""
        self.open_pipes = [pipe]

    def read(self) -> None:
        """Read what's in the pipe, without waiting."""
        for pipe in _readable(self.open_pipes, 0):
            chunk = os.read(pipe.fileno(), 16 * _BUFFER_BYTES)
            self.data = (self.data + chunk)[-_BUFFER_BYTES:]
            if not chunk:
                self.open_pipes = []


def _kill_orphans() -> None:
    """Kill the processes that left the command's session, as daemons do. Their own children are adopted in turn."""
    with suppress(PermissionError):
        while orphans := system.children():
            for pid in orphans:
                os.kill(pid, system.SIGKILL)
                os.waitpid(pid, 0)


def _readable(pipes: Sequence[IO[bytes]], timeout_s: float) -> list[IO[bytes]]:
    with DefaultSelector() as selector:
        for pipe in pipes:
            selector.register(pipe, EVENT_READ, pipe)
        return [key.data for key, _ in selector.select(timeout_s)]
