"""The depth checks agree with the real parsers about what's a string and what's structure."""

import json
import tomllib

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.base.input import LimitExceeded, nesting
from raftsim.base.input.nesting import MAX_JSON_DEPTH, TooDeep, check_toml, load_json
from tests.depth import scaled


@pytest.mark.hypothesis
@settings(max_examples=scaled(50))
@given(st.lists(st.text('[]{}",\\é'), max_size=4), st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]))
def test_json_depth_is_exact(strings: list[str], encoding: str) -> None:
    value: object = 1
    for _ in range(MAX_JSON_DEPTH // 2):
        value = [*strings, {}, {"a": value}]
    assert load_json(json.dumps(value).encode(encoding)) == value
    with pytest.raises(TooDeep):
        load_json(json.dumps([value]).encode(encoding))


def test_json_values_are_counted_outside_strings(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nesting, "MAX_JSON_VALUES", 3)
    assert load_json('[1, 2, ",,,,"]') == [1, 2, ",,,,"]
    with pytest.raises(LimitExceeded, match="more than 3 values"):
        load_json("[1, 2, 3, 4]")


@pytest.mark.parametrize(
    "value",
    [r'"\"....[[[["', r"'....\'", '"""\n...."[[[[""""', "'''\n....'[[[['''''", '1 # "....', "[1.1, 2.2, 3.3, 4.4]"],
)
@pytest.mark.parametrize("deep", ["b.b.b.b.b = 1", "[b . 'b' . b . b]", "b = [\n[[[]]]]", "b.b = {c = 1, b.b.b = 1}"])
def test_toml_depth_ignores_strings_and_comments(value: str, deep: str) -> None:
    shallow = f"a = {value}\n"
    assert tomllib.loads(shallow + deep).keys() == {"a", "b"}
    check_toml(shallow, 3)
    with pytest.raises(TooDeep):
        check_toml(shallow + deep, 3)
