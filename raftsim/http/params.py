"""The parameters that endpoints share, from the region to the filter."""

from __future__ import annotations

import random
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from raftsim.http.query import Query, parse_bool, parse_duration, parse_int, parse_uint, quote
from raftsim.http.request_response import ErrorAfterAuthorization, HttpError, HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.server import requests

# Checks that most endpoints share: method, region, namespace and check-and-set index.

NO_PATH_TO_REGION: Final = "No path to region"


def require_method(request: HttpRequest, *methods: str) -> None:
    if request.method not in methods:
        raise HttpError(405, "Invalid method")


def namespace(query: Query) -> str:
    return query.first("namespace") or "default"


def is_own_region(query: Query, facts: ServerInfo) -> bool:
    return query.first("region") in ("", facts.region)


def check_region(query: Query, facts: ServerInfo) -> None:
    """Call it after all other checks of parameters and before the node is asked: Nomad reports errors in this order."""
    if not is_own_region(query, facts):
        raise HttpError(500, NO_PATH_TO_REGION)


def check_and_set(query: Query, problem: str = "Error parsing cas value") -> int | None:
    """The `cas` parameter: a change needs this present index. None without one. Raises HttpError 400."""
    if "cas" not in query:
        return None
    text = query.first("cas")
    cas = parse_uint(text)
    if isinstance(cas, str):
        raise HttpError(400, f"{problem}: strconv.ParseUint: parsing {quote(text)}: {cas}")
    return cas


# What Nomad's read endpoints share: query parameters, blocking queries and the consistency headers of responses.

MAX_WAIT_S: Final = 300.0  # of a blocking query, also when the client gives no time
_SPREAD: Final = 16  # up to 1/16 of the wait is added at random, so that clients do not all come back at once
NEVER_MS: Final = ((1 << 63) - 1) // 1_000_000  # the longest time in Go: this server never heard of a leader


@dataclass(frozen=True, slots=True)
class ReadParams:
    stale: bool
    prefix: str
    filter: str
    next_token: str
    per_page: int  # 0 or less: everything
    index: int  # the client has seen the state of this index; 0: do not wait
    wait_s: float  # for a newer state; 0 or less: MAX_WAIT_S


def read_params(query: Query) -> ReadParams:
    """Raises HttpError 400, for the first mistake in the order of Nomad's checks."""
    stale = _stale(query)
    per_page = parse_int(query.first("per_page") or "0", bits=32)
    if isinstance(per_page, str):
        raise HttpError(400, "Expect a number for `per_page` query string parameter")
    wait_ns = parse_duration(query.first("wait") or "0")
    if wait_ns is None:
        raise HttpError(400, "Invalid wait time")
    index = parse_uint(query.first("index") or "0")
    if isinstance(index, str):
        raise HttpError(400, "Invalid index")
    return ReadParams(
        stale=stale,
        prefix=query.first("prefix"),
        filter=query.first("filter"),
        next_token=query.first("next_token"),
        per_page=per_page,
        index=index,
        wait_s=wait_ns / 1e9,
    )


def regional_params(request: HttpRequest, facts: ServerInfo) -> ReadParams:
    """`read_params` and then `check_region`, for an endpoint with no other check between them."""
    params = read_params(request.query)
    check_region(request.query, facts)
    return params


def blocking_query(query: tuple[Any, ...], params: ReadParams) -> requests.Query:
    """The request for `query`. With an `index`, the node answers when the result has a greater one or the wait is over.

    https://developer.hashicorp.com/nomad/api-docs#blocking-queries
    """
    if params.index == 0:
        return requests.Query(query, params.stale)
    wait_s = min(params.wait_s, MAX_WAIT_S) if params.wait_s > 0 else MAX_WAIT_S
    return requests.Query(query, params.stale, params.index, wait_s + random.uniform(0, wait_s / _SPREAD))


def consistency_headers(index: int, params: ReadParams, facts: ServerInfo) -> dict[str, str]:
    """A read that is not stale was confirmed by the leader, so its last contact is 0 ms ago."""
    known, contact_ms = True, 0
    if params.stale:
        status = facts.node.status()
        known = status["leader"] is not None
        seconds = status["last_contact_s"]
        contact_ms = NEVER_MS if seconds is None else int(seconds * 1000)
    return {
        "X-Nomad-Index": str(index),
        "X-Nomad-Knownleader": "true" if known else "false",
        "X-Nomad-Lastcontact": str(contact_ms),
    }


def _stale(query: Query) -> bool:
    if "stale" not in query:
        return False
    stale = parse_bool(query.first("stale") or "true")
    if stale is None:
        raise HttpError(400, "Expect `true` or `false` for `stale` query string parameter")
    return stale


# Filter expressions over the fields of a record: comparisons of texts, numbers and booleans, a subset of go-bexpr.
#
#     expression = comparison | "not" expression | expression ("and" | "or") expression | "(" expression ")"
#     comparison = field ("==" | "!=" | ["not"] ("contains" | "matches")) value | value ["not"] "in" field
#                | field "is" ["not"] "empty"
#
# A value is "quoted", `quoted` or a bare word. After `matches` it is a regular expression. Python's take time without
# bound, so only those are accepted that try few ways to match a text.
# https://developer.hashicorp.com/nomad/api-docs#filtering

MAX_CHARS: Final = 2048
MAX_DEPTH: Final = 32  # of parentheses and nots
MAX_BRANCHES: Final = 3  # in a regular expression: repetitions and alternatives

Test = Callable[[Mapping[str, Any]], bool]


class Fields(NamedTuple):
    """The fields that an expression may use. `texts` are texts or lists of texts. `prefix` may precede each name."""

    texts: tuple[str, ...]
    numbers: tuple[str, ...]
    booleans: tuple[str, ...] = ()
    prefix: str = ""


VARIABLE: Final = Fields(
    ("Namespace", "Path"),
    ("CreateIndex", "CreateTime", "ModifyIndex", "ModifyTime"),
    prefix="VariableMetadata.",  # Nomad wants it, earlier releases had only the bare names
)
_TOKEN: Final = re.compile(r'\s*(?:(==|!=|[()])|"([^"\\]*)"|`([^`]*)`|([\w/.~-]+))', re.ASCII)
_END: Final = ("", "end")


def request_filter(text: str, fields: Fields = VARIABLE) -> Test:
    """The test for the parameter `filter` of a request; without one every record passes. Raises HttpError."""
    if not text:
        return lambda _: True
    try:
        return parse_filter(text, fields)
    except ValueError as error:
        problem = f"failed to create result paginator: failed to read filter expression: {error}"
        raise ErrorAfterAuthorization(400, problem) from None


def parse_filter(text: str, fields: Fields = VARIABLE) -> Test:
    """Compile `text` to a test for records with these fields.

    Raises ValueError with a message for the user. The test raises KeyError if a record lacks a field.
    """
    if len(text) > MAX_CHARS:
        raise ValueError(f"the expression is longer than {MAX_CHARS} characters")
    parser = _Parser(text, fields)
    test = parser.either(0)
    if parser.next != _END:
        raise parser.unexpected("and, or, or the end")
    return test


class _Parser:
    """A token is its text and its kind: "mark", "quoted", "word" or "end"."""

    def __init__(self, text: str, fields: Fields) -> None:
        self._text = text
        self._fields = fields
        self._position = 0
        self.next = _END
        self._take()

    def unexpected(self, wanted: str) -> ValueError:
        found = "the end" if self.next == _END else quote(self.next[0])
        return ValueError(f"expected {wanted}, found {found}")

    def either(self, depth: int) -> Test:
        tests = [self._both(depth)]
        while self._skip("or"):
            tests.append(self._both(depth))
        return tests[0] if len(tests) == 1 else lambda record: any(test(record) for test in tests)

    def _both(self, depth: int) -> Test:
        tests = [self._one(depth)]
        while self._skip("and"):
            tests.append(self._one(depth))
        return tests[0] if len(tests) == 1 else lambda record: all(test(record) for test in tests)

    def _one(self, depth: int) -> Test:
        if depth > MAX_DEPTH:
            raise ValueError(f"the expression is nested deeper than {MAX_DEPTH}")
        if self._skip("not"):
            return _negated(self._one(depth + 1))
        if self._skip("(", "mark"):
            test = self.either(depth + 1)
            if not self._skip(")", "mark"):
                raise self.unexpected('")"')
            return test
        return self._comparison()

    def _comparison(self) -> Test:
        first = self._value("a field or a value")
        if self._skip("==", "mark"):
            return self._equals(first, self._value("a value"))
        if self._skip("!=", "mark"):
            return _negated(self._equals(first, self._value("a value")))
        if self._skip("is"):
            negated = self._skip("not")
            if not self._skip("empty"):
                raise self.unexpected("empty")
            return _negated(self._is_empty(first), yes=negated)
        negated = self._skip("not")
        if self._skip("contains"):
            return _negated(self._contains(first, self._value("a value")), yes=negated)
        if self._skip("in"):
            return _negated(self._contains(self._value("a field"), first), yes=negated)
        if self._skip("matches"):
            return _negated(self._matches(first, self._value("a regular expression")), yes=negated)
        raise self.unexpected("==, !=, contains, matches, in or is")

    def _value(self, wanted: str) -> str:
        text, kind = self.next
        if kind not in ("quoted", "word"):
            raise self.unexpected(wanted)
        self._take()
        return text.removeprefix(self._fields.prefix) if kind == "word" else text

    def _skip(self, text: str, kind: str = "word") -> bool:
        if self.next != (text, kind):
            return False
        self._take()
        return True

    def _take(self) -> None:
        token = _TOKEN.match(self._text, self._position)
        if token:
            self._position = token.end()
            kind = ("mark", "quoted", "quoted", "word")[(token.lastindex or 1) - 1]
            self.next = (token[token.lastindex or 1], kind)
        elif rest := self._text[self._position :].strip():
            raise ValueError(f"cannot read {quote(rest[:20])}")
        else:
            self.next = _END

    def _equals(self, field: str, value: str) -> Test:
        if field in self._fields.texts:
            return lambda record: bool(record[field] == value)
        if field in self._fields.booleans:
            flag = parse_bool(value)
            if flag is None:
                raise ValueError(f"{field} is true or false, and {quote(value)} is neither")
            return lambda record: record[field] is flag
        if field not in self._fields.numbers:
            raise self._no_field(field)
        number = parse_uint(value)
        if isinstance(number, str):
            raise ValueError(f"{field} is a number, and {quote(value)} is none")
        return lambda record: bool(record[field] == number)

    def _contains(self, field: str, value: str) -> Test:
        self._check_text(field)
        return lambda record: value in record[field]

    def _matches(self, field: str, text: str) -> Test:
        self._check_text(field)
        if re.search(r"\)[*+?{]", text) or len(re.findall(r"[*+?{|]", text)) > MAX_BRANCHES:
            few = f"at most {MAX_BRANCHES} of * + ? {{ |, none of them after a group"
            raise ValueError(f"the expression {quote(text)} may take too long: it can have {few}")
        try:
            search = re.compile(text).search
        except (re.error, OverflowError, RecursionError) as error:
            raise ValueError(f"{quote(text)} is no regular expression: {error}") from None
        return lambda record: any(search(value) for value in _texts(record[field]))

    def _is_empty(self, field: str) -> Test:
        self._check_text(field)
        return lambda record: not record[field]

    def _check_text(self, field: str) -> None:
        if field in self._fields.numbers:
            raise ValueError(f"{field} is a number: only == and != are for it")
        if field in self._fields.booleans:
            raise ValueError(f"{field} is true or false: only == and != are for it")
        if field not in self._fields.texts:
            raise self._no_field(field)

    def _no_field(self, field: str) -> ValueError:
        known = sorted((*self._fields.texts, *self._fields.numbers, *self._fields.booleans))
        return ValueError(f"there is no field {quote(field)}: use one of {', '.join(known)}")


def _texts(value: str | list[str]) -> list[str]:
    return [value] if isinstance(value, str) else value


def _negated(test: Test, *, yes: bool = True) -> Test:
    return (lambda record: not test(record)) if yes else test
