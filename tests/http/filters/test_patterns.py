"""Patterns agree with `re`, and only backtrack if RE2 can't give the same result."""

import re
import sys
import warnings
from itertools import product
from random import Random

import pytest
import re2

from raftsim.http.filters.patterns import compile_search

CHARACTERS = ["a", "a", "b", "b", "A", ".", "[ab]", "[^a]", "[^a-b ]", r"\w", r"\W", r"[\s\d]", r"\n", " "]
ZERO_WIDTH = ["^", "$", r"\A", r"\Z", r"\b", r"\B", "(?<=a)", "(?<!ab)", "(?!)", "|", "|"]
REFERENCES = [r"\1", r"\1", r"\2", r"\1*", "(?(1)a|b)", "(?(1)b)"]
COUNTS = ["", "", "", "*", "+", "?", "*?", "+?", "??", "{2}", "{,2}", "{2,}", "{1,3}?", "{0}"]
GROUPS = ["(", "(", "(", "(?:", "(?i:", "(?-i:", "(?s:", "(?m:", "(?a:", "(?=", "(?!"]
FLAGS = ["", "", "", "(?i)", "(?m)", "(?s)", "(?a)"]
# Fragments that the engines read differently, or that could confuse the translation.
FRAGMENTS = [
    *"aabkK\u212a\xe9\u0663 \n-,02:[]{}()^$.|*+?\\",
    *(rf"\{escape}" for escape in (*"wWdsSbBZ10v]", "141", "x61", "u00e9", "N{SPACE}")),
    *("[^", "[[:other:]]", "{,2}", "{,}", "{02}", "{1001}"),
    *("(?i)", "(?m)", "(?x)", "(?u)", "(?i:", "(?P<x>", "(?P=x)", "(?#"),
]
PATH = "nomad/jobs/payments-api/production/eu-west-1/database/credentials/primary/readonly-user/current"


def matches(pattern, text):
    return compile_search(pattern)(text)


def was_accepted(pattern):
    """Return whether 0.3.0 accepted a valid pattern."""
    return not re.search(r"\)[*+?{]", pattern) and len(re.findall(r"[*+?{|]", pattern)) <= 3


def check_agreement(pattern, texts):
    try:
        with warnings.catch_warnings(action="ignore"):
            expected = re.compile(pattern)
    except re.error, OverflowError:
        return
    try:
        search = compile_search(pattern)
    except ValueError:
        assert not was_accepted(pattern)
        return
    for text in texts:
        has_plain_edges = text and text.isascii() and not text.endswith("\n")
        if was_accepted(pattern) or has_plain_edges or not re.search(r"\$|\\[bB]", pattern):
            assert search(text) == bool(expected.search(text)), (pattern, text)


def random_pattern(rng, *, repeats_groups, depth=0):
    """Repeated groups aren't mixed with captures or atomic groups, where versions of `re` disagree with each other."""
    parts = []
    for _ in range(rng.randint(1, 4)):
        kind = rng.random()
        if kind < 0.3 and depth < 2:
            body = random_pattern(rng, repeats_groups=repeats_groups, depth=depth + 1)
            opening = rng.choice(GROUPS if repeats_groups else [*GROUPS, "(?>", "(?>"])
            parts.append(f"{opening}{body}){rng.choice(COUNTS) if repeats_groups else ''}")
        elif kind < 0.45:
            parts.append(rng.choice(ZERO_WIDTH))
        elif kind < 0.65 and not repeats_groups and depth == 0 and parts:
            parts.append(rng.choice(REFERENCES))
        else:
            parts.append(rng.choice(CHARACTERS) + rng.choice([*COUNTS, "*+", "?+"]))
    return "".join(parts)


@pytest.mark.parametrize("seed", range(4))
def test_generated_patterns_agree_with_re(seed):
    rng = Random(seed)
    for _ in range(300):
        pattern = rng.choice(FLAGS) + random_pattern(rng, repeats_groups=seed % 2 == 0)
        check_agreement(pattern, ["".join(rng.choices("aaabbbA \n1\xe9", k=rng.randint(0, 6))) for _ in range(15)])


@pytest.mark.parametrize("seed", range(2))
def test_ambiguous_syntax_agrees_with_re(seed):
    rng = Random(seed)
    for _ in range(1000):
        pattern = "".join(rng.choices(FRAGMENTS, k=rng.randint(1, 6)))
        letters = pattern + "aaaK\xc9\u0663\v\x1c\n\0\ud800"
        check_agreement(pattern, [pattern, *("".join(rng.choices(letters, k=rng.randint(0, 4))) for _ in range(15))])


@pytest.mark.parametrize(
    "template", ["(?i){0}", "(?ia){0}", "(?i)[^{0}]", "(?i)[{0}-{0}0]", r"(?i)({0})\1", r"(?a)\w$"]
)
def test_unicode_agrees_with_re(template):
    letters = "kK\u212asS\u017fiI\u0130\u0131\xdf\u1e9e\u03c3\u03c2\u03a3\u01c4\u01c5\u01c6"
    for first, second in product(letters, repeat=2):
        pattern = template.format(first)
        for text in (second, first + second):
            assert matches(pattern, text) == bool(re.search(pattern, text)), (pattern, text)


@pytest.mark.parametrize(
    "pattern",
    ["", "^.{0,4000000000}$", "a{4000000000}|b", "(?x) a # comment\n b", "(?P<x>a)(?P=x)", "(" * 300 + "a" + ")" * 300],
    ids=lambda pattern: pattern[:20],
)
def test_unusual_patterns_match(pattern):
    assert matches(pattern, "aab")


@pytest.mark.parametrize("pattern", [r"(.+)(.+)(.+)\3\2\1", r"(.+)(.+)\2\1", "^(?!.*secret).*user", "(?<!x)zz"])
def test_backtracking_patterns_work_on_a_long_path(pattern):
    assert matches(pattern, PATH) == bool(re.search(pattern, PATH))


@pytest.mark.parametrize("letter", ["a", "\xe9"])
@pytest.mark.parametrize(
    "pattern", [".*.*.*b", r"\w*\w*\w*b", r"(?i)\b(\w+)+b$", "(.|..)*b", "(.*.){12}b", r"(\pL+)+b"]
)
def test_re2_syntax_does_not_backtrack(pattern, letter):
    """Backtracking would take years."""
    assert not matches(pattern, letter * 100_000)
    assert matches(pattern, "a" + letter * 100_000 + "b")


@pytest.mark.parametrize(
    ("pattern", "error"),
    [
        ("(?<=a*)", "fixed-width"),
        ("(" * 1000 + ")" * 1000, "invalid regular expression"),
        ("(?=(a+)+b)", "could be too slow"),
        ("(){4000000000}b", "could be too slow"),
        ("((a{,99}){,99}){,99}b", "could be too slow"),
    ],
    ids=lambda text: text[:20],
)
def test_rejected_patterns(pattern, error):
    with pytest.raises(ValueError, match=error):
        compile_search(pattern)


def test_simple_patterns_work_without_re2(monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    assert matches(".*jobs.*", PATH)
    with pytest.raises(ValueError, match="could be too slow"):
        compile_search("(a+)+b")


def test_ambiguous_set_causes_no_warning(recwarn):
    assert matches("[[a]", "[")
    assert not recwarn


@pytest.mark.parametrize(
    "name",
    [
        "alnum",
        "alpha",
        "ascii",
        "blank",
        "cntrl",
        "digit",
        "graph",
        "lower",
        "print",
        "punct",
        "space",
        "upper",
        "word",
        "xdigit",
    ],
)
@pytest.mark.parametrize("template", ["[[:{}:]]", "[[:^{}:]]", "[^x[:{}:]-]", "[][:{}:][:digit:]]"])
def test_posix_classes_agree_with_re2(name, template):
    pattern = template.format(name)
    characters = [*map(chr, range(130)), "\xe9", "\u0663", "\U0010ffff"]
    expected = list(filter(re2.compile(pattern).search, characters))
    for variant in (pattern, f"(?={pattern})"):  # RE2 has no lookahead.
        assert list(filter(compile_search(variant), characters)) == expected


def test_negated_posix_class_ignores_case_as_in_nomad():
    assert list(filter(compile_search("(?i)[[:^lower:]]"), "aA1")) == ["1"]


@pytest.mark.parametrize(
    "pattern", ["[:digit:]", r"\[[:digit:]]", r"[\[:digit:]]", "[[:digit:]", "(?#[[:digit:]])d", "(?x)d #[[:digit:]]"]
)
def test_lookalikes_of_posix_classes_agree_with_re(pattern):
    check_agreement(pattern, ["d", "1", "d]", "[d]", "[1]", "["])
