"""What `raftsim drill` tells the trainee, and which ports it uses."""

import json
import socket

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.cli.commands import drill
from raftsim.cli.printing.drill_output import describe_progress
from raftsim.ops.drill.progress import Progress
from raftsim.scenario.load_by_name import load_one
from tests.cli.pseudo_terminal import CTRL_C, PseudoTerminal
from tests.cli.terminal import COMMAND, run
from tests.scenario.live.stub_programs import programs

__all__ = ["programs"]

SHORT_WARMUP = "-seed=31"  # the outage starts after about five seconds
DRILL = (*COMMAND, "drill", "lost-quorum", SHORT_WARMUP, "-http-port=0", "-rpc-port=0")


@pytest.mark.parametrize(
    ("progress", "text"),
    [
        (Progress(has_leader=False, accepts_writes=False), "There's no leader"),
        (Progress(has_leader=True, accepts_writes=False, healthy_peers=1, peers=3), "writes are failing"),
        (Progress(has_leader=True, accepts_writes=True, healthy_peers=2, peers=3), "not finished: 1 peer isn't"),
        (Progress(has_leader=True, accepts_writes=True, healthy_peers=3, peers=5), "not finished: 2 peers aren't"),
        (Progress(has_leader=True, accepts_writes=True, healthy_peers=2, peers=2), "has recovered"),
    ],
)
def test_progress_describes_the_remaining_work(progress, text):
    assert text in describe_progress(progress)


def test_drill_falls_back_to_free_ports(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.setattr("raftsim.local_cluster.port_conflicts.PORT_STEP", 0)  # only the first ports are reserved
    http_port, rpc_port = free_ports("127.0.0.1", 2)
    monkeypatch.setattr(drill, "HTTP_PORT", http_port)
    monkeypatch.setattr(drill, "RPC_PORT", rpc_port)
    scenario = load_one("lost-quorum")
    assert drill._choose_ports(scenario, None, None) == (http_port, rpc_port)
    assert capsys.readouterr().err == ""
    with socket.create_server(("127.0.0.1", rpc_port)):
        assert drill._choose_ports(scenario, None, None) == (0, 0)
        assert "this drill uses free ones" in capsys.readouterr().err
        assert drill._choose_ports(scenario, http_port, None) == (http_port, 0)
        assert drill._choose_ports(scenario, None, rpc_port) == (http_port, rpc_port)


@pytest.mark.integration
@pytest.mark.live
def test_drill_reports_each_stage_of_the_repair(tmp_path):
    home = {"RAFTSIM_HOME": str(tmp_path)}
    with PseudoTerminal(DRILL, **home) as terminal:
        terminal.wait_for("Your goal: within 15m")
        terminal.wait_for("ALERT: The outage has started")
        terminal.wait_for(r"\[ \] A leader is elected")
        terminal.type("raftsim why\n\n")  # in the wrong terminal
        first_clock = terminal.wait_for(r"Time (\d\d:\d\d) of 15:00")[1]
        terminal.wait_for(rf"Time (?!{first_clock})\d\d:\d\d of 15:00")
        assert "raftsim guide recover-from-quorum-loss" in terminal.transcript

        servers = json.loads(run("cluster", "status", "-json", **home).out)
        first, second = (server["name"] for server in servers if server["process"] == "dead")
        assert run("cluster", "node", "restart", first, **home).code == 0
        terminal.wait_for(r"\[x\] Writes succeed\n +\[ \] Every peer follows the leader \(2/3\)")
        assert "you're not finished" in terminal.text

        assert run("cluster", "node", "restart", second, **home).code == 0
        assert terminal.wait() == 0
        assert terminal.is_restored
        assert "Grade           A" in terminal.transcript
        assert "Time 0" not in terminal.transcript  # the checklist leaves nothing behind


@pytest.mark.integration
@pytest.mark.live
def test_ctrl_c_shows_the_debrief(tmp_path):
    with PseudoTerminal(DRILL, RAFTSIM_HOME=str(tmp_path)) as terminal:
        terminal.wait_for("Time 00:")
        terminal.type(CTRL_C)
        assert terminal.wait() == 130
        assert terminal.is_restored
        assert terminal.transcript.count("the drill killed n") == 2
        assert "Detected        never" in terminal.transcript  # the drill's own requests don't count
        assert "Grade           F" in terminal.transcript
    assert not list(tmp_path.glob("clusters/*"))


@pytest.mark.integration
@pytest.mark.linux
def test_drill_warns_about_unmet_product_requirements(programs, tmp_path):
    ended = run(
        "drill",
        "leader-isolated",
        f"-on={programs / 'consul'}",
        "-http-port=0",
        "-rpc-port=0",
        RAFTSIM_HOME=str(tmp_path),
    )
    assert "Consul 1.7.3 runs with 'prevote: false'" in " ".join(ended.err.split())
