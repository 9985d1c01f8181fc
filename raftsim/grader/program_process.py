"""Runs a user's program as a child process and exchanges JSON lines with it, within time and size limits."""

from __future__ import annotations

import json
import os
import shlex
import signal
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from time import monotonic
from typing import Any, ClassVar, Final

from raftsim.base import system
from raftsim.grader.call_limit import CALL_S

FIRST_S: Final = 60.0  # for the first answer of a process: `go run` compiles before it
END_S: Final = 1.0  # for a program to end at the end of its input
MAX_ANSWER: Final = 64 << 20  # bytes
MAX_PRINTED: Final = 64 << 10  # bytes of standard error that are kept of one call: the last ones
_POLL_S: Final = 0.5
_CHUNK: Final = 64 << 10  # bytes
_QUOTED: Final = 100  # characters of a wrong answer in an error
_DECODE: Final = json.JSONDecoder(parse_constant=int).decode  # `int` raises ValueError for NaN and Infinity
_ENCODE: Final = json.JSONEncoder(separators=(",", ":")).encode


class ProgramFailed(Exception):
    """The program gave no answer, or a wrong one. `printed`: what it wrote to standard error during that call."""

    def __init__(self, reason: str, printed: str = "") -> None:
        super().__init__(reason)
        self.printed = printed


class Process:
    """A program that answers every line with a line. After ProgramFailed it has ended."""

    environment: ClassVar[Mapping[str, str] | None] = None  # None: that of raftsim
    starts_again: ClassVar[bool] = True  # False: each life of a server needs a new process

    def __init__(self, command: Sequence[str], *, call_s: float = CALL_S, first_s: float = FIRST_S) -> None:
        """Raises ProgramFailed if there is no such program."""
        pipe = subprocess.PIPE
        try:
            self._process = subprocess.Popen(
                command, stdin=pipe, stdout=pipe, stderr=pipe, bufsize=0, process_group=0, env=self.environment
            )
        except (OSError, ValueError, IndexError) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            raise ProgramFailed(f"{shlex.join(command)} cannot be started: {reason}") from None
        self._pipes = [pipe for pipe in (self._process.stdin, self._process.stdout, self._process.stderr) if pipe]
        self._stdin, self._stdout, self._stderr = (pipe.fileno() for pipe in self._pipes)
        system.set_blocking(self._stdin, False)
        self._poll = system.poll()
        self._poll.register(self._stdout, system.POLLIN)
        self._poll.register(self._stderr, system.POLLIN)
        self._limit_s = first_s
        self._call_s = call_s
        self._printed = b""
        self.ended = False

    def ask(self, call: dict[str, Any]) -> tuple[dict[str, Any], str]:
        """The answer to a call, and the text that the program wrote to standard error. Raises ProgramFailed."""
        self._printed = b""
        try:
            answer = _parse(self._exchange(_ENCODE(call).encode() + b"\n"))
        except ProgramFailed as failure:
            self.kill()
            failure.printed = self._printed.decode(errors="replace")
            raise
        self._limit_s = self._call_s
        return answer, self._printed.decode(errors="replace") if self._printed else ""

    def close(self) -> None:
        """End the input of the program, and then the program if it does not end by itself."""
        self._pipes[0].close()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(END_S)
        self.kill()

    def kill(self) -> None:
        if self._process.poll() is None:
            system.signal_group(self._process.pid, system.SIGKILL)  # `go run` has a child
            self._process.wait()
        self.close_pipes()
        self.ended = True

    def close_pipes(self) -> None:
        for pipe in self._pipes:
            pipe.close()

    def _exchange(self, line: bytes) -> bytes:
        """Write a line and read one. Standard error is read at the same time, or the program could block."""
        left_s = self._limit_s
        unsent = self._write(line)
        answer = bytearray()
        if unsent:
            self._poll.register(self._stdin, system.POLLOUT)
        while not answer.endswith(b"\n"):
            if left_s <= 0:
                raise ProgramFailed(self._why_late())
            before = monotonic()
            ready = self._poll.poll(_POLL_S * 1000)
            left_s -= min(monotonic() - before, _POLL_S)  # more has passed if Ctrl-Z stopped raftsim meanwhile
            for pipe, _ in ready:
                if pipe == self._stdin:
                    unsent = self._write(unsent)
                    if not unsent:
                        self._poll.unregister(self._stdin)
                elif pipe == self._stderr:
                    self._read_printed()
                elif chunk := os.read(self._stdout, _CHUNK):
                    answer += chunk
                else:
                    raise ProgramFailed(self._why_ended())
            if len(answer) > MAX_ANSWER:
                raise ProgramFailed(f"an answer of more than {MAX_ANSWER >> 20} MiB")
        return bytes(answer)

    def _write(self, data: bytes) -> bytes:
        """Write as much as the pipe takes now. Returns the rest."""
        try:
            return data[os.write(self._stdin, data) :]
        except BlockingIOError:
            return data
        except BrokenPipeError:
            return b""  # the end of its output tells

    def _read_printed(self) -> bool:
        """Read from standard error what is there. False at its end."""
        chunk = os.read(self._stderr, _CHUNK)
        if not chunk:
            self._poll.unregister(self._stderr)
        self._printed = (self._printed + chunk)[-MAX_PRINTED:]
        return bool(chunk)

    def _why_late(self) -> str:
        return f"no answer within {self._limit_s:g} s"

    def _why_ended(self) -> str:
        """The program has closed its standard output."""
        try:
            code = self._process.wait(END_S)
        except subprocess.TimeoutExpired:
            return "the program closed its standard output"
        system.set_blocking(self._stderr, False)
        with suppress(BlockingIOError, KeyError):  # a child may still have it open, or the end was read
            while self._read_printed():
                pass
        cause = f"exit code {code}" if code >= 0 else signal.Signals(-code).name
        return f"the program ended with {cause}"


def _parse(line: bytes) -> dict[str, Any]:
    try:
        answer = _DECODE(line.decode())
    except (ValueError, RecursionError):
        answer = None
    if not isinstance(answer, dict):
        text = line.decode(errors="replace").strip()
        shown = text if len(text) <= _QUOTED else text[:_QUOTED] + "…"
        raise ProgramFailed(f"the answer must be one JSON object in one line, but is: {shown}")
    return answer
