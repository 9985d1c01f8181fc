"""A file's code runs only where SECURITY.md says that it does."""

from pathlib import Path

import pytest

from raftsim.cli.main import main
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


def test_listing_for_a_product_runs_no_code():
    skip_reasons(["a"], on="")
    assert not Path("ran").exists()
