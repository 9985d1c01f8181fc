"""Answers with long lists are encoded in slices, to the same bytes."""

from __future__ import annotations

from typing import Any

import pytest

from raftsim.machine.acl_records import CLIENT, Token, Views
from raftsim.machine.base import at_once
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.network.wire.client_protocol import Answer, encode_answer, encode_list, has_list
from raftsim.server.requests import OK, Outcome


def variables(count: int) -> Any:
    machine = Variables()
    for number in range(count):
        machine.apply(number + 2, put_command("default", f"a/{number}", {"k": "v"}, None, 1))
    return machine.query(("list", "*", ""))["variables"]


def tokens(count: int) -> Any:
    is_global = False
    return Views([Token(f"{n}", f"s{n}", "t", CLIENT, ("p",), is_global, 1, 0, 0, 2, 2) for n in range(count)])


@pytest.mark.parametrize("count", [0, 1, 1000])
@pytest.mark.parametrize("make", [variables, tokens])
def test_incremental_list_encoding_matches_plain_encoding(make: Any, count: int) -> None:
    listed = make(count)
    assert len(listed) == count
    assert has_list({"listed": listed, "index": 9})
    answer, plain = (Answer(7, Outcome(OK, {"listed": items, "index": 9}), "a:1") for items in (listed, list(listed)))
    for _ in range(2):  # the second time, parts are known
        assert at_once(encode_list(answer)) == encode_answer(plain)


def test_has_list_is_false_for_plain_values() -> None:
    assert not any(map(has_list, [None, (), {"variable": {"Path": "a"}, "index": 9}]))
