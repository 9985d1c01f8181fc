"""Test filter expressions on variable lists."""

import re

import pytest

from raftsim.http.filters.expressions import MAX_CHARS, MAX_DEPTH, Fields, parse_filter

RECORD = {
    "Namespace": "default",
    "Path": "app/db",
    "CreateIndex": 7,
    "ModifyIndex": 9,
    "CreateTime": 70,
    "ModifyTime": 90,
}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('Path == "app/db"', True),
        ("Path == app/db", True),
        ("Path != `app/db`", False),
        ('Path contains "/d"', True),
        ("Path not contains db", False),
        ('"app" in Path', True),
        ('"app" not in Path', False),
        ("Namespace is empty", False),
        ("Namespace is not empty", True),
        ("ModifyIndex == 9", True),
        ("CreateTime != 70", False),
        ("not ModifyIndex == 9", False),
        ("VariableMetadata.Path == app/db", True),
        ("VariableMetadata.ModifyIndex == 8", False),
        ('VariableMetadata.Path matches "^app/[a-z]+$"', True),
        ("Path not matches `^ap$`", True),
        ("Path matches `^(\\w+/?)+$`", True),
        ("Path matches `a*a*a*a*x|y|z`", False),
        ("not not (ModifyIndex==9)", True),
        ("not ModifyIndex == 8 and ModifyIndex == 8", False),
        ("Path == x or ModifyIndex == 9 and CreateIndex == 7", True),
        ("(Path == x or ModifyIndex == 9) and CreateIndex == 8", False),
        ('Path == x or Path == "or" or Path == app/db', True),
        ("(" * MAX_DEPTH + "Path == app/db" + ")" * MAX_DEPTH, True),
    ],
)
def test_expressions(text: str, expected: bool) -> None:
    assert parse_filter(text)(RECORD) is expected


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("==", 'expected a field or a value, found "=="'),
        ("Path", 'expected "==", "!=", "contains", "matches", "in", or "is", found the end'),
        ("Path ==", "expected a value, found the end"),
        ("Path == a b", 'expected "and", "or", or the end of the expression, found "b"'),
        ("(Path == a", 'expected ")", found the end'),
        ("Path is full", 'expected "empty", found "full"'),
        ("Path == 'a'", "invalid syntax at \"'a'\""),
        ('Path == "a', 'invalid syntax at "\\"a"'),
        (
            "Path matches `a{1001}`",
            'invalid regular expression "a{1001}"',
        ),
        ("Path matches `[`", 'invalid regular expression "["'),
        ("ModifyIndex == x", 'ModifyIndex must be a number, got "x"'),
        ("ModifyIndex contains 9", "ModifyIndex is a number"),
        (
            "Items == a",
            'unknown field "Items" (expected one of CreateIndex, CreateTime, ModifyIndex, ModifyTime, Namespace, Path)',
        ),
        ("not " * (MAX_DEPTH + 1) + "Path == a", f"{MAX_DEPTH} levels"),
        ("(" * MAX_CHARS, f"{MAX_DEPTH} levels"),
        ("a" * (MAX_CHARS + 1), f"{MAX_CHARS} characters"),
    ],
)
def test_error_messages(text: str, error: str) -> None:
    with pytest.raises(ValueError, match=re.escape(error)):
        parse_filter(text)


def test_booleans() -> None:
    fields = Fields(("Policies",), (), ("Global",))
    record = {"Policies": ["readers"], "Global": False}
    for text, expected in (("Global == false", True), ("Global != F", False), ("readers in Policies", True)):
        assert parse_filter(text, fields)(record) is expected
    for text, error in (
        ("Global == no", 'Global must be true or false, got "no"'),
        ("Global is empty", "Global is a boolean"),
        ("Name == a", 'unknown field "Name" (expected one of Global, Policies)'),
    ):
        with pytest.raises(ValueError, match=re.escape(error)):
            parse_filter(text, fields)
