r"""Keep text from files, servers, and users from controlling the terminal.

Commands and agents print through an `EscapingStream`, which shows control characters as escapes such as `\x1b`. Pipes
are included, because their contents often end up on a terminal. raftsim's own style codes get through because they
contain a random mark, which input can't predict.
"""

import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Final, TextIO, cast

_CODE_START: Final = "\x1b["
# The mark is a numeric parameter, so a marked code still has the syntax of a style code.
_MARKED_START: Final = f"{_CODE_START}{int.from_bytes(os.urandom(8))};"
# Control characters other than tabs and line breaks, and the characters that reorder bidirectional text.
_CONTROL: Final = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
_HARMLESS: Final = re.compile(rf"\r\n|{re.escape(_MARKED_START)}[0-9;]*m")


def trusted_styles(text: str) -> str:
    """Mark the style codes in `text` as raftsim's own. The text must not come from input."""
    return text.replace(_CODE_START, _MARKED_START)


def escape_controls(text: str, *, keep: str = "") -> str:
    """Replace control characters with escapes, except for trusted style codes and the characters in `keep`."""

    def escape(match: re.Match[str]) -> str:
        char = match[0]
        if char in keep or _HARMLESS.match(text, match.start()):
            return char
        # A JSON or HCL string can contain the higher characters as they are, and a \u escape preserves its value.
        return char.encode("unicode_escape").decode() if char < " " else f"\\u{ord(char):04x}"

    return _CONTROL.sub(escape, text)


def for_terminal(text: str) -> str:
    """Return `text` with its control characters escaped and its trusted styles in effect."""
    return escape_controls(text).replace(_MARKED_START, _CODE_START)


class EscapingStream:
    """A text stream that applies `for_terminal` to its output, and otherwise behaves like `target`."""

    def __init__(self, target: TextIO) -> None:
        self.target = target

    def write(self, text: str) -> int:
        self.target.write(for_terminal(text))
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.target, name)


def escaping(stream: TextIO) -> TextIO:
    """Return a stream that escapes its output once, even if `stream` already does."""
    return cast("TextIO", EscapingStream(unescaped(stream)))


def unescaped(stream: TextIO) -> TextIO:
    """Return the stream behind an escaping stream. Any other stream is returned unchanged."""
    wrapper: object = stream
    return wrapper.target if isinstance(wrapper, EscapingStream) else stream


@contextmanager
def escaping_output() -> Iterator[None]:
    """Escape everything that's printed to stdout and stderr."""
    originals = {name: stream for name in ("stdout", "stderr") if (stream := getattr(sys, name)) is not None}
    wrappers = {name: escaping(stream) for name, stream in originals.items()}
    for name, wrapper in wrappers.items():
        setattr(sys, name, wrapper)
    try:
        yield
    finally:
        for name, wrapper in wrappers.items():
            if getattr(sys, name) is wrapper:  # An agent whose output is blocked leaves its own streams in place.
                setattr(sys, name, originals[name])
