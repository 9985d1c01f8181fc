"""JSON as Go's encoders and decoders write and read it."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.http.errors import HttpError
from raftsim.http.go_json import MAX_VALUES, decode, decode_body, encode
from raftsim.http.request_response import make_request


@pytest.mark.parametrize(
    ("value", "compact"),
    [
        ({"b": 1, "a": [], "é": {}, "Z": None, "~": True}, '{"Z":null,"a":[],"b":1,"~":true,"é":{}}'),
        ("<>&é\x7f", '"<>&é\x7f"'),
        ('"\\/\b\f\n\r\t\x01', '"\\"\\\\/\\b\\f\\n\\r\\t\\u0001"'),
        ("\u2028\u2029", '"\\u2028\\u2029"'),
        (3.0, "3.0"),
        ((1, (2,)), "[1,[2]]"),
    ],
)
def test_encode(value: object, compact: str) -> None:
    assert encode(value) == compact.encode()


def test_encode_pretty() -> None:
    assert encode({"b": [1, {}], "a": []}, pretty=True) == (
        b'{\n    "a": [],\n    "b": [\n        1,\n        {}\n    ]\n}\n'
    )


def test_nan_and_infinity_are_not_encoded() -> None:
    with pytest.raises(ValueError, match="not JSON compliant"):
        encode(float("nan"))


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**40), 2**40) | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=3), inner, max_size=3),
    max_leaves=10,
)


@given(VALUES)
def test_json_round_trip(value: Any) -> None:
    assert decode(encode(value).decode()) == value
    assert decode(encode(value, pretty=True).decode() + "trailing") == value


@given(VALUES.filter(lambda value: isinstance(value, list | dict | str)), st.data())
def test_truncated_json_is_an_unexpected_eof(value: Any, data: st.DataObject) -> None:
    text = json.dumps(value, ensure_ascii=data.draw(st.booleans()))
    with pytest.raises(HttpError) as caught:
        decode(text[: data.draw(st.integers(1, len(text) - 1))])
    assert (caught.value.status, caught.value.text) == (400, "unexpected EOF")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "EOF"),
        (" \r\n\t", "EOF"),
        ("{", "unexpected EOF"),
        ('{"a":1.', "unexpected EOF"),
        ('{"a":1e+', "unexpected EOF"),
        ('{"a": tru', "unexpected EOF"),
        ('["\\u12', "unexpected EOF"),
        ("x", "invalid character 'x' looking for beginning of value"),
        ("'a'", "invalid character '\\'' looking for beginning of value"),
        ("\ufeff{}", "invalid character '\\ufeff' looking for beginning of value"),
        ("[NaN]", "invalid character 'N' looking for beginning of value"),
        ("[-Infinity]", "invalid character 'I' looking for beginning of value"),
        ("{a:1}", "invalid character 'a' looking for beginning of object key string"),
        ('{"a" 1}', "invalid character '1' after object key"),
        ('{"a":1 "b":2}', "invalid character '\"' after object key:value pair"),
        ('["a\nb"]', "invalid character '\\n' in string literal"),
        ('["\\q"]', "invalid character"),
        ("[" * 100_000, "exceeded max depth"),
        ("[" * 201 + "]" * 201, "exceeded max depth"),
    ],
)
def test_decode_errors(text: str, message: str) -> None:
    with pytest.raises(HttpError) as caught:
        decode(text)
    assert caught.value.status == 400
    assert caught.value.text.startswith(message)


def test_huge_number_decodes_as_infinity() -> None:
    assert decode("9" * 10_000) == float("inf")


def body(content: bytes, **headers: str) -> dict[str, Any]:
    return decode_body(make_request("PUT", "/", body=content, headers=headers), "api.Thing")


def test_decode_body() -> None:
    assert body(b'{"A":1,"bC":"\xff\\ud800"} x') == {"a": 1.0, "bc": "\ufffd\ufffd"}
    assert body(b"null") == {}


@pytest.mark.parametrize(
    ("content", "headers", "message"),
    [
        (b"", {}, "Request body is empty"),
        (b"", {"transfer-encoding": "chunked"}, "EOF"),
        (b"1", {}, "json: cannot unmarshal number into Go value of type api.Thing"),
        (b'"x"', {}, "json: cannot unmarshal string into Go value of type api.Thing"),
        (b"true", {}, "json: cannot unmarshal bool into Go value of type api.Thing"),
        (b"[1]", {}, "json: cannot unmarshal array into Go value of type api.Thing"),
    ],
)
def test_non_object_body_is_rejected(content: bytes, headers: dict[str, str], message: str) -> None:
    with pytest.raises(HttpError) as caught:
        body(content, **headers)
    assert caught.value.text == message


@pytest.mark.parametrize(
    ("escaped", "expected"),
    [
        (r"\ud83d\ude00", "\U0001f600"),
        (r"\ud83d\ud83d\ude00\ude00", "\ufffd\U0001f600\ufffd"),
        (r"\\ud83d\ude00", "\\ud83d\ufffd"),
        (r"\\\uD83D", "\\\ufffd"),
    ],
)
def test_lone_surrogates_in_lists_are_replaced(escaped: str, expected: str) -> None:
    assert decode(f'["{escaped}"]') == [expected]


def test_punctuation_in_strings_is_not_counted_as_values() -> None:
    value = ["\\", '",]}' * MAX_VALUES]
    assert decode(encode(value).decode()) == value
