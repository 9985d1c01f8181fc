"""Tests that the decoder limits memory, accepts legitimate data, and is the only decoder of network input."""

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
from raftsim.machine.decoder import decode
from raftsim.machine.locks import lock_service
from raftsim.machine.packing import pack
from raftsim.machine.sessions import session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.value_count import MAX_VALUES, TooManyValues
from raftsim.machine.variable_commands import put_command
from raftsim.network.wire import client_protocol, message_codec
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import OK, Outcome, Query, Relay, RelayReply
from raftsim.server.secret_filter import SecretFilter
from tests.network.wire.shapes import SHAPES

MACHINE = WithAcl(standard_machine())
MANY_MAPS = ({},) * 350_000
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
# The number of direct uses of msgpack's decoders in each server or client file. All of them read local data.
STORED_DATA_DECODERS = {
    "agent/replay_processes.py": 1,
    "machine/differences.py": 1,
    "machine/record_reader.py": 4,
    "machine/sessions.py": 2,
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
    assert uses("decode_trusted").keys() == {"embed/local_channel.py", "machine/results.py", "network/wire/packing.py"}
    assert uses("decode_committed").keys() == {"machine/acl_commands.py", "machine/variable_commands.py"}


@pytest.mark.parametrize("entry_point", ENTRY_POINTS)
def test_declared_lengths_are_not_allocated(entry_point: str) -> None:
    assert peak_bytes(ENTRY_POINTS[entry_point], SHAPES["declared arrays"](16_000)) < 4 << 20


@pytest.mark.parametrize(
    "item", [None, -1, 2**40, 1.5, "a", "a" * 40, b"\x91" * 70_000, (), {}], ids=lambda item: repr(item)[:8]
)
def test_limit_is_exact(item: object) -> None:
    items = (item, {"key": item}, *[0] * (MAX_VALUES - 5))
    assert decode(pack(items)) == items
    with pytest.raises(TooManyValues):
        decode(pack((*items, 0)))


@pytest.mark.parametrize("entry_bytes", [1, 1000])
def test_long_batch_round_trip(entry_bytes: int) -> None:
    message = (3, "n1", ((1, 0, b"\x80" * entry_bytes),) * 3000, 7, None)
    data = pack(message)
    assert decode(data) == message
    with pytest.raises(ValueError, match="incomplete"):
        decode(data[:-1])
    with pytest.raises(ValueError, match="extra data"):
        decode(data + b"\x00")


def test_variable_with_the_most_items_is_accepted() -> None:
    keys = [chr(first) + chr(second) for first in range(128) for second in range(128)]
    keys += [f"{key}x" for key in keys[:10_922]]
    MACHINE.check_command(put_command("default", "a", dict.fromkeys(keys, ""), None, 1))


def test_oversized_command_from_an_earlier_release_is_still_applied() -> None:
    duplicate_keys = b"\x82\xa1k" + SHAPES["empty maps"](300_000) + b"\xa1k\xa1v"
    command = put_command("default", "a", {"k": "v"}, None, 1).replace(pack({"k": "v"}), duplicate_keys)
    machine = standard_machine()
    with pytest.raises(InvalidRequest):
        machine.check_command(command)
    assert machine.apply(1, command)["variable"]["Items"] == {"k": "v"}


@pytest.mark.parametrize("result", [MANY_MAPS, {"rows": MANY_MAPS}, bytes(300_000)], ids=["array", "map", "bytes"])
def test_results_have_no_limit(result: object) -> None:
    response = client_protocol.Answer(7, Outcome(OK, result), "")
    assert client_protocol.decode_answer(client_protocol.encode_answer(response)[HEADER_BYTES:]) == response
    reply = RelayReply("n1", "n2", 7, response.outcome)
    assert message_codec.decode(message_codec.encode(reply)[HEADER_BYTES:], limit_queries=True) == reply


@pytest.mark.parametrize("rows", [2000, 100_000])
def test_values_in_results_are_not_counted(rows: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr("raftsim.machine.decoder.check_value_count")
    client_protocol.decode_answer(pack((7, (1, OK, ["row"] * rows, "", None, False), "")))


@pytest.mark.parametrize(
    ("query", "limit_queries", "is_kept"),
    [(("get", MANY_MAPS), False, True), (("get", MANY_MAPS), True, False), (("get", "a" * 300_000), True, True)],
)
def test_large_queries(query: tuple[object, ...], limit_queries: bool, is_kept: bool) -> None:
    expected = Query(query if is_kept else ())
    payload = client_protocol.encode_request(7, Query(query))[HEADER_BYTES:]
    assert client_protocol.decode_request(payload, limit_queries) == (7, expected)
    payload = message_codec.encode(Relay("n1", "n2", 7, Query(query)))[HEADER_BYTES:]
    assert message_codec.decode(payload, limit_queries) == Relay("n1", "n2", 7, expected)


@pytest.mark.parametrize(
    ("entry_point", "plain"),
    [
        ("request", MANY_MAPS),
        ("request", (-1, (2, MANY_MAPS, False, None, 0.0))),
        ("request", (7, (2, MANY_MAPS, False, None, "soon"))),
        ("request", (7, (2, {"rows": MANY_MAPS}, False, None, 0.0))),
        ("request", (7, (2, (), False, None, 0.0, MANY_MAPS))),
        ("request", (7, (1, MANY_MAPS))),
        ("response", (7, (1, OK, MANY_MAPS, "", None, False), None)),
        ("response", (7, (1, OK, (), "", MANY_MAPS, False), "")),
        ("message", (5, "n1", "n2", 7, (5, MANY_MAPS))),
        ("message", (5, "n1", "n2", 7, (7, MANY_MAPS))),
        ("message", (6, "n1", "n2", 7, (1, "maybe", MANY_MAPS, "", None, False))),
        ("message", (11, "n1", "n2", 7, (1, OK, MANY_MAPS, "", None, False))),
    ],
)
def test_only_the_body_of_a_valid_envelope_is_exempt(entry_point: str, plain: object) -> None:
    with pytest.raises(ProtocolViolation):
        ENTRY_POINTS[entry_point](pack(plain))
    assert peak_bytes(ENTRY_POINTS[entry_point], pack(plain)) < 2 << 20


def test_declared_lengths_in_a_body_are_not_allocated() -> None:
    payload = pack((7, (2, "body", False, None, 0.0))).replace(pack("body"), SHAPES["declared arrays"](300_000))
    assert peak_bytes(client_protocol.decode_request, payload) < 2 << 20
