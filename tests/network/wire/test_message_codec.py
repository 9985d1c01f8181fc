import contextlib
from typing import Any

import msgpack
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from raftsim.network.wire.frames import MAX_FRAME_BYTES, FrameDecoder
from raftsim.network.wire.message_codec import INFOS, decode, encode
from raftsim.network.wire.packing import unpack
from raftsim.raft.config import Server, initial
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import COMMAND, Entry, Log, SnapshotMeta
from raftsim.raft.log import CONFIG as CONFIG_ENTRY
from raftsim.raft.messages import Append, Install, Vote
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import OLDEST_STORED_PROTOCOL, PEER_PROTOCOL, PeerInfo, PeerMessage
from raftsim.server.requests import Command, Relay
from tests.network.wire import strategies
from tests.network.wire.corruption import with_each_field_replaced

VOTE = (1, 7, "n1", "n2", 10, 6, False, False, 3)
APPEND = (3, 7, "n1", "n2", 10, 6, ((7, 1, b"x"),), 9, 2, None, True)
REPLY = (4, 7, "n2", "n1", True, 11, 0, 0, 2, 0, True, 30)
CONFIG = (("n1",), (), ("n2",), (), False, (("n1", "127.0.0.1:4647", 7), ("n2", "127.0.0.1:4657")), ("n2",))
INSTALL = (7, 7, "n1", "n2", (10, 6, CONFIG, 1), 4096, b"x", True, 2, b"digest")
INSTALL_REPLY = (8, 7, "n2", "n1", 10, 4097, True, 2, 9, 4096, 30)
TIMEOUT_NOW = (9, 7, "n1", "n2")
INCARNATION_CHECK = (10, 0, "n1", "n2", 5, 0, False, True)
RELAY = (5, "n1", "n2", 1, (2, ("get", "default", "a"), False, None, 0.0))
WATCH = (5, "n1", "n2", 1, (2, ("get", "default", "a"), True, 7, 2.5))
READ_INDEX = (5, "n1", "n2", 1, (7,))
READ_STATUS = (5, "n1", "n2", 1, (8, True))
RESTORE_STEP = (5, "n1", "n2", 1, (9, b"x"))
CHANGE = (5, "n1", "n2", 1, (5, (("voter", "n3", ""), ("learner", "n4", "127.0.0.1:4677"), ("remove", "n5", "")), ""))
TRANSFER = (5, "n1", "n2", 1, (6, None, "127.0.0.1:4657"))
RELAY_REPLY = (6, "n2", "n1", 1, (1, "ok", {"a": b"1"}, "", None, True))
VOTE_REPLY = (2, 7, "n2", "n1", True, False, "reason", 5, 3)
PING = (11, "n1", "n2", (1, "n1", "n3", 7, 20, 1.5, "10.0.0.3:4647", True, "process", "10.0.0.9:4647"), ("n4",))
MEMBER = (1, (1, "n3", "n3.global", "127.0.0.1:4667", 3, "dc1", "0.5.0", 10, "process", True), "leaving", 4)
MEMBER_INFO = (12, "n1", "n2", (MEMBER,))
COMMAND_REQUEST = (5, "n1", "n2", 1, (1, b"x"))
READ_MEMBERSHIP = (5, "n1", "n2", 1, (3, True))
REMOVE_PEER = (5, "n1", "n2", 1, (4, "n3", None))
REMOVE_BY_ADDRESS = (5, "n1", "n2", 1, (5, (("remove", "", "127.0.0.1:4667"),), "dead"))
JOIN = (5, "n1", "n2", 1, (10, "n3", "127.0.0.1:4667", "process", 8))
RENEW_LOCK = (5, "n1", "n2", 1, (11, "default", "a", "lock"))
PEER_MESSAGES = [
    VOTE,
    VOTE_REPLY,
    PING,
    MEMBER_INFO,
    APPEND,
    REPLY,
    INSTALL,
    INSTALL_REPLY,
    TIMEOUT_NOW,
    INCARNATION_CHECK,
]
LAYOUTS = [
    *PEER_MESSAGES,
    RELAY,
    WATCH,
    READ_INDEX,
    READ_STATUS,
    RESTORE_STEP,
    CHANGE,
    TRANSFER,
    RELAY_REPLY,
    COMMAND_REQUEST,
    READ_MEMBERSHIP,
    REMOVE_PEER,
    REMOVE_BY_ADDRESS,
    JOIN,
    RENEW_LOCK,
]


def payload_of(message: PeerMessage) -> bytes:
    (payload,) = FrameDecoder().feed(encode(message))
    return payload


def decode_or_reject(payload: bytes) -> None:
    """Fails if `decode` raises anything but ProtocolViolation."""
    with contextlib.suppress(ProtocolViolation):
        decode(payload)


@pytest.mark.parametrize("message_type", strategies.messages_by_type)
@given(data=st.data())
def test_message_round_trip(message_type: type, data: st.DataObject) -> None:
    message = data.draw(strategies.messages_by_type[message_type])
    assert decode(payload_of(message)) == message


@pytest.mark.parametrize("message_type", strategies.messages_by_type)
@given(data=st.data(), value=strategies.scalars | strategies.plain)
def test_arbitrary_field_is_decoded_or_rejected(message_type: type, data: st.DataObject, value: Any) -> None:
    message = data.draw(strategies.messages_by_type[message_type])
    for payload in with_each_field_replaced(payload_of(message), value):
        decode_or_reject(payload)


@pytest.mark.parametrize("plain", LAYOUTS)
def test_wire_layout_is_stable(plain: tuple[Any, ...]) -> None:
    message = decode(msgpack.packb(plain))
    assert msgpack.unpackb(payload_of(message), use_list=False) == plain


def replaced(plain: tuple[Any, ...], place: int, value: Any) -> tuple[Any, ...]:
    return (*plain[:place], value, *plain[place + 1 :])


ALWAYS_INVALID = [-1, 1.5, 1 << 63, [1], {"a": 1}]


@pytest.mark.parametrize("plain", PEER_MESSAGES)
@pytest.mark.parametrize("wrong", ALWAYS_INVALID, ids=str)
def test_every_field_is_checked(plain: tuple[Any, ...], wrong: Any) -> None:
    for place in range(len(plain)):
        with pytest.raises(ProtocolViolation):
            decode(msgpack.packb(replaced(plain, place, wrong)))


@pytest.mark.parametrize(
    ("plain", "place", "wrong"),
    [
        (VOTE, 0, 99),  # unknown message
        (VOTE, 0, True),
        (VOTE, 1, True),  # a flag instead of a number
        (VOTE, 2, ""),  # an empty id
        (VOTE, 2, b"n1"),
        (VOTE, 6, 1),  # a number instead of a flag
        (APPEND, 6, "entries"),
        (APPEND, 6, ((7, 9, b"x"),)),  # unknown kind of entry
        (APPEND, 6, ((7, 1),)),
        (APPEND, 6, ((7, 2, (("n1",), (), (), (), False, ())),)),  # a configuration without server addresses
        (INSTALL, 4, (0, 6, CONFIG, 0)),  # a snapshot at index 0
        (INSTALL, 4, (10, 6, CONFIG, 11)),  # a configuration from after the snapshot
        (INSTALL, 4, (1 << 63, 6, CONFIG, 1)),
        (INSTALL, 4, (10, 1 << 63, CONFIG, 1)),
        (INSTALL, 4, (10, 6, (), 1)),
        (INSTALL, 4, (10, 6, CONFIG)),
        (INSTALL, 6, "text"),
        (INSTALL, 7, 1),
        (INSTALL_REPLY, 6, None),
        (TIMEOUT_NOW, 3, ""),
        (CHANGE, 4, (5, "voter")),
        (CHANGE, 4, (5, ("voter", "n3", ""))),
        (CHANGE, 4, (5, (("witness", "n3", ""),))),  # unknown change
        (CHANGE, 4, (5, (("voter", "", ""),))),
        (CHANGE, 4, (5, (("voter", "n3", None),))),
        (CHANGE, 4, (5, (("voter", "n3"),))),
        (CHANGE, 4, (5, (({}, "n3", ""),))),
        (CHANGE, 4, (5, (("voter", "n3", ""), ("witness", "n4", "")))),
        *[(WATCH, 4, (2, (), True, 7, wait_s)) for wait_s in (-0.5, 1, float("inf"), float("nan"))],
        (MEMBER_INFO, 3, (replaced(MEMBER, 2, "unknown"),)),
        (TRANSFER, 4, (6, 1, None)),
        (TRANSFER, 4, (6, None)),
        (RELAY, 4, (10, b"x")),  # unknown request
        (RELAY, 4, (9, "text")),
        (RELAY, 4, (1, "text")),
        (RELAY, 4, (2, {"a": 1}, False)),
        (RELAY, 4, (4, 1, None)),
        (RELAY, 4, None),
        (RELAY_REPLY, 4, (1, "maybe", None, "", None, False)),
        (RELAY_REPLY, 4, (1, "ok", None, None, None, False)),
    ],
)
def test_malformed_field_is_rejected(plain: tuple[Any, ...], place: int, wrong: Any) -> None:
    with pytest.raises(ProtocolViolation):
        decode(msgpack.packb(replaced(plain, place, wrong)))


@pytest.mark.parametrize("plain", LAYOUTS)
def test_missing_field_is_rejected(plain: tuple[Any, ...]) -> None:
    for other in (plain[:-1], ()):
        with pytest.raises(ProtocolViolation):
            decode(msgpack.packb(other))


@pytest.mark.parametrize("plain", LAYOUTS)
def test_unknown_trailing_fields_are_ignored(plain: tuple[Any, ...]) -> None:
    assert decode(msgpack.packb((*plain, "news", None))) == decode(msgpack.packb(plain))


def test_fields_omitted_by_older_servers_get_defaults() -> None:
    plain = INFOS.to_plain(PeerInfo("n1", "n1.global", "127.0.0.1:4647", 2))
    assert INFOS.from_plain(plain).peer_protocol == PEER_PROTOCOL
    assert INFOS.from_plain(plain[:-3]).peer_protocol == OLDEST_STORED_PROTOCOL
    with pytest.raises(ProtocolViolation):
        INFOS.from_plain(plain[:-4])


@given(st.binary(max_size=200))
@example(b"")
@example(b"\xdd\xff\xff\xff\xff")  # an array with a claimed length of 4 billion
@example(b"\xc6\xff\xff\xff\xff")  # a byte string with a claimed length of 4 billion
@example(b"\x91" * 2000)  # nested too deeply
@example(b"\x81\x81\x01\x01\x01")  # a map as the key of a map
@example(b"\xa2\xff\xfe")  # invalid UTF-8
def test_random_bytes_raise_only_protocol_violation(payload: bytes) -> None:
    decode_or_reject(payload)


@given(strategies.messages, st.data())
def test_corrupt_messages_raise_only_protocol_violation(message: PeerMessage, data: st.DataObject) -> None:
    payload = bytearray(payload_of(message))
    with pytest.raises(ProtocolViolation):
        decode(bytes(payload[: data.draw(st.integers(0, len(payload) - 1))]))
    for place in data.draw(st.lists(st.integers(0, len(payload) - 1), min_size=1, max_size=4)):
        payload[place] = data.draw(st.integers(0, 255))
        decode_or_reject(bytes(payload))


def test_unpack_never_returns_extension_types() -> None:
    assert unpack(msgpack.packb(msgpack.Timestamp(7, 0))) == 7.0
    with pytest.raises(ProtocolViolation, match="extension type 4"):
        unpack(msgpack.packb(msgpack.ExtType(4, b"x")))


def test_snapshot_chunk_fits_in_frame() -> None:
    servers = [Server("n" * 100 + str(n), "127.0.0.1:4647") for n in range(100)]
    meta = SnapshotMeta(10, 6, initial(servers), 1)
    message = Install(7, "n1", "n2", meta, 1 << 40, bytes(NodeSettings().snapshot_chunk_bytes), last=True)
    assert len(encode(message)) < MAX_FRAME_BYTES // 8
    assert decode(payload_of(message)) == message


def test_largest_command_fits_into_a_frame_with_long_ids() -> None:
    """An Append that does not fit is never sent, and nothing after it is committed."""
    command = bytes(NodeSettings().max_command_bytes)
    src, dst = "a" * 4000, "b" * 4000
    big = (1 << 63) - 1
    append = Append(big, src, dst, big, big, [Entry(big, COMMAND, command)], big, big, big)
    for message in (append, Relay(src, dst, big, Command(command))):
        assert len(encode(message)) <= MAX_FRAME_BYTES


def test_many_long_configurations_fit_into_a_frame() -> None:
    """A batch of entries counts their names. Otherwise 1,000 changes of a large cluster would be one message."""
    servers = [Server(f"{n:04}" + "n" * 500, f"host-{n:04}:4647") for n in range(500)]
    log = Log([Entry(1, CONFIG_ENTRY, initial(servers))] * 200)
    settings = Settings()
    entries, _ = log.batch(0, settings.max_append_entries, settings.max_append_bytes)
    assert len(encode(Append(1, "n1", "n2", 0, 0, entries, 0, 0))) < MAX_FRAME_BYTES // 8


def test_maximum_term_can_be_incremented_and_encoded() -> None:
    message = Vote((1 << 63) - 1, "n1", "n2", 0, 0)
    assert decode(payload_of(message)) == message
    assert isinstance(payload_of(Vote(message.term + 1, "n1", "n2", 0, 0)), bytes)


def test_member_list_length_limit() -> None:
    payload = msgpack.packb(replaced(MEMBER_INFO, 3, (MEMBER,) * 1024))
    assert payload_of(decode(payload)) == payload
    with pytest.raises(ProtocolViolation, match="1024"):
        decode(msgpack.packb(replaced(MEMBER_INFO, 3, (MEMBER,) * 1025)))
