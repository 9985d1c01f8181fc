"""Tests for policy syntax, and for combining the permissions of several policies."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import (
    MAX_RULES_BYTES,
    InvalidRules,
    grants_in,
    is_rules,
    read_rules,
    rules_json,
)
from raftsim.machine.base import run_to_completion

NOTHING = read_rules("")
HCL = """
# every key of a policy
namespace "default" {
  policy       = "write"     // about jobs: no effect
  capabilities = ["submit-job",]
  variables {
    path "app/*" { capabilities = ["read", "list", "read"] }
    path "app/\\"x\\"" { capabilities = ["deny"] }
  }
}
namespace "team-*" { variables { path "*" { capabilities = ["write"] } } }
/* two
   lines */
operator { policy = "read" capabilities = ["snapshot-save"] }
agent { policy = "write" }
node = { policy = "deny" }
plugin { policy = "read" }
"""
JSON = r"""
{"namespace": [
   {"default": {"policy": "write", "variables": {"path": {
      "app/*": {"capabilities": ["read", "list"]}, "app/\"x\"": {"capabilities": ["deny"]}}}}},
   {"team-*": {"variables": {"path": {"*": {"capabilities": ["write"]}}}}}],
 "operator": {"policy": "read", "capabilities": ["snapshot-save"]},
 "agent": {"policy": "write"}, "node": {"policy": "deny"}}
"""


def access(*texts: str) -> Access:
    return Access(policies={str(number): read_rules(text) for number, text in enumerate(texts)})


def paths(**rules: str) -> str:
    """Build a policy for variables in `default`. `a="read list"` sets the rule for path `a`, and `_` stands for `*`."""
    blocks = "".join(
        f'path "{path.replace("_", "*")}" {{ capabilities = [{", ".join(f"{word!r}" for word in words.split())}] }} '
        for path, words in rules.items()
    ).replace("'", '"')
    return f'namespace "default" {{ variables {{ {blocks} }} }}'


def test_hcl_and_json_give_the_same_rules() -> None:
    assert read_rules(HCL) == read_rules(JSON)
    assert read_rules(HCL) == {
        "agent": "write",
        "node": "deny",
        "operator": "read",
        "operator_capabilities": ["snapshot-save"],
        "variables": [
            ["default", "app/*", ["list", "read"]],
            ["default", 'app/"x"', []],
            ["team-*", "*", ["write"]],
        ],
    }


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('{"operator": {"policy": null}}', "operator: policy must be one of read, write, deny, scale, got null"),
        ('operater { policy = "read" }', 'unknown key "operater"'),
        ('operator { policy = "reed" }', 'operator: policy must be one of read, write, deny, scale, got "reed"'),
        ('plugin { policy = "scale" }', 'plugin: policy must be one of read, list, write, deny, got "scale"'),
        ("agent {}", "agent: policy is missing"),
        ("node {}", "node: policy is missing"),
        ("plugin {}", "plugin: policy is missing"),
        ('agent { access = "read" }', 'agent: unknown key "access"'),
        ('agent { role = "read" }', 'agent: unknown key "role"'),
        ("operator { access = [] }", 'operator: unknown key "access"'),
        ("operator { variables {} }", 'operator: unknown key "variables"'),
        ("operator { capabilities = [5] }", "operator: capabilities must be a list of strings"),
        ('namespace "a" { volumes {} }', 'namespace "a": unknown key "volumes"'),
        ('namespace "a" { variables { key "x" {} } }', 'namespace "a": variables: unknown key "key"'),
        ('namespace "a" { variables { path "x" { access = [] } } }', 'path "x": unknown key "access"'),
        ('quota { policy = "" }', 'quota: policy must be one of read, write, deny, scale, got ""'),
        ('agent { policy = "deny" } agent { policy = "write" }', "duplicate agent block"),
        ('operator { polcy = "read" }', 'operator: unknown key "polcy"'),
        ('agent { capabilities = ["read"] }', 'agent: unknown key "capabilities"'),
        ('operator { capabilities = ["fly"] }', 'operator: unknown capability "fly"'),
        ("operator { capabilities = 5 }", "operator: capabilities must be a list of strings"),
        ('operator = "read"', "operator must be a block"),
        ('sentinel { capabilities = ["read"] }', 'sentinel: unknown capability "read"'),
        ('namespace "a b" { }', 'invalid namespace "a b"'),
        ("namespace {}", "namespace block is missing a name"),
        (
            'namespace "a" { policy = "reed" }',
            'namespace "a": policy must be one of read, write, deny, scale, got "reed"',
        ),
        ('namespace "a" { capabilities = ["fly"] }', 'namespace "a": unknown capability "fly"'),
        ('node_pool "a.b" { policy = "read" }', 'invalid node_pool "a.b"'),
        ('host_volume "a_b" { policy = "read" }', 'invalid host_volume "a_b"'),
        ('host_volume "a" { capabilities = ["read"] }', 'host_volume "a": unknown capability "read"'),
        ('namespace "a" { job = 5 }', 'namespace "a": unknown key "job"'),
        ('namespace "a" { variables { paths "x" { } } }', 'namespace "a": variables: unknown key "paths"'),
        ('namespace "a" { variables { } }', 'namespace "a": variables: missing path'),
        ('namespace "a" { variables { path {} path "x" {} } }', 'namespace "a": variables: missing path'),
        ('namespace "a" { variables { path "/x" { } } }', "path \"/x\": a path cannot start with a leading '/'"),
        ('namespace "a" { variables { path "" { } } }', 'path "": a path must be 1 to 256 characters long'),
        ('namespace "a" { variables { path "x" { capabilities = ["rad"] } } }', 'path "x": unknown capability "rad"'),
        ('namespace "a" { variables { path "x" { policy = "read" } } }', 'path "x": unknown key "policy"'),
        ('\noperator {\n  policy = "read"\n', 'line 2: "{" is never closed'),
        ("\n\n}", "line 3: expected a key, got }"),
        (
            "operator { policy = read }",
            "line 1: expected a quoted string, a number, true, false, a list, or a block, got an unquoted word",
        ),
        ("operator { policy = <<E\nread\n}", "line 1: unexpected '<'"),
        ('operator {\npolicy = "read\n}', "line 2: unterminated string"),
        ('operator { policy = "\\q" }', 'line 1: invalid escape sequence, got "\\q"'),
        ('operator { policy = "\\ud800" }', 'line 1: invalid escape sequence, got "\\ud800"'),
        ("operator { capabilities = [1 2] }", 'line 1: expected "," or "]", got 2'),
        ("a { " * 20, "line 1: blocks can't be nested more than 16 levels deep, got a"),
        (r'a = "\UA001F600"', r'line 1: invalid escape sequence, got "\UA001F600"'),
        pytest.param("# \udcff", "the rules aren't valid UTF-8", id="surrogate"),
        ("a " * 20, "line 1: too many labels (the limit is 16 levels), got a"),
        ("a = " + "[" * 20, "line 1: lists can't be nested more than 16 levels deep, got ["),
        ('{"operator": ', "expected a quoted string, a number, true, false, a list, or a block, got end of input"),
        ('{"agent": {"policy": "read"}} x', "line 1: expected end of input, got x"),
        ("# only a comment", "the policy contains no rules"),
        ("\n", "the policy contains no rules"),
        ("{}", "the policy contains no rules"),
        ('{"agent": [1]}', "agent must be a block"),
        ("#" * (MAX_RULES_BYTES + 1), f"the rules exceed the limit of {MAX_RULES_BYTES} bytes"),
    ],
)
def test_invalid_rules_are_rejected_with_a_reason(text: str, problem: str) -> None:
    with pytest.raises(InvalidRules) as caught:
        read_rules(text)
    assert str(caught.value) == problem


def test_deeply_nested_json_is_an_error() -> None:
    with pytest.raises(InvalidRules, match="blocks can't be nested more than 16 levels deep"):
        read_rules('{"a":' * 13_000)


WORDS = st.sampled_from(
    [
        '"a"',
        '"*"',
        "{",
        "}",
        "[",
        "]",
        "=",
        ",",
        "namespace",
        "variables",
        "path",
        "operator",
        "policy",
        "capabilities",
        '"read"',
        "5",
        "#",
        "\n",
    ]
)


@st.composite
def edited_policies(draw: st.DrawFn) -> str:
    """Replace or delete one word or line in a valid policy."""
    separator = draw(st.sampled_from("\n "))
    parts = draw(st.sampled_from([HCL, JSON])).split(separator)
    parts[draw(st.integers(0, len(parts) - 1))] = draw(st.just("") | WORDS)
    return separator.join(parts)


@given(edited_policies(), st.lists(WORDS, max_size=20).map(" ".join) | st.text(max_size=40))
def test_any_text_parses_or_raises_invalid_rules(edited: str, arbitrary: str) -> None:
    for text in (edited, arbitrary):
        with suppress(InvalidRules):
            assert is_rules(read_rules(text))


@pytest.mark.parametrize(
    "text",
    [
        'sentinel { policy = "write" }',
        'sentinel { capabilities = ["sentinel-read", "sentinel-submit", "sentinel-delete"] }',
        'operator { capabilities = ["keyring-rotate", "keyring-read", "keyring-delete"] }',
        'operator { policy = "scale" }',
        'agent { policy = "scale" }',
        "operator {}",
        'operator { policy = "" }',
        'sentinel { capabilities = ["deny"] }',
        'quota { policy = "read" } plugin { policy = "list" }',
        'node_pool "prod_1" { policy = "read" capabilities = ["delete"] }',
        'host_volume "tls-*" { capabilities = ["mount-readonly"] }',
        'namespace "default" { policy = "scale" capabilities = ["sentinel-override", "gc-allocation"] }',
        '{"agent": [{"policy": "scale",},],}',
        '\ufeff{"sentinel": {"policy": "read"}}',
    ],
)
def test_rules_without_an_effect_are_valid(text: str) -> None:
    """Servers on 0.1.0 must also be able to apply the result."""
    assert read_rules(text) == NOTHING


def test_machine_generated_json() -> None:
    """Generated JSON may have a list around each block, and trailing commas."""
    text = r"""{"namespace": [{"default": [{"variables": [{"path": [
        {"a\/\u0062": [{"capabilities": ["read",],},],},
    ],},],},],},],}"""
    assert read_rules(text)["variables"] == [["default", "a/b", ["read"]]]


@pytest.mark.parametrize(
    "plain", [None, {}, {**NOTHING, "more": 1}, {**NOTHING, "agent": "x"}, {**NOTHING, "variables": [["a", "b"]]}]
)
def test_invalid_parsed_rules_are_recognized(plain: object) -> None:
    assert is_rules(NOTHING)
    assert not is_rules(plain)


def test_levels_are_combined_and_deny_overrides_them() -> None:
    read, write, deny = (f'agent {{ policy = "{level}" }}' for level in ("read", "write", "deny"))
    assert not access("").agent("read")
    assert (access(read).agent("read"), access(read).agent("write")) == (True, False)
    assert access(read, write).agent("write")
    assert access(write).agent("read")
    assert not access(write, deny).agent("read")
    assert not access(write).node("read")
    assert Access(management=True).agent("write")


def test_operator_write_implies_snapshot_save() -> None:
    def may(*texts: str) -> bool:
        return run_to_completion(
            access(*(f"operator {{ {text} }}" for text in texts)).operator_capability("snapshot-save")
        )

    assert may('capabilities = ["snapshot-save"]')
    assert may('policy = "write"')
    assert not may('policy = "read"')
    assert not may('policy = "write"', 'capabilities = ["deny"]')
    assert not may('capabilities = ["snapshot-save"]', 'policy = "deny"')


@pytest.mark.parametrize(
    ("rules", "path", "may"),
    [
        ([paths(a="read")], "a", "list read"),
        ([paths(a="read")], "ab", ""),
        ([paths(a="write")], "a", "write"),
        ([paths(a="list"), paths(a="destroy")], "a", "list destroy"),
        ([paths(a="read deny")], "a", ""),
        ([paths(a="read"), paths(a="deny")], "a", "list read"),
        ([paths(a_="read", ab_="write")], "abc", "write"),
        ([paths(a_="read", ab_="deny")], "abc", ""),
        ([paths(a_="deny", ab="read")], "ab", "list read"),
        ([paths(_="read"), paths(_b="write")], "ab", "write"),
        ([paths(a_c_e="read")], "abcde", "list read"),
        ([paths(a_c_e="read")], "abde", ""),
        ([paths(a_a="read")], "a", ""),
    ],
)
def test_the_closest_rule_applies(rules: list[str], path: str, may: str) -> None:
    found = [
        word
        for word in ("list", "read", "write", "destroy")
        if run_to_completion(access(*rules).variable("default", path, word))
    ]
    assert found == may.split()
    assert not run_to_completion(access(*rules).variable("other", path, "list"))


def test_stored_deny_blocks_a_path_that_another_policy_allows() -> None:
    """Earlier releases stored `deny`. An upgrade must not expose a protected variable."""
    stored = {**NOTHING, "variables": [["default", "a", ["deny"]]]}
    found = Access(policies={"old": stored, "new": read_rules(paths(a="read"))})
    assert not run_to_completion(found.variable("default", "a", "read"))


def test_path_without_capabilities_blocks_access() -> None:
    rules = 'namespace "default" { variables { path "*" { capabilities = ["read"] } path "secret/*" {} } }'
    assert run_to_completion(access(rules).variable("default", "a", "read"))
    assert not run_to_completion(access(rules).variable("default", "secret/a", "list"))


def test_leading_slash_in_a_stored_path_is_ignored() -> None:
    """Version 0.1.0 accepted these rules but never matched them, so a `deny` left the secrets readable."""
    rows = [["default", "*", ["read"]], ["default", "/app/secret*", ["deny"]], ["default", "/app/open", ["write"]]]
    stored = {**NOTHING, "variables": rows}
    assert is_rules(stored)
    found = Access(policies={"old": stored})
    assert not run_to_completion(found.variable("default", "app/secret", "read"))
    assert not run_to_completion(found.variable("default", "/app/secret", "read"))
    assert run_to_completion(found.variable("default", "app/open", "write"))
    assert run_to_completion(found.variable("default", "app/other", "read"))


def test_namespace_can_also_be_a_pattern() -> None:
    wide = 'namespace "*" { variables { path "a" { capabilities = ["read"] } } }'
    close = 'namespace "team-*" { variables { path "a" { capabilities = ["deny"] } } }'
    assert run_to_completion(access(wide, close).variable("x", "a", "read"))
    assert not run_to_completion(access(wide, close).variable("team-1", "a", "read"))
    assert [run_to_completion(access(rules).any_variable("x")) for rules in (wide, close, "")] == [True, False, False]


def test_patterns_with_many_stars_are_fast() -> None:
    rule = f'namespace "default" {{ variables {{ path "{"*a" * 120}" {{ capabilities = ["read"] }} }} }}'
    assert not run_to_completion(access(rule).variable("default", "a" * 119, "read"))
    assert run_to_completion(access(rule).variable("default", "a" * 120, "read"))


@pytest.mark.parametrize(
    "change",
    [
        {"operator_capabilities": ["unknown"]},
        {"operator_capabilities": ""},
        {"variables": ""},
        {"variables": [5]},
        {"variables": [["a", "b", [], []]]},
        {"variables": [[1, "b", []]]},
        {"variables": [["a", 1, []]]},
        {"variables": [["a", "b", ["unknown"]]]},
        {"variables": [["a", "b", []]] * 1025},
    ],
)
def test_invalid_capabilities_and_paths_in_parsed_rules_are_recognized(change: dict[str, object]) -> None:
    assert not is_rules(NOTHING | change)


def test_path_count_limit() -> None:
    rules = {f"p{number}": "" for number in range(1024)}
    assert is_rules(read_rules(paths(**rules)))
    with pytest.raises(InvalidRules, match="more than 1024"):
        read_rules(paths(**rules, extra=""))


def test_path_length_limit() -> None:
    assert read_rules(paths(**{"a" * 256: ""}))["variables"] == [["default", "a" * 256, []]]
    with pytest.raises(InvalidRules, match="1 to 256"):
        read_rules(paths(**{"a" * 257: ""}))


def test_rules_of_the_maximum_size_are_accepted() -> None:
    assert read_rules(HCL.ljust(MAX_RULES_BYTES)) == read_rules(HCL)


@pytest.mark.parametrize(
    ("text", "key", "expected"),
    [
        ("", "Agent", None),
        ('agent { policy = "read" }', "Agent", {"Policy": "read"}),
        ("operator {}", "Operator", {"Policy": "", "Capabilities": None}),
        (
            'operator { policy = "read" capabilities = ["snapshot-save"] }',
            "Operator",
            {"Policy": "read", "Capabilities": ["snapshot-save", "license-read", "keyring-read"]},
        ),
        (
            'node_pool "a" { policy = "write" } node_pool "b" { policy = "deny" }',
            "NodePools",
            [
                {"Name": "a", "Policy": "write", "Capabilities": ["delete", "read", "write"]},
                {"Name": "b", "Policy": "deny", "Capabilities": ["deny"]},
            ],
        ),
        ('namespace "a" {}', "Namespaces", [{"Name": "a", "Policy": "", "Capabilities": None, "Variables": None}]),
    ],
)
def test_json_form_expands_policies_into_capabilities(text: str, key: str, expected: object) -> None:
    document = run_to_completion(rules_json(text))
    assert document is not None
    assert (document["Raw"], document[key]) == (text, expected)


@pytest.mark.parametrize(
    ("granted", "expected"),
    [("read", "read list"), ("list read", "list read"), ("write", "write"), ("read deny", "deny")],
)
def test_json_form_expands_path_capabilities(granted: str, expected: str) -> None:
    document = run_to_completion(rules_json(paths(a=granted)))
    assert document is not None
    assert document["Namespaces"][0]["Variables"] == {"Paths": [{"PathSpec": "a", "Capabilities": expected.split()}]}


@pytest.mark.parametrize("text", ["agent {", "agent {}", "unknown {}"])
def test_invalid_stored_rules_have_no_json_form(text: str) -> None:
    assert run_to_completion(rules_json(text)) is None


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('operator { capabilities = ["keyring-rotate", "snapshot-save"] }', ["snapshot-save", "keyring-rotate"]),
        ("operator {} # keyring-rotate", []),
        ('namespace "keyring-rotate" {}', []),
    ],
)
def test_keyring_capabilities_come_from_the_operator_block(text: str, expected: list[str]) -> None:
    blocks = run_to_completion(grants_in(text)).get("operator", [])
    keyring = sorted(name for _, names in blocks for name in names if name.startswith("keyring-"))
    assert [*read_rules(text)["operator_capabilities"], *keyring] == expected
