"""Runs a user's program in place of the Python class `Raft`: one line of JSON for each call, one line as its answer.

There is one process for each server. It stays alive between runs, and the call `start` begins anew.

    {"call":"receive","now":1.25,"sender":"n2","message":{"type":"RequestVote","term":3}}
    {"do":[["save",{"term":3}],["send","n2",{"type":"RequestVoteReply"}]],"state":{"term":3,"role":"follower"}}
"""

from __future__ import annotations

import json
import os
import shlex
import signal
import subprocess
import sys
from _thread import interrupt_main
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from multiprocessing.util import Finalize
from pathlib import Path
from threading import Event, Thread
from time import monotonic, process_time
from types import CodeType
from typing import Any, ClassVar, Final, Protocol, Self

from raftsim.base import system

# Ends a call of the user's code that does not return: an endless loop, or a lock that is never released.

CALL_S: Final = 5
COMPUTING_S: Final = 1.0  # of processor time, which no call needs: an endless loop is noticed soon
_STEP_S: Final = 0.25
_AGAIN_S: Final = 0.05
_JUMPS: Final = 1_000  # in loops of the user, between two looks at the clock
PACKAGE: Final = str(Path((lambda: None).__code__.co_filename).parents[1])  # raftsim, as tracebacks name it


class CallTooLong(BaseException):
    """A call ran for too long. `except Exception` in the user's code does not catch it."""


class CallLimit:
    """Raises CallTooLong inside a call after `limit_s` seconds (0: never): call `begin` before it and `end` after it.

    A call that does not wait but compute is ended after COMPUTING_S.

    Regular alarms measure the present call: to set one for each call would take longer than most calls. They also do
    not count the time in which the process was stopped (Ctrl-Z).
    """

    def __init__(self, limit_s: int = CALL_S) -> None:
        self._limit_s = limit_s
        self._passed_s = 0.0
        self._computed_s = 0.0  # by this process, at the first alarm in the call
        self._calling = False
        other = _ThreadAlarms if system.IS_WINDOWS else _LoopAlarms
        self._alarms: _Alarms = _TimerAlarms() if hasattr(signal, "setitimer") else other()

    def __enter__(self) -> Self:
        if self._limit_s:
            self._alarms.start(self._step)
        return self

    def __exit__(self, *_: object) -> None:
        if self._limit_s:
            self._alarms.stop()

    def begin(self) -> None:
        self._passed_s = 0.0
        self._calling = True

    def end(self) -> None:
        self._calling = False

    def _step(self) -> None:
        if not self._calling:
            return
        if not self._passed_s:
            self._computed_s = process_time()
        self._passed_s += _STEP_S
        computes = process_time() - self._computed_s > COMPUTING_S
        if computes or self._passed_s > self._limit_s:
            self._alarms.hurry()  # a bare `except` in the loop may catch it
            limit = f"{COMPUTING_S:g} s of computing" if computes else f"{self._limit_s} s"
            raise CallTooLong(f"the call did not return within {limit}")


class _Alarms(Protocol):
    """Calls a function every _STEP_S, inside the code that is running."""

    def start(self, ring: Callable[[], None]) -> None: ...
    def stop(self) -> None: ...
    def hurry(self) -> None:
        """Call it again soon. Without a timer this does nothing: the next step or jump comes soon enough."""
        return


class _TimerAlarms:
    """Uses the alarm of the main thread, which gets its former use back at the end."""

    def start(self, ring: Callable[[], None]) -> None:
        self._former = system.setitimer(system.ITIMER_REAL, 0)
        self._handler = signal.signal(system.SIGALRM, lambda _, __: ring())
        system.setitimer(system.ITIMER_REAL, _STEP_S, _STEP_S)

    def stop(self) -> None:
        system.setitimer(system.ITIMER_REAL, 0)
        signal.signal(system.SIGALRM, self._handler)
        system.setitimer(system.ITIMER_REAL, *self._former)

    def hurry(self) -> None:
        system.setitimer(system.ITIMER_REAL, _AGAIN_S, _STEP_S)


class _ThreadAlarms(_Alarms):
    """For Windows, which has no alarm: a thread simulates SIGTERM, which Windows never sends. It ends no wait."""

    def start(self, ring: Callable[[], None]) -> None:
        self._handler = signal.signal(signal.SIGTERM, lambda _, __: ring())
        self._stopped = Event()
        self._thread = Thread(target=self._interrupt, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        signal.signal(signal.SIGTERM, self._handler)

    def _interrupt(self) -> None:
        while not self._stopped.wait(_STEP_S):
            interrupt_main(signal.SIGTERM)


class _LoopAlarms(_Alarms):
    """For Python in a browser, which has no alarm: looks at the clock in the loops of all code but raftsim's."""

    def start(self, ring: Callable[[], None]) -> None:
        self._ring = ring
        self._left = _JUMPS
        self._due = process_time() + _STEP_S
        self._monitoring: Any = sys.monitoring  # type: ignore[attr-defined,unused-ignore]  # from Python 3.12 on
        self._tool = self._monitoring.DEBUGGER_ID
        self._monitoring.use_tool_id(self._tool, __name__)
        self._monitoring.register_callback(self._tool, self._monitoring.events.JUMP, self._jump)
        self._monitoring.set_events(self._tool, self._monitoring.events.JUMP)

    def stop(self) -> None:
        self._monitoring.free_tool_id(self._tool)

    def _jump(self, code: CodeType, _: int, __: int) -> object:
        if code.co_filename.startswith(PACKAGE):
            return self._monitoring.DISABLE  # this jump is not reported again
        self._left -= 1
        if self._left <= 0:
            if process_time() >= self._due:
                self._ring()
                self._due = process_time() + _STEP_S
            self._left = _JUMPS
        return None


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
        self._limit_s, self._call_s = first_s, call_s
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
        unsent, answer = self._write(line), bytearray()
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
        return f"the program ended with {f'exit code {code}' if code >= 0 else signal.Signals(-code).name}"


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


# Gives a program that speaks the contract in lines of JSON the form of a Python class `Raft`.
#
# `docs/how-to/write-your-own-raft.md` describes all calls and answers.

ACTIONS: Final = {"send": 2, "save": 1, "save_log": 2, "apply": 2, "restore": 2, "set_timer": 1}  # and their arguments
_SHOWN: Final = {"term": "currentTerm", "role": "role", "vote": "votedFor", "commit": "commitIndex"}  # and attributes
_PARTS: Final = None  # the key of what was saved in parts; no object of JSON has this key


class Programs:
    """One process for each server, kept between runs. `start` has the arguments of a class `Raft`.

    A fork of this process, as workers are, has processes of its own.
    """

    def __init__(self, command: Sequence[str], make: Callable[[Sequence[str]], Process] = Process) -> None:
        self._command = command
        self._make = make
        self._processes: dict[str, Process] = {}
        self._owner = 0

    def start(self, node: Any, saved: Any) -> ProgramRaft:
        if self._owner != os.getpid():
            self._owner = os.getpid()
            for inherited in self._processes.values():
                inherited.close_pipes()
            self._processes = {}
            Finalize(None, self.close, exitpriority=0)  # at the end of this process, also if it is a worker
        process = self._processes.get(node.id)
        if process is not None and not process.starts_again:
            process.kill()
        if process is None or process.ended:
            process = self._processes[node.id] = self._make(self._command)
        return ProgramRaft(process, node, saved)

    def close(self) -> None:
        for process in self._processes.values():
            process.close()


class Log:
    """A log that is told in parts. `first_index` is the index of the first entry in `entries`."""

    def __init__(self, first_index: int = 1, entries: list[Any] | None = None) -> None:
        self.first_index = first_index
        self.entries = entries or []

    def replace(self, start: Any, entries: Any) -> None:
        """Put these entries in the place of all from the index `start` on."""
        entries = [] if entries is None else entries  # as Go writes an empty slice
        if type(start) is not int or start < 1 or not isinstance(entries, list):
            raise ProgramFailed(f"a part of the log is an index from 1 on and a list of entries, not {start!r:.80}")
        kept = start - self.first_index
        if 0 <= kept <= len(self.entries):
            self.entries[kept:] = entries
        elif entries or kept < 0:  # a snapshot has the entries between
            self.first_index, self.entries = start, entries

    def begin_after(self, index: int) -> None:
        """A snapshot has the entries up to `index`."""
        if self.first_index <= index:
            del self.entries[: index + 1 - self.first_index]
            self.first_index = index + 1

    def padded(self) -> list[Any]:
        """The log from index 1 on, with None for the entries before the first."""
        return [None] * (self.first_index - 1) + self.entries


class ProgramRaft:
    """One life of a server. The state that the program shows becomes attributes, as in Python implementations."""

    def __init__(self, process: Process, node: Any, saved: Any) -> None:
        self._process = process
        self._node = node
        self._saved = saved
        self._saved_log: Log | None = None  # if the program saves it in parts
        self._log = Log()
        self.places: dict[str, str] = {}  # the lines that last changed the role and the commit index
        if isinstance(saved, dict) and _PARTS in saved:
            self._saved, parts = saved[_PARTS]
            self._saved_log = Log(*parts)
        answer = self._call(
            "start",
            id=node.id,
            peers=list(node.peers),
            seed=str(node.random.getrandbits(32)),
            saved=self._saved,
            saved_log=self._saved_log.padded() if self._saved_log else [],
        )
        if answer.get("snapshots"):
            self.snapshot = lambda index, state: self._call("snapshot", index=index, state=state)

    def receive(self, sender: str, message: Any) -> None:
        self._call("receive", sender=sender, message=message)

    def timeout(self) -> None:
        self._call("timeout")

    def request(self, command: Any) -> bool:
        return bool(self._call("request", command=command)["accepted"])

    def _call(self, name: str, **arguments: Any) -> Mapping[str, Any]:
        """Raises ProgramFailed with the name of the call."""
        if self._node.stall_s:
            arguments["stall"] = self._node.stall_s
        try:
            answer, printed = self._process.ask({"call": name, "now": self._node.now, **arguments})
            if printed:
                sys.stdout.write(printed)  # as if Python code had printed it
            self._show(answer.get("state") or {})
            actions = answer.get("do", 0)
            if not isinstance(actions, list | None):
                raise ProgramFailed('its answer must have "do", a list')
            for action in actions or []:
                self._act(action)
            if name == "request" and type(answer.get("accepted")) is not bool:
                raise ProgramFailed('its answer must have "accepted", true or false')
        except (ProgramFailed, TypeError, ValueError) as error:
            raise ProgramFailed(f'the call "{name}": {error}', getattr(error, "printed", "")) from None
        return answer

    def _act(self, action: Any) -> None:
        arguments: list[Any]
        name, *arguments = action if isinstance(action, list) and action else [""]
        count = ACTIONS.get(str(name), -2)
        has_place = len(arguments) == count + 1 and isinstance(arguments[-1], str)
        self._node.place = arguments.pop() if has_place else ""
        if len(arguments) != count:
            raise ProgramFailed(f'"do" has an action {json.dumps(action)}, which raftsim does not know')
        if name == "save":
            self._saved = arguments[0]
            self._save()
        elif name == "save_log":
            self._saved_log = self._saved_log or Log()
            self._saved_log.replace(*arguments)
            self._save()
        else:
            getattr(self._node, name)(*arguments)
            for log in (self._log, self._saved_log) if name == "restore" else ():
                if log is not None:
                    log.begin_after(arguments[0])

    def _save(self) -> None:
        log = self._saved_log
        if log is None:
            self._node.save(self._saved)
            return
        shown = self._saved if isinstance(self._saved, dict) else {"data": self._saved}  # for the term and the vote
        parts = self._saved, (log.first_index, log.entries)
        self._node.save({**shown, "log": log.entries, "first_index": log.first_index, _PARTS: parts})

    def _show(self, state: Any) -> None:
        """Set the attributes that the rules read."""
        if not isinstance(state, dict):
            raise ProgramFailed('"state" is an object')
        for name, attribute in _SHOWN.items():
            if name in state:
                setattr(self, attribute, state[name])
                self.places[name] = str(state.get(f"{name}_at", ""))
        change = state.get("log")
        if change is not None:
            if not isinstance(change, dict):
                raise ProgramFailed('"log" in "state" is an object with "from" and "entries"')
            self._log.replace(change.get("from"), change.get("entries"))
            if change["from"] > self._log.first_index + len(self._log.entries):  # nothing follows its snapshot
                self._log.begin_after(change["from"] - 1)
            self.log = self._log.entries

    @property
    def first_index(self) -> int:
        return self._log.first_index
