"""A large call is decoded in slices, with the same result as in one step."""

import json
from collections import Counter, deque
from dataclasses import dataclass
from decimal import Decimal
from typing import Annotated, Any

import msgspec
import pytest
from msgspec import Meta

from raftsim.machine import InvalidRequest, run_to_completion
from raftsim.replicated import Call, command, json_cursor
from raftsim.replicated.methods import method_of
from tests.replicated.test_adapter import Point, Tree
from tests.replicated.test_examples import CONSTRAINED, HINTS, User, generated, put


@dataclass
class Row:
    sku: str
    price: Decimal = Decimal(1)

    def __post_init__(self):
        if self.sku == "invalid":
            raise TypeError("invalid SKU")


def outcome(decode):
    try:
        return decode()
    except InvalidRequest:
        return InvalidRequest


def assert_same_in_slices(method, data, monkeypatch):
    whole = outcome(lambda: method.decode_arguments(data))
    for size in (2, 9, 40):
        with monkeypatch.context() as patch:
            patch.setattr(json_cursor, "PIECE_BYTES", size)
            sliced = outcome(lambda: run_to_completion(method.decoder.decode_in_slices(data, is_committed=False)))
        assert sliced == whole, data
        assert "{" in repr(whole)[1:] or repr(sliced) == repr(whole)  # A set's order may differ.
    return whole


@pytest.mark.parametrize("hint", [*HINTS, *CONSTRAINED, Any, Tree, list[Row], dict[str, list[User]] | None], ids=str)
def test_slices_give_the_same_value(hint, monkeypatch):
    method = put(hint)
    for number, arguments in enumerate(generated(method, 6, extremes=False)):
        data = json.dumps(arguments, indent=number % 2 or None).encode()
        assert assert_same_in_slices(method, data, monkeypatch) is not InvalidRequest


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Any, rb'{"a\"]": [1, "\\", {}, [[[[[[[[[[2]]]]]]]]]]], "b": "x,y"}'),
        (list[Row], b'[{"sku":"a","price":"2"},{"sku":"b"}]'),
        (tuple[Point, User], b'[[1,2.0],{"name":"a","credit":"1"}]'),
        (Annotated[set[int], Meta(min_length=2, max_length=3)], b"[1,1,2,3]"),
        (dict[int, deque[Counter[str]]], b'{"1":[{"a":1,"a":2}],"2":[]}'),
    ],
    ids=str,
)
def test_slices_agree_on_corrupt_calls(hint, value, monkeypatch):
    method, data = put(hint), b'{"value":%s}' % value
    assert assert_same_in_slices(method, data, monkeypatch) is not InvalidRequest
    for position in range(len(data)):
        for noise in (b"", b",", b"]", b'"', b"7", data[position : position + 1] * 2):
            assert_same_in_slices(method, data[:position] + noise + data[position + 1 :], monkeypatch)


@pytest.mark.parametrize(
    ("last", "message"),
    [
        ({"sku": 1}, r"Expected `str`, got `int` - at `\$.value\[3000\].sku`"),
        ({"sku": "a", "size": 1}, "unknown field 'size'"),
        ({"sku": "a", "price": "NaN"}, "price can't be NaN"),
        ({"sku": "invalid"}, "invalid SKU"),
        ({"sku": "invalid", "price": "0." + "1" * 20_000}, "invalid SKU"),
    ],
)
def test_an_error_in_a_large_call_is_named(last, message):
    with pytest.raises(InvalidRequest, match=message):
        put(list[Row]).decode_arguments(msgspec.json.encode({"value": [{"sku": "a"}] * 3000 + [last]}))


def test_a_large_call_has_the_same_depth_limit():
    with pytest.raises(InvalidRequest, match="nested more than"):
        put(Any).decode_arguments(b'{"value":%s%s}' % (b"[" * 20_000, b"]" * 20_000))


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (list[Row], [Row("a")] * 5000),
        (dict[str, Tree], {"a": Tree(set(map(str, range(20_000))))}),
        (Annotated[tuple[int, ...], Meta(min_length=1)] | str, tuple(range(30_000))),
        (str, '"' * 60_000),
    ],
    ids=["records", "nested", "union", "string"],
)
def test_a_large_argument_is_split_wherever_it_is(hint, value):
    method = put(hint)
    data = Call(method.function, value).request[4:]
    assert len(list(method.decoder.decode_in_slices(data, is_committed=True))) >= len(data) // json_cursor.PIECE_BYTES
    assert method.decode_arguments(data) == {"value": value}


def test_a_large_call_gets_its_defaults():
    @command
    def load(_, text: str, copies: int = 2) -> None: ...

    assert method_of(load).decode_arguments(b'{"text":"%s"}' % (b"a" * 20_000))["copies"] == 2
