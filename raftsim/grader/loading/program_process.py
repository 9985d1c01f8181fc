"""Run a user's program as a child process and exchange JSON lines with it, subject to time and size limits."""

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
from raftsim.base.input.nesting import check_json
from raftsim.grader.loading.call_limit import CALL_S

# Time limit for a process's first response, which is longer because `go run` has to compile first.
FIRST_RESPONSE_S: Final = 60.0
EXIT_S: Final = 1.0  # how long a program has to exit after its stdin is closed
MAX_RESPONSE_BYTES: Final = 64 << 20  # bytes
MAX_PRINTED: Final = 64 << 10  # number of bytes to keep from the end of each call's stderr output
_POLL_S: Final = 0.5
_CHUNK: Final = 64 << 10  # bytes
_MAX_QUOTED: Final = 100  # number of characters of an invalid response to quote in the error
_DECODE: Final = json.JSONDecoder(parse_constant=int).decode  # `int` raises ValueError for NaN and Infinity
_ENCODE: Final = json.JSONEncoder(separators=(",", ":")).encode


class ProgramFailed(Exception):
    """Raised when a program doesn't respond, or sends an invalid response.

    `printed` is what the program wrote to stderr during the call.
    """

    def __init__(self, reason: str, printed: str = "") -> None:
        super().__init__(reason)
        self.printed = printed


class Process:
    """A running program that responds to each input line with one output line.

    If a call raises ProgramFailed, the process has been killed.
    """

    environment: ClassVar[Mapping[str, str] | None] = None  # None inherits raftsim's environment
    is_reusable: ClassVar[bool] = True  # if False, each incarnation of a server needs a new process

    def __init__(self, command: Sequence[str], *, call_s: float = CALL_S, first_s: float = FIRST_RESPONSE_S) -> None:
        """Start the program. Raises ProgramFailed if it can't be started."""
        pipe = subprocess.PIPE
        try:
            self._process = subprocess.Popen(
                command, stdin=pipe, stdout=pipe, stderr=pipe, bufsize=0, process_group=0, env=self.environment
            )
        except (OSError, ValueError, IndexError) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            raise ProgramFailed(f"can't start {shlex.join(command)!r}: {reason}") from None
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

    def request(self, call: dict[str, Any]) -> tuple[dict[str, Any], str]:
        """Send a call, and return the response along with anything written to stderr. Raises ProgramFailed."""
        self._printed = b""
        try:
            response = _parse(self._exchange(_ENCODE(call).encode() + b"\n"))
        except ProgramFailed as failure:
            self.kill()
            failure.printed = self._printed.decode(errors="replace")
            raise
        self._limit_s = self._call_s
        return response, self._printed.decode(errors="replace") if self._printed else ""

    def close(self) -> None:
        """Close the program's stdin, then kill the program if it doesn't exit on its own."""
        self._pipes[0].close()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(EXIT_S)
        self.kill()

    def kill(self) -> None:
        if self._process.poll() is None:
            system.signal_group(self._process.pid, system.SIGKILL)  # `go run` starts a child process
            self._process.wait()
        self.close_pipes()
        self.ended = True

    def close_pipes(self) -> None:
        for pipe in self._pipes:
            pipe.close()

    def _exchange(self, line: bytes) -> bytes:
        """Write one line and read one line, while draining stderr so that the program can't block on it."""
        remaining_s = self._limit_s
        unsent = self._write(line)
        response = bytearray()
        if unsent:
            self._poll.register(self._stdin, system.POLLOUT)
        while not response.endswith(b"\n"):
            if remaining_s <= 0:
                raise ProgramFailed(self._describe_timeout())
            poll_start = monotonic()
            ready = self._poll.poll(_POLL_S * 1000)
            remaining_s -= min(monotonic() - poll_start, _POLL_S)  # don't count time spent suspended by Ctrl-Z
            for pipe, _ in ready:
                if pipe == self._stdin:
                    unsent = self._write(unsent)
                    if not unsent:
                        self._poll.unregister(self._stdin)
                elif pipe == self._stderr:
                    self._read_printed()
                elif chunk := os.read(self._stdout, _CHUNK):
                    response += chunk
                else:
                    raise ProgramFailed(self._describe_exit())
            if len(response) > MAX_RESPONSE_BYTES:
                raise ProgramFailed(f"the response is larger than {MAX_RESPONSE_BYTES >> 20} MiB")
        return bytes(response)

    def _write(self, data: bytes) -> bytes:
        """Write as much as the pipe will accept without blocking, and return the rest."""
        try:
            return data[os.write(self._stdin, data) :]
        except BlockingIOError:
            return data
        except BrokenPipeError:
            return b""  # the failure is reported when stdout reaches EOF

    def _read_printed(self) -> bool:
        """Read the available stderr output. Return False at EOF."""
        chunk = os.read(self._stderr, _CHUNK)
        if not chunk:
            self._poll.unregister(self._stderr)
        self._printed = (self._printed + chunk)[-MAX_PRINTED:]
        return bool(chunk)

    def _describe_timeout(self) -> str:
        return f"no response within {self._limit_s:g} s"

    def _describe_exit(self) -> str:
        """Explain why the program's stdout was closed."""
        try:
            code = self._process.wait(EXIT_S)
        except subprocess.TimeoutExpired:
            return "the program closed its standard output"
        system.set_blocking(self._stderr, False)
        with suppress(BlockingIOError, KeyError):  # a child may still hold stderr open, or EOF was already read
            while self._read_printed():
                pass
        cause = f"exited with code {code}" if code >= 0 else f"was killed by {signal.Signals(-code).name}"
        return f"the program {cause}"


def _parse(line: bytes) -> dict[str, Any]:
    try:
        check_json(line)
        response = _DECODE(line.decode())
    except ValueError:
        response = None
    if not isinstance(response, dict):
        text = line.decode(errors="replace").strip()
        excerpt = text if len(text) <= _MAX_QUOTED else text[:_MAX_QUOTED] + "…"
        raise ProgramFailed(f"the response must be a JSON object on a single line, got: {excerpt}")
    return response
