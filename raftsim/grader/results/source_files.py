"""Read the lines of the user's code that a source location or a stack trace refers to."""

import re
from collections.abc import Iterable
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

CONTEXT_LINES: Final = 4  # number of lines to keep on each side of a location
MAX_LINE_LENGTH: Final = 300

_LOCATION: Final = re.compile(r"(.+?):(\d{1,9})\b")
_PYTHON_FRAME: Final = re.compile(r'File "([^"\n]+)", line (\d{1,9})(?:, in (\S+))?')
# Matches the frames of Node.js, Go, Rust, and most other languages. Only an absolute path can contain spaces.
_OTHER_FRAME: Final = re.compile(r"(?<![\w./-])(/[^\n:()]{1,500}|[\w./-]{1,500}\.\w{1,9}):(\d{1,9})\b(?: in ([\w.]+))?")
_LIBRARY_DIRECTORIES: Final = frozenset({"site-packages", "dist-packages", "node_modules"})


class Excerpt(NamedTuple):
    """A few lines of a file. `lines[0]` has the number `first`, and `line` is the number of the relevant line."""

    line: int = 0
    first: int = 0
    lines: tuple[str, ...] = ()

    @property
    def code(self) -> str:
        """The relevant line, or "" if it couldn't be read."""
        return self.lines[self.line - self.first].strip() if self.lines else ""


class SourceFiles:
    """The files in `directories` and their subdirectories. No other file is ever read."""

    def __init__(self, directories: Iterable[Path]) -> None:
        self._directories = [directory.resolve() for directory in directories]

    def name_of(self, path: str) -> str:
        """Return the file's name relative to its directory, or "" if it isn't one of the user's files."""
        file = self._find(path)
        if file is None:
            return ""
        return next(file.relative_to(root) for root in self._directories if file.is_relative_to(root)).as_posix()

    def excerpt(self, place: str) -> Excerpt:
        """Return the lines around a location such as "raft.go:57 in Start". The excerpt is empty if there are none."""
        location = _LOCATION.match(place)
        file = location and self._find(location[1])
        if not (location and file):
            return Excerpt()
        line = int(location[2])
        first = max(1, line - CONTEXT_LINES)
        lines = _read_lines(file, first, line + CONTEXT_LINES)
        return Excerpt(line, first, lines) if first <= line < first + len(lines) else Excerpt()

    def innermost_frame(self, stack_trace: str) -> str:
        """Return the location of the user's innermost frame in a stack trace, or "" if there isn't one."""
        frames = _PYTHON_FRAME.findall(stack_trace)[::-1] or _OTHER_FRAME.findall(stack_trace)
        for path, line, function in frames:
            if name := self.name_of(path):
                return f"{name}:{line} in {function}" if function else f"{name}:{line}"
        return ""

    def go_function(self, function: str) -> str:
        """Return the location where a Go function or method is declared, or "" if it isn't found."""
        declaration = re.compile(rf"func (\([^)]*\) *)?{re.escape(function)}\(")
        # raft.go comes first, because the lab's own files declare some of the same names.
        files = sorted(self._directories[0].glob("*.go"), key=lambda file: (file.name != "raft.go", file.name))
        for file in files:
            for number, text in enumerate(_read_lines(file, 1, None), start=1):
                if declaration.match(text):
                    return f"{file.name}:{number} in {function}"
        return ""

    def _find(self, path: str) -> Path | None:
        for directory in self._directories:
            try:
                file = (directory / path).resolve()
                is_inside = file.is_relative_to(directory) and file.is_file()
            except OSError, ValueError, RuntimeError:  # not a usable path
                return None
            if is_inside and _LIBRARY_DIRECTORIES.isdisjoint(file.relative_to(directory).parts):
                return file
        return None


def _read_lines(file: Path, first: int, last: int | None) -> tuple[str, ...]:
    try:
        with file.open(encoding="utf-8-sig", errors="replace") as lines:
            return tuple(line.rstrip()[:MAX_LINE_LENGTH].expandtabs(4) for line in islice(lines, first - 1, last))
    except OSError:
        return ()
