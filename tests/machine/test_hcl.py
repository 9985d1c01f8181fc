"""Tests for the HCL 1 parser's values, line numbers, and errors."""

import pytest

from raftsim.machine.hcl import SyntaxProblem, parse_hcl


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("true", True),
        ("false", False),
        ("null", None),
        ("0", 0),
        ("31", 31),
        ("-31", -31),
        ("037", 31),
        ("-037", -31),
        ("0x1F", 31),
        ("-0X1f", -31),
        ("0.5", 0.5),
        ("1e3", 1000.0),
        ("[]", []),
        ('[1, ["a"], true,]', [1, ["a"], True]),
        ('""', ""),
        ('"true"', "true"),
        ('"a\tb"', "a\tb"),
        (r'"\n\"\u00e9"', '\n"é'),
        (r'"\a\v"', "\a\v"),
        (r'"\U0001F600"', "\U0001f600"),
        (r'"a\xc3\xa9z"', "aéz"),
        (r'"\303\251"', "é"),
        (r'"\\x41"', r"\x41"),
        (r'"${env("A\n")}"', r'${env("A\n")}'),
        ("<<END\nEND", ""),
        ("<<END\r\na\r\nEND\r\n", "a\n"),
        ("<<END\n  a\n  END", "  a\n"),
        ("<<-END\n     a\n      b\n     END", "a\n b\n"),
        ("<<-END\n  a\n b\n  END", "  a\n b\n"),
    ],
)
def test_values(text: str, expected: object) -> None:
    [(_, value)] = parse_hcl(f"key = {text}", max_depth=4)
    assert value == expected
    assert type(value) is type(expected)


@pytest.mark.parametrize(
    "text",
    ['a "b" { c = 1 d = 2 }', "a b\n{ c = 1, d = 2, }", "a = { b { c = 1 d = 2 } }", '{"a": {"b": {"c": 1, "d": 2}}}'],
)
def test_labels_are_nested_blocks(text: str) -> None:
    assert parse_hcl(text, max_depth=4) == [("a", [("b", [("c", 1), ("d", 2)])])]


def test_each_key_has_a_line_number() -> None:
    document = parse_hcl('a = <<END\ntext\nEND\n/* two\nlines */\nb\n"label" {\n\nc = 1\n}', max_depth=4)
    _, (_, labels) = document
    [(_, body)] = labels
    assert (document.lines, labels.lines, body.lines) == ([1, 6], [7], [9])


@pytest.mark.parametrize(
    "text",
    ["a { b { c {} } }", "a b c {}", "a = { b = { c = {} } }", '{"a": {"b": {}}}', "a = [[{}]]", "a { b = [{}] }"],
)
def test_block_depth_limit(text: str) -> None:
    assert parse_hcl(text, max_depth=3)
    with pytest.raises(SyntaxProblem, match="nested more than 2"):
        parse_hcl(text, max_depth=2)


def test_innermost_block_can_contain_a_flat_list() -> None:
    assert parse_hcl("a { b = [1] }", max_depth=1) == [("a", [("b", [1])])]
    with pytest.raises(SyntaxProblem, match=r"got \["):
        parse_hcl("a { b = [[1]] }", max_depth=1)


@pytest.mark.parametrize(
    ("text", "reason", "line"),
    [
        ("a = 08", "octal", 1),
        ("a = 100ms", "must be quoted", 1),
        ("\na = 'b'", "single quotes", 2),
        ("a = \u201cb\u201d", "^line 1: \u201c is a typographic", 1),
        ('a = "b\u201d', "^line 1: \u201d is a typographic", 1),
        ("a = !", "unexpected '!'", 1),
        ("a = $", r"unexpected '\$'", 1),
        (r'a = "\xff"', "invalid escape", 1),
        ("a = }", "a list, or a block, got }", 1),
        ("a = ]", "a list, or a block, got ]", 1),
        ("a = ,", "a list, or a block, got ,", 1),
        ("a 5", "expected a label", 1),
        ('\n{\n"a": 1', "never closed", 2),
        ("a =", "end of input", None),
    ],
)
def test_syntax_errors(text: str, reason: str, line: int | None) -> None:
    with pytest.raises(SyntaxProblem, match=reason) as caught:
        parse_hcl(text, max_depth=4)
    assert caught.value.line == line
