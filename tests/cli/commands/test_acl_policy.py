"""`raftsim acl policy` and `acl role` against a scripted server."""

import json
from pathlib import Path

import pytest

from tests.cli.commands.test_acl import ID, sent
from tests.cli.stub import Stub
from tests.cli.terminal import run

POLICY = {"Name": "p", "Description": "", "Rules": "agent {}", "CreateIndex": 3, "ModifyIndex": 4}


def test_roles(stub: Stub) -> None:
    role = {"ID": ID, "Name": "viewer", "Description": "", "Policies": [{"Name": "b"}, {"Name": "a"}]}
    stub.on("PUT", "/v1/acl/role", role | {"CreateIndex": 3, "ModifyIndex": 4})
    shown = f"""\
ID           = {ID}
Name         = viewer
Description  = <none>
Policies     = a,b
Create Index = 3
Modify Index = 4
"""
    create = ("acl", "role", "create", "-name=viewer")
    assert run(*create, "-policy=b", "-policy=a", "-policy=b", NOMAD_ADDR=stub.address) == (0, shown, "")
    assert sent(stub) == {"Name": "viewer", "Description": "", "Policies": [{"Name": "b"}, {"Name": "a"}]}
    no_policy = "At least one policy name must be specified using the -policy flag\n"
    assert run(*create, NOMAD_ADDR=stub.address) == (1, "", no_policy)
    stub.on("GET", "/v1/acl/roles", [role])
    table = f"ID                                    Name    Description  Policies\n{ID}  viewer  <none>       a,b\n"
    assert run("acl", "role", "list", NOMAD_ADDR=stub.address) == (0, table, "")
    stub.on("GET", "/v1/acl/role/name/viewer", role)
    assert json.loads(run("acl", "role", "info", "-by-name", "-json", "viewer", NOMAD_ADDR=stub.address).out) == role
    stub.on("DELETE", f"/v1/acl/role/{ID}")
    deleted = run("acl", "role", "delete", ID, NOMAD_ADDR=stub.address)
    assert deleted == (0, f"ACL role {ID} successfully deleted\n", "")


def test_an_update_of_a_role_adds_policies_or_replaces_all(stub: Stub) -> None:
    path = f"/v1/acl/role/{ID}"
    stub.on("GET", path, {"ID": ID, "Name": "viewer", "Description": "d", "Policies": [{"Name": "a"}]})
    stub.on("PUT", path, {})
    update = ("acl", "role", "update")
    assert run(*update, "-policy=b", "-policy=a", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {"ID": ID, "Name": "viewer", "Description": "d", "Policies": [{"Name": "a"}, {"Name": "b"}]}
    assert run(*update, "-no-merge", "-name=n", "-policy=b", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {"ID": ID, "Name": "n", "Description": "", "Policies": [{"Name": "b"}]}
    nothing = "Please provide at least one flag to update the ACL role\n"
    assert run(*update, ID, NOMAD_ADDR=stub.address) == (1, "", nothing)


@pytest.mark.slow
def test_policies(stub: Stub, tmp_path: Path) -> None:
    stub.on("PUT", "/v1/acl/policy/p")
    stub.on("DELETE", "/v1/acl/policy/p")
    stub.on("GET", "/v1/acl/policy/p", POLICY)
    stub.on("GET", "/v1/acl/policies", [POLICY])
    (tmp_path / "p.hcl").write_text("agent {}")
    apply = ("acl", "policy", "apply", "-description=d", "p")
    wrote = (0, 'Successfully wrote "p" ACL policy!\n', "")
    assert run(*apply, str(tmp_path / "p.hcl"), NOMAD_ADDR=stub.address) == wrote
    assert sent(stub) == {"Name": "p", "Description": "d", "Rules": "agent {}"}
    assert run(*apply, "-", stdin="node {}", NOMAD_ADDR=stub.address) == wrote
    assert sent(stub)["Rules"] == "node {}"
    stub.on(
        "PUT", "/v1/acl/policy/x", "policy 0 invalid: 1 error occurred:\n\t* failed to parse rules: line 2: y\n\n", 400
    )
    bad = run("acl", "policy", "apply", "x", "-", stdin="node", NOMAD_ADDR=stub.address)
    assert bad == (1, "", "Error writing policy: standard input: line 2: y\n")
    stub.on("PUT", "/v1/acl/policy/x", "policy 0 invalid: 1 error occurred:\n\t* invalid name 'x'\n\n", 400)
    bad = run("acl", "policy", "apply", "x", "-", stdin="node", NOMAD_ADDR=stub.address)
    assert bad.err == "Error writing policy: Unexpected response code: 400 (policy 0 invalid: invalid name 'x')\n"
    place = ("-namespace=n", "-job=j", "-group=g")
    assert run(*apply, *place, "-", stdin="node {}", NOMAD_ADDR=stub.address) == wrote
    assert sent(stub)["JobACL"] == {"Namespace": "n", "JobID": "j", "Group": "g", "Task": ""}
    refused = run(*apply, "-namespace=n", "-group=g", "-", stdin="node {}", NOMAD_ADDR=stub.address)
    assert refused == (1, "", "-job is required if -group is set\n")
    shown = "Name        = p\nDescription = <none>\nCreateIndex = 3\nModifyIndex = 4\n\nRules\n\nagent {}\n"
    assert run("acl", "policy", "info", "p", NOMAD_ADDR=stub.address) == (0, shown, "")
    listed = run("acl", "policy", "list", NOMAD_ADDR=stub.address)
    assert listed == (0, "Name  Description\np     <none>\n", "")
    deleted = run("acl", "policy", "delete", "p", NOMAD_ADDR=stub.address)
    assert deleted == (0, "Successfully deleted p policy!\n", "")
