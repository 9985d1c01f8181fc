"""Provide a cursor that the readers of saved output use to consume lines."""

import re
from collections.abc import Iterator, Sequence

from raftsim.products.terminal_text import Line


class LineCursor:
    """A position in a list of lines. A reader advances the cursor only if it recognizes the format."""

    def __init__(self, lines: Sequence[Line]) -> None:
        self._lines = list(lines)
        self._position = 0

    def __bool__(self) -> bool:
        return self._position < len(self._lines)

    def peek(self, offset: int = 0) -> Line:
        """Return the current line, or the line at an offset from it. Past the end, return an empty line."""
        position = self._position + offset
        return self._lines[position] if position < len(self._lines) else Line(0, "")

    def take(self) -> Line:
        line = self.peek()
        self._position += 1
        return line

    def put_back(self, line: Line) -> None:
        """Replace the line that was taken last, and make it the current line again."""
        self._position -= 1
        self._lines[self._position] = line

    def take_matching(self, pattern: re.Pattern[str]) -> Iterator[tuple[Line, re.Match[str]]]:
        """Consume lines for as long as they match, and yield each one with its match."""
        while self and (match := self.peek().fullmatch(pattern)):
            yield self.take(), match
