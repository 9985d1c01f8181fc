"""A file's code runs only where SECURITY.md says that it does."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario import library
from raftsim.scenario.load_by_name import skip_reasons

MACHINE = "machine: marker.py:Machine\n"
FILES = {
    "marker.py": "open('ran', 'w').close()\nraise ImportError",
    "scenarios/a.yaml": "name: a\nmachine: ../marker.py:Machine\nsteps: [{put: 1}]",
    "a.yaml": f"name: a\n{MACHINE}steps: [{{crash: n1}}]",
    "swarm.yaml": f"schema: raftsim.swarm-plan/1\ntier: protocol\nseed: 1\nstorm_s: 1\n{MACHINE}steps: []",
    "agent.yaml": f"data_dir: /data\nserver: {{enabled: true}}\nraftsim:\n  {MACHINE}",
}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    Path("scenarios").mkdir()
    for name, text in FILES.items():
        Path(name).write_text(text)


@pytest.mark.parametrize("command", ["check a.yaml", "check marker.py", "check swarm.yaml"])
def test_command_that_runs_code_says_so(command, capsys):
    main(command.split())
    assert Path("ran").exists()
    capsys.readouterr()
    main([command.split()[0], "-help"])
    assert "imports that state machine" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(
    "command", ["list", "plan a.yaml", "config validate agent.yaml", "config show -config=agent.yaml"]
)
def test_command_runs_no_code(command):
    assert main(command.split()) in {0, 1}
    assert not Path("ran").exists()


@pytest.mark.parametrize(
    ("command", "exit_code"),
    [
        ("check script", 0),
        ("list", 0),
        *((f"{name} script", 2) for name in ("show", "run", "sweep", "plan", "fidelity")),
        *((f"{name} script -seed=1", 2) for name in ("shrink", "inevitable")),
        ("run script -tier=agent", 2),
        ("drill script", 2),
        ("run leader-crash -set=steps=[exec:\ttouch\tran]", 2),
    ],
)
def test_only_a_live_run_starts_a_scenarios_command(command, exit_code, capsys):
    Path("scenarios/script.yaml").write_text("name: script\nsteps: [exec: touch ran, crash: n1]")
    assert main(command.split(" ")) == exit_code
    assert command == "list" or "exec" in "".join(capsys.readouterr())
    assert not list(Path().rglob("ran"))


def test_replay_refuses_a_command_in_a_trace():
    assert main(["run", "-do=put 1", "-trace=trace.jsonl"]) == 0
    header, events = Path("trace.jsonl").read_text().split("\n", 1)
    header = json.loads(header) | {"scenario": "name: script\nsteps: [exec: touch ran]"}
    Path("trace.jsonl").write_text(f"{json.dumps(header)}\n{events}")
    assert main(["replay", "trace.jsonl"]) != 0
    assert not Path("ran").exists()


def test_simulating_all_scenarios_skips_one_with_a_command(monkeypatch, capsys):
    Path("scenarios/a.yaml").write_text("name: a\nsteps: [put: 1]")
    Path("scenarios/script.yaml").write_text("name: script\nsteps: [exec: touch ran]")
    own = {name: path for name, path in library.names().items() if library.is_user_scenario(path)}
    monkeypatch.setattr(library, "names", lambda: own)
    assert main(["run", "all"]) == 0
    assert "requires live servers" in " ".join(capsys.readouterr().out.split())


def test_listing_for_a_product_runs_no_code():
    skip_reasons(["a"], on="")
    assert not Path("ran").exists()
