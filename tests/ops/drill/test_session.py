"""`raftsim drill`: injecting the outage and detecting the repair."""

import os
import signal
import subprocess
import sys
from pathlib import Path
from threading import Thread
from types import SimpleNamespace
from typing import Any

import pytest

from raftsim.agent.process import RUNNING
from raftsim.cli.main import main
from raftsim.local_cluster.history import read_history
from raftsim.ops.drill import session as drills
from raftsim.ops.drill.debrief import debrief
from raftsim.ops.drill.session import DRILLS, MARK, Drill, NoDrill, cut_before_repair
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.library import names
from tests.cli.terminal import run


@pytest.mark.parametrize("name", [*DRILLS, "crash-mid-replication"])
def test_drill_has_all_faults_before_the_first_repair(name: str) -> None:
    """The drill keeps every fault before the first repair, and starts with a fault-free warmup."""
    steps = cut_before_repair(load(str(names()[name])), 7.0).steps
    verbs = [step.verb for step in steps]
    assert verbs[0] == "until"
    assert verbs[-1] in drills.FAULT_STEPS
    assert not set(verbs[: verbs.index("run")]) - set(drills.HARMLESS_STEPS)
    assert set(verbs[: verbs.index("run") + 2]) - set(drills.HARMLESS_STEPS)
    assert not set(verbs) & set(drills.REPAIR_STEPS)


def test_scenario_without_faults_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(NoDrill):
        cut_before_repair(parse("name: x\nsteps:\n  - heal: all\n  - crash: n1\n", "x"), 1.0)
    assert main(["drill", "clean-election"]) == 2
    reason, others = capsys.readouterr().err.splitlines()
    assert "clean-election.yaml has no faults" in reason
    assert "bit-rot" in others
    assert "clean-election" not in others
    assert main(["drill", "lost-quorom"]) == 2
    reason, again = capsys.readouterr().err.splitlines()
    assert "did you mean lost-quorum" in reason
    assert again == others


def test_simulator_only_scenario_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["drill", "figure-8"]) == 2
    assert "virtual time for needs: virtual_time" in capsys.readouterr().err
    with pytest.raises(NoDrill, match="is a Python scenario"):
        cut_before_repair(parse("def scenario(c):\n    c.crash('n1')\n", "my.py"), 1.0)


def test_scenario_with_acls_is_rejected():
    with pytest.raises(NoDrill, match="enables ACLs"):
        cut_before_repair(parse("name: a\ncluster: {acl: true}\nsteps: [crash: n1]", "a.yaml"), 1.0)


def test_client_tries_an_isolated_server_only_once(monkeypatch: pytest.MonkeyPatch) -> None:
    tried_ports: list[int] = []
    nodes = {name: SimpleNamespace(state=lambda: RUNNING, plan=SimpleNamespace(http_port=int(name))) for name in "123"}
    cluster: Any = SimpleNamespace(nodes=nodes)
    target: Any = None
    running = Drill(load(str(names()["lost-quorum"])), 1, cluster, target)

    def put(node):
        tried_ports.append(port := node.plan.http_port)
        if len(tried_ports) == 4:
            running.close()
        return port == 2

    monkeypatch.setattr(drills, "_accepts_write", put)
    monkeypatch.setattr(drills, "_WRITE_INTERVAL_S", 0.0)
    running._write_loop()
    assert tried_ports == [1, 2, 2, 2]


@pytest.mark.integration
@pytest.mark.live
def test_live_outage_is_repaired(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drills, "WARMUP_S", (0.1, 0.2))
    scenario = load(str(names()["lost-quorum"]))
    directory = tmp_path / "clusters" / "drill-0"
    outputs: list[str] = []
    with drills.drill(scenario, 1, directory, 0, 0) as running:
        record = running.inject_faults()
        down = sorted(line.removeprefix("the drill killed ") for line in record.fault_lines)
        assert len(down) == 2

        def trainee() -> None:
            address = f"http://{drills.first_address(running.cluster)}"
            outputs.append(run("why", RAFTSIM_HOME=str(tmp_path), NOMAD_ADDR=address).out)
            outputs.append(run("cluster", "start", RAFTSIM_HOME=str(tmp_path)).out)

        repair = Thread(target=trainee)
        repair.start()
        running.wait(record, 100.0)
        repair.join()
        assert record.repaired_at is not None
        found = debrief(record, read_history(directory, running.cluster.plan), record.repaired_at, MARK)
    assert not directory.exists()
    assert found.wrong == 0
    assert "quorum lost" in outputs[0]
    assert all(f"    raftsim cluster node restart {name}\n" in outputs[0] for name in down)
    assert "drill-0: 2 servers started" in outputs[1]
    assert {f"restarted {name}" for name in down} & {text for _, text in found.timeline}


@pytest.mark.integration
@pytest.mark.live
def test_isolated_follower_is_not_mistaken_for_a_repair(tmp_path, monkeypatch):
    """The follower reports its leader until its election timer expires."""
    monkeypatch.setattr(drills, "WARMUP_S", (0.1, 0.2))
    scenario = parse("name: x\nsteps:\n  - until: {leader: one}\n  - isolate: follower\n", "x")
    reports = []

    def give_up(progress):
        reports.append(progress)
        raise KeyboardInterrupt

    with drills.drill(scenario, 1, tmp_path / "clusters" / "drill-0", 0, 0) as running:
        record = running.inject_faults()
        with pytest.raises(KeyboardInterrupt):
            running.wait(record, 100.0, give_up)
    assert record.repaired_at is None
    assert not reports[0].all_peers_healthy


@pytest.mark.integration
@pytest.mark.live
def test_aborted_drill_leaves_no_process_or_file(tmp_path: Path) -> None:
    env = {**os.environ, "RAFTSIM_HOME": str(tmp_path)}
    # Under `python -m`, CPython exits by SIGINT if the interrupt arrives inside `exec`, even though it's handled.
    command = [Path(sys.executable).with_name("raftsim"), "drill", "-seed=0", "-http-port=0", "-rpc-port=0"]
    with subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr is not None
            chosen = process.stderr.readline()
            assert "lost-quorum" in chosen
            assert process.stderr.readline().strip() == "raftsim drill lost-quorum -seed=0"
            for line in process.stderr:
                if "Ctrl-C" in line:
                    break
            servers = [int(path.read_text().split()[0]) for path in tmp_path.glob("clusters/*/*/pid")]
            process.send_signal(signal.SIGINT)
            assert process.wait(60) == 130
        finally:
            process.kill()
    assert len(servers) == 3
    assert not list(tmp_path.glob("clusters/*"))
    assert not [pid for pid in servers if Path(f"/proc/{pid}").exists()]
