"""A handler's work between two yields stays small, whatever clients send or have stored.

Work is measured in function calls, which don't depend on the speed of the machine.
"""

from functools import partial
from urllib.parse import quote

import pytest

from raftsim.http.go_json import MAX_VALUES, encode
from tests.call_count import counted_calls
from tests.http.acl import simulated
from tests.http.acl.simulated import SimulatedAclCluster

CALLS_PER_SLICE = 15_000
LONG = "a" * 128
POLICIES = [f"p{number}" for number in range(12)]


def measured(cluster, *request, **options):
    """Return the reply to a request, and the calls in each of its handler's steps and slices."""
    counts = []

    def counted(function, *args):
        try:
            with counted_calls() as calls:
                return function(*args)
        finally:
            counts.append(calls.total)

    def run_slices(work):
        try:
            while True:
                counted(next, work)
        except StopIteration as stop:
            return stop.value

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(simulated, "run_to_completion", run_slices)
        for name in ("handle", "render_outcome"):
            patch.setattr(simulated, name, partial(counted, getattr(simulated, name)))
        return cluster.ask(*request, **options), counts


@pytest.fixture(scope="module")
def cluster():
    cluster = SimulatedAclCluster()
    cluster.ask("PUT", f"/v1/var/{LONG}", {"Items": {"a": "b"}})
    cluster.token(LONG, Name=LONG)
    paths = "".join(f'path "{"*a" * 100}*{number}" {{}}' for number in range(20))
    for name in POLICIES:
        writable = 'path "*" { capabilities = ["write", "list"] }'
        cluster.policy(name, f'namespace "*" {{ variables {{ {paths} {writable} }} }} # keyring-{name}')
    return cluster


@pytest.mark.parametrize(("path", "field"), [("vars", "Path"), ("acl/tokens", "Name"), ("acl/tokens", "Policies")])
def test_simulated_server_does_not_backtrack(cluster, path, field):
    assert len(cluster.ask("GET", f"/v1/{path}?filter={field}+matches+{quote('`a{128}`')}").json) == 1
    assert cluster.ask("GET", f"/v1/{path}?filter={field}+matches+`(a*)*=`").json == []


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "vars", 200),
        ("GET", "vars?stale", 200),
        ("GET", f"var/{LONG}", 403),
        ("PUT", f"var/{LONG}?cas=0", 409),
        ("GET", "operator/keyring/keys", 403),
    ],
)
def test_permission_check_yields(cluster, method, path, status):
    secret = cluster.token(*POLICIES)["SecretID"]
    reply, counts = measured(cluster, method, f"/v1/{path}", {"Items": {"a": "c"}}, token=secret)
    assert reply.status == status
    assert "Items" not in reply.text
    assert max(counts) < CALLS_PER_SLICE


@pytest.mark.parametrize(
    ("path", "body", "error"),
    [
        ("var/a?lock-acquire", {"Lock": {"TTL": "1s" * 50_000}}, "invalid duration"),
        ("var/a", {"Path": "é", "Unknown": [{}] * 30_000}, "missing required Items"),
        ("var/a", {"Items": dict.fromkeys(range(MAX_VALUES), "")}, f"more than {MAX_VALUES} JSON values"),
        ("raftsim/members", {"changes": [{"op": "voter", "address": "a." * 1000 + "a:1"}]}, "invalid address"),
        ("namespace", {"Name": "a" * 100_000}, "Invalid namespace"),
        ("namespace", {"Name": "a", "Quota": "a" * 100_000}, "non-existent quota"),
    ],
)
def test_large_body_is_rejected_quickly(cluster, path, body, error):
    reply, counts = measured(cluster, "PUT", f"/v1/{path}", body)
    assert error in reply.text
    assert max(counts) < CALLS_PER_SLICE


def test_handlers_that_read_every_variable_yield():
    cluster = SimulatedAclCluster()
    for number in range(1500):
        cluster.begin("PUT", f"/v1/var/a?namespace=n{number}", {"Items": {"a": "b"}})
    cluster.pass_time(1)
    [key] = cluster.ask("GET", "/v1/operator/keyring/keys").json
    cluster.ask("PUT", "/v1/operator/keyring/rotate")
    for method, path, expected in [
        ("GET", "namespaces", "n1499"),
        ("GET", "namespace/n7", "n7"),
        ("DELETE", f"operator/keyring/key/{key['KeyID']}", "root key in use"),
    ]:
        reply, counts = measured(cluster, method, f"/v1/{path}")
        assert expected in reply.text
        assert max(counts) < CALLS_PER_SLICE / 3, path


@pytest.mark.parametrize(
    ("rules", "status"),
    [
        ("namespace {" + "a{}" * 2000 + "}", 200),
        ('namespace "a" {}' * 1000, 200),
        ("#\n" * 5000 + "operator {}", 200),
        ('namespace "a" { variables { path {' + "a{}" * 3000 + "}}}", 400),
        ("a = [" + "1," * 2000 + "]", 400),
    ],
    ids=["names", "blocks", "comments", "paths", "list"],
)
def test_long_policy_is_parsed_and_rendered_in_slices(cluster, rules, status):
    reply, counts = measured(cluster, "PUT", "/v1/acl/policy/long", {"Name": "long", "Rules": rules})
    assert reply.status == status
    assert max(counts) < CALLS_PER_SLICE
    if status == 200:
        reply, counts = measured(cluster, "GET", "/v1/acl/policy/long?pretty")
        assert reply.text == encode(reply.json, pretty=True).decode()
        assert max(counts) < CALLS_PER_SLICE


def test_keyring_check_parses_each_text_once(cluster, monkeypatch):
    acl = simulated._Acl(0)
    monkeypatch.setattr(simulated, "_Acl", lambda _: acl)
    secret = cluster.token("keys", *POLICIES)["SecretID"]
    calls = []
    for capability, status in [("keyring-read", 200), ("keyring-rotate", 403)]:
        cluster.policy("keys", f'operator {{ capabilities = ["{capability}"] }}')
        reply, counts = measured(cluster, "GET", "/v1/operator/keyring/keys", token=secret)
        assert reply.status == status
        calls.append(sum(counts))
    assert calls[1] < calls[0] / 5


def test_namespace_deletion_does_not_wait_behind_slow_work(cluster, monkeypatch):
    """Its check for variables would be outdated after the wait."""
    cluster.ask("PUT", "/v1/namespace", {"Name": "empty"})
    monkeypatch.setattr(simulated, "run_to_completion", lambda _: pytest.fail("the request waited for a time slice"))
    assert cluster.ask("DELETE", "/v1/namespace/empty").status == 200
