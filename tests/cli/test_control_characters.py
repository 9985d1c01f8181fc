"""Commands escape the control characters in their input, but pass data to other programs unchanged."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main
from tests.cli.stub import Stub
from tests.cli.terminal import run, run_on_terminal

TEXT = "a\x1b]0;title\x07\x1b[31m"
ESCAPED = r"a\x1b]0;title\x07\x1b[31m"


@pytest.mark.parametrize("color", ["-no-color", "-force-color"])
def test_captions_are_escaped(color: str, folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "a.yaml").write_text(json.dumps({"name": "a", "steps": [{"say": TEXT}]}))
    assert main(["run", "a.yaml", "-seed=1", color]) == 0
    output = capsys.readouterr().out
    assert ESCAPED in output
    assert ("\x1b[32mPASS\x1b[0m" in output) == (color == "-force-color")


@pytest.mark.parametrize(
    "command", ["var get -item=b a", "var get -out=go-template -template={{.Items.b}} a", "operator api /v1/text"]
)
def test_data_is_only_escaped_on_a_terminal(command: str, stub: Stub) -> None:
    for method in ("GET", "POST"):
        stub.on(method, "/v1/text", TEXT)
    stub.on("GET", "/v1/var/a", {"Path": "a", "Items": {"b": TEXT}})
    assert run(*command.split(), NOMAD_ADDR=stub.address).out.strip() == TEXT
    assert run_on_terminal(*command.split(), NOMAD_ADDR=stub.address)[1].strip() == ESCAPED


def test_surrogates_cannot_spell_a_control_character(folder: Path) -> None:
    (folder / "a.yaml").write_text(json.dumps({"name": "a", "steps": [{"say": "\udcc2\udc9b"}]}))
    assert r"\u009b" in run("run", str(folder / "a.yaml"), "-seed=1").out
