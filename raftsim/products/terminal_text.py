"""Clean up text that was copied from a terminal, and classify the lines that aren't a command's output.

A line is skipped only if it's recognizably something else than a row, because a skipped row would hide a server.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.products.observed_cluster import Unreadable
from raftsim.products.registry import program_names

MAX_ROW_CHARS: Final = 4096  # only JSON can have longer lines, so no other pattern is tried on them
_QUOTED_CHARS: Final = 80

# Colors and cursor movements, window titles, and character set switches
_ESCAPE: Final = re.compile(r"\x1b\[[0-?]*+[ -/]*+[@-~]|\x1b\][^\x07\x1b\n]*+(?:\x07|\x1b\\)|\x1b[()][0-~]|\x1b[=>]")
_LINE_BREAK: Final = re.compile(r"\r*+\n|\r++")
_INVISIBLE: Final = str.maketrans({"\N{NO-BREAK SPACE}": " ", "\N{ZERO WIDTH SPACE}": None, "\N{BOM}": None})
_BOX: Final = str.maketrans(
    {chr(code): "+" for code in range(0x2500, 0x2580)} | dict.fromkeys("─━═", "-") | dict.fromkeys("│┃║", "|")
)
_TIME: Final = r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d[\d.:Z+-]*+"
# A CI log's timestamp, then the quoting marks of an email, an issue, or a guide
_MARGIN: Final = re.compile(rf"(?:{_TIME}[ \t])?(?>(?: *+(?:=>(?=\s)|>)[ \t]?)*)")

_ROW_VALUE: Final = re.compile(
    r"(?:^|[\s,|])(?:true|false|(?:un)?started,|(?:alive|leaving|left|failed)\s++(?:server|client))(?:$|[\s,|])"
)
_IDENTIFIER: Final = re.compile(r":\d|\d\.\d++\.\d++\.\d|[0-9a-f]{8}|\|")
_PROMPT: Final = re.compile(r"(?:PS [^>]*+>|(?:[^\s,|]++ ){0,3}[^\s,|]*(?:[$#%>\u276f]))(?:\s|$)|\u279c\s")
_CLIENTS: Final = "|".join((*program_names(), "etcdctl", "raftsim", "curl"))
_PROGRAM: Final = re.compile(rf"(?:^|[\s/])({_CLIENTS})(?:\.exe)? (?=-|http|[a-z]++(?: |$))")
_SUBCOMMAND: Final = re.compile(r" (?:operator|status|members?|endpoint|alarm)(?: |$)|/v[13]/")
_LOG: Final = re.compile(
    rf"(?:{_TIME} )?(?:\[(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR)\]|[IWE] \| )|[IWE]\d{{4}} \d\d:"
    r'|\{"level":.*\}$|(?:WARNING|Warning)[:!] '
    r"|==> |```[a-z-]*$|~~~$|Defaulted container |command terminated with exit code "
    r"|% Total +% Received|Dload +Upload|\d.* (?:--:--:--|\d:\d\d:\d\d) +[\d.]+[kM]?$"  # curl's progress meter
    r"|URL: [A-Z]+ http|Code: \d{3}\. Errors:"
)
_ERROR: Final = re.compile(r"Error(?::| [a-z]{3,}+[ :])|Failed to |\* [a-z]+ [a-z]")
_SENTENCE: Final = re.compile(r"[^\W\d]\S*+(?: \S++){2,}|[A-Z][\w ]*+:")


@dataclass(frozen=True, slots=True)
class Line:
    number: int
    text: str  # without surrounding whitespace
    indent: str = ""
    command: Line | None = None  # the last command line before this line

    def error(self, problem: str = "can't be parsed") -> Unreadable:
        return Unreadable(f"line {self.number} {problem}: {self.text[:_QUOTED_CHARS]!r}")

    def fullmatch(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        return pattern.fullmatch(self.text) if len(self.text) <= MAX_ROW_CHARS else None


def clean_lines(text: str) -> Iterator[Line]:
    """Yield the nonblank lines, without colors and quoting marks, and with box drawing converted to ASCII."""
    command: Line | None = None
    continues_command = False
    for number, raw in enumerate(_LINE_BREAK.split(_ESCAPE.sub("", text).translate(_INVISIBLE)), 1):
        indented = _MARGIN.sub("", raw, count=1).rstrip()
        content = indented.lstrip()
        indent = indented[: len(indented) - len(content)]
        if content.startswith("`") and content.endswith("`"):
            content = content.strip("`").strip()
        if not content:
            continue
        if ord(content[0]) in _BOX:
            content = content.translate(_BOX)
        if command and continues_command and _has_no_row_values(content):
            command = Line(command.number, f"{command.text} {content}"[:MAX_ROW_CHARS])
            continues_command = content.endswith("\\")
            continue
        line = Line(number, content, indent, command)
        continues_command = False
        if is_command(content):
            command = Line(number, content)
            continues_command = content.endswith("\\")
        yield line


def is_command(text: str) -> bool:
    """Return whether a line is a shell prompt, a shell comment, or a command that was copied without its prompt."""
    if not _has_no_row_values(text) or text.startswith(('"', "{")):
        return False
    return bool(_PROMPT.match(text) or (_PROGRAM.search(text) and _SUBCOMMAND.search(text) and not is_error(text)))


def program_in(command: str) -> str:
    """Return the name of the last known program in a command line, or "" if there is none."""
    programs = _PROGRAM.findall(command)
    return programs[-1] if programs else ""


def is_log(text: str) -> bool:
    """Return whether a line is a log message, a hint, or markup. These lines can appear between any two rows."""
    return _has_no_row_values(text) and bool(_LOG.match(text))


def is_error(text: str) -> bool:
    return _has_no_row_values(text) and bool(_ERROR.match(text))


def is_prose(text: str) -> bool:
    """Return whether a line is a sentence or a caption that has no IDs, addresses, or other values from a row."""
    return not looks_like_row(text) and bool(_SENTENCE.fullmatch(text))


def looks_like_row(text: str) -> bool:
    return not _has_no_row_values(text) or bool(_IDENTIFIER.search(text))


def _has_no_row_values(text: str) -> bool:
    return len(text) <= MAX_ROW_CHARS and not _ROW_VALUE.search(text)
