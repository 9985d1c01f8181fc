"""Tests for the session table's limits and snapshot format."""

import msgpack
import pytest

from raftsim.machine.base import run_to_completion
from raftsim.machine.session_table import Limits, Row, Session, pack_table, pieces_of, unpack_table


def round_trip(rows: list[Row], limits: Limits) -> list[Row]:
    sessions, rest = run_to_completion(unpack_table(pieces_of([b"".join(pack_table(rows)) + b"inner"]), limits))
    assert rest == b"inner"
    return [session.row(id) for id, session in sessions.items()]


def test_default_limits_are_stable() -> None:
    """Servers with different limits would build different states from the same log."""
    assert Limits() == Limits(sessions=1024, results=64, result_bytes=65536)


@pytest.mark.parametrize(
    ("sizes", "kept", "forgotten"),
    [
        ({1: 1, 2: 1, 3: 1}, [1, 2, 3], 0),
        ({1: 1, 2: 1, 3: 1, 4: 1}, [2, 3, 4], 1),
        ({9: 1, 5: 1, 7: 1, 8: 1}, [7, 8, 9], 5),
        ({1: 5, 2: 5}, [1, 2], 0),
        ({1: 5, 2: 6, 3: 4}, [2, 3], 1),
        ({1: 5, 2: 6}, [2], 1),
        ({1: 1, 2: 1, 3: 11}, [3], 2),
    ],
)
def test_lowest_sequence_numbers_are_evicted_past_a_limit(
    sizes: dict[int, int], kept: list[int], forgotten: int
) -> None:
    session = Session(opened_ns=7, used=2)
    for sequence, size in sizes.items():
        session.remember(sequence, bytes(size), Limits(results=3, result_bytes=10))
    assert (sorted(session.results), session.forgotten) == (kept, forgotten)


@pytest.mark.parametrize(("id", "flag"), [(5, 0), (2**61, 2**62), (2**62 - 1, 2**62)])
def test_last_use_is_flagged_if_any_id_is_bound(id: int, flag: int) -> None:
    rows: list[Row] = [(1, 0, 1, 0, []), (id, 2**63 - 1, 5, 0, [])]
    stored: list[object] = [("sessions", 1, 2), (1, 0, 1 + flag, 0, []), (id, 2**63 - 1, 5 + flag, 0, [])]
    assert list(pack_table(rows)) == [b"".join(map(msgpack.packb, stored))]
    assert round_trip(rows, Limits()) == rows


def test_full_table_is_packed_in_parts_and_restored() -> None:
    results = [(sequence, msgpack.packb("x" * 1000)) for sequence in range(1, 65)]
    rows = [(id, 7, id, 0, results) for id in range(1, 41)]
    assert [len(part) >> 20 for part in pack_table(rows)] == [1, 1, 0]
    assert round_trip(rows, Limits(sessions=40)) == rows
    with pytest.raises(ValueError, match="within the limits"):
        round_trip(rows, Limits(sessions=39))


def test_msgpack_error_without_a_message_is_reported_by_type() -> None:
    with pytest.raises(ValueError, match=r"state: \w"):
        run_to_completion(unpack_table(pieces_of([b"\xc1"]), Limits()))
