"""Explain the YAML parser's errors, and find misparsed characters.

The parser can treat tabs, Unicode spaces, and typographic quotes as part of a word.
"""

import re
from typing import Any, Final, NamedTuple

from raftsim.agent.formats.document import Unreadable
from raftsim.base.text_files import QUOTES, SPACES, lookalike

# These patterns are only needed after an error, so they're compiled on first use.
_TAB: Final = r"[ ]*\t\s*\S"
# A Unicode space where YAML requires an ASCII space.
_SPACE: Final = rf"\s*[{SPACES}]|[^#]*?[:\-,\[{{][{SPACES}]"
_WORD: Final = rf"[{SPACES}]|[\w.$-]+:[{SPACES}]|[{QUOTES}][^{QUOTES}]*[{QUOTES}]$"


class _Explanation(NamedTuple):
    """A rule that rewords one of the parser's errors."""

    pattern: str  # matches `problem|context|the text of the line before the error`
    reason: str  # may refer to the pattern's groups; LINE is replaced by the context's line number
    at_context: bool = False  # report the position of the context instead of the problem


_EXPLANATIONS: Final = (
    _Explanation(
        pattern=r"found unexpected end of stream\|.* quoted scalar",
        reason="unterminated quoted string",
        at_context=True,
    ),
    _Explanation(
        pattern="expected ',' or '(.)', but got '<stream end>'",
        reason=r"missing closing '\1' for this bracket",
        at_context=True,
    ),
    _Explanation(
        pattern=r"(expected ',' or '.', but got '.*?')\|", reason=r"\1 (inside the bracket opened on line LINE)"
    ),
    _Explanation(
        pattern="expected the node content, but found '<stream end>'", reason="unexpected end of file inside brackets"
    ),
    _Explanation(pattern="expected the node content, but found ('.*?')", reason=r"expected a value, but got \1"),
    _Explanation(
        pattern="found character '(.)' that cannot start", reason=r"a string that starts with '\1' must be quoted"
    ),
    _Explanation(
        pattern=r"expected .*\|while scanning an alias",
        reason="a string that starts with '*' must be quoted",
        at_context=True,
    ),
    _Explanation(
        pattern=r"expected a comment .*\|while scanning a block scalar",
        reason="a string that starts with '>' or '|' must be quoted",
        at_context=True,
    ),
    _Explanation(pattern=r"mapping values [^|]*\|[^|]*\|.*:\s", reason="a string that contains ': ' must be quoted"),
    _Explanation(
        pattern="mapping values ",
        reason=(
            "this line was parsed as part of the previous one; check its indentation, and check that the previous "
            "line has a colon and a space after its key"
        ),
    ),
    _Explanation(
        pattern="could not find expected ':'", reason="expected a colon and a space after the key", at_context=True
    ),
    _Explanation(
        pattern="expected <block end>, but found '<block", reason="the indentation doesn't match any previous line"
    ),
    _Explanation(
        pattern=r"expected <block end>, but found '\?'",
        reason="expected '- ' to continue the list that starts on line LINE",
    ),
    _Explanation(
        pattern="expected <block end>, but found '-'",
        reason="expected a key to continue the mapping that starts on line LINE, but got '-'",
    ),
    _Explanation(pattern="expected <block end>, but found '<", reason="unexpected text after the end of the value"),
    _Explanation(pattern="expected <block end>, but found ('.')", reason=r"unexpected \1 after the end of the value"),
)


def explain_error(error: Any, text: str) -> Unreadable:
    """Convert a MarkedYAMLError in `text` to an Unreadable error with a clear message and position."""
    mark = error.problem_mark or error.context_mark
    if mark is None:
        return Unreadable(f"invalid YAML: {error.problem or error.context}", 1)
    if cause := _find_bad_whitespace(text, mark.line + 1):
        return Unreadable(f"invalid YAML: {cause[1]}", cause[0])
    context = error.context_mark or mark
    before = "".join(text.split("\n")[mark.line : mark.line + 1])[: mark.column]
    for pattern, reason, at_context in _EXPLANATIONS:
        if match := re.match(pattern, f"{error.problem}|{error.context}|{before}"):
            message = match.expand(reason.replace("LINE", str(context.line + 1)))
            return error_at(context if at_context else mark, f"invalid YAML: {message}")
    return error_at(mark, f"invalid YAML: {(error.problem or error.context).removeprefix('but ')}")


def error_at(mark: Any, text: str) -> Unreadable:
    return Unreadable(text, mark.line + 1, mark.column + 1)


def _find_bad_whitespace(text: str, line: int) -> tuple[int, str] | None:
    """Find a tab or Unicode space that could have caused a parse error at the 1-based `line`.

    Returns the character's line number and a description of the problem, or None if there's no such character.
    """
    for number, content in reversed([*enumerate(text.splitlines()[:line], 1)]):
        if re.match(_TAB, content):
            return number, "indent with spaces, not tabs"
        if match := re.match(_SPACE, content):
            return number, lookalike(match[0])
    return None


def misread_word(node: Any) -> tuple[Any, str] | None:
    """Find the first plain scalar under `node` that was misread because of a typographic quote or Unicode space.

    Returns the scalar's mark and a description of the character, or None.
    """
    if node.id == "scalar":
        match = re.match(_WORD, node.value) if node.style is None else None
        return (node.start_mark, lookalike(match[0])) if match else None
    children = node.value if node.id == "sequence" else (part for pair in node.value for part in pair)
    return next(filter(None, map(misread_word, children)), None)
