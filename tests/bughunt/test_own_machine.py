"""Each command detects a custom state machine whose snapshot omits part of its state."""

import re
from pathlib import Path

import pytest

from raftsim.bughunt.swarm import swarm_run
from raftsim.cli.main import main
from raftsim.machine.sessions import Sessions
from raftsim.scenario.language.yaml_output import read
from tests.machine.tickets import Tickets

pytestmark = pytest.mark.integration


INCOMPLETE_SNAPSHOT = r"'sell' at index \d+.*snapshot is missing"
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
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a user's project, with a state machine and a subdirectory of scenarios."""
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
    ("command", "code", "expected"),
    [
        ("run scenarios/tickets.yaml -seed=1", 0, "PASS"),
        ("run scenarios/forgetful.yaml -seed=1", 1, INCOMPLETE_SNAPSHOT),
        ("run leader-crash -seed=1 -machine=tickets.py:Tickets", 0, "-machine=tickets.py:Tickets"),
        ("run leader-crash -seed=1 -machine=tickets.py:Forgetful", 1, INCOMPLETE_SNAPSHOT),
        ("run leader-crash -seed=1 -machine=tickets.py:Tickets -mutant=commit-prior-term", 0, "PASS"),
        ("sweep scenarios/forgetful.yaml -seeds=1..1", 1, INCOMPLETE_SNAPSHOT),
        ("sweep swarm -storm=2s -seeds=4..5 -j=1 -machine=tickets.py:Forgetful", 1, INCOMPLETE_SNAPSHOT),
        ("explore -machine=tickets.py:Forgetful", 1, "after applying 'sell' .* 'sell' returned 1 instead of 2"),
        ("explore -machine=tickets.py:Tickets", 0, r"\(3 command sequences\)"),
    ],
)
@pytest.mark.usefixtures("project")
def test_commands_detect_incomplete_snapshot(
    capsys: pytest.CaptureFixture[str], command: str, code: int, expected: str
) -> None:
    assert main(command.split()) == code
    assert re.search(expected, capsys.readouterr().out)


@pytest.mark.parametrize(
    "command",
    [
        "run leader-crash",
        "sweep leader-crash -seeds=1..1",
        "sweep swarm -storm=2s -seeds=1..1",
        "explore",
        "explore -json",
    ],
)
def test_skipped_replay_is_undecided(project: Path, capsys: pytest.CaptureFixture[str], command: str) -> None:
    on_import = "import pathlib; pathlib.Path('stale').unlink(missing_ok=True)"
    (project / "cleaning.py").write_text(f"{(project / 'tickets.py').read_text()}\n{on_import}")
    assert main([*command.split(), "-machine=cleaning.py:Tickets"]) == 3
    output = " ".join(capsys.readouterr().out.split())
    assert re.search("hash seed wasn't checked: .* may not change a file", output)
    assert "PASS" not in output


def test_swarm_replays_a_factory() -> None:
    class Hashing(Tickets):
        def apply(self, index: int, data: bytes) -> int:
            return super().apply(index, data) + hash(data) % 1000

    assert swarm_run.run(1, 2.0, machine=lambda: Sessions(Tickets())).verdict == "pass"
    assert "two processes differ" in swarm_run.run(1, 2.0, machine=lambda: Sessions(Hashing())).text


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (
            "run leader-crash -machine=none.py:X",
            "leader-crash with -machine:44:1: error: raftsim.machine: can't",
        ),
        ("run leader-crash -machine=tickets.py:X", "named X"),
        ("run leader-crash -machine=tickets.py:Silent", "has no sample_requests"),
        ("sweep swarm -machine=tickets.py:Silent", "has no sample_requests"),
        ("explore -machine=tickets.py:Tickets -crashes=1", "-crashes only applies"),
        ("explore -machine=tickets.py:Picky", "sample_requests: InvalidRequest: only 'sell'"),
        ("cluster start -machine=tickets.py:X", "named X"),
        (
            "run leader-crash -machine=tickets",
            "-machine: expected file.py:Class or package.module:factory",
        ),
    ],
)
def test_unusable_machine_is_rejected(
    project: Path, capsys: pytest.CaptureFixture[str], command: str, expected: str
) -> None:
    assert main(command.split()) == 2
    assert expected in capsys.readouterr().err
    assert not (project / "home" / "clusters").exists()


def test_shrunk_scenario_references_the_machine(project: Path) -> None:
    command = "shrink swarm -seed=4 -storm=2s -machine=tickets.py:Forgetful -o scenarios/small.yaml"
    assert main(command.split()) == 0
    text = (project / "scenarios" / "small.yaml").read_text()
    assert len(read(text)["steps"]) <= 5
    assert read(text)["machine"] == "../tickets.py:Forgetful"
    seed = re.search(r"-seed=(\d+)", text)
    assert seed is not None
    assert main(["run", "scenarios/small.yaml", f"-seed={seed[1]}"]) == 1


def test_replay_requires_machine_flag_to_run_user_code(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", "scenarios/tickets.yaml", "-seed=1", "-trace=run.jsonl"]) == 0
    (project / "tickets.py").rename(project / "other.py")
    assert main(["replay", "run.jsonl"]) == 2
    assert "-machine=tickets.py:Tickets" in capsys.readouterr().err
    (project / "other.py").rename(project / "tickets.py")
    assert main(["replay", "run.jsonl", "-machine=tickets.py:Tickets"]) == 0
