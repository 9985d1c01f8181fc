"""A server with a key only accepts servers with the same key, for links, discovery, and log streaming."""

import asyncio
import hmac
from dataclasses import replace

import pytest

from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.discovery_request import request_discovery
from raftsim.network.remote_log import LogRequest, follow_log
from raftsim.network.wire.cluster_key import (
    ACCEPTOR,
    DIALER,
    MISSING_KEY_MESSAGE,
    NO_KEY,
    REQUESTER,
    RESPONDER,
    WRONG_KEY_MESSAGE,
    ClusterKey,
    KeyChallenge,
    KeyMismatch,
    is_challenge,
)
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, encode_discovery
from raftsim.network.wire.frames import HEADER_BYTES, frame
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.network.wire.packing import pack
from raftsim.network.wire.refusal import encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import LED, DiscoveryView
from tests.network.helpers import discovering, info_of, stop_listening, vote
from tests.network.peers import Peers, connected, received
from tests.polling import eventually

KEY = ClusterKey(b"k" * 32)
OTHER = ClusterKey(b"o" * 32)
LENIENT = replace(KEY, verify=False)
WANTED = LogRequest("c", "INFO", as_json=False, location=False)


def question_of(port: int) -> DiscoveryRequest:
    return DiscoveryRequest(DiscoveryView(info_of("n2", port), "c", stage=LED), joins=True)


@pytest.mark.parametrize(("first", "second"), [(KEY, KEY), (KEY, LENIENT), (LENIENT, NO_KEY), (NO_KEY, LENIENT)])
async def test_compatible_keys_are_accepted(peers: Peers, first: ClusterKey, second: ClusterKey) -> None:
    a = await peers.start("n1", knows="n2", key=first)
    b = await peers.start("n2", knows="n1", key=second)
    await connected(a, b)
    assert a.network.send(vote("n1", "n2"))
    await received(b, vote("n1", "n2"))
    question = question_of(peers.ports[1])
    assert (await request_discovery(peers.addresses["n1"], question, None, second)).refusal == "fake refusal"
    log = follow_log(peers.addresses["n1"], WANTED, None, second)
    assert await anext(log) == b""
    a.node.taps[0].text = b"a line\n"
    while not (lines := await anext(log)):
        pass
    assert lines == b"a line\n"
    await log.aclose()


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [
        (KEY, NO_KEY, MISSING_KEY_MESSAGE),
        (NO_KEY, KEY, MISSING_KEY_MESSAGE),
        (KEY, OTHER, WRONG_KEY_MESSAGE),
        (LENIENT, OTHER, WRONG_KEY_MESSAGE),
    ],
)
async def test_incompatible_keys_are_rejected(
    peers: Peers, caplog: pytest.LogCaptureFixture, first: ClusterKey, second: ClusterKey, reason: str
) -> None:
    a = await peers.start("n1", knows="n2", key=first)
    b = await peers.start("n2", knows="n1", key=second)
    await eventually(lambda: reason in a.node.rejected.get("n2", "") and reason in b.node.rejected.get("n1", ""))
    for one, other in ((a, "n2"), (b, "n1")):
        assert not one.network.send(vote("n1", other))
        assert one.node.received == []
    with pytest.raises(ProtocolViolation, match=reason.partition(" (")[0]):
        await request_discovery(peers.addresses["n1"], question_of(peers.ports[1]), None, second)
    with pytest.raises(ProtocolViolation, match=reason.partition(" (")[0]):
        await anext(follow_log(peers.addresses["n1"], WANTED, None, second))
    assert any(reason in message for message in caplog.messages)


async def test_server_without_a_cluster_only_accepts_servers_with_its_key(ports: list[int]) -> None:
    assembly = Discovery(info_of("n1", ports[0]), 0, [])
    port = DiscoveryPort(assembly, 60.0, lambda _: None, key=KEY)
    running = await discovering(port, ports[0])
    address = f"127.0.0.1:{ports[0]}"
    for key in (NO_KEY, OTHER):
        with pytest.raises(ProtocolViolation, match="rejected the connection"):
            await request_discovery(address, question_of(ports[1]), None, key)
    assert assembly.decision is None
    await request_discovery(address, question_of(ports[1]), None, KEY)
    decision = await running
    assert decision is not None
    assert decision.cluster_id == "c"


async def test_impostor_at_a_peer_address_cannot_stop_a_server(peers: Peers) -> None:
    """Only a peer that has proved it has the key can report that another process is running as this server."""

    async def answer(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(encode_refusal("two servers are running as n1", identity_taken=True))
        writer.close()

    stranger = await asyncio.start_server(answer, "127.0.0.1", peers.ports[1])
    member = await peers.start("n1", knows="n2", key=KEY)
    await eventually(lambda: member.node.rejected)
    assert member.node.taken == []
    stop_listening(stranger)


def test_proof_cannot_be_replayed() -> None:
    hellos = [encode_hello(Hello("c", info_of(id, 1), nonce=KEY.nonce()))[HEADER_BYTES:] for id in ("n1", "n2")]
    proof = KEY.proof(DIALER, *hellos)[HEADER_BYTES:]
    KEY.check(proof, DIALER, *hellos)
    fresh = encode_hello(Hello("c", info_of("n2", 1), nonce=KEY.nonce()))[HEADER_BYTES:]
    other_id = encode_hello(Hello("c", info_of("n3", 1)))[HEADER_BYTES:]
    for role, messages in (
        (ACCEPTOR, hellos),
        (REQUESTER, hellos),
        (DIALER, hellos[::-1]),
        (DIALER, [hellos[0], fresh]),
        (DIALER, [other_id, hellos[1]]),
    ):
        with pytest.raises(KeyMismatch):
            KEY.check(proof, role, *messages)


def test_proof_covers_the_response_contents() -> None:
    asked = encode_discovery(replace(question_of(1), nonce=KEY.nonce()))[HEADER_BYTES:]
    exchange = KeyChallenge(KEY, asked, b"nonce", lambda _: None)
    answer = encode_discovery(Answer(question_of(1).view))
    forged = encode_discovery(Answer(question_of(2).view))
    proof = exchange.with_proof(answer)[len(answer) + HEADER_BYTES :]
    challenge = exchange.challenge[HEADER_BYTES:]
    KEY.check(proof, "answerer", asked, challenge, answer[HEADER_BYTES:])
    with pytest.raises(KeyMismatch):
        KEY.check(proof, "answerer", asked, challenge, forged[HEADER_BYTES:])


def test_repr_hides_secret() -> None:
    assert "kkk" not in repr(KEY)


@pytest.mark.parametrize(
    ("role", "encoded"),
    [(DIALER, b"\7dialler"), (ACCEPTOR, b"\x08acceptor"), (REQUESTER, b"\5asker"), (RESPONDER, b"\x08answerer")],
)
def test_proof_layout_is_stable(role: str, encoded: bytes) -> None:
    """The HMAC covers the role and each message, each preceded by its length in eight bytes."""
    mac = hmac.digest(KEY.secret, bytes(7) + encoded + bytes(7) + b"\2hi", "sha256")
    assert KEY.proof(role, b"hi") == frame(pack(("raftsim-proof", mac)))
    for magic in ("raftsim-challenge", "raftsim-refusal"):
        with pytest.raises(KeyMismatch):
            KEY.check(pack((magic, mac)), role, b"hi")


@pytest.mark.parametrize(
    ("magic", "expected"), [("raftsim-challenge", True), ("raftsim", False), ("raftsim-proof", False)]
)
def test_challenge_is_recognized_by_its_magic(magic: str, expected: bool) -> None:
    assert is_challenge(pack((magic, b"nonce"))) is expected


def test_nonce_has_256_bits_if_there_is_a_key() -> None:
    assert (len(KEY.nonce()), NO_KEY.nonce()) == (32, b"")
