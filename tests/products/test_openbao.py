"""OpenBao is told apart from Vault, gets its own commands, and isn't presented as verified."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.openbao.find import FINDER
from raftsim.products.programs import find_program
from tests.cli.conftest import stub
from tests.cli.stub import Stub
from tests.ops.logs.logs import advice, at, explained
from tests.products import samples
from tests.products.saved import model_of, read, scenario_of

__all__ = ["stub"]

Capture = pytest.CaptureFixture[str]
SEALED = {"sealed": True, "initialized": True, "storage_type": "raft"}
SESSION = f"$ bao operator raft list-peers\n{samples.VAULT_TABLE}$ cat state.json\n{samples.VAULT_STATE}"


@pytest.mark.parametrize(
    ("fields", "is_openbao"),
    [
        ({"version": "2.6.2", "commit_date": "2026-08-01T00:00:00Z"}, True),
        ({"version": "2.4.0", "build_date": "2025-08-01T00:00:00Z"}, True),
        ({"version": "2.0.1", "removed_from_cluster": False}, False),
        ({"version": "1.15.0"}, False),
        ({"version": ""}, False),
    ],
)
def test_seal_status_identifies_the_product(fields: dict[str, object], is_openbao: bool) -> None:
    assert FINDER.recognizes(SEALED | fields) == is_openbao


def test_why_prints_bao_commands_and_never_sends_the_vault_token(
    stub: Stub, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    stub.raftsim = False
    stub.on("GET", "/v1/sys/seal-status", SEALED | {"version": "2.6.2", "commit_date": "x"})
    monkeypatch.setenv("VAULT_TOKEN", "only-for-vault")
    main(["why", f"-address={stub.address}"])
    assert f"bao operator unseal -address={stub.address}" in capsys.readouterr().out
    assert not any("only-for-vault" in request.headers.values() for request in stub.requests)


def test_command_line_identifies_saved_output() -> None:
    assert model_of(SESSION).product.key == "openbao"
    assert model_of(SESSION.replace("$ bao", "$ vault")).product.key == "vault"


@pytest.mark.parametrize(
    ("steps", "outcome"), [("add d; promote d", "unknown"), ("stop safe_1; stop safe_2", "outage")]
)
def test_plan_is_never_safe_on_unverified_rules(steps: str, outcome: str, tmp_path: Path, capsys: Capture) -> None:
    model = tmp_path / "mine.yaml"
    model.write_text(scenario_of(read(SESSION.replace("1.18.1", "2.4.0"))))
    main(["plan", str(model), "-seeds=1", "-j=1", "-json", "-runbook", f"-do={steps}"])
    output = capsys.readouterr().out
    assert json.loads(output)["outcome"] == outcome
    assert "weren't verified on real servers" in output
    assert ("bao operator" in output) == (outcome == "unknown")  # a plan that stops writes has no runbook
    assert "vault operator" not in output


def test_one_openbao_line_identifies_all_logs(tmp_path: Path) -> None:
    logs = {
        "a": [at(1, "security barrier not initialized", "core")],
        "b": [at(0, "acquired lock, enabling active operation", "core"), "==> OpenBao shutdown triggered"],
        "c": [f"Mar 01 10:00:00 c bao[7]: {at(0, 'security barrier not initialized', 'core')}"],
    }
    answers = explained(tmp_path, logs)
    assert {answer.product for answer in answers} == {"openbao"}
    assert any("bao status" in advice(answer) for answer in answers)


@pytest.mark.linux
def test_missing_program_error_links_to_openbao_site(tmp_path: Path) -> None:
    with pytest.raises(ClusterError, match=r"openbao\.org"):
        find_program(str(tmp_path / "bao"))
