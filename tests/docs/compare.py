"""Compares the output of a command with the output on its page.

Runs of spaces are collapsed, because column widths depend on the port numbers. In a block marked
`varies`, a time, port, id or server name matches any other of its kind, and so does a term, or a position in a log. All
other numbers and the digests of runs must be equal. Roles and truth values also match each other, but each must occur
as often as on the page: the page shows one leader, so the output must have one leader.
"""

import re
from collections import Counter

ANY = "…"
_ROLES = "pre-candidate|candidate|follower|leader|PRE-CANDIDATE|CANDIDATE|FOLLOWER|LEADER"
_COUNTED = rf"(?<![\w-])(?:{_ROLES}|true|false)(?![\w-])"
_UUID = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_HTTP_DATE = r"\b[A-Z][a-z]{2}, \d{2} [A-Z][a-z]{2} \d{4} \d{2}:\d{2}:\d{2} GMT\b"
_DATE = r"\b\d{4}[-/]\d{2}[-/]\d{2}(?!\d)|(?<!\d)\d{2}:\d{2}:\d{2}(?:\.\d+)?|\b\d{8}T\d{6}Z"
_CLOCK = r"(?<![\w:.+-])\d{2}:\d{2}(?![\w:])"  # the minutes and seconds since a drill's outage started
_STAMP = r"\b\d{13,}\b"  # milliseconds or nanoseconds since 1970, and serial numbers
_NUMBER = r"\d+(?:[.,]\d+)*"
_TIME = rf'(?<![\w.]){_NUMBER}(?= ?(?:us|ms|s|m|states/s|steps/s)\b)|(?<=_[mn]s": ){_NUMBER}|(?<=_s": ){_NUMBER}'
_LONG_SESSION = re.compile(r"(?<=\.\d\ds) \(\d+:\d\d:\d\d\)")  # pytest adds this to a duration of a minute or more.
_PORT = r"(?<=:)\d{4,5}\b|\b46[4-9]\d\b"
_BEFORE = [
    f"(?<={word}{sign})"
    for word in ("erm", "ndex", "ommit", "ength", "ffset", "oken")  # a term, or a position in a log
    for sign in (" ", ": ", " = ", '":', '": ', '": "')
]
_COUNTER = rf"(?:{'|'.join(_BEFORE)})\d+"
_KINDS = (_COUNTED, _HTTP_DATE, _DATE, _CLOCK, _UUID, _STAMP, r"\b[0-9a-f]{16}\b", r"\bn\d\b", _TIME, _PORT, _COUNTER)
_TOKEN = re.compile("|".join(f"({kind})" for kind in _KINDS))


def pattern(lines: list[str], *, varies: bool) -> re.Pattern[str]:
    """A regular expression for the output that `lines` describe. Its groups capture the roles and truth values."""
    parts = []
    for line in map(_collapse, lines):
        if line.strip() == ANY:
            parts.append(r"(?:[^\n]*\n)*?")
        else:
            parts.append(r"[^\n]*?".join(_piece(piece, varies=varies) for piece in line.split(ANY)) + r"\n")
    return re.compile("".join(parts))


def normal(output: str) -> str:
    """Normalize output: collapse spaces, and end the last line with a newline. Empty output stays empty."""
    lines = [_collapse(line) for line in output.rstrip("\n").split("\n")]
    return "\n".join(lines) + "\n" if lines != [""] else ""


def counts_agree(lines: list[str], match: re.Match[str]) -> bool:
    """Whether the match has each role and truth value as often as `lines`, in any order."""
    return Counter(_counted(lines)) == Counter(match.groups())


def agrees(lines: list[str], output: str, *, varies: bool) -> bool:
    """Whether the whole `output` matches `lines`."""
    shown = "\n".join(lines).rstrip("\n").split("\n") if any(lines) else []
    match = pattern(shown, varies=varies).fullmatch(normal(output))
    return match is not None and (not varies or counts_agree(shown, match))


def _piece(text: str, *, varies: bool) -> str:
    if not varies:
        return re.escape(text)
    parts, end = [], 0
    for token in _TOKEN.finditer(text):
        assert token.lastindex is not None
        kind = _KINDS[token.lastindex - 1]
        parts += [re.escape(text[end : token.start()]), f"({kind})" if kind == _COUNTED else f"(?:{kind})"]
        end = token.end()
    return "".join([*parts, re.escape(text[end:])])


def _counted(lines: list[str]) -> list[str]:
    text = "\n".join(map(_collapse, lines))
    return [token[0] for token in _TOKEN.finditer(text) if token.lastindex == 1]


def _collapse(line: str) -> str:
    return re.sub(r"[ \t]+", " ", _LONG_SESSION.sub("", line)).rstrip()
