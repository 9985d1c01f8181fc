"""Read the stack traces of an implementation: why it crashed, and where its goroutines are stuck."""

import re
from collections.abc import Mapping
from pathlib import PurePath
from typing import Final, NamedTuple

MAX_STACKS: Final = 200  # number of distinct stacks to keep for each server

_GOROUTINE: Final = re.compile(r"^goroutine \d+ [^\[\n]*\[([^\],(\n]+)[^\n]*\n((?:[^\n]+\n?)*)", re.MULTILINE)
_GO_FRAME: Final = re.compile(r"^(\S+)\([^()\n]*\)\n\t([^\n]+?:\d+)(?: [^\n]*)?$", re.MULTILINE)
# An adapter can also list only the library's frames: "goroutine [chan send]: raft.go:57 in run, called from ..."
_LISTED_GOROUTINE: Final = re.compile(r"^goroutine \[([^\]\n]+)\]: (.+)", re.MULTILINE)
_LISTED_FRAME: Final = re.compile(r"(\S+:\d+) in ([^\s,]+)")
_GO_PANIC: Final = re.compile(r"^(?:panic|fatal error): .*", re.MULTILINE)
_PYTHON_FRAME: Final = re.compile(r'^  File "([^"\n]+)", line \d+, in (\S+)\n(?:    .*\n)*', re.MULTILINE)
_OTHER_ERROR: Final = re.compile(r"^[\w.]*(?:Error|Exception)\b.*", re.MULTILINE)
_DEPENDENCY: Final = re.compile(r"[\w-]+(?:\.[\w-]+)+/")  # only a downloaded module's path starts with a domain name
_MAJOR_VERSION: Final = re.compile(r"/v\d+(?=\.)")
_PANIC_HELPER: Final = re.compile(r"\.(?:[Pp]anic|[Ff]atal)\w*$")
# An idle goroutine waits in a select, a channel receive, or a sleep. In these states, it has unfinished work.
_STUCK_STATES: Final = ("chan send", "sync.Mutex", "sync.RWMutex", "semacquire", "sync.WaitGroup")


class Frame(NamedTuple):
    """A Go function, including its package's path, and a location such as `/src/raft.go:57`."""

    function: str
    location: str
    is_library: bool

    @property
    def short_name(self) -> str:
        """The function with only its package's name. A major version, as in `raft/v3`, isn't the name."""
        return _MAJOR_VERSION.sub("", self.function).rpartition("/")[2]


class Stack(NamedTuple):
    """A stack that one or more goroutines on `server` share. The innermost frame is first."""

    server: str
    state: str
    frames: tuple[Frame, ...]

    @property
    def library_frame(self) -> Frame | None:
        """The innermost frame that belongs to neither the Go runtime nor the adapter."""
        frames = (frame for frame in self.frames if frame.is_library)
        return next((frame for frame in frames if not _PANIC_HELPER.search(frame.function)), None)

    @property
    def is_stuck(self) -> bool:
        return self.state.startswith(_STUCK_STATES) and self.library_frame is not None


class Crash(NamedTuple):
    """The message of a panic or exception, and the function that raised it, or "" if that's unknown."""

    message: str
    function: str


def read_stacks(dumps: Mapping[str, str]) -> list[Stack]:
    """Parse each server's goroutine dump. Stuck goroutines come first.

    Goroutine IDs and arguments are dropped, because they differ between processes.
    """
    stacks: list[Stack] = []
    for server, dump in dumps.items():
        stacks += sorted(set(_goroutines(server, dump)), key=_relevance)[:MAX_STACKS]
    return sorted(stacks, key=_relevance)


def read_crash(traceback: str) -> Crash:
    """Find the cause of a crash in a Python traceback, or in the output of a program that exited."""
    if panic := _GO_PANIC.search(traceback):
        stack = next(iter(_goroutines("", traceback[panic.end() :])), Stack("", "", ()))
        own_frames = (frame for frame in stack.frames if frame.function.startswith("main."))
        frame = stack.library_frame or next(own_frames, None)
        return Crash(panic[0].partition(" [recovered")[0], frame.short_name if frame else "")
    if frames := [*_PYTHON_FRAME.finditer(traceback)]:
        path, function = frames[-1].groups()
        return Crash(traceback[frames[-1].end() :].partition("\n")[0], f"{PurePath(path).stem}.{function}")
    errors = _OTHER_ERROR.findall(traceback)
    return Crash(errors[-1] if errors else traceback.partition("\n")[0], "")


def from_crash_on(traceback: str) -> list[str]:
    """Return a traceback's lines, without the log lines that a Go program printed before it panicked."""
    panic = _GO_PANIC.search(traceback)
    return traceback[panic.start() if panic else 0 :].splitlines()


def _goroutines(server: str, dump: str) -> list[Stack]:
    stacks = []
    for state, text in _GOROUTINE.findall(dump):
        frames = [Frame(name, place, bool(_DEPENDENCY.match(name))) for name, place in _GO_FRAME.findall(text)]
        stacks.append(Stack(server, state.strip(), (*frames,)))
    for state, text in _LISTED_GOROUTINE.findall(dump):
        frames = [Frame(name, place, is_library=True) for place, name in _LISTED_FRAME.findall(text)]
        stacks.append(Stack(server, state, (*frames,)))
    return stacks


def _relevance(stack: Stack) -> tuple[bool, bool, Stack]:
    """Sort key. Goroutines that wait for a lock are usually victims of one that's blocked in a channel send."""
    return not stack.is_stuck, not stack.state.startswith("chan send"), stack
