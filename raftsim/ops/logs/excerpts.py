"""Shorten long log lines for display without losing the inner error."""

from typing import Final

from raftsim.ops.logs.inner_errors import find_error
from raftsim.ops.logs.log_line import LogLine

_WHOLE_CHARS: Final = 1000  # A text up to this length isn't shortened.
_HEAD_CHARS: Final = 260
_TAIL_CHARS: Final = 200
_CONTEXT_CHARS: Final = 100  # on each side of a recognized error
_OMISSION: Final = " [...] "


def excerpt(text: str) -> str:
    """Shorten a text to its start, its end, and the error in between, if there is one."""
    if len(text) <= _WHOLE_CHARS:
        return text
    spans = [(0, _HEAD_CHARS), (len(text) - _TAIL_CHARS, len(text))]
    if error := find_error(text):
        spans.append((max(error.start - _CONTEXT_CHARS, 0), error.end + _CONTEXT_CHARS))

    shortened, position = "", 0
    for start, end in sorted(spans):
        if start > position:
            shortened += _OMISSION
        shortened += text[max(start, position) : end]
        position = max(position, end)
    return shortened


def line_excerpt(line: LogLine) -> str:
    """Shorten a line. If that removes its message or inner error, they're appended."""
    shortened = excerpt(line.text)
    if shortened == line.text:
        return shortened
    for label, part in (("message", line.message), ("error", line.error)):
        if not _is_visible(part, shortened):
            shortened += f" [{label}: {excerpt(part)}]"
    return shortened


def _is_visible(part: str, shortened: str) -> bool:
    """Check whether both ends of `part` are in `shortened`, where its quotes may be escaped."""
    part, shortened = part.replace("\\", ""), shortened.replace("\\", "")
    return part[:_CONTEXT_CHARS] in shortened and part[-_CONTEXT_CHARS:] in shortened
