"""Variables are encoded and decoded the same way with and without orjson."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from raftsim.http import fast_json
from raftsim.http.endpoints.variable_json import decode_with_items, variable_response
from raftsim.http.errors import HttpError
from raftsim.http.request_response import make_request
from tests.prerequisites import not_applicable

pytestmark = pytest.mark.skipif(sys.version_info >= (3, 15), reason=not_applicable("orjson has no wheel for 3.15"))

ITEMS = st.dictionaries(st.text(max_size=4), st.text(max_size=6), max_size=3)
AWKWARD = "".join(map(chr, range(0x100))) + "\u2028\u2029\uffff\U0001f600"


def assert_same_without_orjson(action: Callable[[], object]) -> None:
    def result() -> str:
        try:
            return repr(action())  # unlike equality, this tells 1 from 1.0 and shows the order of the keys
        except HttpError as error:
            return f"{error.status} {error.text}"

    with_orjson = result()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(fast_json, "IS_AVAILABLE", False)
        assert with_orjson == result()


def test_typical_write_uses_orjson() -> None:
    assert fast_json.decode_items(b'{"Items": {"a": "b"}}') == {"a": "b"}
    assert fast_json.encode_without_floats({"b": 1, "a": None}) == b'{"a":null,"b":1}'


@given(ITEMS, st.integers(0, 2**70), st.sampled_from([None, {"ID": "a", "LockDelay": 10**9, "TTL": 0}]))
@example({AWKWARD: AWKWARD, "\uffff": "", "\U0001f600": ""}, 2**64 - 1, None)
@example({}, 2**64, None)
def test_encoding(items: dict[str, str], index: int, lock: dict[str, Any] | None) -> None:
    variable = {"Path": "a", "ModifyIndex": index, "Items": items, **({"Lock": lock} if lock else {})}
    assert_same_without_orjson(lambda: variable_response(make_request("GET", "/"), variable, {}))


@given(ITEMS, st.booleans())
@example(items={AWKWARD: AWKWARD}, ensure_ascii=False)
@example(items={AWKWARD: AWKWARD}, ensure_ascii=True)
def test_decoding(items: dict[str, str], ensure_ascii: bool) -> None:
    body = json.dumps({"Items": items}, ensure_ascii=ensure_ascii).encode()
    assert_same_without_orjson(lambda: decode_with_items(make_request("PUT", "/", body=body)))


@pytest.mark.parametrize(
    "rest",
    [
        b"",
        b"null}",
        b"[]}",
        b'{"a":1}}',
        b'{"a":null}}',
        b'{"a":NaN}}',
        b'{"a":"\\ud800"}}',
        b'{"a":"\xff"}}',
        b'{"a":"\xed\xa0\x80"}}',
        b'{"a":"\n"}}',
        b'{"a":"b",}}',
        b'{"a":"b"}} trailing',
        b'{"a":"1","b":"2","a":"3"}}',
        b'{"a":"b"},"Items":{"c":"d"}}',
        b'{"a":"b"},"items":{"c":"d"}}',
        b'{"a":"b"},"Path":3}',
        pytest.param(b"[" * 1000 + b"]" * 1000 + b',"Items":{"a":"b"}}', id="deep duplicate"),
        pytest.param(b"[" * 242 + b"]" * 242 + b',"Items":{"a":"b"}}', id="deepest uncounted duplicate"),
        pytest.param(b"[" * 254 + b"]" * 254 + b',"Items":{"a":"b"}}', id="deepest accepted duplicate"),
    ],
)
def test_unusual_bodies(rest: bytes) -> None:
    assert_same_without_orjson(lambda: decode_with_items(make_request("PUT", "/", body=b'{"Items":' + rest)))
