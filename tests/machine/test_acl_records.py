"""Tests for token and policy records, and their snapshot format."""

from dataclasses import replace
from typing import Any

import msgpack
import pytest

from raftsim.machine.acl_records import SLICE, Policy, Table, Token, Views, in_slices, pack_table, unpack_table
from raftsim.machine.base import run_to_completion
from tests.machine.helpers import cut

RULES = {"agent": "read", "node": "", "operator": "", "operator_capabilities": (), "variables": ()}
HEADER = (1, 2, 3, 4, 1)
POLICY: tuple[Any, ...] = ("p", "description", "text", RULES, 4, 5)
TOKEN: tuple[Any, ...] = ("accessor", "secret", "name", "client", ("p",), True, 10, 30, 20, 2, 3)
TABLE = Table(2, 3, 4, {"p": Policy(*POLICY)}, {"accessor": Token(*TOKEN)})


def frame(*rows: object, tail: bytes = b"") -> bytes:
    body = b"".join(map(msgpack.packb, rows)) + tail
    return b"\xc1acl" + len(body).to_bytes(4, "big") + body


def test_snapshot_format_is_stable() -> None:
    assert list(pack_table(TABLE)) == [frame(HEADER, POLICY, TOKEN)]


def test_frames_can_be_split_anywhere() -> None:
    snapshot = frame(HEADER, POLICY) + frame(TOKEN) + b"inner state"
    for size in range(1, len(snapshot)):
        table, rest = run_to_completion(unpack_table(cut(snapshot, range(0, len(snapshot), size))))
        assert (table, b"".join(rest)) == (TABLE, b"inner state")


def test_table_larger_than_the_frame_limit_can_be_restored() -> None:
    policies = {str(number): Policy(str(number), "", "#" * 16_000, RULES, 4, 4) for number in range(300)}
    table = replace(TABLE, policies=policies)
    restored, _ = run_to_completion(unpack_table(pack_table(table)))
    assert restored == table


@pytest.mark.parametrize(
    ("snapshot", "reason"),
    [
        (frame((0, 2, 3, 4, 0)), "expected format"),
        (frame((2, 2, 3, 4, 0)), "expected format"),
        (frame(), "empty"),
        (frame(HEADER), "policy count"),
        (frame((1, 2, 3, 4, 2), POLICY, POLICY), "duplicate"),
        (frame(HEADER, POLICY, TOKEN, ("accessor", "other", *TOKEN[2:])), "duplicate"),
        (frame(HEADER, POLICY[:-1]), "malformed policy"),
        (frame(HEADER, (*POLICY[:3], {}, *POLICY[4:])), "malformed policy"),
        (frame(HEADER, POLICY, 5), "malformed token"),
        (frame(HEADER, POLICY, TOKEN[:-1]), "malformed token"),
        (frame(HEADER, POLICY, (*TOKEN[:3], "unknown", *TOKEN[4:])), "malformed token"),
        (frame(HEADER, POLICY, (*TOKEN[:4], ("p", 1), *TOKEN[5:])), "malformed token"),
        (frame(HEADER, POLICY, tail=b"\xa5ab"), "object is truncated"),
        (frame(HEADER, POLICY)[:-1], "truncated ACL state"),
        (b"\xc1acl\x00\x40\x00\x00", "truncated ACL state"),
        (b"\xc1acl\x00\x40\x00\x01", "too long"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_invalid_snapshots_are_rejected(snapshot: bytes, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        run_to_completion(unpack_table([snapshot]))


def test_policy_view_has_a_hash_instead_of_parsed_rules() -> None:
    view = Policy(*POLICY).view()
    assert len(view.pop("hash")) == 32
    assert view == {"name": "p", "description": "description", "text": "text", "create_index": 4, "modify_index": 5}


def test_views_behave_like_a_list() -> None:
    token, policy = Token(*TOKEN), Policy(*POLICY)
    views = Views([token, policy])
    assert views == [token.view(), policy.view()]
    assert views[1:] == [policy.view()]
    assert views not in ([], [*views, token.view()], None)


@pytest.mark.parametrize(("count", "pauses"), [(0, 0), (SLICE, 0), (2 * SLICE + 1, 2)])
def test_records_are_processed_in_slices(count: int, pauses: int) -> None:
    processed: list[int] = []
    assert len(list(in_slices(processed.append, range(count)))) == pauses
    assert processed == list(range(count))


def test_msgpack_error_without_a_message_is_reported_by_type() -> None:
    with pytest.raises(ValueError, match=r"state: \w"):
        run_to_completion(unpack_table([frame(tail=b"\xc1")]))


def test_record_truncated_between_fields_is_rejected() -> None:
    with pytest.raises(ValueError, match="truncated"):
        run_to_completion(unpack_table([frame(HEADER, POLICY, tail=b"\x9b\xa1a")]))
