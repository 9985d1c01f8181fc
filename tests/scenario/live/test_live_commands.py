"""The `exec` step, on live servers and wherever it must not run."""

import json
import shlex
import sys
from pathlib import Path

import pytest

from raftsim.agent.process import ProcessId
from raftsim.scenario import BadScenario, Cluster, Ended, TargetError
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.live.live_commands import LiveCommands
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.model.direct_writes import DirectWrite
from tests.polling import wait_until

RAFTSIM = shlex.join([sys.executable, "-m", "raftsim"])
SLACK = 6.0


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(*steps):
    """Run a file that isn't in the working directory on one server, and return its report and output."""
    Path("files").mkdir()
    Path("files/a.yaml").write_text(json.dumps({"name": "a", "cluster": {"nodes": 1}, "steps": steps}, indent=1))
    lines = []
    return run_live(load("files/a.yaml"), 1, SLACK, lines.append), [line.text for line in lines]


@pytest.mark.live
def test_command_runs_next_to_the_file_with_only_this_clusters_environment(monkeypatch):
    for name in ("NOMAD_ADDR", "NOMAD_TOKEN", "NOMAD_REGION", "VAULT_ADDR"):
        monkeypatch.setenv(name, "inherited")
    report, _ = run(
        {"until": {"leader": "one"}, "as": "chief"},
        {"exec": "env > env; echo ${chief.name} > name"},
        {"exec": ["touch", "$HOME; ${chief.name}", 5], "via": "chief"},
        {"exec": "false\ntrue", "exit_code": "!= 0"},
    )
    assert report.verdict == "pass", report.reason
    assert Path("files/name").read_text() == "n1\n"
    assert Path("files/$HOME; n1").exists()
    assert "NOMAD_ADDR=http://127.0.0.1:" in Path("files/env").read_text()
    assert "=inherited" not in Path("files/env").read_text()


@pytest.mark.live
def test_background_command_fails_the_run_after_the_last_step(monkeypatch):
    monkeypatch.setenv("MY_TOKEN", "open-sesame")
    script = r"until [ -e go ]; do sleep 0.05; done; sleep 0.3; printf '\033[2J%s\nbye\n' $MY_TOKEN; exit 3"
    report, lines = run({"exec": script, "wait": False}, {"exec": "touch go"})
    assert (report.verdict, report.line) == ("violated", report.step_starts[0][0])
    assert report.problem.endswith(": the exit code is 3, expected 0. Last output: bye")
    assert lines[-2:] == [r"| \x1b[2JREDACTED", "| bye"]


@pytest.mark.live
def test_failure_stops_a_background_command():
    report, _ = run(
        {"exec": "echo $$ > new; mv new pid; exec sleep 600", "wait": False, "within": "10m"},
        {"exec": "until [ -e pid ]; do sleep 0.05; done"},
        {"exec": "sleep 600", "within": "10ms"},
    )
    assert report.failed_check == "liveness"
    assert report.problem.startswith("exec sleep 600 timed out after")
    assert ProcessId.of(int(Path("files/pid").read_text())) is None


@pytest.mark.live
def test_python_waits_for_a_named_command():
    with Cluster.launch("live", nodes=1, slack=SLACK) as cluster:
        cluster.exec("until [ -e go ]; do sleep 0.05; done; touch done", wait=False, as_="script")
        assert not cluster.holds({"exited": "script"})
        Path("go").touch()
        wait_until(lambda: cluster.holds({"exited": "script"}))
        cluster.until({"exited": "script"})
        assert Path("done").exists()
        with pytest.raises(Ended, match="couldn't run: No such file") as missing:
            cluster.exec(["./missing"])
        assert missing.value.verdict == "invalid"
        cluster.exec(["./missing"], wait=False, as_="missing")
        with pytest.raises(Ended, match="couldn't run: No such file"):
            cluster.fault({"until": {"exited": "missing"}})


@pytest.mark.live
def test_verify_allows_for_a_commands_writes():
    lines = []
    with Cluster.launch("live", nodes=1, slack=SLACK, on_output=lines.append) as cluster:
        cluster.wait_for_leader()
        for path in ("kept", "changed", "deleted", "again"):
            cluster.put(f"{path}=old")
            cluster.put(f"{path}=new")
        cluster.exec(f"{RAFTSIM} var put -force changed value=other; {RAFTSIM} var purge deleted")
        cluster.verify()
        assert "changed isn't checked, because a command changed it" in [line.text for line in lines]
        cluster.exec(f"{RAFTSIM} var put -force again value=old")
        with pytest.raises(Ended, match="unless a command changed the variable") as end:
            cluster.verify()
        assert end.value.verdict == "unknown"


def loses_write(cluster, path):
    """Acknowledge a write that never reaches the cluster."""
    index = cluster.commit_index() + 1
    write = DirectWrite(path, "lost")
    body = json.dumps({"ModifyIndex": index}).encode()
    cluster._context.requests.add_http_write(write, cluster._context.requests.timestamp(), "ok", body)
    cluster._context.record_write(write, "ok")


@pytest.mark.live
@pytest.mark.parametrize("command", ["var put -force a value=other", "var purge a"])
def test_write_that_is_lost_after_a_commands_change_is_a_violation(command):
    launch = Cluster.launch("live", nodes=1, slack=SLACK)
    with pytest.raises(Ended, match="a = lost was lost") as end, launch as cluster:  # noqa: PT012
        cluster.wait_for_leader()
        cluster.put("a=first")
        cluster.exec(f"{RAFTSIM} {command}")
        cluster.verify()
        loses_write(cluster, "a")
        cluster.verify()
    assert end.value.verdict == "violated"


@pytest.mark.live
def test_variable_that_vanishes_without_a_deletion_is_a_violation():
    launch = Cluster.launch("live", nodes=1, slack=SLACK)
    with pytest.raises(Ended, match="a = lost was lost") as end, launch as cluster:  # noqa: PT012
        cluster.wait_for_leader()
        loses_write(cluster, "a")
        cluster.exec(f"{RAFTSIM} var put b value=other; {RAFTSIM} var purge b")
        cluster.verify()
    assert end.value.verdict == "violated"


@pytest.mark.live
def test_commands_change_does_not_hide_an_earlier_lost_write():
    launch = Cluster.launch("live", nodes=1, slack=SLACK)
    with pytest.raises(Ended, match="not linearizable"), launch as cluster:  # noqa: PT012
        cluster.wait_for_leader()
        loses_write(cluster, "a")
        assert cluster.value("a") is None
        cluster.put("a=first")
        cluster.put("a=second")
        cluster.exec(f"{RAFTSIM} var put -force a value=other")
        cluster.verify()


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_simulated_cluster_rejects_a_command(tier):
    with Cluster.simulated(tier=tier) as cluster, pytest.raises(TargetError, match="requires live servers"):
        cluster.exec("touch ran")
    assert not Path("ran").exists()


def test_live_cluster_refuses_commands_unless_it_has_a_directory_for_them():
    with pytest.raises(TargetError, match="doesn't run commands"):
        LiveCommands(None, None).start(["touch", "ran"], {}, 1)


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ("exec: ''", "requires a command"),
        ("exec: []", "requires a command"),
        ("exec: {sh: a}", "expected a command in quotes"),
        ("exec: 'remove ${dead}'", "unknown server 'dead'"),
        ("until: {exited: script}", "unknown command 'script'"),
    ],
)
def test_invalid_step(step, problem):
    with pytest.raises(BadScenario, match=problem):
        parse(f"name: a\nsteps:\n  - {step}", "a.yaml")
