"""Reading an object that raftsim doesn't have takes no more permission than in Nomad 1.11.3."""

import pytest

from tests.http.acl.simulated import SimulatedAclCluster

CAPABILITIES = (
    "list-jobs",
    "read-job",
    "read-job-scaling",
    "csi-list-volume",
    "host-volume-read",
    "list-scaling-policies",
    "read-scaling-policy",
)
POLICIES = {
    **{name: f'namespace "default" {{ capabilities = ["{name}"] }}' for name in CAPABILITIES},
    "other": 'namespace "other" { policy = "read" }',
    "node": 'node { policy = "read" }',
    "plugin": 'plugin { policy = "read" }',
    "pool": 'node_pool "def*" { policy = "read" }',
    "unrelated": 'quota { policy = "read" }',
}
ID = "11111111-1111-1111-1111-111111111111"
ALLOWED = {  # the policies that Nomad accepts for each path
    "jobs": ["list-jobs"],
    "jobs?namespace=other": ["other"],
    "jobs?namespace=*": ["list-jobs", "other"],
    **{path: ["read-job"] for path in ("jobs/statuses", "job/x", "job/x/allocations", "services", "service/x")},
    **{path: ["read-job"] for path in ("evaluations", f"evaluation/{ID}", "deployments", "allocations")},
    "job/x/scale": ["read-job", "read-job-scaling"],
    "scaling/policies": ["list-scaling-policies"],
    f"scaling/policy/{ID}": ["read-scaling-policy"],
    "volumes?type=csi": ["list-jobs", "csi-list-volume"],
    f"volume/host/{ID}": ["host-volume-read"],
    "plugins?type=csi": ["plugin"],
    "plugin/csi/x": ["plugin"],
    f"node/{ID}": ["node"],
    "node/pool/default": ["pool"],
    "node/pool/all": [],
    "acl/binding-rules": [],
    "acl/auth-method/x": [],
}
OPEN = ("acl/auth-methods", "node/pools", "services?namespace=*", "volumes?type=host", f"allocation/{ID}", "quotas")


@pytest.fixture(scope="module")
def servers():
    return SimulatedAclCluster()


@pytest.fixture(scope="module")
def secrets(servers):
    for name, rules in POLICIES.items():
        servers.policy(name, rules)
    return {name: servers.token(name)["SecretID"] for name in POLICIES}


@pytest.mark.parametrize("path", ALLOWED)
def test_reads_need_the_permission_that_nomad_needs(servers, secrets, path):
    expected = servers.ask("GET", f"/v1/{path}")
    assert expected.status in (200, 404)
    for name in ALLOWED[path]:
        assert servers.ask("GET", f"/v1/{path}", token=secrets[name]) == expected
    for secret in ("", secrets["unrelated"], ID):
        assert servers.ask("GET", f"/v1/{path}", token=secret).status == 403


@pytest.mark.parametrize("path", OPEN)
def test_reads_that_need_no_token(servers, path):
    assert servers.ask("GET", f"/v1/{path}", token="").status == servers.ask("GET", f"/v1/{path}").status


def test_node_pools_are_filtered(servers, secrets):
    lists = [servers.ask("GET", "/v1/node/pools", token=secret).json for secret in (None, secrets["pool"], "")]
    assert [[pool["Name"] for pool in pools] for pools in lists] == [["all", "default"], ["default"], []]


@pytest.mark.parametrize(("context", "policy"), [("jobs", "read-job"), ("nodes", "node"), ("all", "unrelated")])
def test_search(servers, secrets, context, policy):
    body = {"Prefix": "a", "Context": context}
    assert servers.ask("PUT", "/v1/search", body, token=secrets[policy]).status == 200
    assert servers.ask("PUT", "/v1/search", body, token="").status == (200 if context == "all" else 403)


@pytest.mark.parametrize(
    ("rules", "status"),
    [
        ([("*", "read")], 200),
        ([("default", "write")], 200),
        ([("other", "read")], 403),
        ([("*", "read"), ("default", "deny")], 403),
        ([("*", "deny"), ("def*", "read")], 200),
        ([("default", "read"), ("default", "deny")], 403),
    ],
)
def test_closest_namespace_rule_applies(servers, rules, status):
    names = [f"rule-{number}" for number in range(len(rules))]
    for name, (label, level) in zip(names, rules, strict=True):
        servers.policy(name, f'namespace "{label}" {{ policy = "{level}" }}')
    assert servers.ask("GET", "/v1/jobs?stale", token=servers.token(*names)["SecretID"]).status == status
