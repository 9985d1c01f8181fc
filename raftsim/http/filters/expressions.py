"""Parse the `filter` parameter of list endpoints, a subset of go-bexpr for strings, numbers, and booleans.

    expression = comparison | "not" expression | expression ("and" | "or") expression | "(" expression ")"
    comparison = field ("==" | "!=" | ["not"] ("contains" | "matches")) value | value ["not"] "in" field
               | field "is" ["not"] "empty"

A value is "quoted", `quoted`, or a bare word. The value after `matches` is a regular expression.

See https://developer.hashicorp.com/nomad/api-docs#filtering
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from raftsim.base.input.registry import reader
from raftsim.http.filters.patterns import Search, compile_search
from raftsim.http.go_values import parse_bool, parse_uint, quote_excerpt

MAX_CHARS: Final = 2048
MAX_DEPTH: Final = 32  # maximum nesting depth of parentheses and `not`

Record = Mapping[str, Any]
Predicate = Callable[[Record], bool]


class Fields(NamedTuple):
    """The fields that an expression can refer to.

    Fields in `texts` hold strings or lists of strings. Any field name can optionally start with `prefix`.
    """

    texts: tuple[str, ...]
    numbers: tuple[str, ...]
    booleans: tuple[str, ...] = ()
    prefix: str = ""

    @property
    def names(self) -> list[str]:
        return sorted((*self.texts, *self.numbers, *self.booleans))


VARIABLE: Final = Fields(
    texts=("Namespace", "Path"),
    numbers=("CreateIndex", "CreateTime", "ModifyIndex", "ModifyTime"),
    prefix="VariableMetadata.",  # Nomad requires the prefix, but earlier raftsim releases accepted only bare names
)
_TOKEN: Final = re.compile(r'\s*(?:(==|!=|[()])|"([^"\\]*)"|`([^`]*)`|([\w/.~-]+))', re.ASCII)
_KIND_OF_GROUP: Final = {1: "mark", 2: "quoted", 3: "quoted", 4: "word"}
_END: Final = ("", "end")


@reader(ValueError, example='not (ModifyIndex == 1 or "a" in Path) and Path matches `^(a|b)+[c-e]{1,2}`')
def parse_filter(
    text: str, fields: Fields = VARIABLE, compile_pattern: Callable[[str], Search] = compile_search
) -> Predicate:
    """Compile `text` into a predicate for records with the given fields.

    Raises ValueError with a user-facing message if the expression is invalid. The predicate raises KeyError if a record
    is missing a field. Both can be slow, so request handlers use `RequestFilter` instead.
    """
    if len(text) > MAX_CHARS:
        raise ValueError(f"the expression is longer than {MAX_CHARS} characters")
    parser = _Parser(text, fields, compile_pattern)
    predicate = parser.parse_or(0)
    if parser.next != _END:
        raise parser.unexpected('"and", "or", or the end of the expression')
    return predicate


class _Parser:
    """A recursive descent parser. Each token is a (text, kind) pair, where kind is mark, quoted, word, or end."""

    def __init__(self, text: str, fields: Fields, compile_pattern: Callable[[str], Search]) -> None:
        self._text = text
        self._fields = fields
        self._compile_pattern = compile_pattern
        self._position = 0
        self.next = _END
        self._advance()

    def unexpected(self, expected: str) -> ValueError:
        actual = "the end of the expression" if self.next == _END else quote_excerpt(self.next[0])
        return ValueError(f"expected {expected}, found {actual}")

    def parse_or(self, depth: int) -> Predicate:
        predicates = [self._parse_and(depth)]
        while self._accept("or"):
            predicates.append(self._parse_and(depth))
        if len(predicates) == 1:
            return predicates[0]
        return lambda record: any(predicate(record) for predicate in predicates)

    def _parse_and(self, depth: int) -> Predicate:
        predicates = [self._operand(depth)]
        while self._accept("and"):
            predicates.append(self._operand(depth))
        if len(predicates) == 1:
            return predicates[0]
        return lambda record: all(predicate(record) for predicate in predicates)

    def _operand(self, depth: int) -> Predicate:
        if depth > MAX_DEPTH:
            raise ValueError(f"the expression is nested more than {MAX_DEPTH} levels deep")
        if self._accept("not"):
            return _negated(self._operand(depth + 1))
        if self._accept("(", "mark"):
            predicate = self.parse_or(depth + 1)
            if not self._accept(")", "mark"):
                raise self.unexpected('")"')
            return predicate
        return self._comparison()

    def _comparison(self) -> Predicate:
        first = self._value("a field or a value")
        if self._accept("==", "mark"):
            return self._equals(first, self._value("a value"))
        if self._accept("!=", "mark"):
            return _negated(self._equals(first, self._value("a value")))
        if self._accept("is"):
            negated = self._accept("not")
            if not self._accept("empty"):
                raise self.unexpected('"empty"')
            return _negated(self._is_empty(first), negate=negated)
        negated = self._accept("not")
        if self._accept("contains"):
            return _negated(self._contains(first, self._value("a value")), negate=negated)
        if self._accept("in"):
            return _negated(self._contains(self._value("a field"), first), negate=negated)
        if self._accept("matches"):
            return _negated(self._matches(first, self._value("a regular expression")), negate=negated)
        raise self.unexpected('"==", "!=", "contains", "matches", "in", or "is"')

    def _value(self, expected: str) -> str:
        text, kind = self.next
        if kind not in ("quoted", "word"):
            raise self.unexpected(expected)
        self._advance()
        return text.removeprefix(self._fields.prefix) if kind == "word" else text

    def _accept(self, text: str, kind: str = "word") -> bool:
        if self.next != (text, kind):
            return False
        self._advance()
        return True

    def _advance(self) -> None:
        token = _TOKEN.match(self._text, self._position)
        if token:
            self._position = token.end()
            group = token.lastindex or 1
            self.next = (token[group], _KIND_OF_GROUP[group])
        elif rest := self._text[self._position :].strip():
            raise ValueError(f"invalid syntax at {quote_excerpt(rest[:20])}")
        else:
            self.next = _END

    def _equals(self, field: str, value: str) -> Predicate:
        if field in self._fields.texts:
            return lambda record: bool(record[field] == value)
        if field in self._fields.booleans:
            flag = parse_bool(value)
            if flag is None:
                raise ValueError(f"{field} must be true or false, got {quote_excerpt(value)}")
            return lambda record: record[field] is flag
        if field not in self._fields.numbers:
            raise self._unknown_field(field)
        number = parse_uint(value)
        if isinstance(number, str):
            raise ValueError(f"{field} must be a number, got {quote_excerpt(value)}")
        return lambda record: bool(record[field] == number)

    def _contains(self, field: str, value: str) -> Predicate:
        self._check_text(field)
        return lambda record: value in _text_or_list(record, field)

    def _matches(self, field: str, text: str) -> Predicate:
        self._check_text(field)
        search = self._compile_pattern(text)
        return lambda record: any(search(value) for value in _texts(_text_or_list(record, field)))

    def _is_empty(self, field: str) -> Predicate:
        self._check_text(field)
        return lambda record: not record[field]

    def _check_text(self, field: str) -> None:
        if field in self._fields.numbers:
            raise ValueError(f"{field} is a number, so it supports only == and !=")
        if field in self._fields.booleans:
            raise ValueError(f"{field} is a boolean, so it supports only == and !=")
        if field not in self._fields.texts:
            raise self._unknown_field(field)

    def _unknown_field(self, field: str) -> ValueError:
        return ValueError(f"unknown field {quote_excerpt(field)} (expected one of {', '.join(self._fields.names)})")


def _text_or_list(record: Record, field: str) -> str | list[str]:
    value = record[field]
    return [] if value is None else value  # Go encodes an empty list as null.


def _texts(value: str | list[str]) -> list[str]:
    return [value] if isinstance(value, str) else value


def _negated(predicate: Predicate, *, negate: bool = True) -> Predicate:
    if not negate:
        return predicate
    return lambda record: not predicate(record)
