"""A command never overwrites its input, or a file that the user didn't name, and it names the files that it writes."""

import gzip
import json
import os
import shlex
import shutil
from pathlib import Path

import pytest

from raftsim import grader
from raftsim.cli.main import main
from raftsim.grader.findings.directories import MAX_SWEEPS
from raftsim.grader.results.failure_page import MAX_FILES
from raftsim.trace import trace_parts
from tests.agent.processes import raftsim

FAILING = {"name": "failing", "steps": [{"put": 1}], "expect": {"voters": 9}}
MACHINE = """
from dataclasses import dataclass
from raftsim.replicated import Replicated, command
import output_helper

@dataclass
class Counter(Replicated):
    count: int = 0

    @command
    def add(self) -> None:
        self.count += 1
"""
SWEEP = "sweep failing.json -seeds=3..4 -j=1"
FINDINGS = "test unfinished.py -only=elections -keep-going -no-shrink -seeds=3..3 -j=1"


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    (tmp_path / "project" / "out").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "project")
    Path("mine.json").write_text(json.dumps({"name": "mine", "steps": [{"put": 1}]}))
    Path("failing.json").write_text(json.dumps(FAILING))
    Path("n1.log").write_text("2024-03-01T10:00:00.000Z [ERROR] agent: error starting agent\n")
    shutil.copyfile(Path(grader.__file__).with_name("templates") / "raft.py", "unfinished.py")


def files() -> dict[str, bytes]:
    return {str(path): path.read_bytes() for path in Path().rglob("*") if path.is_file() and path.suffix != ".pyc"}


def assert_rejected(command: str, culprit: str, capsys: pytest.CaptureFixture[str]) -> None:
    before = files()
    assert main(shlex.split(command)) == 2
    output = capsys.readouterr()
    assert (output.out, files()) == ("", before)
    assert culprit in output.err


@pytest.mark.parametrize(
    ("command", "file"),
    [
        ("run mine.json -report=package.html", "package.json"),
        ("run mine.json -report=out/a.b.htm", "out/a.b.json"),
        ("plan leader-crash -do='stop n2' -report=plan.html", "plan.json"),
        (f"{SWEEP} -report=out/[x].html", "out/[x].json"),
        (f"{SWEEP} -report=out/[x].html", "out/[x]-seed-4.html"),
        (f"{SWEEP} -report=out/[x].html", "out/[x]-seed-3.json"),
        *((f"{SWEEP} -dir=out", f"out/{name}") for name in ("state.json", "state.json.new", "seed-4.json")),
        *((f"{FINDINGS} -dir=out", f"out/seed-3.{suffix}") for suffix in ("md", "log", "html", "json", "jsonl.gz")),
        ("explain n1.log -report=new.html -scenario=old.yaml", "old.yaml"),
        ("twin -address=http://127.0.0.1:1 -out=old.yaml", "old.yaml"),
    ],
)
def test_users_file_stops_the_command_before_it_starts(
    command: str, file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path(file).write_text('{\n "schema": "mine"\n}\n')
    assert_rejected(command, file, capsys)


@pytest.mark.parametrize("content", [b"\xff\x00", gzip.compress(b"{}"), b"\n"])
def test_binary_file_behind_a_link_is_kept(content: bytes, capsys: pytest.CaptureFixture[str]) -> None:
    Path("out/data").write_bytes(content)
    Path("run.json").symlink_to("out/data")
    assert_rejected("run mine.json -report=run.html", "run.json", capsys)


def test_saved_json_output_is_not_mistaken_for_report_data(capsys: pytest.CaptureFixture[str]) -> None:
    main(shlex.split(f"{SWEEP} -json"))
    Path("sweep.json").write_text(capsys.readouterr().out)
    assert_rejected(f"{SWEEP} -report=sweep.html", "sweep.json", capsys)


@pytest.mark.parametrize(
    ("command", "culprit"),
    [
        ("run mine.json -report=mine.html", "mine.json"),
        ("run mine.json -junit=link", "link"),
        ("run mine.json -trace=run.json -report=run.html", "run.json"),
        ("run mine.json -trace=same -junit=out/../same", "same"),
        (f"{SWEEP} -report=failing.html", "failing.json"),
        (f"{SWEEP} -dir=out -report=out/state.html", "state.json"),
        (f"{SWEEP} -keep=all -dir=out -report=out/seed-4.html", "seed-4.json"),
        (f"{SWEEP} -report=out/all.html -junit=out/../out/all-seed-3.html", "all-seed-3.html"),
        (f"{FINDINGS} -dir=out -junit=out/seed-3.md", "seed-3.md"),
        ("plan leader-crash -do='stop n2' -out=plan.json -report=plan.html", "plan.json"),
        ("explain n1.log -report=same -scenario=same", "same"),
        ("test -exec='python unfinished.py' -trace=unfinished.py", "unfinished.py"),
        ("test -lab=. -junit=out/raft.go", "raft.go because it's an input"),
        ("shrink failing.json -seed=1 -o=missing/small.yaml", "the directory missing"),
        ("experiment figure16 -trials=1 -svg=missing/plot.svg", "missing"),
    ],
)
def test_conflicting_output_stops_the_command(command: str, culprit: str, capsys: pytest.CaptureFixture[str]) -> None:
    os.link("mine.json", "link")
    Path("out/raft.go").write_text("package raft\n")
    assert_rejected(command, culprit, capsys)


@pytest.mark.parametrize(
    "command",
    [
        "run mine.json -machine=counter.py:Counter -trace=counter.py",
        "sweep mine.json -seeds=1 -machine=counter.py:Counter -junit=output_helper.py",
        "test importing.py -seeds=1 -trace=output_helper.py",
    ],
)
def test_imported_code_is_an_input(command: str) -> None:
    Path("counter.py").write_text(MACHINE)
    Path("output_helper.py").write_text("LIMIT = 1\n")
    Path("importing.py").write_text(Path("unfinished.py").read_text() + "\nimport output_helper\n")
    before = files()
    result = raftsim(*shlex.split(command), env={"PYTHONPATH": os.getcwd()})
    assert (result.returncode, files()) == (2, before)
    assert "it's an input" in result.stderr


def test_report_data_does_not_share_a_file_with_stdout(capfd: pytest.CaptureFixture[str]) -> None:
    stdout = os.dup(1)
    with Path("run.json").open("w") as redirected:
        os.dup2(redirected.fileno(), 1)
        try:
            code = main(["run", "mine.json", "-json", "-report=run.html"])
        finally:
            os.dup2(stdout, 1)
            os.close(stdout)
    assert code == 2
    assert "redirected" in capfd.readouterr().err


@pytest.mark.parametrize("flags", [[], ["-json"]])
@pytest.mark.parametrize(
    "command",
    [
        "run mine.json -seed=1 -tier=agent -report=run.html -trace=run.jsonl.gz -junit=run.xml -logs=run.log",
        "plan leader-crash -do='stop n2' -seeds=1 -j=1 -report=plan.html -out=failure.yaml",
        f"{SWEEP} -dir=out -report=sweep.html -junit=sweep.xml",
        f"{FINDINGS} -dir=out -trace=first.jsonl.gz -junit=findings.xml",
        "shrink failing.json -seed=1 -budget=1 -o=small.yaml",
    ],
)
def test_files_are_named_and_can_be_replaced(
    command: str, flags: list[str], capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(trace_parts, "LONG_EVENTS", 1)
    for name in ("seed-5.json", "seed-data.json", "seed-03.json", "../sweep-seed-5.html"):
        Path("out", name).write_text("Mine")
    before = files()
    for _ in range(2):
        assert main([*shlex.split(command), *flags]) in (0, 1)
        output = capsys.readouterr()
        assert [name for name in files().keys() - before if name not in output.out + output.err] == []
        assert before.items() <= files().items()
        assert not flags or json.loads(output.out)


def test_devices_can_be_shared_and_are_not_named(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", "mine.json", f"-trace={os.devnull}", f"-junit={os.devnull}"]) == 0
    assert capsys.readouterr().err == ""


def test_pruning_spares_other_files_in_the_state_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", os.getcwd())
    mine = [f"tests/test_{number}.py" for number in range(MAX_FILES + 1)]
    mine += [f"findings/case{number}/notes" for number in range(MAX_SWEEPS + 1)]
    for name in mine:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).touch()
    assert main(shlex.split(FINDINGS)) == main(["test", "unfinished.py", "-only=elections", "-seed=3"]) == 1
    assert files().keys() >= set(mine)
