"""Join the lines of a message that spans several, such as a startup error or hclog's multi-line fields."""

import re
from collections.abc import Iterable
from typing import Final

from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.reading.formats import STACK_FRAME, STARTUP_ERROR, looks_like_error, unescape
from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.parsed_line import Format, ParsedLine

MOST_CONTINUATIONS: Final = 30

# hclog's multi-line values, go-multierror's bullets, and the parts of an error from Vault's API client.
_CONTINUATION: Final = re.compile(r'\|(?: |$)|(?:\\t)?\* |[\w.-]+=|"$|(?:URL|Code|Namespace): ')
_BAR: Final = re.compile(r"\| ?")


def join_continuations(line: ParsedLine, following: Iterable[str]) -> tuple[ParsedLine, int]:
    """Return `line` with its continuation lines, and how many of the `following` records those took up."""
    parts: list[str] = []
    used = 0
    for position, record in enumerate(following, 1):
        candidate = parse_line(record)
        has_same_origin = (candidate.host, candidate.program) == (line.host, line.program)
        if candidate.format is not Format.UNKNOWN or not has_same_origin:
            break
        if not candidate.body:
            continue
        if not _continues(line, parts, candidate.body):
            break
        parts.append(candidate.body)
        used = position
    return (_joined(line, parts) if parts else line), used


def _continues(line: ParsedLine, parts: list[str], text: str) -> bool:
    is_problem = line.level >= Level.WARN or (line.level is Level.UNKNOWN and looks_like_error(line.body))
    if _CONTINUATION.match(text):
        # An error that's joined to a routine line would be lost.
        return is_problem or (line.level is not Level.UNKNOWN and (bool(parts) or text.endswith("=")))
    if STACK_FRAME.match(text) or STARTUP_ERROR.match(text):
        return False
    has_open_quote = not line.body.startswith("{") and " ".join((line.body, *parts)).count('"') % 2 == 1
    return is_problem and (has_open_quote or (parts[-1] if parts else line.body).endswith(":"))


def _joined(line: ParsedLine, parts: list[str]) -> ParsedLine:
    rest = " ".join(_BAR.sub("", part, count=1) if part.startswith("|") else part for part in parts)
    # hclog omits the colon before the fields if the first field has several lines.
    separator = ": " if parts[0].endswith("=") and not line.fields and not line.body.endswith(":") else " "
    joined = parse_line(f"{line.body}{separator}{rest}")
    joined.text = f"{line.text} {unescape(rest)}"
    joined.host, joined.program, joined.timestamp = line.host, line.program, line.timestamp
    return joined
