"""Parse EDN, the Clojure notation that Jepsen uses for histories."""

import json
import re
from typing import Final

from raftsim.check.history_files import forms
from raftsim.check.history_files.forms import Form, Records, Tagged, quoted, shown
from raftsim.check.history_files.history import BadHistory

# The repetitions are possessive. Otherwise, the regex engine saves a backtracking point for every character.
_TOKEN: Final = re.compile(
    r"""(?:[\s,]++|;[^\n]*+)*+("(?:[^"\\]++|\\.)*+"|\#\{|\#_|[\[\](){}]|\\.\w*+|[^\s,;"\[\](){}]++|\Z)""", re.DOTALL
)
_INTEGER: Final = re.compile(r"[+-]?(?:0|[1-9][0-9]{0,99})N?")
_FLOAT: Final = re.compile(r"[+-]?[0-9]++(?:\.[0-9]*+(?:[eE][+-]?[0-9]++)?|[eE][+-]?[0-9]++)")
_CLOSED_BY: Final = {"[": "]", "(": ")", "{": "}", "#{": "}"}


def edn_records(text: str) -> Records:
    """Yield the items of a file that is either one vector or list, or a series of values. Raises BadHistory."""
    reader = _Reader(text)
    token = reader.token()
    if token not in ("[", "("):
        yield from reader.records(token, "")
        return
    start_line = reader.line
    yield from reader.records(reader.token(), _CLOSED_BY[token])
    if reader.is_at_end:
        raise BadHistory(start_line, f'"{token}" is never closed')
    if reader.token():
        raise BadHistory(reader.line, "unexpected data after the end of the history")


def edn_values(text: str) -> list[Form]:
    """Return the values in a short text. Raises BadHistory."""
    reader = _Reader(text)
    return [form for _, form in reader.records(reader.token(), "")]


class _Reader:
    def __init__(self, text: str) -> None:
        self._text = text
        self._start = self._end = self._counted = 0
        self._record_end: int | None = None  # the offset at which the current record becomes too large
        self._line = 1
        self._tokens = 0

    @property
    def line(self) -> int:
        """The line number of the last token."""
        self._line += self._text.count("\n", self._counted, self._start)
        self._counted = self._start
        return self._line

    @property
    def is_at_end(self) -> bool:
        return self._start == len(self._text)

    def records(self, token: str, closing: str) -> Records:
        """Yield the values from `token` up to `closing` or the end of the input."""
        while token not in (closing, ""):
            line = self.line
            self._record_end = self._start + forms.MAX_RECORD_BYTES
            self._check_size()
            yield line, self._form(token, 0)
            self._record_end = None
            token = self.token()

    def token(self, depth: int = 0) -> str:
        """Return the next token that `#_` doesn't comment out, or "" at the end of the input."""
        while True:
            match = _TOKEN.match(self._text, self._end)
            if match is None:
                self._start = self._text.find('"', self._end)
                raise BadHistory(self.line, "unterminated string")
            self._start, self._end = match.span(1)
            self._tokens += 1
            self._check_size()
            if match[1] != "#_":
                return match[1]
            self._next_form(depth + 1)

    def _check_size(self) -> None:
        if self._record_end is not None and self._end > self._record_end:
            raise BadHistory(self._line, f"{forms.TOO_LARGE}, or a bracket is never closed")
        if self._tokens > forms.MAX_VALUES:
            raise BadHistory(self.line, forms.TOO_MANY_VALUES)

    def _next_form(self, depth: int) -> Form:
        if depth > forms.MAX_DEPTH:
            raise BadHistory(self.line, forms.TOO_DEEP)
        token = self.token(depth)
        if token == "":
            raise BadHistory(self.line, "unexpected end of file: the history is incomplete")
        return self._form(token, depth)

    def _form(self, token: str, depth: int) -> Form:
        """Parse the value that starts with `token`."""
        first = token[0]
        if first == ":":
            return token
        if token in _CLOSED_BY:
            return self._collection(token, depth)
        if first in "])}":
            raise BadHistory(self.line, f"unexpected {token!r}")
        if first == '"':
            return self._string(token)
        if first != "#" or token.startswith(("##", "#'")):  # ##Inf and #'a-var are complete values
            return _scalar(token)
        form = self._next_form(depth + 1)
        if token.startswith("#:") and isinstance(form, dict):
            return {_qualified(key, token[2:]): value for key, value in form.items()}
        return Tagged(token, form)

    def _collection(self, opening: str, depth: int) -> Form:
        if depth >= forms.MAX_DEPTH:
            raise BadHistory(self.line, forms.TOO_DEEP)
        items = []
        start = self._start
        closing = _CLOSED_BY[opening]
        while (token := self.token(depth)) != closing:
            if token == "":
                raise BadHistory(self._text.count("\n", 0, start) + 1, f'"{opening}" is never closed')
            items.append(self._form(token, depth + 1))
        if opening == "{":
            return self._map(items)
        return "#{" + " ".join(sorted(map(shown, items))) + "}" if opening == "#{" else items

    def _map(self, items: list[Form]) -> Form:
        if len(items) % 2:
            raise BadHistory(self.line, "a map has a key without a value")
        entries: dict[str, Form] = {}
        for key, value in zip(map(shown, items[::2]), items[1::2], strict=True):
            if key in entries:
                raise BadHistory(self.line, f"a map has the key {key:.40} twice")
            entries[key] = value
        return entries

    def _string(self, token: str) -> str:
        """Normalize the escapes in a quoted string."""
        if "\\" not in token and token.isprintable():
            return token
        try:
            return quoted(json.loads(token, strict=False))
        except ValueError:  # not valid EDN, but regular expressions and error messages contain such escapes
            return quoted(token[1:-1])


def _qualified(key: str, namespace: str) -> str:
    """Return the full name of a key in a namespaced map, such as `#:user{:id 1}`."""
    if key.startswith(":_/"):
        return f":{key[3:]}"
    return f":{namespace}/{key[1:]}" if key.startswith(":") and "/" not in key else key


def _scalar(token: str) -> str:
    """Normalize the spelling of a number."""
    if token.isdigit():
        return token
    if _INTEGER.fullmatch(token):
        return str(int(token.removesuffix("N")))
    return repr(float(token)) if _FLOAT.fullmatch(token) else token
