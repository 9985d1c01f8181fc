"""Test roles and policies on a live server. A token inherits its roles' policies, even as they change."""

from http.client import HTTPConnection
from typing import Any

import pytest

from tests.http.acl.server import NOBODY, AclServer

pytestmark = pytest.mark.live

MEMBERS = 'node { policy = "read" }'


def role(server: AclServer, name: str, *policies: str, **fields: Any) -> dict[str, Any]:
    wanted = {"Name": name, "Policies": [{"Name": policy} for policy in policies], **fields}
    answer = server.ask("PUT", "/v1/acl/role", wanted)
    assert answer.status == 200, answer.text
    made: dict[str, Any] = answer.json
    return made


def may_read_members(server: AclServer, token: dict[str, Any]) -> bool:
    return server.ask("GET", "/v1/agent/members", token=token["SecretID"]).status == 200


def test_token_inherits_policies_from_its_roles(server: AclServer) -> None:
    server.policy("members", MEMBERS)
    server.policy("nothing", "")
    made = role(server, "viewer", "members", Description="May look")
    token = server.token("nothing", Roles=[{"Name": "viewer"}])
    link = {"ID": made["ID"], "Name": "viewer"}
    assert (token["Policies"], token["Roles"]) == (["nothing"], [link])
    assert server.ask("GET", f"/v1/acl/token/{token['AccessorID']}").json == token
    assert server.ask("GET", "/v1/acl/token/self", token=token["SecretID"]).json == token
    assert [one["Roles"] for one in server.ask("GET", "/v1/acl/tokens?filter=nothing+in+Policies").json] == [[link]]
    own = server.ask("GET", "/v1/acl/policy/self", token=token["SecretID"]).json
    assert [policy["Name"] for policy in own] == ["members", "nothing"]
    assert may_read_members(server, token)

    changed = {**made, "Name": "other", "Policies": [{"Name": "nothing"}]}
    renamed = server.ask("PUT", f"/v1/acl/role/{made['ID']}", changed).json
    assert (renamed["Name"], renamed["CreateIndex"]) == ("other", made["CreateIndex"])
    assert not may_read_members(server, token)
    assert server.ask("GET", "/v1/acl/token/self", token=token["SecretID"]).json["Roles"][0]["Name"] == "other"
    unchanged = server.ask("PUT", f"/v1/acl/token/{token['AccessorID']}", {**token, "Name": "n"}).json
    assert [one["ID"] for one in unchanged["Roles"]] == [made["ID"]]

    assert server.ask("DELETE", f"/v1/acl/role/{made['ID']}").status == 200
    assert server.ask("GET", f"/v1/acl/role/{made['ID']}").status == 404
    left = server.ask("GET", f"/v1/acl/token/{token['AccessorID']}").json
    assert left["Roles"] is None
    changed = server.ask("PUT", f"/v1/acl/token/{token['AccessorID']}", {**left, "Name": "m", "Policies": ["members"]})
    assert (changed.status, changed.json["Policies"]) == (200, ["members"])


def test_roles_are_read_by_id_and_by_name(server: AclServer) -> None:
    server.policy("members", MEMBERS)
    made, other = role(server, "one", "members"), role(server, "two", "members", "members")
    assert made["Policies"] == other["Policies"] == [{"Name": "members"}]
    for path in (made["ID"], "name/one"):
        assert server.ask("GET", f"/v1/acl/role/{path}").json == made
    assert {one["Name"] for one in server.ask("GET", "/v1/acl/roles").json} >= {"one", "two"}
    assert [one["Name"] for one in server.ask("GET", f"/v1/acl/roles?prefix={made['ID']}").json] == ["one"]

    secret = server.token(Roles=[{"ID": made["ID"]}])["SecretID"]
    assert server.ask("GET", "/v1/acl/roles", token=secret).json == [made]
    assert server.ask("GET", "/v1/acl/role/name/one", token=secret).json == made
    assert server.ask("GET", "/v1/acl/role/name/two", token=secret).status == 403


def test_role_is_not_accessible_as_a_policy(server: AclServer) -> None:
    server.policy("members", MEMBERS)
    name = f"role-{role(server, 'hidden', 'members')['ID']}"
    assert name not in server.ask("GET", "/v1/acl/policies").text
    for method in ("GET", "DELETE"):
        answer = server.ask(method, f"/v1/acl/policy/{name}")
        assert answer.status == 400
        assert "reserved for a role" in answer.text


def test_policy_includes_its_parsed_rules(server: AclServer) -> None:
    """This matches Nomad 1.11.3."""
    rules = 'operator { policy = "read" }\nnamespace "default" { variables { path "a/*" { capabilities = ["read"] } } }'
    server.policy("parsed", rules)
    paths = {"Paths": [{"Capabilities": ["read", "list"], "PathSpec": "a/*"}]}
    assert server.ask("GET", "/v1/acl/policy/parsed").json["RulesJSON"] == {
        **dict.fromkeys(("Agent", "ExtraKeysHCL", "HostVolumes", "Node", "NodePools", "Plugin", "Quota", "Sentinel")),
        "Namespaces": [{"Capabilities": None, "Name": "default", "Policy": "", "Variables": paths}],
        "Operator": {"Capabilities": ["license-read", "keyring-read"], "Policy": "read"},
        "Raw": rules,
    }


def test_token_lists_its_policies_as_submitted(server: AclServer) -> None:
    names = [f"role-{NOBODY}", "policy:members"]
    token = server.token(*names)
    assert (token["Policies"], token["Roles"]) == (names, None)


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ({"Name": "a b"}, "role 0 invalid: 1 error occurred:\n\t* invalid name 'a b'\n\n"),
        ({"Name": "x"}, "role 0 invalid: 1 error occurred:\n\t* at least one policy should be specified\n\n"),
        ({"Name": "x", "Policies": [{"Name": "nope"}]}, "cannot find policy nope"),
        ({"Name": "taken", "Policies": [{"Name": "p"}]}, "role with name taken already exists"),
        ({"ID": NOBODY, "Name": "x", "Policies": [{"Name": "p"}]}, f"cannot find role {NOBODY}"),
        ({"Name": 5}, "json: cannot unmarshal number into Go struct field structs.ACLRole.name"),
    ],
)
def test_invalid_roles_are_rejected(server: AclServer, body: object, text: str) -> None:
    server.policy("p", "")
    if not any(one["Name"] == "taken" for one in server.ask("GET", "/v1/acl/roles").json):
        role(server, "taken", "p")
    answer = server.ask("PUT", "/v1/acl/role", body)
    assert (answer.status, answer.text) == (400, text)


# Workload identity policies (`JobACL`) are validated as in Nomad. They have no effect, so a warning is logged.

PATH = "/v1/acl/policy/for-a-job"


@pytest.mark.parametrize(
    ("job", "problem"),
    [
        ({"JobID": "web"}, "namespace must be set to set job ID"),
        ({"Namespace": "default", "Group": "api"}, "job ID must be set to set group"),
        ({"Namespace": "default", "JobID": "web", "Task": "server"}, "group must be set to set task"),
    ],
)
def test_job_acl_field_requires_its_parent_field(server: AclServer, job: dict[str, str], problem: str) -> None:
    answer = server.ask("PUT", PATH, {"Name": "for-a-job", "JobACL": job})
    assert (answer.status, answer.text) == (400, f"policy 0 invalid: 1 error occurred:\n\t* {problem}\n\n")


def test_job_acl_logs_a_warning(server: AclServer) -> None:
    log = HTTPConnection(server.address, timeout=60)
    try:
        log.request("GET", "/v1/agent/monitor?plain=true&log_level=debug", headers={"X-Nomad-Token": server.management})
        lines = log.getresponse()
        assert b"streaming logs to a client" in lines.readline()
        job = {"Namespace": "default", "JobID": "web", "Group": "", "Task": ""}
        assert server.ask("PUT", PATH, {"Name": "for-a-job", "JobACL": job}).status == 200
        warning = b"policy 'for-a-job': JobACL has no effect"
        assert any(warning in line for line in lines)
    finally:
        log.close()


@pytest.mark.parametrize("job", [{}, {"namespace": "default", "JobID": "web"}])
def test_job_acl_reads_back(server: AclServer, job: dict[str, str]) -> None:
    def read_back() -> list[Any]:
        listed = server.ask("GET", "/v1/acl/policies?prefix=for-a-job").json
        return [policy["JobACL"] for policy in (server.ask("GET", PATH).json, *listed)]

    expected = {"Namespace": job.get("namespace", ""), "JobID": job.get("JobID", ""), "Group": "", "Task": ""}
    assert server.ask("PUT", PATH, {"Name": "for-a-job", "JobACL": job}).status == 200
    assert read_back() == [expected, expected]
    assert server.ask("PUT", PATH, {"Name": "for-a-job"}).status == 200
    assert read_back() == [None, None]


@pytest.mark.parametrize("value", [5, "n" * 257])
def test_job_acl_needs_short_strings(server: AclServer, value: object) -> None:
    answer = server.ask("PUT", PATH, {"Name": "for-a-job", "JobACL": {"Namespace": value}})
    assert answer.status == 400
    assert "JobACL" in answer.text


def test_empty_and_repeated_values_read_back(server: AclServer) -> None:
    assert server.token("twice", "twice")["Policies"] == ["twice", "twice"]
    assert server.ask("PUT", "/v1/namespace/bare", {"Name": "bare", "Meta": {}, "Capabilities": {}}).status == 200
    namespace = server.ask("GET", "/v1/namespace/bare").json
    server.ask("DELETE", "/v1/namespace/bare")
    assert (namespace["Meta"], set(namespace["Capabilities"].values())) == ({}, {None})


@pytest.mark.parametrize("policies", [[], None])
def test_token_without_policies_reads_back_as_written(server: AclServer, policies: list[str] | None) -> None:
    server.policy("members", MEMBERS)
    link = role(server, f"linked-{policies is None}".lower(), "members")
    for fields in ({"Type": "management"}, {"Type": "client", "Roles": [{"ID": link["ID"]}]}):
        made = server.ask("PUT", "/v1/acl/token", {**fields, "Policies": policies}).json
        stored = server.ask("GET", f"/v1/acl/token/{made['AccessorID']}").json
        assert made["Policies"] == stored["Policies"] == policies
        assert len(stored["Roles"] or ()) == len(fields.get("Roles", ()))
        assert may_read_members(server, made)
        server.ask("DELETE", f"/v1/acl/token/{made['AccessorID']}")
    assert server.ask("PUT", "/v1/acl/token", {"Type": "client", "Policies": policies}).status == 400
