"""`raftsim judge` with traces, exported histories, and other files."""

import gzip
import re
from pathlib import Path

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import trap_file
from raftsim.cli.main import main


def test_judge(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["judge", crash]) == 0
    assert capsys.readouterr().out.startswith("Linearizable: to clients, the cluster behaved like a single server (")
    trap = trap_file(CATALOGUE["read-before-own-commit"])
    stale = str(tmp_path / "stale.jsonl")
    assert main(["run", str(trap), "-seed=1", "-mutant=read-before-own-commit", "-trace", stale]) == 1
    capsys.readouterr()
    assert main(["judge", stale]) == 1
    *lines, rules = capsys.readouterr().out.splitlines()
    assert re.match(r"Invariant violated at \d\.\d+ s: read index\. ", rules)
    assert [re.sub(r" +\d\.\d+s  ", "", line) for line in lines] == [
        "Not linearizable. No ordering explains these 2 operations:",
        "client 1 writes default/scenario/put-1/key-0: 1-0",
        "client 1 reads default/scenario/put-1/key-0: nothing",
    ]


@pytest.mark.parametrize("form", ["edn", "elle", "porcupine"])
def test_judge_reads_the_histories_that_export_writes(
    form: str, crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["judge", crash]) == 0
    verdict = capsys.readouterr().out.splitlines(keepends=True)[0]  # the next line is about rules of Raft
    history = tmp_path / "history"
    assert main(["export", form, crash, f"-out={history}"]) == 0
    assert main(["judge", str(history)]) == 0
    assert capsys.readouterr().out == verdict
    text = history.read_text()
    history.write_text(text, encoding="utf-16")  # as PowerShell redirects it
    assert main(["judge", str(history)]) == 0
    assert capsys.readouterr().out == verdict
    history.write_bytes(gzip.compress(text.replace('"1-0"', '"lost"', 1).encode()))
    assert main(["judge", str(history)]) == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("process,type,f,value\n0,invoke,write,1\n", ":1: error: not a raftsim trace, an EDN history"),
        ('{"process": 0, "type": "invoke"}\n', ":1: error: not a raftsim trace, an EDN history"),
        ("\n", ": the file is empty"),
    ],
)
def test_judge_rejects_a_file_that_is_not_a_history(
    text: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "history"
    file.write_text(text)
    assert main(["judge", str(file)]) == 2
    assert capsys.readouterr().err.startswith(f"{file}{message}")
