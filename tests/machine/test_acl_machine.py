"""Tests for `WithAcl`, which keeps tokens and policies in the replicated state."""

from typing import Any

import pytest

from raftsim.machine import acl_machine as results
from raftsim.machine.acl_commands import (
    add_command,
    bootstrap_command,
    create_command,
    delete_command,
    delete_policies_command,
    describe,
    if_unchanged_command,
    put_policy_command,
    update_command,
)
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import PREFIX, Table, Token, digest, pack_table
from raftsim.machine.acl_roles import put_role_command, roles
from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.machine.base import InvalidRequest, run_to_completion
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from tests.machine.helpers import REPLACED, Heard, state

PUT = put_command("default", "a", {"b": "c"}, None, 0)
READ = 'node { policy = "read" }'


def uuid(number: int) -> str:
    return f"{number:08d}-2222-3333-4444-555555555555"


def token(number: int, *, expires_ns: int = 0, now_ns: int = 10) -> Token:
    return Token(uuid(number), uuid(100 + number), "n", "client", ("p",), False, now_ns, expires_ns, 0, 0, 0)  # noqa: FBT003


def creation(number: int, *, expires_ns: int = 0, now_ns: int = 10) -> bytes:
    return create_command(token(number, expires_ns=expires_ns, now_ns=now_ns))


def machine() -> WithAcl:
    return WithAcl(WithAutopilot(standard_machine()))


def filled() -> WithAcl:
    made = machine()
    commands = [
        PUT,
        bootstrap_command(0, uuid(1), uuid(101), 5),
        put_policy_command("p", "d", READ, read_rules(READ)),
        creation(2),
        set_command(AutopilotConfig(min_quorum=3), None),
    ]
    for index, command in enumerate(commands, 2):
        made.check_command(command)
        made.apply(index, command)
    return made


def who(of: WithAcl, secret: str) -> dict[str, Any]:
    found: dict[str, Any] = of.query(("acl", digest(secret) if secret else ""))
    return found


def test_snapshot_without_acls_equals_the_inner_snapshot() -> None:
    mine, bare = WithAcl(Variables()), Variables()
    for each in (mine, bare):
        each.apply(2, PUT)
    assert state(mine) == state(bare)
    run_to_completion(mine.restore([state(bare)]))
    assert state(mine) == state(bare)


def test_secret_resolves_to_a_token_and_its_policies() -> None:
    made = filled()
    assert who(made, uuid(102))["token"]["accessor"] == uuid(2)
    assert who(made, uuid(102))["policies"]["p"]["node"] == "read"
    assert who(made, uuid(101))["token"]["type"] == "management"
    assert who(made, uuid(1))["token"] is None
    assert who(made, "")["policies"] == {}
    made.apply(9, put_policy_command("anonymous", "", READ, read_rules(READ)))
    assert who(made, "")["policies"]["anonymous"]["node"] == "read"
    made.apply(10, delete_policies_command(["p", "never there"]))
    assert who(made, uuid(102))["policies"] == {}
    made.apply(11, delete_command([uuid(2)]))
    assert who(made, uuid(102))["token"] is None


def test_bootstrap_works_once_and_again_with_the_reset_index() -> None:
    made = machine()
    assert made.query(("acl-bootstrap",)) == {"index": 0}
    again = bootstrap_command(0, uuid(2), uuid(102), 5)
    assert made.apply(4, bootstrap_command(0, uuid(1), uuid(101), 5))["result"] == results.OK
    assert made.apply(5, again) == {"result": results.DONE, "index": 4}
    assert made.apply(6, bootstrap_command(3, uuid(2), uuid(102), 5)) == {"result": results.WRONG_RESET, "index": 4}
    assert made.apply(7, bootstrap_command(4, uuid(2), uuid(102), 5))["result"] == results.OK
    assert made.apply(8, bootstrap_command(4, uuid(3), uuid(103), 5)) == {"result": results.WRONG_RESET, "index": 7}
    assert len(made.query(("acl-tokens",))["tokens"]) == 2


def test_commands_for_missing_tokens_change_nothing() -> None:
    made = filled()
    before = state(made)
    missing = {"result": results.MISSING, "index": 9, "missing": [uuid(9)]}
    assert made.apply(9, update_command(uuid(9), "", "client", ["p"], is_global=False)) == missing
    assert made.apply(9, delete_command([uuid(2), uuid(9)])) == missing
    assert made.apply(9, update_command(uuid(2), "", "client", ["p"], is_global=True))["result"] == results.TOGGLED
    assert made.apply(9, creation(2))["result"] == results.TAKEN
    assert made.apply(9, bootstrap_command(3, uuid(8), uuid(102), 5)) == {"result": results.TAKEN, "index": 3}
    assert made.apply(9, bootstrap_command(3, uuid(2), uuid(108), 5)) == {"result": results.TAKEN, "index": 3}
    assert state(made) == before


def test_token_and_policy_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(results, "MAX_TOKENS", 2)
    monkeypatch.setattr(results, "MAX_POLICIES", 1)
    made = filled()
    assert made.apply(9, creation(3))["result"] == results.FULL
    assert made.apply(9, put_policy_command("q", "", "", read_rules("")))["result"] == results.FULL
    assert made.apply(9, put_policy_command("p", "", "", read_rules("")))["result"] == results.OK
    made.apply(10, delete_command([uuid(1)]))
    assert made.apply(11, creation(4, expires_ns=20))["result"] == results.OK
    assert made.apply(12, creation(5, now_ns=19))["result"] == results.FULL
    assert made.apply(13, creation(5, now_ns=20))["result"] == results.OK  # the expired one made room


def test_adding_a_token_never_removes_other_tokens() -> None:
    made = filled()
    made.apply(9, add_command(token(3, expires_ns=20)))
    assert made.apply(10, add_command(token(4, now_ns=30)))["result"] == results.OK
    assert who(made, uuid(103))["token"]["accessor"] == uuid(3)
    assert made.token_lifetimes() == [(uuid(3), 10, 20)]


def test_conditional_change_requires_unchanged_policies() -> None:
    made = filled()
    seen = made.query(("acl-policies",))["index"]
    put = if_unchanged_command(seen, put_policy_command("q", "", "", read_rules("")))
    assert made.apply(9, put) == {"result": results.OK, "index": 9}
    before = state(made)
    for command in (put, if_unchanged_command(seen, delete_policies_command(["q"]))):
        assert made.apply(10, command) == {"result": results.CHANGED, "index": 10}
    assert state(made) == before


@pytest.mark.parametrize("size", [1, 7, 8, 9, 100, 5000])
def test_snapshot_can_be_split_anywhere(size: int) -> None:
    made, other = filled(), machine()
    whole = state(made)
    run_to_completion(other.restore(whole[start : start + size] for start in range(0, len(whole), size)))
    assert state(other) == whole
    assert who(other, uuid(102)) == who(made, uuid(102))
    assert other.query(("get", "default", "a"))["variable"]["Items"] == {"b": "c"}


def test_a_large_snapshot_has_several_frames_and_no_later_changes() -> None:
    made, other = filled(), machine()
    for number in range(3, 3000):
        token = Token(uuid(number), uuid(5000 + number), "n" * 256, "client", ("p" * 200,), False, 1, 0, 0, 0, 0)  # noqa: FBT003
        made.apply(number + 10, create_command(token))
    before, parts = state(made), made.snapshot()
    made.apply(9999, delete_command([uuid(2)]))
    written = b"".join(parts)
    assert written == before
    assert written.count(PREFIX) > 1
    run_to_completion(other.restore([written]))
    assert len(other.query(("acl-tokens",))["tokens"]) == 2999


def test_operator_restore_sets_all_indexes() -> None:
    other = machine()
    run_to_completion(other.replace(40, [state(filled())]))
    found = other.query(("acl-tokens",))
    assert found["index"] == other.query(("acl-bootstrap",))["index"] == 40
    assert {(token["create_index"], token["modify_index"]) for token in found["tokens"]} == {(40, 40)}
    assert who(other, uuid(102))["token"]["accessor"] == uuid(2)
    run_to_completion(other.replace(50, [state(standard_machine())]))
    assert other.query(("acl-bootstrap",))["index"] == 0


@pytest.mark.parametrize("harm", [lambda s: s[:20], lambda s: s[:8] + b"\xc1" + s[9:], lambda _: PREFIX + b"\xff" * 40])
def test_corrupt_state_is_rejected_and_changes_nothing(harm: Any) -> None:
    made = filled()
    before = state(made)
    with pytest.raises(ValueError, match="ACL state"):
        run_to_completion(made.restore([harm(before)]))
    assert state(made) == before


@pytest.mark.parametrize(
    "command",
    [
        PREFIX,
        PREFIX + b"\x01",
        PREFIX + b"\xc1",
        creation(1)[:-1],
        bootstrap_command(-1, uuid(1), uuid(2), 0),
        bootstrap_command(0, "no uuid", uuid(2), 0),
        update_command(uuid(1), "n", "queen", [], is_global=False),
        update_command(uuid(1), "n" * 257, "client", ["p"], is_global=False),
        update_command(uuid(1), "n", "client", ["p"] * 65, is_global=False),
        delete_command([1]),  # type: ignore[list-item]
        put_policy_command("no name", "", "", read_rules("")),
        put_policy_command("p", "", "", {}),
        if_unchanged_command(-1, delete_policies_command(["p"])),
        if_unchanged_command(1, delete_command([uuid(1)])),
    ],
)
def test_invalid_commands_are_rejected(command: bytes) -> None:
    with pytest.raises(InvalidRequest):
        machine().check_command(command)


def test_a_command_is_described_without_its_secret() -> None:
    for command in (creation(2), bootstrap_command(0, uuid(2), uuid(102), 5)):
        assert describe(command)["Accessor"] == uuid(2)
        assert uuid(102) not in str(describe(command))


def test_state_with_duplicate_secrets_is_rejected() -> None:
    twins = [
        Token(uuid(number), uuid(9), "", "client", ("p",), False, 1, 0, 0, 3, 3)  # noqa: FBT003
        for number in (1, 2)
    ]
    table = Table(3, 3, 0, {}, {token.accessor: token for token in twins})
    with pytest.raises(ValueError, match="two tokens have the same secret"):
        run_to_completion(machine().restore([*pack_table(table), state(standard_machine())]))


def test_events_do_not_contain_secrets() -> None:
    made, heard = machine(), Heard()
    made.listen(heard)
    policies = [put_policy_command("p", "d", READ, read_rules(READ)), delete_policies_command(["p", "none"])]
    tokens = [creation(2), delete_command([uuid(2)]), delete_command([uuid(2)])]
    for index, command in enumerate([*policies, *tokens, PUT], 2):
        made.apply(index, command)
    assert [(change.index, change.type, change.key) for change in heard] == [
        (2, "ACLPolicyUpserted", "p"),
        (3, "ACLPolicyDeleted", "p"),
        (4, "ACLTokenUpserted", uuid(2)),
        (5, "ACLTokenDeleted", uuid(2)),
    ]
    assert heard[2].payload["ACLToken"]["secret"] == ""
    assert uuid(102) not in repr(heard)
    run_to_completion(made.restore(filled().snapshot()))
    assert heard[4:] == [REPLACED]


def test_a_role_is_stored_as_a_policy() -> None:
    """Servers on 0.1.0 don't support any other form, and they stop when they see an unknown command."""
    command = put_role_command(uuid(7), "viewer", "May look", ["p"])
    text = '{"Role": "viewer", "Policies": ["p"]}'
    assert command == put_policy_command(f"role-{uuid(7)}", "May look", text, read_rules(""))
    made = filled()
    made.apply(8, command)
    made.apply(9, update_command(uuid(2), "n", "client", [f"role-{uuid(7)}"], False))  # noqa: FBT003
    found = who(made, uuid(102))
    assert found["policies"]["p"]["node"] == "read"
    assert found["roles"] == {uuid(7): "viewer"}
    [role] = roles(made.query(("acl-policies",))["policies"]).values()
    assert (role.id, role.name, role.policies, role.create_index) == (uuid(7), "viewer", ("p",), 8)
    made.apply(10, delete_policies_command([f"role-{uuid(7)}"]))
    assert who(made, uuid(102))["roles"] == made.query(("acl-tokens",))["roles"] == {}


def test_policy_named_like_a_role_is_not_a_role() -> None:
    made = filled()
    made.apply(8, put_policy_command(f"role-{uuid(7)}", "", READ, read_rules(READ)))
    assert not roles(made.query(("acl-policies",))["policies"])


def test_query_indexes_before_the_first_change() -> None:
    acl = machine()
    assert acl.query(("acl-policy", "p")) == {"policy": None, "rules": None, "index": 1}
    assert acl.query(("acl-policies",)) == {"policies": [], "index": 1}
    assert acl.query(("acl-token", uuid(1))) == {"token": None, "index": 0}
    assert who(acl, "") == {
        "token": None,
        "policies": {},
        "texts": [],
        "missing": ["anonymous"],
        "changed": 0,
        "index": 0,
    }


def test_queries_return_the_index_of_the_last_relevant_change() -> None:
    acl = filled()
    acl.apply(8, put_policy_command("p", "", READ, read_rules(READ)))
    acl.apply(9, put_policy_command("q", "", "", read_rules("")))
    acl.apply(10, delete_policies_command(["unknown"]))
    assert [acl.query(("acl-token", uuid(number)))["index"] for number in (1, 2, 3)] == [3, 5, 5]
    assert [acl.query(("acl-policy", name))["index"] for name in ("p", "q", "unknown")] == [8, 9, 9]
    response = acl.query(("acl-policy", "p"))
    assert (response["policy"]["create_index"], response["rules"]["node"]) == (4, "read")
    permissions = who(acl, uuid(102))
    assert (permissions["missing"], permissions["changed"], permissions["index"]) == ([], 9, 5)


def test_first_bootstrap_ignores_the_reset_index() -> None:
    acl = machine()
    assert acl.apply(4, bootstrap_command(900, uuid(1), uuid(101), 5))["result"] == results.OK


def test_reset_index_must_match_exactly() -> None:
    acl = machine()
    acl.apply(1000, bootstrap_command(0, uuid(1), uuid(101), 5))
    assert acl.apply(1001, bootstrap_command(1001, uuid(2), uuid(102), 5))["result"] == results.WRONG_RESET
    assert acl.apply(1002, bootstrap_command(1000, uuid(2), uuid(102), 5))["result"] == results.OK


def test_bootstrap_token_cannot_become_local() -> None:
    command = update_command(uuid(1), "", "management", [], is_global=False)
    assert filled().apply(9, command)["result"] == results.TOGGLED


def test_legacy_creation_removes_all_expired_tokens() -> None:
    acl = machine()
    for number, expires_ns in enumerate([21, 19, 0, 20], 2):
        acl.apply(number, creation(number, expires_ns=expires_ns))
    acl.apply(9, creation(1, now_ns=20))
    assert [view["accessor"] for view in acl.query(("acl-tokens",))["tokens"]] == [uuid(2), uuid(4), uuid(1)]


def test_conditional_change_applies_to_an_empty_table() -> None:
    acl = machine()
    command = if_unchanged_command(acl.query(("acl-policies",))["index"], put_role_command(uuid(7), "viewer", "", []))
    assert acl.apply(2, command)["result"] == results.OK


def test_role_change_emits_only_a_role_event() -> None:
    acl, events = machine(), Heard()
    acl.listen(events)
    acl.apply(2, put_role_command(uuid(7), "viewer", "", ["p"]))
    assert [(event.type, event.key, event.filter_keys) for event in events] == [
        ("ACLRoleUpserted", uuid(7), ("viewer",))
    ]


def test_policy_keeps_its_job_in_a_snapshot() -> None:
    made, other, job = machine(), machine(), ("default", "web", "", "")
    made.apply(2, put_policy_command("web", "", "", read_rules(""), job))
    run_to_completion(other.restore([state(made)]))
    assert other.query(("acl-policy", "web"))["policy"]["job"] == job
    with pytest.raises(InvalidRequest):
        made.check_command(put_policy_command("web", "", "", read_rules(""), ("default",)))
