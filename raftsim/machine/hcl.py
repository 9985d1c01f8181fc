"""A parser for HCL 1, the language of Nomad's policies and agent configuration files, and for equivalent JSON.

A block is an ordered list of key-value pairs. `namespace "default" { ... }` is parsed as a block nested in another
block, as it would be written in JSON, so both forms give the same result. As in Nomad, trailing commas are allowed in
JSON.

The available Python libraries parse HCL 2, which doesn't allow quoted keys, commas after values, or an opening brace on
its own line. Their first call also takes several seconds, and a leader that blocks for that long gets deposed.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from raftsim.base.text_files import QUOTES, lookalike
from raftsim.machine.base import Slices, run_to_completion

# The patterns are compiled on first use, because every simulation imports this module and few of them parse HCL.
_TOKEN: Final = r"""(?xs)(?P<space>(?:\s+|\#[^\n]*|//[^\n]*|/\*.*?\*/)+)
    |(?P<string>"(?>\$\{[^{}]*\}|\\.|[^"\\\n])*+")
    |(?P<heredoc><<-?(?P<mark>\w+)\n(?:[^\n]*\n)*?[^\S\n]*(?P=mark)(?=\n|\Z))
    |(?P<word>[^\W\d][\w.-]*)
    |(?P<number>(?:-?0[xX][0-9a-fA-F]+|-?[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?)(?![\w.-]))
    |(?P<sign>[{}\[\]=:,])"""
# String syntax that HCL has but JSON doesn't; an escaped backslash doesn't start an escape.
_HCL_ONLY: Final = r"""(?x)(?P<same>\\\\)
    |(?P<expression>\$\{[^{}]*\})
    |(?P<bytes>(?:\\x[0-9a-fA-F]{2}|\\[0-7]{3})+)
    |(?P<char>\\U[0-9a-fA-F]{8}|\\[av])"""
_CONSTANTS: Final = {"true": True, "false": False, "null": None}
_TYPOGRAPHIC: Final = f'(?:"[^\\n]*?)?([{QUOTES}])'  # a typographic quote, possibly closing a string
_BYTE_ORDER_MARK: Final = "\ufeff"
_END: Final = ("end", "", 0)

Token = tuple[str, str, int]  # (kind, text, line number)


class Block(list[tuple[str, Any]]):
    """An ordered list of keys and values.

    A value is a string, a number, a bool, None, a list of values, or a Block. `lines` holds each key's line number.
    """

    def __init__(self) -> None:
        super().__init__()
        self.lines: list[int] = []

    def add(self, key: str, value: Any, line: int) -> None:
        self.append((key, value))
        self.lines.append(line)


class SyntaxProblem(ValueError):
    """Raised for a syntax error. `line` is None if the error is at the end of the input."""

    def __init__(self, reason: str, line: int | None = None) -> None:
        super().__init__(f"line {line}: {reason}" if line else reason)
        self.reason = reason
        self.line = line


def parse_hcl(text: str, max_depth: int) -> Block:
    """Parse `text` into nested blocks. Raises SyntaxProblem.

    `max_depth` limits how deeply blocks and lists can be nested.
    """
    return run_to_completion(parse_hcl_in_slices(text, max_depth))


def parse_hcl_in_slices(text: str, max_depth: int) -> Slices[Block]:
    """Like `parse_hcl`, but yield after each value, so that a server can parse a long policy between heartbeats."""
    return _Parser(text.removeprefix(_BYTE_ORDER_MARK).replace("\r\n", "\n"), max_depth).document()


class _Parser:
    def __init__(self, text: str, max_depth: int) -> None:
        self._tokens = _tokens(text)
        self._ahead = next(self._tokens, _END)
        self._max_depth = max_depth

    def document(self) -> Slices[Block]:
        """Parse the entire input, which is either an HCL body or a JSON object."""
        if not self._is("{"):
            return (yield from self._body(depth=0, closed_by="end"))
        opened = self._take()
        block = yield from self._body(depth=1, closed_by="}", opened=opened)
        if not self._is("end"):
            raise self._problem("expected end of input")
        return block

    def _body(self, depth: int, closed_by: str, opened: int = 0) -> Slices[Block]:
        """Parse a block up to its closing brace or the end of the input. `opened` is the opening brace's line."""
        if depth > self._max_depth:
            raise self._problem(f"blocks can't be nested more than {self._max_depth} levels deep")
        block = Block()
        while not self._is(closed_by):
            if self._is("end"):
                raise SyntaxProblem('"{" is never closed', opened)
            line = self._ahead[2]
            key = self._key("a key")
            if self._is("=") or self._is(":"):
                self._take()
                block.add(key, (yield from self._value(depth)), line)
            else:
                block.add(key, (yield from self._labeled(depth)), line)
            if self._is(","):
                self._take()
            yield
        self._take()
        return block

    def _labeled(self, depth: int) -> Slices[Block]:
        if self._is("{"):
            return (yield from self._body(depth + 1, "}", opened=self._take()))
        if depth > self._max_depth:
            raise self._problem(f"too many labels (the limit is {self._max_depth} levels)")
        block = Block()
        line = self._ahead[2]
        block.add(self._key('a label, "{", or "="'), (yield from self._labeled(depth + 1)), line)
        return block

    def _value(self, depth: int) -> Slices[Any]:
        kind, text, line = self._ahead
        if kind == "string":
            return self._key("a value")
        if kind in ("heredoc", "number") or text in _CONSTANTS:
            value = self._literal(kind, text)
            self._take()
            return value
        if text == "{":
            return (yield from self._labeled(depth))
        if text == "[":
            if depth > self._max_depth:
                raise self._problem(f"lists can't be nested more than {self._max_depth} levels deep")
            self._take()
            return (yield from self._list(depth + 1))
        expected = "expected a quoted string, a number, true, false, a list, or a block"
        if kind == "word":  # don't quote the word in the error, because it may be a secret
            raise SyntaxProblem(f"{expected}, got an unquoted word", line)
        raise self._problem(expected)

    def _literal(self, kind: str, text: str) -> Any:
        """Return the value of the next token, which is a constant, a number, or a heredoc."""
        if kind == "word":
            return _CONSTANTS[text]
        if kind == "number":
            return self._number()
        return _heredoc_body(text)

    def _list(self, depth: int) -> Slices[list[Any]]:
        items = []
        while not self._is("]"):
            items.append((yield from self._value(depth)))
            if self._is(","):
                self._take()
            elif not self._is("]"):
                raise self._problem('expected "," or "]"')
            yield
        self._take()
        return items

    def _key(self, expected: str) -> str:
        kind, text, _ = self._ahead
        if kind not in ("word", "string"):
            raise self._problem(f"expected {expected}")
        if kind == "string":
            text = self._unescaped(text)
        self._take()
        return text

    def _unescaped(self, quoted: str) -> str:
        """Return the contents of a quoted string, with escapes decoded and `${...}` expressions left unchanged."""
        try:
            text: str = json.loads(re.sub(_HCL_ONLY, _as_json, quoted), strict=False)
            text.encode()
        except ValueError, OverflowError:  # includes a lone surrogate, which can't be stored
            raise self._problem("invalid escape sequence") from None
        return text

    def _number(self) -> float:
        """Return the value of a number token. As in Go, 31 can also be written as 037 or 0x1F."""
        text = self._ahead[1]
        digits = text.removeprefix("-")
        if digits[:2] in ("0x", "0X"):
            return int(text, 16)
        if not digits.isdigit():
            return float(text)
        try:
            return int(text, 8 if digits.startswith("0") else 10)
        except ValueError:
            reason = "a number that starts with 0 must be octal" if digits.startswith("0") else "the number is too long"
            raise self._problem(reason) from None

    def _is(self, kind: str) -> bool:
        return self._ahead[0] == kind

    def _take(self) -> int:
        """Consume the current token and return its line number."""
        line = self._ahead[2]
        self._ahead = next(self._tokens, _END)
        return line

    def _problem(self, reason: str) -> SyntaxProblem:
        kind, text, line = self._ahead
        return (
            SyntaxProblem(f"{reason}, got end of input")
            if kind == "end"
            else SyntaxProblem(f"{reason}, got {text[:40]}", line)
        )


def _as_json(match: re.Match[str]) -> str:
    """Convert an HCL-only part of a quoted string to its JSON equivalent. Raises ValueError."""
    text = match[0]
    if match["same"]:
        return text
    if match["bytes"]:  # several bytes can form a single UTF-8 character
        codes = re.findall(r"x(..)|([0-7]{3})", text)
        text = bytes(int(hex_code, 16) if hex_code else int(octal_code, 8) for hex_code, octal_code in codes).decode()
    elif match["char"]:
        text = {"\\a": "\a", "\\v": "\v"}.get(text) or chr(int(text.strip("\\U"), 16))
    return json.dumps(text)[1:-1]


def _heredoc_body(heredoc: str) -> str:
    """Return the body of a heredoc: the lines between the two markers, each ending in a newline.

    With `<<-`, the closing marker's indentation is stripped from every line, provided that they all have it.
    """
    first, *lines, last = heredoc.split("\n")
    indent = last[: len(last) - len(last.lstrip())] if first.startswith("<<-") else ""
    if all(line.startswith(indent) for line in lines):
        lines = [line.removeprefix(indent) for line in lines]
    return "".join(f"{line}\n" for line in lines)


def _unexpected(text: str, position: int) -> str:
    """Explain why no token matches at `position`. The message never quotes a word, because it might be a secret."""
    if quote := re.compile(_TYPOGRAPHIC).match(text, position):
        return lookalike(quote[1])
    if text[position] == '"':
        return "unterminated string"
    if text[position] == "'":
        return "strings must use double quotes, not single quotes"
    if text[position].isdecimal():
        return 'a value that isn\'t a plain number must be quoted, as in "100ms"'
    return f"unexpected {text[position]!r}"


def _tokens(text: str) -> Iterator[Token]:
    """Yield the tokens in `text`. For punctuation such as `{`, the token's kind is the character itself."""
    pattern = re.compile(_TOKEN)
    position = 0
    line = 1
    while position < len(text):
        token = pattern.match(text, position)
        if token is None:
            raise SyntaxProblem(_unexpected(text, position), line)
        kind = token.lastgroup
        assert kind is not None
        if kind != "space":
            token_kind = token[0] if kind == "sign" else kind
            yield token_kind, token[0], line
        line += token[0].count("\n")
        position = token.end()
