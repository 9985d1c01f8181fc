"""`raftsim acl role` against a scripted server."""

import json

from tests.cli.commands.test_acl import ID, sent
from tests.cli.stub import Stub
from tests.cli.terminal import run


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


def test_role_update_merges_or_replaces_policies(stub: Stub) -> None:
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
