"""Tests that every reader of snapshot data rejects malformed records with bounded memory."""

from collections.abc import Callable
from random import Random

import msgpack
import msgpack.fallback
import pytest

from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_records import unpack_table
from raftsim.machine.base import Machine, run_to_completion
from raftsim.machine.locks import lock_service
from raftsim.machine.packing import pack
from raftsim.machine.record_reader import RecordReader, is_packed
from raftsim.machine.standard import standard_machine
from tests.machine.helpers import cut
from tests.machine.test_acl_records import TOKEN, frame
from tests.machine.test_decoder import peak_bytes

NO_POLICIES = (1, 1, 1, 1, 0)
NO_SESSIONS = pack(("sessions", 1, 0))
ONE_SESSION = pack(("sessions", 1, 1))
PLACES: dict[str, tuple[Callable[[], Machine], Callable[[bytes], bytes]]] = {
    "ACL": (standard_machine, lambda data: frame(NO_POLICIES, tail=data)),
    "session header": (standard_machine, lambda data: data),
    "session": (standard_machine, lambda data: ONE_SESSION + data),
    "result": (standard_machine, lambda data: ONE_SESSION + pack((1, 0, 1, 0, [(1, data + b"\0")]))),
    "variable": (standard_machine, lambda data: NO_SESSIONS + pack(("variables", 2, 1, 1)) + data),
    "lock": (lock_service, lambda data: NO_SESSIONS + pack(("locks", 1, 1, 1)) + data),
}
SHAPES: dict[str, Callable[[], bytes]] = {
    "tree": lambda: pack([[[[[{}] * 16] * 16] * 16] * 16] * 16),
    "many records": lambda: b"\x80" * 1_000_000,
    "declared arrays": lambda: b"\xdc\xff\xff" * 100 + bytes(70_000),
}


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("place", PLACES)
def test_malformed_state_is_rejected_with_bounded_memory(place: str, shape: str) -> None:
    factory, embed = PLACES[place]

    def restore(state: bytes) -> None:
        with pytest.raises(ValueError, match=r"state|malformed"):
            run_to_completion(WithAcl(factory()).replace(9, [state]))

    assert peak_bytes(restore, embed(SHAPES[shape]())) < 16 << 20


def test_acl_frames_are_not_retained() -> None:
    tokens = [frame((str(number), str(number), *TOKEN[2:])) for number in range(1000)]
    state = b"".join([frame(NO_POLICIES), *tokens])
    assert peak_bytes(lambda data: run_to_completion(unpack_table([data])), state) < 2 << 20


@pytest.mark.parametrize("unpacker", [msgpack.Unpacker, msgpack.fallback.Unpacker], ids=["default", "pure Python"])
@pytest.mark.parametrize("size", [1, 7, 1000])
def test_limits_are_exact_for_any_split(size: int, unpacker: type, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(msgpack, "Unpacker", unpacker)

    def read(*records: object) -> tuple[object, ...]:
        data = b"".join(map(pack, records))
        reader = RecordReader("test", max_bytes=20, max_values=5)
        return tuple(record for piece in cut(data, range(0, len(data), size)) for record in reader.read(piece))

    valid = ("x" * 19, ((1, "two"), 3), None) * 2
    assert read(*valid) == valid
    with pytest.raises(ValueError, match="larger than 20 bytes"):
        read(*valid, "x" * 20)
    with pytest.raises(ValueError, match="too many values"):
        read(*valid, ((1, 2), 3, 4))


@pytest.mark.parametrize(("header", "reason"), [(b"\xdc\xff\xff", "too many values"), (b"\xc5\xff\xff", "larger than")])
def test_oversized_record_is_rejected_before_it_ends(header: bytes, reason: str) -> None:
    reader = RecordReader("test", max_bytes=20, max_values=5)
    with pytest.raises(ValueError, match=reason):
        [list(reader.read(piece)) for piece in (header, bytes(10), bytes(10))]


def test_long_results_are_validated_as_msgpack_would() -> None:
    """Earlier releases decode the result, and all servers must agree on whether a restore is valid."""
    rng = Random(1)
    tail = pack({"a": [1, {}, [], {"é": None, b"b": [1.5]}], "c": msgpack.ExtType(1, b"x"), "d": {"": 2}})
    verdicts = set()
    for _ in range(300):
        data = bytearray(b"\x92" + pack([0] * 1025) + tail)
        data[-rng.randint(1, len(tail))] ^= 1 << rng.randrange(8)
        try:
            expected = bool(msgpack.unpackb(data))
        except ValueError:
            expected = False
        assert run_to_completion(is_packed(bytes(data))) == expected
        verdicts.add(expected)
    assert verdicts == {False, True}


def test_result_can_have_any_number_of_values() -> None:
    assert run_to_completion(is_packed(pack([0] * 300_000)))
