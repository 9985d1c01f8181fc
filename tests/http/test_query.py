"""Query strings and the targets of requests, parsed as in Go."""

from urllib.parse import unquote_to_bytes

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.http.errors import HttpError
from raftsim.http.query import parse_query, unescape
from raftsim.http.request_response import make_request


@pytest.mark.parametrize(
    ("text", "pairs"),
    [
        ("", {}),
        ("&&", {}),
        ("a", {"a": [""]}),
        ("a=", {"a": [""]}),
        ("=a", {"": ["a"]}),
        ("a=1&b=2&a=3", {"a": ["1", "3"], "b": ["2"]}),
        ("a=b=c", {"a": ["b=c"]}),
        ("a=1;b=2&c=3", {"c": ["3"]}),
        ("a=%3B", {"a": [";"]}),
        ("a=%&%zz=b&c=%4&d=%41", {"d": ["A"]}),
        ("a+b=c+d%2B", {"a b": ["c d+"]}),
        ("a=%C3%A9&b=%ff", {"a": ["é"], "b": ["\ufffd"]}),
    ],
)
def test_parse_query(text: str, pairs: dict[str, list[str]]) -> None:
    query = parse_query(text)
    assert query == pairs
    assert all(query.first(key) == values[0] for key, values in pairs.items())
    assert query.first("absent") == ""


ESCAPES = st.integers(0, 255).map("%{:02x}".format)
# aiohttp represents a byte that isn't valid UTF-8 as a lone surrogate.
LITERALS = st.sampled_from("a+=é\udcc3\udcff") | st.characters(codec="utf-8", exclude_characters="%&;")


@given(st.lists(st.tuples(ESCAPES, st.lists(LITERALS, max_size=2).map("".join)).map("".join), min_size=1).map("".join))
def test_unescape_matches_urllib_and_replaces_invalid_utf8(text: str) -> None:
    raw = text.encode(errors="surrogateescape")
    assert unescape(text) == unquote_to_bytes(raw).decode(errors="replace")
    value = unquote_to_bytes(raw.replace(b"+", b" ")).decode(errors="replace")
    assert parse_query(f"valid={text}&truncated={text}%4") == {"valid": [value]}


@given(st.text(max_size=20, alphabet=st.characters(exclude_categories=["Cs"])))
def test_escape_round_trip(text: str) -> None:
    assert unescape("".join(f"%{byte:02X}" for byte in text.encode())) == text


@pytest.mark.parametrize("target", ["", "x", "*", "/%", "/%zz?a", "host:1", "ftp://h/"])
def test_invalid_target_is_rejected(target: str) -> None:
    with pytest.raises(HttpError) as caught:
        make_request("GET", target)
    assert (caught.value.status, caught.value.text) == (400, "400 Bad Request")


def test_target_is_split_into_path_and_query() -> None:
    request = make_request("GET", "https://h:1/a%2Fb?c=%20?&d", headers={"x-y": "z"})
    assert (request.raw_path, request.path, request.raw_query) == ("/a%2Fb", "/a/b", "c=%20?&d")
    assert (request.query, request.headers) == ({"c": [" ?"], "d": [""]}, {"x-y": "z"})
