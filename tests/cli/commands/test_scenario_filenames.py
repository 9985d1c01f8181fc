"""A line break in a scenario's filename doesn't start a line of output."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.library import shell_quote

FILE = "scenarios/a\nFORGED.yaml"
SWARM = "schema: raftsim.swarm-plan/1\ntier: protocol\nseed: 1\nstorm_s: 1\nsteps: []\n"
TEXTS = {
    "passes": "name: a\nsteps: [{put: 1}]",
    "fails": "name: a\nsteps: [{check: {voters: 9}}]",
    "invalid": "name: a\nsteps: 1",
    "swarm": SWARM,
    "invalid swarm": f"{SWARM}nodes: x",
    "swarm without its machine": f"{SWARM}machine: missing.py:Machine",
}

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="Windows forbids these filenames")


@pytest.mark.parametrize("kind", TEXTS)
@pytest.mark.parametrize("command", [["check", FILE], ["run", FILE], ["run", FILE, "b.yaml"], ["show", FILE], ["list"]])
def test_filename_stays_on_one_line(command, kind, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("scenarios").mkdir()
    Path(FILE).write_text(TEXTS[kind])
    Path("b.yaml").write_text(TEXTS["passes"])
    main(command)
    output = "".join(capsys.readouterr())
    assert "FORGED" in output
    assert not [line for line in output.splitlines() if line.lstrip().startswith("FORGED")]


@pytest.mark.skipif(not shutil.which("bash"), reason="requires bash")
def test_replay_command_names_the_same_file():
    name = "it's a\\n\n1\u202e$HOME.yaml"
    printed = subprocess.run(["bash", "-c", f"printf %s {shell_quote(name)}"], capture_output=True, check=True)
    assert printed.stdout == name.encode()
