"""The encoding of discovery messages."""

from contextlib import suppress
from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.network.wire.discovery_messages import (
    Answer,
    DiscoveryRequest,
    decode_answer,
    decode_discovery_request,
    encode_discovery,
    is_discovery_message,
)
from raftsim.network.wire.frames import FrameDecoder
from raftsim.raft.config import Server
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery_view import MAX_INITIAL_SERVERS, DiscoveryView
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer
from tests.network.wire import strategies
from tests.network.wire.corruption import with_each_field_replaced

INFO = PeerInfo("n1", "n1.global", "127.0.0.1:4647", 3)
PLAIN_INFO = (1, "n1", "n1.global", "127.0.0.1:4647", 3, "dc1", "", INFO.peer_protocol, "", False)
addresses = st.sampled_from(["127.0.0.1:1", "[::1]:4647", "host:65535"])
initial_servers = st.lists(
    st.tuples(st.text(min_size=1, max_size=5), addresses), max_size=3, unique_by=lambda one: one[0]
)
views = st.builds(
    DiscoveryView,
    st.just(INFO),
    st.text(max_size=5),
    st.integers(0, 25),
    st.lists(addresses, max_size=MAX_INITIAL_SERVERS).map(tuple),
    st.booleans(),
    initial_servers.map(tuple),
    regional=st.lists(st.builds(RegionServer, strategies.ids, addresses, st.just("https://host:4646")), max_size=2).map(
        tuple
    ),
    process=strategies.texts,
    coordinated=st.booleans(),
    has_term=st.booleans(),
    history=st.none() | st.builds(History, strategies.ids, strategies.numbers),
    stage=strategies.texts,
    configured_id=strategies.texts,
    started=st.lists(st.tuples(strategies.ids, st.integers(0, 2**48)), max_size=3).map(tuple),
)


def payload_of(message: DiscoveryRequest | Answer) -> bytes:
    (payload,) = FrameDecoder().feed(encode_discovery(message))
    return payload


@given(st.builds(DiscoveryRequest, views, st.booleans()), st.builds(Answer, views, st.text(max_size=20)))
def test_messages_round_trip(request: DiscoveryRequest, answer: Answer) -> None:
    assert is_discovery_message(payload_of(request))
    assert decode_discovery_request(payload_of(request)) == request
    assert decode_answer(payload_of(answer)) == answer


def test_requests_and_responses_are_not_interchangeable() -> None:
    with pytest.raises(ProtocolViolation, match="expected a discovery response"):
        decode_answer(payload_of(DiscoveryRequest(DiscoveryView(INFO))))
    with pytest.raises(ProtocolViolation, match="expected a discovery request"):
        decode_discovery_request(payload_of(Answer(DiscoveryView(INFO))))


@pytest.mark.parametrize(
    "view",
    [
        DiscoveryView(INFO, met=("127.0.0.1:1",) * (MAX_INITIAL_SERVERS + 2)),
        DiscoveryView(INFO, met=("nowhere",)),
        DiscoveryView(INFO, first=(("a", "127.0.0.1:1"), ("a", "127.0.0.1:2"))),
        DiscoveryView(INFO, first=(("", "127.0.0.1:1"),)),
        DiscoveryView(INFO, first=(("a",),)),  # type: ignore[arg-type]
        DiscoveryView(INFO, regional=(RegionServer("eu", "a:1", "a:2"),)),
        DiscoveryView(INFO, expect=-1),
    ],
)
def test_malformed_messages(view: DiscoveryView) -> None:
    with pytest.raises(ProtocolViolation):
        decode_discovery_request(payload_of(DiscoveryRequest(view)))


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        (("raftsim-knock", 1, "whatever"), "version 1.*version 2"),
        (("raftsim-knock", 2), "expected a discovery message"),
        (("raftsim", 1), "doesn't speak"),
        (("raftsim", 2), "doesn't speak"),
        (("redis", 1), "doesn't speak"),
        (("redis", 2), "doesn't speak"),
        (("raftsim-knock", 3), "version 3.*version 2"),
        (7, "doesn't speak"),
    ],
)
def test_other_protocols_and_versions(plain: Any, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        decode_discovery_request(msgpack.packb(plain))


@given(views, strategies.scalars | strategies.plain)
def test_arbitrary_field_is_decoded_or_rejected(view: DiscoveryView, value: Any) -> None:
    for payload in with_each_field_replaced(payload_of(DiscoveryRequest(view)), value):
        recognized = is_discovery_message(payload)
        with suppress(ProtocolViolation):
            decode_discovery_request(payload)
            assert recognized


@given(st.binary(max_size=60))
def test_arbitrary_bytes(payload: bytes) -> None:
    assert not is_discovery_message(payload)
    with pytest.raises(ProtocolViolation):
        decode_discovery_request(payload)


def test_wire_layout_is_stable() -> None:
    view = DiscoveryView(
        INFO,
        "c",
        expect=3,
        met=("a:1",),
        complete=True,
        first=(("n2", "b:2"),),
        regional=(RegionServer("eu", "c:3", "http://c:4"),),
        process="p",
        has_term=True,
        history=History("h", 2),
        stage="stage",
        configured_id="id",
        started=(("n3", 7),),
        incarnation=8,
        first_disks=(Server("n4", "d:5", 9),),
    )
    required = (1, PLAIN_INFO, "c", 3, ("a:1",), True, (("n2", "b:2"),))
    plain = (*required, ((1, "eu", "c:3", "http://c:4"),), "p", True, True, (1, "h", 2), "stage", "id", (("n3", 7),))
    plain += (8, ((1, "n4", "d:5", 9),))
    request = ("raftsim-knock", 2, 1, plain, False, b"", None, False, "")
    assert payload_of(DiscoveryRequest(view)) == msgpack.packb(request)
    assert payload_of(Answer(view, "full")) == msgpack.packb(("raftsim-knock", 2, 2, plain, "full", 0, False))


@pytest.mark.parametrize(
    ("second", "reason"), [(Server("a", "b:2", 2), "duplicate"), (Server("b", "b:2"), "expected an incarnation")]
)
def test_invalid_initial_disks_are_rejected(second: Server, reason: str) -> None:
    view = DiscoveryView(INFO, first_disks=(Server("a", "a:1", 1), second))
    with pytest.raises(ProtocolViolation, match=reason):
        decode_answer(payload_of(Answer(view)))


def test_fields_omitted_by_older_servers_get_defaults() -> None:
    payload = msgpack.packb(("raftsim-knock", 2, 1, (1, PLAIN_INFO, "", 0, (), False, ()), True))
    assert decode_discovery_request(payload) == DiscoveryRequest(
        DiscoveryView(INFO, coordinated=False, stage=""), joins=True
    )


@pytest.mark.parametrize(
    ("field", "items", "limit"),
    [
        ("met", ["a:1"] * 40, 26),
        ("first", [(f"n{n}", "a:1") for n in range(40)], 26),
        ("started", [("n1", 7)] * 40, 26),
        ("regional", [RegionServer("eu", "a:1", "http://a:2")] * 40, 33),
    ],
)
def test_list_length_limits(field: str, items: list[Any], limit: int) -> None:
    def response(count: int) -> Answer:
        fields: dict[str, Any] = {field: tuple(items[:count])}
        return Answer(DiscoveryView(INFO, **fields))

    assert decode_answer(payload_of(response(limit))) == response(limit)
    with pytest.raises(ProtocolViolation, match="too many"):
        decode_answer(payload_of(response(limit + 1)))


def test_incarnation_that_would_not_fit_in_the_identity_file_is_rejected() -> None:
    with pytest.raises(ProtocolViolation, match="incarnation"):
        decode_answer(payload_of(Answer(DiscoveryView(INFO, started=(("n2", 2**48 + 1),)))))
