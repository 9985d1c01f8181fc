"""Tests that the decoder limits memory, accepts legitimate data, and is the only decoder of network input."""

from __future__ import annotations

import re
import tracemalloc
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import pytest

import raftsim
from raftsim.machine import acl_commands
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.base import InvalidRequest
from raftsim.machine.decoded_size import TooManyObjects, check_decoded_size
from raftsim.machine.decoder import decode, decode_trusted
from raftsim.machine.locks import lock_service
from raftsim.machine.packing import pack
from raftsim.machine.sessions import session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import put_command
from raftsim.network.wire import client_protocol, message_codec
from raftsim.network.wire.frames import HEADER_BYTES, MAX_FRAME_BYTES
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import OK, TOO_LARGE, UNKNOWN, Outcome, Query, RelayReply
from raftsim.server.rolling_upgrades import OldProtocolMachine
from raftsim.server.secret_filter import SecretFilter
from tests.network.wire.shapes import COMPLETE_SHAPES, SHAPES

MACHINE = WithAcl(standard_machine())
ENTRY_POINTS = {
    "request": client_protocol.decode_request,
    "response": client_protocol.decode_answer,
    "hello": client_protocol.decode_hello,
    "message": message_codec.decode,
    "variable": MACHINE.check_command,
    "session": lambda data: MACHINE.check_command(b"\xc1" + data),
    "in a session": lambda data: MACHINE.check_command(session_command(1, 1, data)),
    "ACL": lambda data: MACHINE.check_command(acl_commands.PREFIX + data),
    "autopilot": lambda data: AUTOPILOT.decode(AUTOPILOT.prefix + data),
    "lock service": lock_service().check_command,
    "traced command": lambda data: SecretFilter(b"key")({"data": data.hex()}),
    "traced session": lambda data: SecretFilter(b"key")({"data": "c1" + data.hex()}),
}
# The number of direct uses of msgpack's decoders in each server or client file. All of them read stored data.
STORED_DATA_DECODERS = {
    "machine/acl_records.py": 1,
    "machine/locks.py": 1,
    "machine/session_table.py": 2,
    "machine/sessions.py": 1,
    "machine/variable_records.py": 1,
    "server/storage/log_records.py": 1,
    "server/storage/segment.py": 1,
    "server/storage/snapshot_file.py": 1,
}


def peak_bytes(function: Callable[[bytes], object], data: bytes) -> int:
    tracemalloc.start()
    try:
        with suppress(InvalidRequest, ProtocolViolation):
            function(data)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def uses(pattern: str) -> dict[str, int]:
    root = Path(raftsim.__path__[0])
    counts = {
        path.relative_to(root).as_posix(): len(re.findall(pattern, path.read_text(encoding="utf-8")))
        for package in ("agent", "api_client", "client", "embed", "http", "machine", "network", "raft", "server")
        for path in (root / package).rglob("*.py")
    }
    return {name: count for name, count in counts.items() if count and name != "machine/decoder.py"}


def test_network_input_has_no_other_decoder() -> None:
    assert uses(r"msgpack\.(?:unpack|Unpacker|load|fallback)|from msgpack|import msgpack as") == STORED_DATA_DECODERS
    assert uses("decode_trusted").keys() == {"embed/local_channel.py"}
    assert uses("decode_committed").keys() == {"machine/acl_commands.py", "machine/variable_commands.py"}


@pytest.mark.parametrize("entry_point", ENTRY_POINTS)
def test_declared_lengths_are_not_allocated(entry_point: str) -> None:
    assert peak_bytes(ENTRY_POINTS[entry_point], SHAPES["declared arrays"](16_000)) < 4 << 20


@pytest.mark.parametrize("shape", COMPLETE_SHAPES)
def test_estimate_is_not_far_below_the_real_size(shape: str) -> None:
    data = SHAPES[shape](30_000)
    with pytest.raises(TooManyObjects):
        check_decoded_size(data, int(0.8 * peak_bytes(decode_trusted, data)))


@pytest.mark.parametrize(
    "row",
    [
        {"id": 123_456, "name": "abcdefg"},
        {"CreateIndex": 1, "CreateTime": 10**18, "Namespace": "default", "Path": "a" * 40},
        ("abcdefg", 123_456),
        "abcde",
        1000,
        1.5,
    ],
)
def test_typical_rows_fit_the_limit_at_any_length(row: object) -> None:
    data = pack([row] * 2000)
    check_decoded_size(data, 16 * len(data))


@pytest.mark.parametrize(
    "last_entry", [(1, 0, b"x"), (1, 1, (("n1",), ())), (1, 0), (1, 0, 0, 0), {"a": 1}, (1, 0, {})], ids=repr
)
@pytest.mark.parametrize("count", [1, 1000, 3000])
def test_large_batch_round_trip(count: int, last_entry: object) -> None:
    entry = (1, 0, SHAPES["empty maps"](1_000_000 // count))
    message = (3, "n1", (entry,) * count + (last_entry,), 7, None)
    data = pack(message)
    assert decode(data, from_server=True) == message
    with pytest.raises(ValueError, match="incomplete"):
        decode(data[:-1], from_server=True)
    with pytest.raises(ValueError, match="extra data"):
        decode(data + b"\x00", from_server=True)


def test_variable_with_the_most_items_is_accepted() -> None:
    keys = [chr(first) + chr(second) for first in range(128) for second in range(128)]
    keys += [f"{key}x" for key in keys[:10_922]]
    MACHINE.check_command(put_command("default", "a", dict.fromkeys(keys, ""), None, 1))


@pytest.mark.parametrize("old_protocol", [False, True])
def test_oversized_command_from_an_earlier_release_is_still_applied(old_protocol: bool) -> None:
    duplicate_keys = b"\x82\xa1k" + SHAPES["empty maps"](300_000) + b"\xa1k\xa1v"
    command = put_command("default", "a", {"k": "v"}, None, 1).replace(pack({"k": "v"}), duplicate_keys)
    machine = OldProtocolMachine(standard_machine(), None, 6) if old_protocol else standard_machine()
    with pytest.raises(InvalidRequest):
        machine.check_command(command)
    assert machine.apply(1, command)["variable"]["Items"] == {"k": "v"}


def test_result_with_too_many_values_fails_only_its_request() -> None:
    outcome = Outcome(OK, [{}] * 600_000)
    payload = client_protocol.encode_answer(client_protocol.Answer(7, outcome, ""))[HEADER_BYTES:]
    too_large = Outcome(UNKNOWN, reason=TOO_LARGE, detail=len(payload))
    assert client_protocol.decode_answer(payload) == client_protocol.Answer(7, too_large, "")
    payload = message_codec.encode(RelayReply("n1", "n2", 7, outcome))[HEADER_BYTES:]
    too_large = Outcome(UNKNOWN, reason=TOO_LARGE, detail=len(payload))
    assert message_codec.decode(payload) == RelayReply("n1", "n2", 7, too_large)


def test_client_and_server_reject_the_same_query() -> None:
    frame = client_protocol.encode_request(1, Query(("get", [{}] * 300_000)))
    with pytest.raises(ProtocolViolation, match="too many values") as violation:
        client_protocol.decode_request(frame[HEADER_BYTES:])
    assert client_protocol.oversize_reason(frame, MAX_FRAME_BYTES) == str(violation.value)
