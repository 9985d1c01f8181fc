"""Parse EDN, the Clojure notation that Jepsen uses for histories.

Scalars are represented by their source text, such as `42`, `:read`, and `"a"`, so that values of different types
compare unequal. Map keys use the same representation.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Final

from raftsim.check.client_history.history_files import BadHistory

Form = str | list["Form"] | dict[str, "Form"]

MAX_DEPTH: Final = 32
_TOKEN: Final = re.compile(
    r"""(?:[\s,]|;[^\n]*)*("(?:[^"\\]|\\.)*"|\#\{|\#_|[\[\](){}]|[^\s,;"\[\](){}]+|$)""", re.DOTALL
)
_CLOSED_BY: Final = {"[": "]", "(": ")", "{": "}", "#{": "}"}


def forms(text: str) -> Iterator[tuple[int, Form]]:
    """Yield each top-level value in `text`, along with the line it ends on. Raises BadHistory."""
    reader = _Reader(text)
    while (token := reader.token()) != "":
        form = reader.form(token, 0)
        if form is not None:
            yield reader.line, form


def shown(form: Form) -> str:
    """Return the canonical text of a value, which is the same for equal values."""
    if isinstance(form, dict):
        return "{" + ", ".join(f"{key} {shown(value)}" for key, value in sorted(form.items())) + "}"
    if isinstance(form, list):
        return "[" + " ".join(map(shown, form)) + "]"
    return form


class _Reader:
    def __init__(self, text: str) -> None:
        self._text = text
        self._end = self._counted = 0
        self._line = 1

    @property
    def line(self) -> int:
        """The line number of the last token."""
        self._line += self._text.count("\n", self._counted, self._end)
        self._counted = self._end
        return self._line

    def token(self) -> str:
        """Return the next token, or "" at the end of the input."""
        match = _TOKEN.match(self._text, self._end)
        if match is None:
            raise BadHistory(self.line, "unterminated string")
        self._end = match.end()
        return match[1]

    def form(self, token: str, depth: int) -> Form | None:
        """Parse the value that starts with `token`. Return None if `#_` comments it out."""
        if depth > MAX_DEPTH:
            raise BadHistory(self.line, f"nested more than {MAX_DEPTH} levels deep")
        if token in _CLOSED_BY:
            return self._collection(token, depth)
        if token == "#_":
            self.form(self._require_token(), depth + 1)
            return None
        if token.startswith("#"):  # a tag, such as a record type, which precedes the value
            return self.form(self._require_token(), depth + 1)
        if token in ("]", ")", "}"):
            raise BadHistory(self.line, f"unexpected {token!r}")
        return _text(token) if token.startswith('"') and "\\" in token else token

    def _collection(self, token: str, depth: int) -> Form:
        items = []
        start_line = self.line
        while (next_token := self.token()) != _CLOSED_BY[token]:
            if next_token == "":
                raise BadHistory(start_line, f'"{token}" is never closed')
            item = self.form(next_token, depth + 1)
            if item is not None:
                items.append(item)
        if token == "{":
            if len(items) % 2:
                raise BadHistory(self.line, "a map has a key without a value")
            return {shown(key): value for key, value in zip(items[::2], items[1::2], strict=True)}
        return "#{" + " ".join(sorted(map(shown, items))) + "}" if token == "#{" else items

    def _require_token(self) -> str:
        token = self.token()
        if token == "":
            raise BadHistory(self.line, "unexpected end of file: the history is incomplete")
        return token


def _text(token: str) -> str:
    """Normalize the escapes in a quoted string."""
    try:
        return json.dumps(json.loads(token, strict=False), ensure_ascii=False)
    except ValueError:
        return token
