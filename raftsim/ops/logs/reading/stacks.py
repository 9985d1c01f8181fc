"""Summarize the stack trace that follows a Go panic or fatal error."""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.ops.logs.reading.product_detection import PRODUCT_CHOICES

STACK_RECORDS: Final = 80
CRASH_PREFIXES: Final = ("panic: ", "fatal error: ", "SIGSEGV: ", "SIGBUS: ", "SIGABRT: ", "SIGILL: ")

_FRAME: Final = re.compile(
    r"(?:created by )?(?P<function>(?P<package>[\w.-]{1,100}+(?>(?:/[\w.%-]{1,100}(?=/)){0,15})/[\w%-]{1,100}+)"
    r"\.(?:\(\*?\w{1,100}+\)\.)?[\w.]{1,200}+)(?:[(\[]| in goroutine|$)"
)
_GOROUTINE: Final = re.compile(r"goroutine \d+ ")


def add_stack(line: ParsedLine, following: Iterable[str]) -> None:
    """Add the stack's packages, which show whose data a library was reading, and the product's first function."""
    frames = list(_frames(following))
    if not frames:
        return
    line.fields["stacktrace"] = " ".join(dict.fromkeys(package for package, _ in frames))
    libraries = [function for package, function in frames if "." in package.partition("/")[0]]
    own = [function for package, function in frames if not {*package.split("/")[1:3]}.isdisjoint(PRODUCT_CHOICES)]
    if function := next(iter(own or libraries), ""):
        line.fields["stackframe"] = function
        line.text += f" [...] {function}"


def _frames(records: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Yield the package and function of each frame in the goroutine that crashed."""
    has_frames = False
    for record in records:
        body = parse_line(record).body
        if has_frames and (_GOROUTINE.match(body) or body.startswith(CRASH_PREFIXES)):
            return
        if (frame := _FRAME.match(body)) and not frame["function"].endswith(".go"):
            has_frames = True
            yield frame["package"].rpartition("/vendor/")[2], frame["function"].rpartition("/vendor/")[2]
