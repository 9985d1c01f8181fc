"""Patterns have RE2's syntax and meaning, as in Nomad."""

import sys

import pytest

from raftsim.http.filters.expressions import parse_filter
from raftsim.http.filters.patterns import compile_search


@pytest.mark.parametrize(
    ("pattern", "matching", "other"),
    [
        ("b", "abc", "B"),
        (r"^\pL+$", "caf\xe9", "a1"),
        ("(?i)[[:^lower:]]", "1", "A"),
        (r"^\w$", "e", "\xe9"),
        ("a$", "a", "a\n"),
        ("^a{,2}$", "a{,2}", "aa"),
        ("^.$", "\ud800", ""),
    ],
    ids=ascii,
)
def test_patterns_have_the_meaning_of_re2(pattern, matching, other):
    search = compile_search(pattern)
    assert search(matching)
    assert not search(other)


@pytest.mark.parametrize("pattern", [".*.*.*b", "(.|..)*b", "(.*.){12}b", r"(\pL+)+b"])
def test_patterns_do_not_backtrack(pattern):
    """Backtracking would take years."""
    search = compile_search(pattern)
    assert not search("a" * 100_000)
    assert search("a" * 100_000 + "b")


@pytest.mark.parametrize(
    ("pattern", "reason"),
    [
        ("(?=a)", "invalid perl operator"),
        (r"(a)\1", "invalid escape sequence"),
        ("a{1001}", "invalid repetition size"),
        (r"\pL{1000}", "pattern too large"),
        ("(\n" * 1000, r"missing \)"),
    ],
    ids=lambda text: ascii(text[:20]),
)
def test_invalid_pattern_is_rejected_with_a_short_reason(pattern, reason):
    with pytest.raises(ValueError, match=f"^invalid regular expression .*: {reason}") as caught:
        compile_search(pattern)
    assert "\n" not in str(caught.value)
    assert len(str(caught.value).rpartition(": missing")[2]) < 200


def test_only_matches_needs_re2(monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    assert parse_filter("Path contains a")({"Path": "a"})
    with pytest.raises(ValueError, match="needs the google-re2 package"):
        parse_filter("Path matches a")
