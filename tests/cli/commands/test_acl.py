"""`raftsim acl` against a scripted server: messages, output streams, and exit codes."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import run

ID = "76c0a2f5-6a87-4a9e-8f41-5d04dd9c8b7b"
MANAGEMENT: dict[str, Any] = {
    "ExpirationTTL": "",
    "AccessorID": ID,
    "SecretID": "s",
    "Name": "Bootstrap Token",
    "Type": "management",
    "Policies": None,
    "Roles": None,
    "Global": True,
    "Hash": "aGFzaA==",
    "CreateTime": "2026-01-02T03:04:05.123456789Z",
    "ExpirationTime": None,
    "CreateIndex": 8,
    "ModifyIndex": 9,
}
CLIENT = {
    **MANAGEMENT,
    "Name": "",
    "Type": "client",
    "Policies": ["a", "b"],
    "Global": False,
    "ExpirationTime": "2026-01-02T04:04:05Z",
}
SHOWN_MANAGEMENT = f"""\
Accessor ID  = {ID}
Secret ID    = s
Name         = Bootstrap Token
Type         = management
Global       = true
Create Time  = 2026-01-02 03:04:05.123456789 +0000 UTC
Expiry Time  = <none>
Create Index = 8
Modify Index = 9
Policies     = n/a
Roles        = n/a
"""
SHOWN_CLIENT = f"""\
Accessor ID  = {ID}
Secret ID    = s
Name         = <none>
Type         = client
Global       = false
Create Time  = 2026-01-02 03:04:05.123456789 +0000 UTC
Expiry Time  = 2026-01-02 04:04:05 +0000 UTC
Create Index = 8
Modify Index = 9
Policies     = [a b]

Roles
<none>
"""
DENIED = "Unexpected response code: 403 (Permission denied)\n"


def sent(stub: Stub) -> Any:
    return json.loads(stub.requests[-1].body)


def test_bootstrap(stub: Stub) -> None:
    stub.on("PUT", "/v1/acl/bootstrap", MANAGEMENT)
    assert run("acl", "bootstrap", NOMAD_ADDR=stub.address) == (0, SHOWN_MANAGEMENT, "")
    assert stub.requests[-1].body == ""
    templated = run("acl", "bootstrap", "-t", "{{.SecretID}}", NOMAD_ADDR=stub.address)
    assert templated == (0, "s\n", "")
    run("acl", "bootstrap", "-", stdin=f"{ID}\n", NOMAD_ADDR=stub.address)
    assert sent(stub) == {"BootstrapSecret": ID}


def test_second_bootstrap_fails(stub: Stub) -> None:
    stub.on("PUT", "/v1/acl/bootstrap", "ACL bootstrap already done (reset index: 8)", 400)
    done = run("acl", "bootstrap", NOMAD_ADDR=stub.address)
    text = "Error bootstrapping: Unexpected response code: 400 (ACL bootstrap already done (reset index: 8))\n"
    assert done == (1, "", text)
    missing = run("acl", "bootstrap", "/nowhere", NOMAD_ADDR=stub.address)
    assert missing == (1, "", "Error opening file: /nowhere: No such file or directory\n")


def test_create_a_token(stub: Stub) -> None:
    stub.on("PUT", "/v1/acl/token", CLIENT)
    stub.on("GET", "/v1/acl/policy/a", {"Name": "a"})
    made = run("acl", "token", "create", "-policy=a", "-policy", "b", "-ttl=1h", NOMAD_ADDR=stub.address)
    assert (made.code, made.out) == (0, SHOWN_CLIENT)
    assert made.err.startswith("Error fetching info on b policy: Unexpected response code: 404")
    wanted = {"Name": "", "Type": "client", "Global": False, "Policies": ["a", "b"], "ExpirationTTL": "1h"}
    assert sent(stub) == wanted


def test_create_a_token_with_roles(stub: Stub) -> None:
    stub.on("PUT", "/v1/acl/token", {**CLIENT, "Roles": [{"ID": ID, "Name": "viewer"}]})
    made = run("acl", "token", "create", "-role-name=viewer", f"-role-id={ID}", NOMAD_ADDR=stub.address)
    table = f"ID                                    Name\n{ID}  viewer\n"
    assert made == (0, SHOWN_CLIENT.removesuffix("<none>\n") + table, "")
    assert sent(stub)["Roles"] == [{"ID": ID}, {"Name": "viewer"}]


def test_create_a_token_with_known_ids(stub: Stub, tmp_path: Path) -> None:
    stub.on("PUT", "/v1/acl/token", CLIENT)
    secret = tmp_path / "secret.txt"
    secret.write_text("\ufeffthe-secret\r\n")
    made = run("acl", "token", "create", "-policy=a", f"-accessor={ID}", str(secret), NOMAD_ADDR=stub.address)
    assert made.code == 0
    assert [sent(stub)[key] for key in ("AccessorID", "SecretID")] == [ID, "the-secret"]
    for one in (f"-accessor={ID}", str(secret)):
        assert "-accessor" in run("acl", "token", "create", "-policy=a", one, NOMAD_ADDR=stub.address).err


def test_update_changes_only_the_given_fields(stub: Stub) -> None:
    path = f"/v1/acl/token/{ID}"
    stub.on("GET", path, CLIENT)
    stub.on("PUT", path, CLIENT)
    kept = {key: value for key, value in CLIENT.items() if key != "SecretID"}
    assert run("acl", "token", "update", "-name=n", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {**kept, "Name": "n"}
    assert run("acl", "token", "update", "-policy=c", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {**kept, "Policies": ["c"]}
    assert run("acl", "token", "update", "-type=management", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {**kept, "Type": "management", "Policies": [], "Roles": []}
    assert run("acl", "token", "update", "-role-name=viewer", ID, NOMAD_ADDR=stub.address).code == 0
    assert sent(stub) == {**kept, "Roles": [{"Name": "viewer"}]}


@pytest.mark.parametrize(("args", "path"), [(["self"], "self"), (["info", ID], ID)])
def test_token_info(stub: Stub, args: list[str], path: str) -> None:
    stub.on("GET", f"/v1/acl/token/{path}", CLIENT)
    assert run("acl", "token", *args, NOMAD_ADDR=stub.address) == (0, SHOWN_CLIENT, "")
    shown = run("acl", "token", *args, "-json", NOMAD_ADDR=stub.address, NOMAD_TOKEN="mine")
    assert json.loads(shown.out) == CLIENT
    assert stub.requests[-1].headers["X-Nomad-Token"] == "mine"


def test_policy_self(stub: Stub) -> None:
    stub.on("GET", "/v1/acl/policy/self", [{"Name": "readers"}])
    stub.on("GET", "/v1/acl/token/self", CLIENT)
    assert run("acl", "policy", "self", NOMAD_ADDR=stub.address).out.splitlines() == [
        "Name     Job ID         Group Name     Task Name",
        "readers  <unavailable>  <unavailable>  <unavailable>",
    ]
    stub.on("GET", "/v1/acl/token/self", MANAGEMENT)
    said = "This is a management token. No individual policies are assigned.\n"
    assert run("acl", "policy", "self", NOMAD_ADDR=stub.address) == (0, said, "")


def test_token_list(stub: Stub) -> None:
    stub.on("GET", "/v1/acl/tokens", [MANAGEMENT, CLIENT])
    table = f"""\
Name             Type        Global  Accessor ID                           Expired
Bootstrap Token  management  true    {ID}  false
<none>           client      false   {ID}  true
"""
    assert run("acl", "token", "list", NOMAD_ADDR=stub.address) == (0, table, "")
    stub.on("GET", "/v1/acl/tokens", [])
    assert run("acl", "token", "list", NOMAD_ADDR=stub.address) == (0, "No tokens found\n", "")


def test_delete_a_token(stub: Stub) -> None:
    stub.on("DELETE", f"/v1/acl/token/{ID}")
    assert run("acl", "token", "delete", ID, NOMAD_ADDR=stub.address) == (0, f"Token {ID} successfully deleted\n", "")


@pytest.mark.parametrize(
    ("args", "prefix"),
    [
        (["bootstrap"], "Error bootstrapping"),
        (["token", "create"], "Error creating token"),
        (["token", "list"], "Error listing ACL tokens"),
        (["token", "info", "x"], "Error fetching token"),
        (["token", "self"], "Error fetching self token"),
        (["token", "update", "x"], "Error fetching token"),
        (["token", "delete", "x"], "Error deleting token"),
        (["policy", "apply", "x", "-"], "Error writing policy"),
        (["policy", "list"], "Error listing ACL policies"),
        (["policy", "self"], "Error fetching policies"),
        (["policy", "info", "x"], "Error fetching policy"),
        (["policy", "delete", "x"], "Error deleting policy"),
        (["role", "create", "-name=x", "-policy=x"], "Error creating ACL role"),
        (["role", "list"], "Error listing ACL roles"),
        (["role", "info", "x"], "Error reading ACL role"),
        (["role", "update", "x"], "Error when retrieving ACL role"),
        (["role", "delete", "x"], "Error deleting ACL role"),
    ],
)
def test_permission_denied(stub: Stub, args: list[str], prefix: str) -> None:
    places = ("bootstrap", "token", "tokens", "token/x", "token/self", "policies", "policy/x", "policy/self")
    for method in ("GET", "PUT", "DELETE"):
        for place in (*places, "role", "roles", "role/x"):
            stub.on(method, f"/v1/acl/{place}", "Permission denied", 403)
    assert run("acl", *args, NOMAD_ADDR=stub.address) == (1, "", f"{prefix}: {DENIED}")


@pytest.mark.parametrize(
    "args", [["token", "info"], ["token", "list", "x"], ["policy", "apply", "x"], ["token", "create", "-type=x"]]
)
def test_usage_errors(args: list[str]) -> None:
    done = run("acl", *args)
    assert (done.code, done.out) == (1, "")
    assert f"For additional help try 'raftsim acl {args[0]} {args[1]} -help'" in done.err
