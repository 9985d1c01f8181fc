"""Explain the YAML parser's errors, and find characters that it misreads as part of a word.

Those characters are tabs, Unicode spaces, and typographic quotes.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

from raftsim.agent.formats.document import Unreadable
from raftsim.base.text_files import QUOTES, SPACES, lookalike

_TAB: Final = re.compile(r"[ ]*\t\s*\S")
_SPACE: Final = re.compile(rf"\s*[{SPACES}]|[^#]*?[:\-,\[{{][{SPACES}]")  # a Unicode space where YAML needs ASCII
_WORD: Final = re.compile(rf"[{SPACES}]|[\w.$-]+:[{SPACES}]|[{QUOTES}][^{QUOTES}]*[{QUOTES}]$")


class _Explanation(NamedTuple):
    """A rule that rewords one of the parser's errors."""

    pattern: str  # matches `problem|context|the text of the line before the error`
    reason: str  # may refer to the pattern's groups; LINE is replaced by the context's line number
    at_context: bool = False  # report the position of the context instead of the problem


_EXPLANATIONS: Final = (
    _Explanation(
        pattern=r"found unexpected end of stream\|.* quoted scalar",
        reason="a text in quotes has no end",
        at_context=True,
    ),
    _Explanation(
        pattern="expected ',' or '(.)', but got '<stream end>'",
        reason=r"the bracket has no closing '\1'",
        at_context=True,
    ),
    _Explanation(pattern=r"(expected ',' or '.', but got '.*?')\|", reason=r"\1, in the bracket that line LINE opens"),
    _Explanation(
        pattern="expected the node content, but found '<stream end>'", reason="the file ends inside a bracket"
    ),
    _Explanation(pattern="expected the node content, but found ('.*?')", reason=r"expected a value, but got \1"),
    _Explanation(
        pattern="found character '(.)' that cannot start", reason=r"a text that begins with '\1' needs quotes"
    ),
    _Explanation(
        pattern=r"expected .*\|while scanning an alias",
        reason="a text that begins with '*' needs quotes",
        at_context=True,
    ),
    _Explanation(
        pattern=r"expected a comment .*\|while scanning a block scalar",
        reason="a text that begins with '>' or '|' needs quotes",
        at_context=True,
    ),
    _Explanation(pattern=r"mapping values [^|]*\|[^|]*\|.*:\s", reason="a text that contains ': ' needs quotes"),
    _Explanation(
        pattern="mapping values ",
        reason="read as part of the line above: check the indentation here, and the colon and the space after it there",
    ),
    _Explanation(
        pattern="could not find expected ':'", reason="expected a colon and a space after the key", at_context=True
    ),
    _Explanation(pattern="expected <block end>, but found '<block", reason="the indentation is that of no line above"),
    _Explanation(
        pattern=r"expected <block end>, but found '\?'", reason="expected '- ', as in the list that begins in line LINE"
    ),
    _Explanation(pattern="expected <block end>, but found '-'", reason="expected a key, as in line LINE, but got '-'"),
    _Explanation(pattern="expected <block end>, but found '<", reason="there is more text after the end of the value"),
    _Explanation(pattern="expected <block end>, but found ('.')", reason=r"unexpected \1 after the end of the value"),
)


def explain_error(error: Any, text: str) -> Unreadable:
    """Convert a MarkedYAMLError in `text` to an Unreadable error with a clear message and position."""
    mark = error.problem_mark or error.context_mark
    if mark is None:
        return Unreadable(f"not YAML: {error.problem or error.context}", 1)
    if cause := _character(text, mark.line + 1):
        return Unreadable(f"not YAML: {cause[1]}", cause[0])
    context = error.context_mark or mark
    before = "".join(text.split("\n")[mark.line : mark.line + 1])[: mark.column]
    for pattern, reason, at_context in _EXPLANATIONS:
        if match := re.match(pattern, f"{error.problem}|{error.context}|{before}"):
            words = match.expand(reason.replace("LINE", str(context.line + 1)))
            return error_at(context if at_context else mark, f"not YAML: {words}")
    return error_at(mark, f"not YAML: {(error.problem or error.context).removeprefix('but ')}")


def error_at(mark: Any, text: str) -> Unreadable:
    return Unreadable(text, mark.line + 1, mark.column + 1)


def _character(text: str, line: int) -> tuple[int, str] | None:
    """Find a tab or Unicode space that could have caused a parse error at the 1-based `line`.

    Returns the character's line number and a description of the problem, or None if there's no such character.
    """
    for number, content in reversed([*enumerate(text.splitlines()[:line], 1)]):
        if _TAB.match(content):
            return number, "a tab cannot indent a line: write spaces"
        if found := _SPACE.match(content):
            return number, lookalike(found[0])
    return None


def misread_word(node: Any) -> tuple[Any, str] | None:
    """Find the first plain scalar under `node` that was misread because of a typographic quote or Unicode space.

    Returns the scalar's mark and a description of the character, or None.
    """
    if node.id == "scalar":
        found = _WORD.match(node.value) if node.style is None else None
        return (node.start_mark, lookalike(found[0])) if found else None
    below = node.value if node.id == "sequence" else (part for pair in node.value for part in pair)
    return next(filter(None, map(misread_word, below)), None)
