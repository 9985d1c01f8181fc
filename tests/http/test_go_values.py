"""Booleans, integers, durations, and quoted strings are parsed and formatted as in Go."""

from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.http import go_values
from raftsim.http.go_values import duration, parse_bool, parse_duration, parse_int, parse_uint, quote


def test_parse_bool() -> None:
    assert [parse_bool(text) for text in ("1", "t", "T", "TRUE", "true", "True")] == [True] * 6
    assert [parse_bool(text) for text in ("0", "f", "F", "FALSE", "false", "False")] == [False] * 6
    assert [parse_bool(text) for text in ("", "yes", "2", "tRUE", " true")] == [None] * 5


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("0", 0),
        ("007", 7),
        ("18446744073709551615", 2**64 - 1),
        ("18446744073709551616", "value out of range"),
        ("9" * 5000, "value out of range"),
        ("0" * 5000 + "1", 1),
        ("", "invalid syntax"),
        ("-1", "invalid syntax"),
        ("+1", "invalid syntax"),
        ("1_000", "invalid syntax"),
        ("\u0661", "invalid syntax"),
        ("1\n", "invalid syntax"),
    ],
)
def test_parse_uint(text: str, result: int | str) -> None:
    assert parse_uint(text) == result


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("5", 5),
        ("+5", 5),
        ("-5", -5),
        ("2147483647", 2**31 - 1),
        ("-2147483648", -(2**31)),
        *((text, None) for text in ("2147483648", "-2147483649", "", "-", "--1", "1.0")),
    ],
)
def test_parse_int32(text: str, result: int | None) -> None:
    number = parse_int(text, bits=32)
    assert (None if isinstance(number, str) else number) == result


@pytest.mark.parametrize(
    ("text", "ns"),
    [
        ("0", 0),
        ("-0", 0),
        ("0s", 0),
        ("10s", 10 * 10**9),
        ("200ms", 200 * 10**6),
        ("1.5h", 5400 * 10**9),
        ("1m30s", 90 * 10**9),
        ("-1s", -(10**9)),
        ("+.5s", 5 * 10**8),
        ("1.s", 10**9),
        ("1µs", 1000),
        ("1μs", 1000),
        ("1us1ns", 1001),
        ("2562047h47m16.854775807s", 2**63 - 1),
        ("2562047h47m16.854775808s", None),
        ("9" * 5000 + "s", None),
        *((text, None) for text in ("", "5", "s", ".s", "10 s", "1d", "1s2", "abc", "-", "1S", "--1s", "1s\n")),
    ],
)
def test_parse_duration(text: str, ns: int | None) -> None:
    assert parse_duration(text) == ns


@pytest.mark.parametrize(
    ("ns", "text"),
    [
        (0, "0s"),
        (1, "1ns"),
        (1100, "1.1µs"),
        (1_500_000, "1.5ms"),
        (200_000_000, "200ms"),
        (45_123_000, "45.123ms"),
        (10_000_000_000, "10s"),
        (90_500_000_000, "1m30.5s"),
        (129_600_000_000_000, "36h0m0s"),
        (-1_000_000_000, "-1s"),
    ],
)
def test_duration(ns: int, text: str) -> None:
    assert duration(ns) == text


@given(st.integers(min_value=-(2**63) + 1, max_value=2**63 - 1))
def test_duration_round_trip(ns: int) -> None:
    assert parse_duration(duration(ns)) == ns


@pytest.mark.parametrize(
    ("text", "quoted"),
    [
        ("plain é 世", '"plain é 世"'),
        ('a"b\\c', '"a\\"b\\\\c"'),
        ("\a\b\f\n\r\t\v", '"\\a\\b\\f\\n\\r\\t\\v"'),
        ("\x00\x7f", '"\\x00\\x7f"'),
        ("\u2028\xa0\U000e0001", '"\\u2028\\u00a0\\U000e0001"'),
    ],
)
def test_quote(text: str, quoted: str) -> None:
    assert quote(text) == quoted


@pytest.mark.parametrize(("text", "escaped"), [('a\\"', r"a\\\""), ('\\"\n\0', r"\\\"\n\x00")])
def test_quoting_does_not_make_a_call_per_character(text: str, escaped: str) -> None:
    with patch.object(go_values, "_escape", wraps=go_values._escape) as escape:
        assert go_values.quote(text * 1000) == f'"{escaped * 1000}"'
    assert escape.call_count <= len(text)
