"""Collect what the servers print during a run, and find the lines that they keep repeating."""

import re
from collections import Counter, deque
from collections.abc import Iterable
from io import StringIO
from typing import Final, NamedTuple

from raftsim.base.redaction import without_secrets
from raftsim.bughunt.sweep.seed_result import masked
from raftsim.grader.results.recording import OWN_NOTE
from raftsim.grader.simulating.run import Run

MAX_LOG_LINES: Final = 50_000  # number of lines to keep from the end of a run
MAX_LOG_LINE_LENGTH: Final = 500  # A longer line is truncated.
REPEATS: Final = 3  # how often a line must appear to count as repeating
_SEVERITIES: Final = (re.compile(r"\b(?:ERROR|FATAL|CRITICAL)\b"), re.compile(r"\bWARN(?:ING)?\b"))
_HEX_NUMBER: Final = re.compile(r"\b0x[0-9a-f]+\b")
_DURATION: Final = re.compile(r"\b(?:\d{1,9}(?:\.\d{1,9})?(?:[nµum]?s|[mh])){1,3}\b")  # as Go prints it


class LogLine(NamedTuple):
    """A line that `server` printed at `time`, in seconds of virtual time."""

    time: float
    server: str
    text: str

    def __str__(self) -> str:
        return f"{self.time:9.3f}s  {self.server}  {self.text}"


class ServerLogs(StringIO):
    """A stream for the output of `run`, which keeps the most recent lines."""

    def __init__(self, run: Run) -> None:
        super().__init__()
        self._lines: deque[LogLine] = deque(maxlen=MAX_LOG_LINES)
        self._run = run
        self._is_mid_line = False

    def write(self, text: str) -> int:
        for part in text.splitlines(keepends=True):
            line = LogLine(self._run.world.now, self._run.cluster.running_server, "")
            if self._is_mid_line and self._lines[-1].server == line.server:
                line = self._lines.pop()
            self._lines.append(line._replace(text=(line.text + part.rstrip("\r\n"))[:MAX_LOG_LINE_LENGTH]))
            self._is_mid_line = not part.endswith("\n")
        return len(text)

    def lines(self) -> tuple[LogLine, ...]:
        """Return the lines without their secrets, which one `write` may only have had a part of."""
        return tuple(LogLine(time, server, without_secrets(text)) for time, server, text in self._lines)


def pattern_of(text: str) -> str:
    """Return a message with `#` instead of its numbers, durations, server names, addresses, and quoted values."""
    return masked(_DURATION.sub("#", _HEX_NUMBER.sub("#", text)))


def repeating_lines(lines: Iterable[LogLine], server: str) -> list[LogLine]:
    """Return the last example of each message that repeats, starting with the one that best describes the loop.

    That's the most severe of `server`'s frequent messages. The exact counts are ignored, because the messages of one
    loop trade places depending on where the run stopped.
    """
    counts: Counter[tuple[str, str]] = Counter()
    examples: dict[tuple[str, str], LogLine] = {}
    for line in lines:
        if line.text.strip() and not line.text.startswith(OWN_NOTE):
            key = line.server, pattern_of(line.text)
            counts[key] += 1
            examples[key] = line
    highest_counts = {name: count for (name, _), count in reversed(counts.most_common())}

    def rank(key: tuple[str, str]) -> tuple[bool, bool, int, str]:
        name, pattern = key
        return name != server, 4 * counts[key] < highest_counts[name], _severity(pattern), pattern

    return [examples[key] for key in sorted(counts, key=rank) if counts[key] >= REPEATS]


def last_distinct_lines(lines: Iterable[LogLine], count: int) -> list[LogLine]:
    """Return the last `count` different messages, in order, without those at the DEBUG level."""
    examples: dict[str, LogLine] = {}
    for line in lines:
        if line.text.strip() and "DEBUG" not in line.text:
            pattern = pattern_of(line.text)
            examples.pop(pattern, None)
            examples[pattern] = line
    return [*examples.values()][-count:]


def without_loops(lines: Iterable[LogLine], repeating: Iterable[LogLine]) -> list[LogLine]:
    """Keep only the first repeats of the `repeating` messages. Any other message restarts the count."""
    looping = {(line.server, pattern_of(line.text)) for line in repeating}
    counts: Counter[tuple[str, str]] = Counter()
    kept = []
    for line in lines:
        key = line.server, pattern_of(line.text)
        if key not in looping:
            counts.clear()
        counts[key] += 1
        if counts[key] <= REPEATS:
            kept.append(line)
    return kept


def _severity(text: str) -> int:
    """Return 0 for an error, 1 for a warning, and 2 for anything else."""
    return next((rank for rank, level in enumerate(_SEVERITIES) if level.search(text)), len(_SEVERITIES))
