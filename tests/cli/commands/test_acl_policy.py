"""`raftsim acl policy` against a scripted server."""

from pathlib import Path

from tests.cli.commands.test_acl import sent
from tests.cli.stub import Stub
from tests.cli.terminal import run

POLICY = {"Name": "p", "Description": "", "Rules": "agent {}", "CreateIndex": 3, "ModifyIndex": 4}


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
