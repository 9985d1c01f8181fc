"""Tests for root key metadata: states, indexes, and the periods in which keys were in use."""

from dataclasses import astuple, replace

import pytest

from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.root_keys import QUERY, Keyring, RootKey, is_in_use
from raftsim.machine.variables import Variables


def stored_at(index: int, keyring: Keyring) -> Keyring:
    machine = WithAcl(Variables())
    machine.apply(index, keyring.command())
    return Keyring.stored(machine.query(QUERY)["policy"])


def prepublished() -> Keyring:
    keyring = Keyring.initial("key-a")
    for id, publish_ns in [("key-b", 200), ("key-c", 100)]:
        keyring = keyring.with_key(RootKey(id, "prepublished", create_ns=50, publish_ns=publish_ns))
    return stored_at(5, keyring)


def test_initial_key_has_index_1_and_no_times() -> None:
    [key] = Keyring.initial("key-a").keys
    assert astuple(key) == ("key-a", "active", 0, 0, 0, 0, 1, 1)


def test_activation_changes_only_the_old_and_new_active_keys() -> None:
    old, new, other = prepublished().keys
    assert [(key.create_index, key.modify_index) for key in (old, new)] == [(1, 1), (5, 5)]
    assert stored_at(9, prepublished().activated("key-b", 210)).keys == (
        replace(old, state="inactive", used_until_ns=210, modify_index=9),
        replace(new, state="active", used_from_ns=210, modify_index=9),
        other,
    )


def test_keys_are_found_and_removed_by_exact_id() -> None:
    keyring = prepublished()
    first, middle, last = keyring.keys
    assert keyring.get("key-b") == middle
    assert keyring.get("key") is None
    assert keyring.without("key-b").keys == (first, last)


@pytest.mark.parametrize(("now_ns", "expected"), [(99, None), (100, "key-c"), (201, "key-c")])
def test_earliest_prepublished_key_is_due_first(now_ns: int, expected: str | None) -> None:
    key = prepublished().next_due(now_ns)
    assert (key and key.id) == expected


def test_key_is_in_use_for_writes_while_it_was_active() -> None:
    keyring = prepublished().activated("key-b", 210).activated("key-c", 213)
    assert [time_ns for time_ns in range(300) if is_in_use(keyring.keys[1], [time_ns])] == [210, 211, 212]
    assert {(key.used_from_ns, key.used_until_ns) for key in keyring.rekeyed().keys} == {(0, 0)}
