"""Own state machines in the commands: each finds a snapshot that lacks a part of the state."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.language.yaml_output import read

LACKS = r"n\d returned \d+ instead of \d+ for 'sell' at index \d+: its snapshot is missing part of the state"
SCENARIO = """\
name: tickets
machine: {machine}
clients: [{{name: buyers, count: 2}}]
steps:
  - until: {{leader: one}}
  - run: 1s
  - crash: leader
    as: old
  - restart: old
  - until: {{converged: true}}
  - put: 5
  - get: {{count: 3, every: 1ms}}
expect:
  - {{acked: present}}
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder of a user: a state machine, and scenarios in a folder below."""
    tickets = Path(__file__).parents[1] / "machine" / "tickets.py"
    (tmp_path / "tickets.py").write_text(tickets.read_text())
    (tmp_path / "scenarios").mkdir()
    for name in ("Tickets", "Forgetful"):
        text = SCENARIO.format(machine=f"../tickets.py:{name}")
        (tmp_path / "scenarios" / f"{name.lower()}.yaml").write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    return tmp_path


@pytest.mark.parametrize(
    ("command", "code", "told"),
    [
        ("run scenarios/tickets.yaml -seed=1", 0, "PASS"),
        ("run scenarios/forgetful.yaml -seed=1", 1, LACKS),
        ("run leader-crash -seed=1 -machine=tickets.py:Tickets", 0, "-machine=tickets.py:Tickets"),
        ("run leader-crash -seed=1 -machine=tickets.py:Forgetful", 1, LACKS),
        ("sweep scenarios/forgetful.yaml -seeds=1..1", 1, LACKS),
        ("sweep swarm -storm=2s -seeds=7..8 -j=1 -machine=tickets.py:Forgetful", 1, LACKS),
        ("explore -machine=tickets.py:Forgetful", 1, "after applying 'sell' .* 'sell' returned 1 instead of 2"),
        ("explore -machine=tickets.py:Tickets", 0, r"\(3 command sequences\)"),
    ],
)
def test_commands_find_it(folder: Path, capsys: pytest.CaptureFixture[str], command: str, code: int, told: str) -> None:
    assert folder.exists()
    assert main(command.split()) == code
    assert re.search(told, capsys.readouterr().out)


@pytest.mark.parametrize(
    ("command", "told"),
    [
        (
            "run leader-crash -machine=none.py:X",
            "leader-crash with -machine:44:1: error: raftsim.machine: can't",
        ),
        ("run leader-crash -machine=tickets.py:X", "raftsim.machine: tickets.py has no class or factory named X"),
        ("run leader-crash -machine=tickets.py:Silent", "has no sample_requests, so clients have no commands to send"),
        ("sweep swarm -machine=tickets.py:Silent", "has no sample_requests, so clients have no commands to send"),
        ("explore -machine=tickets.py:Tickets -crashes=1", "-crashes only applies to exploring servers"),
        ("explore -machine=tickets.py:Picky", "rejected one of its sample_requests: InvalidRequest: only 'sell'"),
        ("cluster start -machine=tickets.py:X", "raftsim.machine: tickets.py has no class or factory named X"),
        (
            "run leader-crash -machine=tickets",
            "-machine: expected file.py:Class or package.module:factory",
        ),
    ],
)
def test_machines_that_cannot_be_tested(
    folder: Path, capsys: pytest.CaptureFixture[str], command: str, told: str
) -> None:
    assert main(command.split()) == 2
    assert told in capsys.readouterr().err
    assert not (folder / "home" / "clusters").exists()


def test_shrinking_ends_with_a_scenario_that_names_the_machine(folder: Path) -> None:
    command = "shrink swarm -seed=7 -storm=2s -machine=tickets.py:Forgetful -o scenarios/small.yaml"
    assert main(command.split()) == 0
    text = (folder / "scenarios" / "small.yaml").read_text()
    assert len(read(text)["steps"]) <= 5
    assert read(text)["machine"] == "../tickets.py:Forgetful"
    seed = re.search(r"-seed=(\d+)", text)
    assert seed is not None
    assert main(["run", "scenarios/small.yaml", f"-seed={seed[1]}"]) == 1


def test_a_trace_runs_no_code_unasked(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", "scenarios/tickets.yaml", "-seed=1", "-trace=run.jsonl"]) == 0
    (folder / "tickets.py").rename(folder / "other.py")
    assert main(["replay", "run.jsonl"]) == 2
    assert "-machine=tickets.py:Tickets to allow its code to run" in capsys.readouterr().err
    (folder / "other.py").rename(folder / "tickets.py")
    assert main(["replay", "run.jsonl", "-machine=tickets.py:Tickets"]) == 0
