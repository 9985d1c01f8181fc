"""An error in a plan names its cause."""

from pathlib import Path

import pytest

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.ops.plan.read_plan import read_plan

MODEL = "name: mine\ncluster:\n  product: vault\n  nodes: 3\n"
INCOMPLETE_MODEL = MODEL + "  membership: unknown\n"


def error_for(directory: Path, text: str, do: str) -> str:
    path = directory / "model.yaml"
    path.write_text(text)
    with pytest.raises(Failure) as caught:
        read_plan(str(path), do)
    assert caught.value.code == BAD_INPUT
    return caught.value.message


def test_server_that_an_incomplete_model_lacks(tmp_path: Path) -> None:
    error = error_for(tmp_path, INCOMPLETE_MODEL, "restart oslo")
    assert "unknown server 'oslo'" in error
    assert "the model's membership is unknown" in error
    assert error.endswith("\n    vault operator raft list-peers")


@pytest.mark.parametrize("text", [MODEL, INCOMPLETE_MODEL + "  nodez: 3\n", "cluster: [", "- 1\n", ""])
def test_other_errors_do_not_ask_for_the_members(tmp_path: Path, text: str) -> None:
    assert error_for(tmp_path, text, "restart oslo").endswith("nothing ran")


def test_mistake_in_typed_steps_is_reported_if_the_file_has_no_steps(tmp_path: Path) -> None:
    assert error_for(tmp_path, MODEL, "restart oslo").startswith("-do:1:1: error: unknown server 'oslo'")


@pytest.mark.parametrize("do", ["restart n2", "restart oslo"])
@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("clustr: {nodes: 2}", "5:1: error: unknown key 'clustr'"),
        ("nodes: 2", "5:1: error: unknown key 'nodes'"),
        ("netwrk: {}", "5:1: error: unknown key 'netwrk'"),
        ("cluster: {nodes: 5}", "5:1: error: duplicate key 'cluster'"),
        ("  nodes: 5", "5:3: error: duplicate key 'nodes'"),
        ("steps: [{run: .inf}]", "5:15: error: JSON can't represent"),
    ],
)
def test_mistake_in_the_model_is_not_ignored(tmp_path: Path, line: str, problem: str, do: str) -> None:
    error, summary = error_for(tmp_path, f"{MODEL}{line}\n", do).splitlines()
    assert f"model.yaml:{problem}" in error
    assert summary == "1 error, nothing ran"


@pytest.mark.parametrize("steps", ["", "steps:\n  - stop: oslo\n"], ids=["no steps", "invalid steps"])
def test_typed_steps_replace_those_in_the_file(tmp_path: Path, steps: str) -> None:
    path = tmp_path / "model.yaml"
    path.write_text(MODEL + steps)
    assert read_plan(str(path), "stop n2").steps == ({"stop": "n2"},)


@pytest.mark.parametrize("line", ["$schema: scenario.json", "description: Oslo", "owner: ops", "[1]: 2"])
def test_unrelated_key_is_ignored_with_typed_steps(tmp_path: Path, line: str) -> None:
    path = tmp_path / "model.yaml"
    path.write_text(f"{MODEL}{line}\n")
    assert read_plan(str(path), "stop n2").steps == ({"stop": "n2"},)
