""""""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.network.addresses import endpoint, host_of
from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.discovery_request import ask_server
from raftsim.network.listening import stop_listening
from raftsim.network.remote_log import LogWanted, follow_log
from raftsim.network.wire.cluster_key import (
    ACCEPTOR,
    ASKER,
    DIALLER,
    NO_KEY,
    ONE_KEY,
    OTHER_KEY,
    ClusterKey,
    KeyMismatch,
    Question,
)
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, encode_knock
from raftsim.network.wire.frames import HEADER_BYTES, FrameDecoder
from raftsim.network.wire.handshake import HELLOS, Hello, accept_hello, encode_hello
from raftsim.network.wire.message_codec import INFOS
from raftsim.network.wire.refusal import encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Assembly, View
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, PeerInfo
from tests.network.helpers import BOUND_S, eventually, info_of, vote
from tests.network.peers import Peers, connected, received

MINE = Hello("cluster-a", PeerInfo("n1", "n1.global", "127.0.0.1:4647", 2))
THEIRS = Hello("cluster-a", PeerInfo("n2", "n2.global", "127.0.0.1:4657", 2))


def payload_of(hello: Hello) -> bytes:
    (payload,) = FrameDecoder().feed(encode_hello(hello))
    return payload


def test_a_peer_says_who_it_is() -> None:
    assert accept_hello(payload_of(THEIRS), MINE, expected="n2") == THEIRS
    assert accept_hello(payload_of(MINE), THEIRS) == MINE


@pytest.mark.parametrize(
    ("theirs", "reason"),
    [
        (replace(THEIRS, cluster_id="cluster-b"), "belongs to cluster 'cluster-b', this server to 'cluster-a'"),
        (replace(THEIRS, info=MINE.info), "it has this server's own id 'n1'"),
        (replace(THEIRS, info=replace(THEIRS.info, id="n3")), "server 'n3' answered where 'n2' was expected"),
        (replace(THEIRS, info=replace(THEIRS.info, address="nowhere")), "'nowhere' is not an address"),
        (replace(THEIRS, info=replace(THEIRS.info, raft_protocol=-1)), "not a number"),
        (replace(THEIRS, info=replace(THEIRS.info, id="")), "not an id"),
    ],
)
def test_reasons_to_part(theirs: Hello, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        accept_hello(payload_of(theirs), MINE, expected="n2")


@pytest.mark.parametrize("region", ["rome", ""])  # earlier releases do not send it
def test_servers_of_two_regions_refuse_each_other(region: str) -> None:
    theirs = Hello("cluster-a", replace(THEIRS.info, name="n2.rome"), region)
    with pytest.raises(ProtocolViolation, match=r"^n2 is in region rome, this server in oslo$"):
        accept_hello(payload_of(theirs), replace(MINE, region="oslo"))
    assert accept_hello(payload_of(theirs), replace(MINE, region="rome")) == theirs


def test_a_server_of_an_earlier_release_in_the_same_region_is_accepted() -> None:
    dotted = replace(THEIRS, info=replace(THEIRS.info, name="n2.eu.west"))
    assert accept_hello(payload_of(dotted), replace(MINE, region="eu.west")) == dotted


@pytest.mark.parametrize(
    ("plain", "reason"),
    [
        (("raftsim", 10, 9, "whatever", "comes", "then"), "it speaks peer protocol 9 to 10, this server 8"),
        (("raftsim", 5, "cluster-a", ()), "it speaks peer protocol 5, this server 6 to 8"),
        (("redis", 1, "cluster-a"), "it does not speak the raftsim peer protocol"),
        (("raftsim",), "it does not speak the raftsim peer protocol"),
        (("raftsim", 7, 6, "cluster-a"), "not a hello"),
        (("raftsim", 7), "not a hello"),
        ({"raftsim": 1}, "it does not speak"),
    ],
)
def test_strangers(plain: Any, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        accept_hello(msgpack.packb(plain), MINE)


def test_neighbours_of_two_versions_accept_each_other() -> None:
    older = replace(THEIRS, info=replace(THEIRS.info, peer_protocol=OLDEST_PROTOCOL))
    assert accept_hello(payload_of(older), MINE) == older
    assert accept_hello(payload_of(MINE), older) == MINE
    tag, cluster, _, *rest = HELLOS.to_plain(THEIRS)
    info = (*INFOS.to_plain(THEIRS.info), "news")
    newer = ("raftsim", PEER_PROTOCOL + 1, PEER_PROTOCOL, tag, cluster, info, *rest, 0)
    assert accept_hello(msgpack.packb(newer), MINE) == THEIRS
    with pytest.raises(ProtocolViolation, match="it speaks peer protocol 8 to 9, this server 6"):
        accept_hello(msgpack.packb(newer), older)


@given(st.binary(max_size=100))
def test_random_bytes_raise_nothing_else(payload: bytes) -> None:
    with pytest.raises(ProtocolViolation):
        accept_hello(payload, MINE)


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("127.0.0.1:4647", ("127.0.0.1", 4647)),
        ("[::1]:80", ("::1", 80)),
        ("[fe80::1%eth0]:80", ("fe80::1%eth0", 80)),
        ("n_1.example:65535", ("n_1.example", 65535)),
    ],
)
def test_addresses(address: str, expected: tuple[str, int]) -> None:
    assert endpoint(address) == expected


@pytest.mark.parametrize(
    "address",
    [
        *("", "n1", ":4647", "n1:", "n1:0", "n1:65536", "n1:-1", "n1:4x", "[]:1", "n1:\u0661", "::1", "::1:80"),
        *("[n1]:80", "http://n1:80", " n1:80", "n1:80,n2:80", "n1 n2:80", "10.0.0.300:80", "a..b:80"),
    ],
)
def test_no_addresses(address: str) -> None:
    with pytest.raises(ValueError, match="is not an address"):
        endpoint(address)


@pytest.mark.parametrize("text", ["n1.example", "10.0.0.1", "::1", "[::1]", "fe80::1%eth0"])
def test_hosts(text: str) -> None:
    assert host_of(text) == text.strip("[]")


@pytest.mark.parametrize("text", ["", "n1:80", "[::1]:80", "http://n1", "n1,n2", "n1 ", "10.0.0", "[n1]", "a\0", ":::"])
def test_no_hosts(text: str) -> None:
    with pytest.raises(ValueError, match="is not a host"):
        host_of(text)


# Servers with a key accept only servers with the same one, on links, for questions, and for their logs.

KEY = ClusterKey(b"k" * 32)
OTHER = ClusterKey(b"o" * 32)
LENIENT = replace(KEY, verify=False)
WANTED = LogWanted("c", "INFO", as_json=False, location=False)


def question_of(port: int) -> DiscoveryRequest:
    return DiscoveryRequest(View(info_of("n2", port), "c"), joins=True)


@pytest.mark.parametrize(("first", "second"), [(KEY, KEY), (KEY, LENIENT), (LENIENT, NO_KEY), (NO_KEY, LENIENT)])
async def test_servers_that_accept_each_other(peers: Peers, first: ClusterKey, second: ClusterKey) -> None:
    a = await peers.start("n1", knows="n2", key=first)
    b = await peers.start("n2", knows="n1", key=second)
    await connected(a, b)
    assert a.network.send(vote("n1", "n2"))
    await received(b, vote("n1", "n2"))
    question = question_of(peers.ports[1])
    assert (await ask_server(peers.addresses["n1"], question, None, second)).refusal == "nobody is at home"
    log = follow_log(peers.addresses["n1"], WANTED, None, second)
    assert await anext(log) == b""
    a.node.taps[0].text = b"a line\n"
    while not (lines := await anext(log)):
        pass
    assert lines == b"a line\n"
    await log.aclose()


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [(KEY, NO_KEY, ONE_KEY), (NO_KEY, KEY, ONE_KEY), (KEY, OTHER, OTHER_KEY), (LENIENT, OTHER, OTHER_KEY)],
)
async def test_servers_that_refuse_each_other(
    peers: Peers, caplog: pytest.LogCaptureFixture, first: ClusterKey, second: ClusterKey, reason: str
) -> None:
    a = await peers.start("n1", knows="n2", key=first)
    b = await peers.start("n2", knows="n1", key=second)
    await eventually(lambda: reason in a.node.rejected.get("n2", "") and reason in b.node.rejected.get("n1", ""))
    for one, other in ((a, "n2"), (b, "n1")):
        assert not one.network.send(vote("n1", other))
        assert one.node.received == []
    with pytest.raises(ProtocolViolation, match=reason.partition(" (")[0]):
        await ask_server(peers.addresses["n1"], question_of(peers.ports[1]), None, second)
    with pytest.raises(ProtocolViolation, match=reason.partition(" (")[0]):
        await anext(follow_log(peers.addresses["n1"], WANTED, None, second))
    assert any(reason in message for message in caplog.messages)


async def test_a_server_without_a_cluster_hears_only_servers_with_its_key(ports: list[int]) -> None:
    assembly = Assembly(info_of("n1", ports[0]), 0, [])
    told = asyncio.Event()
    port = DiscoveryPort(assembly, 60.0, lambda _: told.set(), key=KEY)
    running = asyncio.create_task(port.run(("127.0.0.1", ports[0]), 0))
    address = f"127.0.0.1:{ports[0]}"
    await asyncio.wait_for(told.wait(), BOUND_S)  # it listens before its first try
    for key in (NO_KEY, OTHER):
        with pytest.raises(ProtocolViolation, match="refuses this side"):
            await ask_server(address, question_of(ports[1]), None, key)
    assert assembly.decision is None
    await ask_server(address, question_of(ports[1]), None, KEY)
    decision = await running
    assert decision is not None
    assert decision.cluster_id == "c"


async def test_a_stranger_at_the_address_of_a_peer_cannot_stop_a_server(peers: Peers) -> None:
    """Only a peer that has proved the key may say that another process runs as this server."""

    async def answer(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(encode_refusal("two servers run as n1", identity_taken=True))
        writer.close()

    stranger = await asyncio.start_server(answer, "127.0.0.1", peers.ports[1])
    member = await peers.start("n1", knows="n2", key=KEY)
    await eventually(lambda: member.node.rejected)
    assert member.node.taken == []
    stop_listening(stranger)


def test_a_proof_is_worth_nothing_elsewhere() -> None:
    hellos = [encode_hello(Hello("c", info_of(id, 1), nonce=KEY.nonce()))[HEADER_BYTES:] for id in ("n1", "n2")]
    proof = KEY.proof(DIALLER, *hellos)[HEADER_BYTES:]
    KEY.check(proof, DIALLER, *hellos)
    fresh = encode_hello(Hello("c", info_of("n2", 1), nonce=KEY.nonce()))[HEADER_BYTES:]
    other_id = encode_hello(Hello("c", info_of("n3", 1)))[HEADER_BYTES:]
    for role, messages in (
        (ACCEPTOR, hellos),
        (ASKER, hellos),
        (DIALLER, hellos[::-1]),
        (DIALLER, [hellos[0], fresh]),
        (DIALLER, [other_id, hellos[1]]),
    ):
        with pytest.raises(KeyMismatch):
            KEY.check(proof, role, *messages)


def test_an_answer_is_proved_with_its_content() -> None:
    asked = encode_knock(replace(question_of(1), nonce=KEY.nonce()))[HEADER_BYTES:]
    exchange = Question(KEY, asked, b"nonce", lambda _: None)
    answer = encode_knock(Answer(question_of(1).view))
    forged = encode_knock(Answer(question_of(2).view))
    proof = exchange.proved(answer)[len(answer) + HEADER_BYTES :]
    challenge = exchange.challenge[HEADER_BYTES:]
    KEY.check(proof, "answerer", asked, challenge, answer[HEADER_BYTES:])
    with pytest.raises(KeyMismatch):
        KEY.check(proof, "answerer", asked, challenge, forged[HEADER_BYTES:])


def test_the_secret_is_in_no_message() -> None:
    assert "kkk" not in repr(KEY)
