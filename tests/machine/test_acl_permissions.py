"""Tests for how `Access` matches and ranks stored rules. See test_acl_policy.py for complete policies."""

from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import permutations, product

import pytest

from raftsim.machine.acl_permissions import EVERYTHING, Access
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.base import run_to_completion


def access(*variables: tuple[str, str, list[str]]) -> Access:
    return Access(policies={"p": {**read_rules(""), "variables": variables}})


@pytest.mark.parametrize("glob", ["ab", "*", "a*", "*b", "ab*ba", "*a*", "a**b", "*ab*ba*", "a*a*a", "*a*a*", "*b*aba"])
def test_wildcards_match_like_shell_patterns(glob: str) -> None:
    token = access(("default", glob, ["read"]))
    for length in range(6):
        for path in map("".join, product("ab", repeat=length)):
            assert run_to_completion(token.variable("default", path, "read")) == fnmatchcase(path, glob), path


@pytest.mark.parametrize(
    ("closer", "broader"),
    [
        (("team", "app/db"), ("team*", "app/db*")),
        (("team", "app/db"), ("team", "app/db*")),
        (("team", "*/db"), ("team", "ap*")),
        (("team", "*/db"), ("team", "a*p****")),
        (("team", "*/*d*b*"), ("team", "ap*")),
        (("*eam", "*"), ("t*e****", "*")),
        (("*e*a*m*", "*"), ("te*", "*")),
        (("*", "app/db"), ("team", "a*")),
        (("*eam", "*"), ("t*", "a*")),
    ],
)
def test_exact_match_or_most_literal_characters_wins(closer: tuple[str, str], broader: tuple[str, str]) -> None:
    for rules in permutations([(*closer, ["read"]), (*broader, ["write"]), ("other", "app/db", ["write"])]):
        assert run_to_completion(access(*rules).variable("team", "app/db", "read"))
        assert not run_to_completion(access(*rules).variable("team", "app/db", "write"))


@pytest.mark.parametrize(("namespace", "expected"), [("team", True), ("*", True), ("other", False), ("", False)])
def test_any_variable_requires_a_rule_that_does_not_deny(namespace: str, expected: bool) -> None:
    assert run_to_completion(access(("team", "a", ["read"])).any_variable(namespace)) == expected
    assert not run_to_completion(access(("team", "a", ["deny"])).any_variable(namespace))
    assert run_to_completion(EVERYTHING.any_variable(namespace))


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ("", []),
        ('policy = "read"', ["license-read", "keyring-read"]),
        ('policy = "read" capabilities = ["snapshot-save"]', ["snapshot-save", "license-read", "keyring-read"]),
        ('capabilities = ["snapshot-save", "deny"]', []),
    ],
)
def test_operator_capabilities(rule: str, expected: list[str]) -> None:
    token = Access(policies={"p": read_rules(f"operator {{ {rule} }}")})
    capabilities = ["snapshot-save", "license-read", "keyring-read", "keyring-rotate"]
    assert [name for name in capabilities if run_to_completion(token.operator_capability(name))] == expected
    assert all(run_to_completion(replace(token, management=True).operator_capability(name)) for name in capabilities)


def test_equal_permissions_are_the_same_cache_key() -> None:
    token = access(("team", "a", ["read"]))
    assert len({token, replace(token, missing=["q"], as_of=9)}) == 1
    assert access(("team", "b", ["read"])) != token


def test_default_access_grants_nothing_and_never_expires() -> None:
    assert not Access().agent("read")
    assert (Access().expires_ns, Access().as_of) == (0, 0)
