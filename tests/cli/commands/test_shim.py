"""`raftsim shim` installs a stand-in nomad binary, which these tests start the way client test suites do."""

import json
import signal
import subprocess
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

import pytest

from raftsim import __version__
from raftsim.agent.free_ports import free_ports
from tests.agent.processes import PATIENCE_S
from tests.cli.terminal import environment, run
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]


@pytest.fixture
def nomad(tmp_path: Path) -> str:
    code, out, err = run("shim", str(tmp_path / "new" / "bin"))
    assert (code, out, err) == (0, f"{tmp_path}/new/bin/nomad\n", "")
    return out.strip()


def test_shim_reports_a_version_and_runs_commands(nomad: str) -> None:
    for flag in ("-version", "version", "--version", "-v"):
        shown = subprocess.run([nomad, flag], capture_output=True, text=True, check=True, timeout=60)
        assert shown.stdout == f"Nomad v2.0.6-dev (raftsim v{__version__})\n"
    helped = subprocess.run([nomad, "var", "-help"], capture_output=True, text=True, check=True, timeout=60)
    assert "Usage: raftsim var" in helped.stdout


def test_shim_only_overwrites_its_own_file(nomad: str, tmp_path: Path) -> None:
    directory = Path(nomad).parent
    assert run("shim", str(directory)).code == 0
    assert [path.name for path in directory.iterdir()] == ["nomad"]
    Path(nomad).write_text("#!/bin/sh\necho real\n")
    code, out, err = run("shim", str(directory))
    assert (code, out) == (1, "")
    assert f"{nomad} already exists" in err
    assert "real" in Path(nomad).read_text()
    (tmp_path / "file").touch()
    assert run("shim", str(tmp_path / "file")) == (1, "", f"{tmp_path}/file: File exists\n")


def test_agent_starts_the_way_test_suites_expect(nomad: str, tmp_path: Path) -> None:
    http, rpc, serf = free_ports("127.0.0.1", 3)
    config = {
        "name": "suite",
        "data_dir": str(tmp_path / "data"),
        "region": "global",
        "disable_update_check": True,
        "log_level": "INFO",
        "of_the_future": True,
        "ports": {"http": http, "rpc": rpc, "serf": serf},
        "server": {"enabled": True, "bootstrap_expect": 1},
        "client": {"enabled": True, "options": {"driver.raw_exec.enable": "1"}},
        "vault": {"enabled": False},
        "acl": {"enabled": True},
        "telemetry": {"prometheus_metrics": True},
    }
    (tmp_path / "config.json").write_text(json.dumps(config))
    command = [nomad, "agent", "-config", str(tmp_path / "config.json")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment()) as agent:
        try:
            wait_until(lambda: _serves(http))
            request = Request(f"http://127.0.0.1:{http}/v1/acl/bootstrap", method="PUT")
            with urlopen(request, timeout=PATIENCE_S) as answer:
                secret = json.load(answer)["SecretID"]
            [server] = _get(http, "/v1/operator/raft/configuration", secret)["Servers"]
            assert (server["RaftProtocol"], len(server["ID"])) == ("3", 36)
        finally:
            agent.send_signal(signal.SIGINT)
        output, _ = agent.communicate(timeout=PATIENCE_S)
    assert agent.returncode == 1  # like Nomad, unless leave_on_interrupt is set
    assert "of_the_future: unknown key" in output
    for line in (
        "==> Nomad agent started!",
        "==> raftsim agent started!",
        "[INFO]  nomad: cluster leadership acquired",
    ):
        assert output.count(line) == 1


def _serves(port: int) -> bool:
    """Return whether the server has a leader."""
    try:
        return bool(_get(port, "/.well-known/jwks.json")["keys"])
    except OSError:
        return False


def _get(port: int, path: str, secret: str = "") -> Any:
    request = Request(f"http://127.0.0.1:{port}{path}", headers={"X-Nomad-Token": secret})
    with urlopen(request, timeout=PATIENCE_S) as answer:
        return json.load(answer)
