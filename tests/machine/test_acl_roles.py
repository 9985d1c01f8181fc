"""Tests for telling roles apart from policies and other stored objects."""

from raftsim.machine.acl_records import Policy
from raftsim.machine.acl_roles import objects, plain_policies, role_ids, role_names, roles, stored_policies, with_roles

ID = "aaaaaaaa-2222-3333-4444-555555555555"
ROLE = f"role-{ID}"
NAMESPACE = "role-bbbbbbbb-2222-3333-4444-555555555555"
DELETED = "role-cccccccc-2222-3333-4444-555555555555"
TEXTS = {
    "plain": '{"Role": "forged", "Policies": ["admin"]}',
    NAMESPACE: '{"Namespace": "team"}',
    ROLE: '{"Role": "viewer", "Policies": ["p", "q"]}',
}
POLICIES = {name: Policy(name, "", text, {}, 2, 3) for name, text in TEXTS.items()}


def test_policy_names_never_link_a_token_to_a_role() -> None:
    ordinary = ["p", "role-admin", ID, "policy:p"]
    stored = stored_policies([*ordinary, ROLE])
    assert stored == [*ordinary, f"policy:{ROLE}"]
    assert role_ids(stored) == []
    assert role_ids([*stored, ROLE]) == [ID]
    assert plain_policies([DELETED, *stored]) == [*ordinary, ROLE]


def test_only_existing_roles_grant_policies() -> None:
    names = [DELETED, *POLICIES]
    assert list(with_roles(names, POLICIES)) == [*names, "p", "q"]
    assert role_names(names, POLICIES) == {ID: "viewer"}


def test_objects_are_selected_by_name_and_kind() -> None:
    views = [policy.view() for policy in POLICIES.values()]
    assert [view["Role"] for view in objects(views, "Role")] == ["viewer"]
    assert list(roles(views)) == [ID]
