"""The Hello: which servers accept each other, and why others are rejected."""

from dataclasses import replace
from typing import Any

import msgpack
import pytest
from hypothesis import given

from raftsim.network.wire.frames import FrameDecoder
from raftsim.network.wire.handshake import HELLOS, Hello, accept_hello, encode_hello, read_hello
from raftsim.network.wire.message_codec import INFOS
from raftsim.network.wire.refusal import OldPeer
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.history import History
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, PeerInfo
from tests.network.wire import strategies
from tests.network.wire.corruption import with_each_field_replaced

MINE = Hello("cluster-a", PeerInfo("n1", "n1.global", "127.0.0.1:4647", 2))
THEIRS = Hello("cluster-a", PeerInfo("n2", "n2.global", "127.0.0.1:4657", 2))


def payload_of(hello: Hello) -> bytes:
    (payload,) = FrameDecoder().feed(encode_hello(hello))
    return payload


def test_hello_identifies_the_peer() -> None:
    assert accept_hello(payload_of(THEIRS), MINE) == THEIRS
    assert accept_hello(payload_of(MINE), THEIRS) == MINE


@pytest.mark.parametrize(
    ("theirs", "reason"),
    [
        (
            replace(THEIRS, cluster_id="cluster-b"),
            "'cluster-b'.*'cluster-a'",
        ),
        (replace(THEIRS, info=MINE.info), "same ID"),
        (replace(THEIRS, info=replace(THEIRS.info, address="nowhere")), "invalid address 'nowhere'"),
        (replace(THEIRS, info=replace(THEIRS.info, raft_protocol=-1)), "expected a non-negative"),
        (replace(THEIRS, info=replace(THEIRS.info, id="")), "expected an ID"),
    ],
)
def test_rejection_reasons(theirs: Hello, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        accept_hello(payload_of(theirs), MINE)


def test_servers_in_different_regions_reject_each_other() -> None:
    theirs = Hello("cluster-a", replace(THEIRS.info, name="n2.rome"), "rome")
    with pytest.raises(ProtocolViolation, match=r"^n2 .*rome.*oslo"):
        accept_hello(payload_of(theirs), replace(MINE, region="oslo"))
    assert accept_hello(payload_of(theirs), replace(MINE, region="rome")) == theirs


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        (
            ("raftsim", 13, 12, "whatever", "comes", "then"),
            "12 to 13.* 11",
        ),
        (("raft", 9, 6), "doesn't speak"),
        (("redis", 1, "cluster-a"), "doesn't speak"),
        (("raftsim",), "doesn't speak"),
        (("raftsim", 7, 6, "cluster-a"), "expected a hello"),
        (("raftsim", 7), "expected a hello"),
        ({"raftsim": 1}, "doesn't speak"),
    ],
)
def test_other_protocols_and_versions(plain: Any, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        accept_hello(msgpack.packb(plain), MINE)


@pytest.mark.parametrize(("build", "protocol"), [("", 6), ("0.4.0", 9), ("0.5.0", 10)])
def test_release_before_0_6_0_is_rejected_with_the_upgrade_step(build, protocol):
    old = replace(THEIRS, info=replace(THEIRS.info, build=build, peer_protocol=protocol))
    assert read_hello(payload_of(old)) == old
    with pytest.raises(OldPeer, match=r"Upgrade every server to 0\.6\.0 first, or stop all servers"):
        accept_hello(payload_of(old), MINE)


def test_adjacent_versions_accept_each_other() -> None:
    older = replace(THEIRS, info=replace(THEIRS.info, peer_protocol=OLDEST_PROTOCOL))
    assert accept_hello(payload_of(older), MINE) == older
    assert accept_hello(payload_of(MINE), older) == MINE
    tag, cluster, _, *rest = HELLOS.to_plain(THEIRS)
    info = (*INFOS.to_plain(THEIRS.info), "news")
    newer = ("raftsim", PEER_PROTOCOL + 1, PEER_PROTOCOL, tag, cluster, info, *rest, 0)
    assert accept_hello(msgpack.packb(newer), MINE) == THEIRS
    with pytest.raises(ProtocolViolation, match=r"11 to 12.* 10"):
        accept_hello(msgpack.packb(newer), older)


def test_truncated_hello_is_rejected() -> None:
    payload = payload_of(THEIRS)
    for end in range(len(payload)):
        with pytest.raises(ProtocolViolation):
            accept_hello(payload[:end], MINE)


@given(strategies.scalars | strategies.plain)
def test_arbitrary_field_never_admits_wrong_peer(value: Any) -> None:
    mine, theirs = (replace(hello, region="global", history=History("history-a")) for hello in (MINE, THEIRS))
    for payload in with_each_field_replaced(payload_of(theirs), value):
        try:
            accepted = accept_hello(payload, mine)
        except ProtocolViolation:
            continue
        assert accepted.cluster_id == "cluster-a"
        assert accepted.info.id != mine.info.id


def test_wire_layout_is_stable() -> None:
    hello = replace(MINE, region="global", process="p", nonce=b"x", history=History("h", 3))
    info = (1, "n1", "n1.global", "127.0.0.1:4647", 2, "dc1", "", 11, "", False)
    required = ("raftsim", 11, 10, 1, "cluster-a", info)
    assert payload_of(hello) == msgpack.packb((*required, "global", "p", b"x", (1, "h", 3), True, 0, False, ""))
    assert accept_hello(msgpack.packb(required), THEIRS) == replace(MINE, reads_urgent=False)
