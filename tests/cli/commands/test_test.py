"""`raftsim test` reports bugs in an implementation, and the `-new` templates run unmodified."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.results.browser_editor import grade_source
from raftsim.trace.file import TraceReader
from tests.forked import command
from tests.grader import boss

SOURCE = Path(boss.__file__).read_text()


@pytest.mark.parametrize(
    ("name", "program", "arguments", "constructor"),
    [
        pytest.param("mine.py", sys.executable, ["mine.py"], "__init__", id="mine.py"),
        pytest.param("mine.js", "node", ["-exec=node mine.js"], "the constructor", marks=pytest.mark.integration),
        pytest.param("mine.go", "go", ["-exec=go run mine.go"], "NewRaft", marks=pytest.mark.go),
    ],
)
def test_template_can_be_tested(name, program, arguments, constructor, tmp_path, monkeypatch, capsys) -> None:
    if shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    assert main(["test", "-new", name]) == 0
    assert f"Wrote {name}\nTest it: " in capsys.readouterr().out
    if program == "go":  # With an empty cache, a slow machine can't build within the time that a program has to start.
        subprocess.run(["go", "build", "-o", os.devnull, name], check=True)
    assert main(["test", *arguments, "-only=elections", "-seed=0"]) == 1
    output = capsys.readouterr().out
    assert f"Next: set an election timer in {constructor}:" in output
    assert "Not checked" not in output
    assert len(output.splitlines()) < 10


def test_template_does_not_overwrite_a_file(tmp_path, capsys) -> None:
    mine = tmp_path / "mine.py"
    mine.write_text("# done")
    assert main(["test", "-new", str(mine)]) == 2
    assert main(["test", "-new", str(tmp_path / "mine.rs")]) == 2
    assert "must be one of .go, .js, .py" in capsys.readouterr().err
    assert mine.read_text() == "# done"


@pytest.mark.integration
def test_command_explains_the_shortest_run(tmp_path) -> None:
    (tmp_path / "boss.py").write_text(SOURCE)
    arguments = ("test", "boss.py:Boss", "-j=1", "-trace=run.jsonl", "-json")
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    words = [*command(), *arguments]
    result = subprocess.run(words, cwd=tmp_path, env=home, capture_output=True, text=True, check=False)
    answer = json.loads(result.stdout)
    failure = answer["failure"]
    assert (result.returncode, answer["verdict"], result.stderr) == (1, "fail", "Trace: run.jsonl\n")
    line = int(re.match(r"boss.py:(\d+) in ", failure["place"])[1])
    assert "self.node.apply" in SOURCE.splitlines()[line - 1]
    assert "election safety" in {rule for group in answer["not_checked"] for rule in group["rules"]}
    with TraceReader(str(tmp_path / "run.jsonl")) as trace:
        assert len(list(trace)) >= int(failure["page"].rpartition("=")[2])


@pytest.mark.integration
def test_run_is_reproducible_despite_set_ordering(tmp_path) -> None:
    (tmp_path / "sets.py").write_text(SOURCE.replace("in self.node.peers", "in set(self.node.peers)"))
    words = [sys.executable, "-m", "raftsim", "test", "sets.py:Boss", "-seed=1", "-servers=7", "-trace=run.jsonl"]
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    home.pop("PYTHONHASHSEED", None)
    digests = set()
    for _ in range(2):
        assert subprocess.run(words, cwd=tmp_path, env=home, capture_output=True, check=False).returncode == 1
        with TraceReader(str(tmp_path / "run.jsonl")) as trace:
            list(trace)
            digests.add(trace.ending.digest)
    assert len(digests) == 1


@pytest.mark.integration
def test_source_string_is_tested_the_same_way_as_a_file(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    progress = []
    text = SOURCE.replace("class Boss", "class Raft")
    answer = grade_source(text, "", progress.append)
    words = [*command(), "test", "my_raft.py", "-j=1", "-trace=command.jsonl", "-json"]
    home = {**os.environ, "RAFTSIM_HOME": str(tmp_path / "home")}
    result = json.loads(subprocess.run(words, env=home, capture_output=True, text=True, check=False).stdout)
    assert result["verdict"] == "fail"
    assert result["failure"].pop("page")
    assert answer["failure"].pop("page") == ""
    assert answer.pop("trace") == Path("command.jsonl").read_text()
    assert answer.pop("printed") == ""
    assert answer == result
    assert "seed 0 violates 'state machine safety'; searching for the shortest run (attempt 1)" in progress
