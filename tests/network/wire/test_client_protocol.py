"""Tests for the encoding of client hellos, requests, and responses."""

from typing import Any

import pytest

from raftsim.machine.acl_records import CLIENT, Token, Views
from raftsim.machine.base import run_to_completion
from raftsim.machine.boundary import has_list
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.network.wire.client_protocol import (
    Answer,
    ClientHello,
    ClientRejection,
    OwnerHello,
    Welcome,
    decode_answer,
    decode_hello,
    decode_request,
    encode_answer,
    encode_hello,
    encode_list,
    encode_request,
    is_client,
)
from raftsim.network.wire.frames import frame
from raftsim.network.wire.packing import pack
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import OK, Command, Outcome, Query

OUTCOME = (1, "ok", 5, "", None, False)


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
        assert run_to_completion(encode_list(answer)) == encode_answer(plain)


def test_has_list_is_false_for_plain_values() -> None:
    assert not any(map(has_list, [None, (), {"variable": {"Path": "a"}, "index": 9}]))


@pytest.mark.parametrize(
    ("hello", "fields"),
    [
        (ClientHello("c"), (1, "c")),
        (OwnerHello("c", "t"), (4, "c", "t")),
        (Welcome("c", "n1", "a:1", "h"), (2, "c", "n1", "a:1", "h")),
        (ClientRejection("busy"), (3, "busy")),
    ],
)
def test_hello_layout_is_stable(hello: ClientHello | Welcome | ClientRejection, fields: tuple[Any, ...]) -> None:
    payload = pack(("raftsim-client", 1, *fields))
    assert encode_hello(hello) == frame(payload)
    assert decode_hello(payload) == hello


@pytest.mark.parametrize("version", [0, 2])
def test_other_version_is_recognized_but_rejected(version: int) -> None:
    payload = pack(("raftsim-client", version, 1, "c"))
    assert is_client(payload)
    with pytest.raises(ProtocolViolation, match=f"received version {version}"):
        decode_hello(payload)


@pytest.mark.parametrize("magic", ["raftsim", "raftsim-knock"])
@pytest.mark.parametrize("version", [1, 2])
def test_other_protocol_is_rejected(magic: str, version: int) -> None:
    payload = pack((magic, version, 1, "c"))
    assert not is_client(payload)
    with pytest.raises(ProtocolViolation, match="doesn't speak"):
        decode_hello(payload)


@pytest.mark.parametrize(
    ("message", "fields"), [(Command(b"x"), (1, b"x")), (Query(("get",)), (2, ("get",), False, None, 0.0))]
)
def test_request_layout_is_stable(message: Command | Query, fields: tuple[Any, ...]) -> None:
    payload = pack((7, fields))
    assert encode_request(7, message) == frame(payload)
    assert decode_request(payload) == (7, message)


@pytest.mark.parametrize("plain", [7, {"a": 1, "b": 2}, (7,), (7, (1, b"x"), 0), (-1, (1, b"x")), (7, (4, "n1", None))])
def test_malformed_or_peer_only_request_is_rejected(plain: Any) -> None:
    with pytest.raises(ProtocolViolation):
        decode_request(pack(plain))


def test_response_layout_is_stable() -> None:
    response = Answer(7, Outcome(OK, 5), "a:1")
    payload = pack((7, OUTCOME, "a:1"))
    assert encode_answer(response) == frame(payload)
    assert decode_answer(payload) == response


@pytest.mark.parametrize("plain", [7, (7, OUTCOME), (7, OUTCOME, "", 0), (-1, OUTCOME, ""), (7, OUTCOME, None)])
def test_malformed_response_is_rejected(plain: Any) -> None:
    with pytest.raises(ProtocolViolation):
        decode_answer(pack(plain))
