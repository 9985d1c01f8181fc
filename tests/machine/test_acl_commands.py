"""Tests for the format and validation of ACL commands."""

from dataclasses import replace

import msgpack
import pytest

from raftsim.machine.acl_commands import (
    add_command,
    bootstrap_command,
    create_command,
    decode,
    delete_command,
    delete_policies_command,
    describe,
    if_unchanged_command,
    put_policy_command,
    update_command,
)
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import Token
from raftsim.machine.base import InvalidRequest
from raftsim.machine.variables import Variables

ACCESSOR = "aaaaaaaa-2222-3333-4444-555555555555"
SECRET = "bbbbbbbb-2222-3333-4444-555555555555"
TOKEN = Token(ACCESSOR, SECRET, "n", "client", ("p",), is_global=True, create_ns=7)
TOKEN_FIELDS = (ACCESSOR, SECRET, "n", "client", ["p"], True, 7, 0, 0)
RULES = read_rules("")


def encoded(value: object) -> bytes:
    return b"\xc1acl" + bytes(msgpack.packb(value))


@pytest.mark.parametrize(
    ("command", "fields"),
    [
        (bootstrap_command(3, ACCESSOR, SECRET, 7), ("bootstrap", 3, ACCESSOR, SECRET, 7)),
        (create_command(TOKEN), ("create-token", *TOKEN_FIELDS)),
        (add_command(TOKEN), ("add-token", *TOKEN_FIELDS)),
        (
            update_command(ACCESSOR, "n", "management", [], is_global=True),
            ("update-token", ACCESSOR, "n", "management", [], True),
        ),
        (delete_command([ACCESSOR]), ("delete-tokens", [ACCESSOR])),
        (put_policy_command("p", "d", "", RULES), ("put-policy", "p", "d", "", RULES)),
        (delete_policies_command(["p"]), ("delete-policies", ["p"])),
        (if_unchanged_command(3, delete_policies_command(["p"])), ("if-unchanged", 3, "delete-policies", [["p"]])),
    ],
)
def test_command_format_is_stable(command: bytes, fields: object) -> None:
    assert command == encoded(fields)
    assert WithAcl(Variables()).check_command(command) is None


def test_values_at_the_limits_are_accepted() -> None:
    assert decode(add_command(replace(TOKEN, name="n" * 256, policies=("p",) * 64, expires_ns=2**63 - 1)))
    assert decode(put_policy_command("p" * 128, "d" * 256, "#" * 65536, RULES))


INVALID = {
    "empty": encoded([]),
    "map": encoded({"bootstrap": 1}),
    "unknown kind": encoded(["unknown"]),
    "kind type": encoded([{}]),
    "missing field": encoded(["delete-tokens"]),
    "extra field": encoded(["delete-tokens", [], 1]),
    "field type": encoded(["delete-tokens", "text"]),
    "nested command": encoded(["if-unchanged", 3, "delete-policies", [[1]]]),
    "token policy": encoded(["update-token", ACCESSOR, "n", "client", [1], True]),
    "bootstrap secret": bootstrap_command(0, ACCESSOR, "text", 7),
    "accessor": add_command(replace(TOKEN, accessor="text")),
    "secret": add_command(replace(TOKEN, secret="")),
    "token type": add_command(replace(TOKEN, type="unknown")),
    "expiration": add_command(replace(TOKEN, expires_ns=2**63)),
    "policy name": put_policy_command("p" * 129, "", "", RULES),
    "description": put_policy_command("p", "d" * 257, "", RULES),
    "rules size": put_policy_command("p", "", "#" + "é" * 32768, RULES),
}


@pytest.mark.parametrize("name", INVALID)
def test_invalid_commands_are_rejected(name: str) -> None:
    with pytest.raises(InvalidRequest):
        decode(INVALID[name])


def test_description_has_every_field_except_the_secret() -> None:
    command = bootstrap_command(3, ACCESSOR, SECRET, 7)
    assert describe(command) == {"Kind": "bootstrap", "ResetIndex": 3, "Accessor": ACCESSOR, "Time": 7}
