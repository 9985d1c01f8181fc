"""Explains the YAML parser's errors, and finds characters that it misreads as part of a word.

These are tabs, special spaces and typographic quotes.
"""

from __future__ import annotations

import re
from typing import Any, Final

from raftsim.agent.formats.document import Unreadable
from raftsim.base.text_files import QUOTES, SPACES, lookalike

_TAB: Final = re.compile(r"[ ]*\t\s*\S")
_SPACE: Final = re.compile(rf"\s*[{SPACES}]|[^#]*?[:\-,\[{{][{SPACES}]")  # where YAML needs a plain one
_WORD: Final = re.compile(rf"[{SPACES}]|[\w.$-]+:[{SPACES}]|[{QUOTES}][^{QUOTES}]*[{QUOTES}]$")

# A pattern for the parser's problem, its context and the text of the line before it; whether the place is that of the
# context; and the reason. LINE is the line of the context.
_REASONS: Final = [
    (re.compile(pattern), at_context, reason)
    for pattern, at_context, reason in (
        (r"found unexpected end of stream\|.* quoted scalar", True, "a text in quotes has no end"),
        (r"expected ',' or '(.)', but got '<stream end>'", True, r"the bracket has no closing '\1'"),
        (r"(expected ',' or '.', but got '.*?')\|", False, r"\1, in the bracket that line LINE opens"),
        (r"expected the node content, but found '<stream end>'", False, "the file ends inside a bracket"),
        (r"expected the node content, but found ('.*?')", False, r"expected a value, but got \1"),
        (r"found character '(.)' that cannot start", False, r"a text that begins with '\1' needs quotes"),
        (r"expected .*\|while scanning an alias", True, "a text that begins with '*' needs quotes"),
        (
            r"expected a comment .*\|while scanning a block scalar",
            True,
            "a text that begins with '>' or '|' needs quotes",
        ),
        (r"mapping values [^|]*\|[^|]*\|.*:\s", False, "a text that contains ': ' needs quotes"),
        (
            r"mapping values ",
            False,
            "read as part of the line above: check the indentation here, and the colon and the space after it there",
        ),
        (r"could not find expected ':'", True, "expected a colon and a space after the key"),
        (r"expected <block end>, but found '<block", False, "the indentation is that of no line above"),
        (r"expected <block end>, but found '\?'", False, "expected '- ', as in the list that begins in line LINE"),
        (r"expected <block end>, but found '-'", False, "expected a key, as in line LINE, but got '-'"),
        (r"expected <block end>, but found '<", False, "there is more text after the end of the value"),
        (r"expected <block end>, but found ('.')", False, r"unexpected \1 after the end of the value"),
    )
]


def explain_error(error: Any, text: str) -> Unreadable:
    """The reason and the place of a MarkedYAMLError in `text`."""
    mark = error.problem_mark or error.context_mark
    if mark is None:
        return Unreadable(f"not YAML: {error.problem or error.context}", 1)
    if cause := _character(text, mark.line + 1):
        return Unreadable(f"not YAML: {cause[1]}", cause[0])
    context = error.context_mark or mark
    before = "".join(text.split("\n")[mark.line : mark.line + 1])[: mark.column]
    for pattern, at_context, reason in _REASONS:
        if match := pattern.match(f"{error.problem}|{error.context}|{before}"):
            words = match.expand(reason.replace("LINE", str(context.line + 1)))
            return error_at(context if at_context else mark, f"not YAML: {words}")
    return error_at(mark, f"not YAML: {(error.problem or error.context).removeprefix('but ')}")


def error_at(mark: Any, text: str) -> Unreadable:
    return Unreadable(text, mark.line + 1, mark.column + 1)


def _character(text: str, line: int) -> tuple[int, str] | None:
    """The line and the name of the character that made a parser fail at `line`, from 1; None if there is none."""
    for number, content in reversed([*enumerate(text.splitlines()[:line], 1)]):
        if _TAB.match(content):
            return number, "a tab cannot indent a line: write spaces"
        if found := _SPACE.match(content):
            return number, lookalike(found[0])
    return None


def misread_word(node: Any) -> tuple[Any, str] | None:
    """The first plain scalar below `node` that a quote or a space has spoiled: its mark, and the character's name."""
    if node.id == "scalar":
        found = _WORD.match(node.value) if node.style is None else None
        return (node.start_mark, lookalike(found[0])) if found else None
    below = node.value if node.id == "sequence" else (part for pair in node.value for part in pair)
    return next(filter(None, map(misread_word, below)), None)
