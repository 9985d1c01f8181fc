"""Tests for the format and validation of variable and lock commands."""

from typing import Any

import msgpack
import pytest

from raftsim.machine.base import InvalidRequest, Lease
from raftsim.machine.variable_commands import (
    acquire_command,
    check_command,
    decode_command,
    delete_command,
    expire_command,
    put_command,
    put_locked_command,
    release_command,
)

ITEMS = {"k": "v"}
MIN_TTL_NS = 10 * 10**9
DAY_NS = 86400 * 10**9
COMMANDS = [
    (put_command("n", "p", ITEMS, 0, 0), ("put", "n", "p", ITEMS, 0, 0)),
    (delete_command("n", "p", 3), ("delete", "n", "p", 3)),
    (put_locked_command("n", "p", ITEMS, 3, 7, "id"), ("put locked", "n", "p", ITEMS, 3, 7, "id")),
    (acquire_command("n", "p", None, 7, "id", MIN_TTL_NS, 0), ("acquire", "n", "p", None, 7, "id", MIN_TTL_NS, 0)),
    (acquire_command("n", "p", ITEMS, 7, "id", DAY_NS, 5), ("acquire", "n", "p", ITEMS, 7, "id", DAY_NS, 5)),
    (release_command("n", "p", 7, "id"), ("release", "n", "p", 7, "id")),
    (expire_command("n", "p", 7, Lease("id", DAY_NS, 0, 1)), ("expire", "n", "p", 7, "id", 1)),
]


@pytest.mark.parametrize(("command", "fields"), COMMANDS)
def test_command_format_is_stable(command: bytes, fields: object) -> None:
    assert command == msgpack.packb(fields)
    assert check_command(command) is None


@pytest.mark.parametrize("fields", [fields for _, fields in COMMANDS])
def test_every_field_is_validated(fields: tuple[Any, ...]) -> None:
    invalid_values: list[object] = [-1, 1.0, True, b"a", [], {"k": 1}]
    for position in range(len(fields)):
        for value in invalid_values:
            with pytest.raises(InvalidRequest):
                check_command(msgpack.packb((*fields[:position], value, *fields[position + 1 :])))
    for wrong_length in ((), fields[:-1], (*fields, 1)):
        with pytest.raises(InvalidRequest):
            check_command(msgpack.packb(wrong_length))


@pytest.mark.parametrize("keys", ["ba", "cab"])
def test_decoded_items_are_sorted(keys: str) -> None:
    _, _, _, items, _, _ = decode_command(msgpack.packb(("put", "n", "p", dict.fromkeys(keys, ""), None, 7)))
    assert list(items) == sorted(keys)
