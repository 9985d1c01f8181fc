"""Variable specifications: `var put @file`, `var init`, and the -out formats that can be read back."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.cli.commands.test_var import CHANGED, PATH, VARIABLE
from tests.cli.stub import Stub
from tests.cli.terminal import run

HCL = """
path      = "app/config"
items {
  color = "blue", "a.b" = 9
  open  = true
  cert  = <<EOT
one
two
EOT
  key   = <<-EOT
    three
      four
    EOT
}
"""


def sent(stub: Stub) -> tuple[str, dict[str, Any]]:
    request = stub.requests[-1]
    return request.target, json.loads(request.body)


def test_saved_variable_can_be_restored(stub: Stub, tmp_path: Path) -> None:
    """The saved modify index is used as the check index, unless the variable is written to a different location."""
    stub.on("GET", PATH, CHANGED)
    stub.on("PUT", PATH, CHANGED)
    stub.on("PUT", "/v1/var/copy", CHANGED)
    for form in ("json", "hcl"):
        saved = tmp_path / f"saved.{form}"
        saved.write_text(run("var", "get", f"-out={form}", "app/config", NOMAD_ADDR=stub.address).out)
        whole = {"Namespace": "default", "Path": "app/config", "Items": VARIABLE["Items"]}
        for args, target, document in [
            ([f"@{saved}"], f"{PATH}?cas=12", whole),
            (["-force", f"@{saved}"], PATH, whole),
            (["-check-index=3", f"@{saved}"], f"{PATH}?cas=3", whole),
            (["copy", f"@{saved}"], "/v1/var/copy?cas=0", {**whole, "Path": "copy"}),
            (["-namespace=two", f"@{saved}"], f"{PATH}?namespace=two&cas=0", {**whole, "Namespace": "two"}),
        ]:
            assert run("var", "put", *args, NOMAD_ADDR=stub.address).code == 0
            assert sent(stub) == (target, document)


def test_put_reads_an_hcl_specification(stub: Stub, tmp_path: Path) -> None:
    stub.on("PUT", PATH, VARIABLE)
    spec = tmp_path / "db.nv.hcl"
    spec.write_text("\ufeff" + HCL)
    assert run("var", "put", f"@{spec}", "color=red", "open=", "new=1", NOMAD_ADDR=stub.address).code == 0
    _, document = sent(stub)
    assert document["Items"] == {"color": "red", "a.b": "9", "cert": "one\ntwo\n", "key": "three\n  four\n", "new": "1"}


def test_put_reads_a_specification_from_stdin(stub: Stub) -> None:
    stub.on("PUT", PATH, VARIABLE)
    for args, text in [
        (["-"], '{"path": "app/config", "ITEMS": {"a": "1"}, "Lock": null}'),
        (["-in=hcl", "-"], 'path = "/app/config/" items { a = 1 }'),
        (["app/config", "-"], 'items = { "a" = "1" }'),
    ]:
        assert run("var", "put", *args, stdin=text, NOMAD_ADDR=stub.address).code == 0
        assert sent(stub)[1] == {"Namespace": "default", "Path": "app/config", "Items": {"a": "1"}}


@pytest.mark.parametrize(
    ("args", "text", "error"),
    [
        (["-"], "{", "Failed to parse variable data: standard input: Expecting property name"),
        (["-in=json", "-"], 'items { a = "1" }', "Failed to parse variable data: standard input: Expecting value"),
        (["-"], "\nitem {}", 'Failed to parse variable data: standard input: line 2: invalid key "item": use one of'),
        (["-"], "items {", 'Failed to parse variable data: standard input: invalid HCL: line 1: "{" is never closed'),
        (
            ["-"],
            'items { a = ["1"] }',
            'Failed to parse variable data: standard input: the value of "a" must be a string',
        ),
        (["-"], 'items { a = "1" }', "The specification has no path"),
        (["@/nowhere/x.hcl"], "", "Error opening file: /nowhere/x.hcl: No such file or directory"),
    ],
)
def test_bad_specification_is_rejected(args: list[str], text: str, error: str) -> None:
    ended = run("var", "put", *args, stdin=text)
    assert (ended.code, ended.out, ended.err[: len(error)]) == (1, "", error)


def test_hcl_round_trip(stub: Stub, tmp_path: Path) -> None:
    items = {"a b": 'quo"te\\', "x": "${y} é\n\t😀", "": "#", "true": "1"}
    stub.on("GET", PATH, {**VARIABLE, "Items": items})
    stub.on("PUT", PATH, VARIABLE)
    (tmp_path / "x.hcl").write_text(run("var", "get", "-out=hcl", "app/config", NOMAD_ADDR=stub.address).out)
    assert run("var", "put", f"@{tmp_path}/x.hcl", NOMAD_ADDR=stub.address).code == 0
    assert sent(stub)[1]["Items"] == items


def test_init_writes_an_example_that_put_accepts(stub: Stub, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    stub.on("PUT", "/v1/var/x", VARIABLE)
    for args, name in ([], "spec.nv.hcl"), (["-out=json"], "spec.nv.json"), (["-quiet", "my.hcl"], "my.hcl"):
        message = "" if name == "my.hcl" else f"Example variable specification written to {name}\n"
        assert run("var", "init", *args) == (0, message, "")
        assert run("var", "put", "x", f"@{name}", NOMAD_ADDR=stub.address).code == 0
        assert sent(stub)[1]["Items"] == {"key1": "value 1", "key2": "value 2"}
    assert run("var", "init")[::2] == (1, 'File "spec.nv.hcl" already exists\n')


def test_template_output_and_no_output(stub: Stub) -> None:
    stub.on("GET", PATH, VARIABLE)
    stub.on("PUT", PATH, VARIABLE)
    args = ("-out=go-template", "-template={{.Path}}", "app/config")
    assert run("var", "get", *args, NOMAD_ADDR=stub.address) == (0, "app/config\n", "")
    assert run("var", "put", *args, "a=1", NOMAD_ADDR=stub.address) == (0, "app/config\n", "")
    assert run("var", "get", "-out=none", "app/config", NOMAD_ADDR=stub.address) == (0, "", "")
    verbose = run("var", "put", "-verbose", *args, "a=1", NOMAD_ADDR=stub.address)
    assert verbose.err == 'Created variable "app/config" with modify index 7\n'
    assert "requires -template" in run("var", "get", "-out=go-template", "a").err
    assert "with -out=go-template" in run("var", "get", "-template=x", "a").err


def test_listing_names_with_pagination(stub: Stub) -> None:
    other = {**VARIABLE, "Namespace": "team", "Path": "z"}
    stub.on("GET", "/v1/vars", [VARIABLE, other], **{"X-Nomad-Nexttoken": "team.zz"})
    ended = run("var", "list", "-out=terse", NOMAD_ADDR=stub.address)
    code, out, err = ended
    assert (code, out) == (0, "app/config\nz\n")
    assert "-page-token=team.zz" in err
    assert run("var", "list", "-out=terse", "-namespace=*", NOMAD_ADDR=stub.address).out == (
        "default  app/config\nteam     z\n"
    )
    paged = run("var", "list", "-per-page=2", NOMAD_ADDR=stub.address)
    assert (json.loads(paged.out), paged.err) == (
        {"Data": [VARIABLE, other], "QueryMeta": {"NextToken": "team.zz"}},
        "",
    )
    assert json.loads(run("var", "list", "-per-page=2", "-json", NOMAD_ADDR=stub.address).out) == [VARIABLE, other]


def test_changing_a_locked_variable_requires_the_lock(stub: Stub) -> None:
    """The server responds with a zero-valued conflict, just as it does for a variable that doesn't exist."""
    nothing = {"ModifyIndex": 0, "Namespace": "default", "Path": "app/config"}
    for method in ("PUT", "DELETE"):
        stub.on(method, PATH, nothing, 409)
    locked = "app/config is locked"
    for args in (["put", "app/config", "a=1"], ["put", "-force", "app/config", "a=1"], ["purge", "app/config"]):
        assert run("var", *args, NOMAD_ADDR=stub.address).err.startswith(locked)
    stub.on("GET", PATH, "variable not found", 404)
    absent = run("var", "put", "-check-index=7", "app/config", "a=1", NOMAD_ADDR=stub.address)
    assert "-check-index=0" in absent.err
    stub.on("GET", PATH, VARIABLE)
    held = run("var", "put", "-check-index=7", "app/config", "a=1", NOMAD_ADDR=stub.address)
    assert held.err.startswith(locked)
