"""One smoke test for each tool. Plain pytest omits their other tests."""

import os
import shlex
import signal
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from tests.acceptance.conftest import clusters_in
from tests.agent.processes import get, raftsim, run_to_exit, running
from tests.grader.injected_bugs import MY_RAFT
from tests.suites import TESTS

TOOL_COMMANDS = (
    "advise", "compile", "diff", "drill", "experiment", "explain", "explore", "export", "fidelity", "guide",
    "inevitable", "judge", "mutants", "plan", "shim", "shrink", "site", "sweep", "test", "twin", "ui", "why",
)  # fmt: skip
FAILING_SCENARIO = """
name: failing
steps:
  - until: {leader: one}
    within: 5s
  - put: {count: 2}
  - crash: leader
expect:
  - {leader: one}
"""
LOG = TESTS / "ops/logs/recorded/consul-two-killed.log"

# Each command line, its exit code, and part of its output
RUNS = [
    ("advise -latency=5ms -write=1ms -servers=3 -trials=50 -j=1", 0, "election_timeout_min"),
    ("diff run.jsonl run.jsonl", 0, "SAME"),
    ("experiment figure16 -trials=1 -j=1", 1, "of 24 results"),  # One trial is too few to be within tolerance.
    ("explain run.jsonl", 0, "term 2"),
    (f"explain {shlex.quote(str(LOG))}", 0, "quorum"),
    ("explore -terms=1 -entries=0 -crashes=0", 0, "explored every state"),
    ("export perfetto run.jsonl", 0, "traceEvents"),
    ("guide write-a-scenario", 0, "steps:"),
    ("inevitable failing.yaml -seed=1", 0, "every continuation failed"),
    ("judge run.jsonl", 0, "Linearizable"),
    ("mutants commit-prior-term -j=1", 0, "PASS  1 of 1"),
    ("plan model.yaml -seeds=1 -do='stop n1; stop n2'", 1, "OUTAGE: writes stop at step 2"),
    ("shrink failing.yaml -seed=1 -o small.yaml", 0, "SHRUNK"),
    ("sweep leader-crash -seeds=1..2 -j=2", 0, "2 of 2 seeds passed"),
    ("sweep swarm -tier=agent -seeds=0 -storm=2s -j=1", 0, "1 of 1"),
    (f"test {shlex.quote(str(MY_RAFT))} -only=elections -seed=0", 0, "PASS"),
]


@pytest.fixture(scope="module", autouse=True)
def _input_files(tmp_path_factory):
    directory = tmp_path_factory.mktemp("tools")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(directory)
        patch.setenv("RAFTSIM_HOME", str(directory / "state"))
        Path("failing.yaml").write_text(FAILING_SCENARIO)
        Path("model.yaml").write_text("name: model\ncluster: {nodes: 3}\nsteps:\n  - run: 1s\n")
        output_of("run leader-crash -seed=1 -trace=run.jsonl")
        yield


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with clusters_in(tmp_path_factory.mktemp("cluster")) as start:
        yield f"http://{start(1).nodes['n1'].plan.http_address}"


def output_of(line, code=0):
    result = raftsim(*shlex.split(line))
    assert result.returncode == code, result.stdout + result.stderr
    return result.stdout


def test_every_tool_has_a_smoke_test():
    in_table = {line.split()[0] for line, _, _ in RUNS}
    assert [name for name in TOOL_COMMANDS if name not in in_table and f"test_{name}" not in globals()] == []


@pytest.mark.parametrize(("line", "code", "expected"), RUNS, ids=[line.split()[0] for line, _, _ in RUNS])
def test_command(line, code, expected):
    assert expected in output_of(line, code)


def test_compile():
    """Building needs a C compiler and several minutes, so only the `compiled` session does that."""
    build = Path(os.environ["RAFTSIM_HOME"], "compiled", "old")
    build.mkdir(parents=True)
    output_of("compile -remove")
    assert not build.exists()


@pytest.mark.live
def test_drill():
    with running("drill", "lost-quorum", "-seed=31", "-http-port=0", "-rpc-port=0") as drill:
        drill.wait_for("The outage has started")
        assert drill.end(signal.SIGINT) == 130
    assert "the drill killed n" in drill.output


@pytest.mark.live
def test_fidelity():
    result = raftsim("fidelity", "leader-crash", "-runs=1", "-slack=10")
    assert result.returncode in (0, 1), result.stderr  # The verdict depends on how busy this machine is.
    assert result.stdout.splitlines()[1].split()[:2] == ["leader-crash", "1+1"]


@pytest.mark.live
def test_shim(address):
    output_of("shim bin")
    assert "n1.global" in run_to_exit(["bin/nomad", "operator", "raft", "list-peers", f"-address={address}"]).stdout


def test_site():
    output_of("site public")
    assert "<title>" in Path("public/index.html").read_text(encoding="utf-8")


@pytest.mark.live
def test_twin(address):
    output_of(f"twin -address={address} -out=twin.yaml")
    assert "n1" in Path("twin.yaml").read_text(encoding="utf-8")
    output_of("check twin.yaml")


def test_ui():
    with running("ui", "run.jsonl") as ui:
        url = urlsplit(ui.wait_for("http://").split()[-1])
        status, page = get(url.netloc, url.path)
    assert status == 200
    assert b"<title>" in page


@pytest.mark.live
def test_why(address):
    assert "Healthy" in output_of(f"why -address={address}")
