"""`raftsim plan` on the command line."""

import json
import shlex
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.ops.plan import verdict_text
from raftsim.ops.plan.further_failures import DIES, DISK, Failure
from raftsim.ops.plan.rehearsal import Members
from raftsim.ops.plan.step_safety import Problem, Row

pytestmark = pytest.mark.integration

Capture = pytest.CaptureFixture[str]
REPLACE = "stop n2; remove n2; add n6; promote n6"
SLOW = (
    "no write is acknowledged within 20 election timeouts."
    " The network may be partitioned, or too slow for these timeouts."
)


def replay(lines: list[str]) -> int:
    """Run the command that reproduces the failure, and return its exit code."""
    return main(shlex.split(lines[lines.index("To reproduce this failure, run:") + 1])[1:])


@pytest.fixture
def mine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    file = tmp_path / "mine.yaml"
    file.write_text("name: mine\ncluster: {nodes: 3, leader: n1}\nsteps:\n  - until: {leader: one}\n")
    return str(file)


def test_unsafe_plan(mine: str, tmp_path: Path, capsys: Capture) -> None:
    report = tmp_path / "plan.html"
    assert main(["plan", mine, f"-do={REPLACE}", "-seeds=1", f"-report={report}"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[:4] == [
        "AT RISK: no fault tolerance after step 1 (stop n2)",
        "",
        "If nothing else fails, the plan completes with no write downtime.",
        "If n1 fails right after step 1, writes stop until n1 is back up.",
    ]
    assert lines[lines.index("Safe order:") + 1] == "    add n6; promote n6; remove n2; stop n2"
    assert [line.split()[-4:] for line in lines[8:10]] == [["2", "0", "none", "indefinite"]] * 2
    assert replay(lines) == 1
    assert "timed out" in capsys.readouterr().out
    assert "AT RISK: no fault tolerance after step 1" in report.read_text()
    planned, failure, order = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [(step["step"], step["status"], step["safe"]) for step in planned["steps"]] == [
        ("Start", "tolerates 1", True),
        ("1. stop n2", "tolerates 0", False),
        ("2. remove n2", "tolerates 0", False),
        ("3. add n6", "tolerates 0", False),
        ("4. promote n6", "tolerates 1", True),
    ]
    times = [step["time_s"] for step in planned["steps"]]
    assert times == sorted(set(times))  # each step has a distinct time
    assert [(step["step"], step["status"]) for step in failure["steps"]] == [("stop n2, n1 fails", "writes stop")]
    assert (order["safe"], [step["safe"] for step in order["steps"]]) == (True, [True] * 5)


def test_suggested_order_is_safe(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=add n6; promote n6; remove n2; stop n2", "-seeds=2", "-j=2"]) == 0
    assert capsys.readouterr().out.startswith("SAFE:")


def test_suggest_adds_servers(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=stop n2; start n2", "-seeds=1", "-suggest"]) == 1
    out = capsys.readouterr().out
    assert "\n    add n4; promote n4; add n5" in out


def test_rejected_steps_show_the_cluster_response(mine: str, tmp_path: Path, capsys: Capture) -> None:
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-do=add n4; stop n4; promote n4; stop n3", "-seeds=1", f"-report={report}"]) == 1
    headline, _, first, *_ = capsys.readouterr().out.splitlines()
    assert headline == "IMPOSSIBLE: step 3 (promote n4) fails"
    assert first.startswith("Reason: promote n4 via n1 was rejected: 500")
    assert "behind, and hasn't responded to this leader" in first
    planned, failure = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["tolerates 1"] * 3 + ["fails", "not reached"]
    assert failure["steps"][-1]["status"] == "fails"
    shortest = (tmp_path / "home" / "plans" / "mine-not-safe.yaml").read_text()
    assert [verb in shortest for verb in ("join", "stop", "promote")] == [True] * 3
    assert main(["plan", mine, "-do=remove n3; remove n2; remove n1", "-seeds=1"]) == 1
    headline, _, reason, risk, *_ = capsys.readouterr().out.splitlines()
    assert headline == "IMPOSSIBLE: step 3 (remove n1) fails"
    assert reason.startswith("Reason: remove n1 via n1 was rejected: 500")
    assert risk.startswith("If n1 fails right after step 1, writes stop")


def test_removal_that_the_product_would_undo_is_reproduced(tmp_path: Path, capsys: Capture) -> None:
    model, out = tmp_path / "model.yaml", tmp_path / "shortest.yaml"
    model.write_text("name: model\ncluster: {product: nomad, leader: n1}\nsteps: [{remove: n2}]\n")
    assert main(["plan", str(model), "-seeds=1", f"-out={out}"]) == 1
    assert "To reproduce this failure" in capsys.readouterr().out
    assert out.read_text().startswith("# Format: raftsim.scenario/2\n")
    assert "raft_protocol: 3" in out.read_text()
    assert main(["run", str(out), "-seed=0"]) == 1
    assert "the leader re-adds a running server" in capsys.readouterr().out


def test_json_output_for_steps_from_a_file(mine: str, tmp_path: Path, capsys: Capture) -> None:
    out = tmp_path / "shortest.yaml"
    Path(mine).write_text(f"{Path(mine).read_text()}  - put: 3\n  - stop: n3\n")
    assert main(["plan", mine, "-json", "-seeds=1", f"-out={out}"]) == 1
    found = json.loads(capsys.readouterr().out)
    assert (found["schema"], found["safe"], found["step"], found["safe_order"]) == ("raftsim.plan/1", False, 1, None)
    assert [(row["step"], row["may_fail"], row["safe"], row["failure"]) for row in found["steps"]] == [
        ("", 1, True, None),
        ("stop n3", 0, False, {"kind": "dies", "servers": ["n1"]}),
    ]
    assert found["scenario"] == str(out)
    assert "put: 3" not in out.read_text()


def test_cluster_without_quorum_is_an_outage(mine: str, tmp_path: Path, capsys: Capture) -> None:
    Path(mine).write_text(
        "name: mine\ncluster: {nodes: [{id: n1}, {id: n2, up: false}, {id: n3, up: false}]}\nsteps: [{start: n3}]\n"
    )
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-seeds=1", f"-report={report}"]) == 1
    planned, failure = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["tolerates 0", "not reached"]
    assert [(step["step"], step["status"]) for step in failure["steps"]] == [("Start", "writes stop")]
    out = capsys.readouterr().out
    assert out.startswith("OUTAGE: the cluster doesn't accept writes even before step 1")
    assert replay(out.splitlines()) == 1


def test_running_servers_are_reported_after_quorum_loss(mine: str, capsys: Capture) -> None:
    nodes = "[{id: a}, {id: b}, {id: c, up: false}, {id: d, up: false}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: {nodes}}}\nsteps: [{{start: c}}]\n")
    assert main(["plan", mine, "-json", "-seeds=1", "-j=1"]) == 1
    found = json.loads(capsys.readouterr().out)
    assert found["details"] == ["Quorum is lost (2/4 voters up, 3 required)."]
    assert [(row["working"], row["may_fail"]) for row in found["steps"]] == [(["a", "b"], -1)]


def test_zone_failure_is_reported_separately(mine: str, capsys: Capture) -> None:
    zones = {"a": "eu", "b": "eu", "c": "us", "d": "us", "e": "asia"}
    nodes = ", ".join(f"{{id: {name}, zone: {zone}}}" for name, zone in zones.items())
    steps = "[{transfer: a}, {stop: c}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: [{nodes}], leader: e}}\nsteps: {steps}\n")
    assert main(["plan", mine, "-seeds=1", "-j=1"]) == 0
    assert "zone eu fails after step 2" in capsys.readouterr().out
    assert main(["plan", mine, "-seeds=1", "-j=1", "-do=transfer a"]) == 0
    assert "survives the loss of any one zone" in capsys.readouterr().out


def test_verdict_is_conditional_on_servers_in_an_unknown_state(mine: str, capsys: Capture) -> None:
    nodes = "[{id: a}, {id: b, up: unknown}, {id: c, up: unknown}, {id: d, voter: false}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: {nodes}}}\nsteps: [{{stop: d}}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1"]) == 3
    out = capsys.readouterr().out
    assert out.startswith("CAN'T TELL: the outcome depends on whether each of b, c is up")
    assert "\n    raftsim why\n" in out
    assert main(["plan", mine, "-seeds=1", "-j=1", "-json"]) == 3
    result = json.loads(capsys.readouterr().out)
    assert (result["assumed_up"], result["outcome"], result["safe"]) == (["b", "c"], "unknown", False)
    assert result["assumed_outcome"] == "safe"


def test_running_nomad_server_must_leave_instead_of_being_removed(mine: str, capsys: Capture) -> None:
    Path(mine).write_text("name: mine\ncluster: {nodes: 3, product: nomad}\nsteps: [{run: 1s}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1", "-runbook", "-do=add n4; promote n4; remove n3; stop n3"]) == 1
    out = capsys.readouterr().out
    assert out.startswith("IMPOSSIBLE: step 3 (remove n3) fails\n\nReason: the leader re-adds a running server")
    assert "Safe order:\n    add n4; promote n4; leave n3\n" in out
    assert "Runbook for the safe order:" in out
    assert "remove-peer" not in out
    assert main(["plan", mine, "-seeds=1", "-j=1", "-json", "-runbook", "-do=replace n3 with n4"]) == 0
    assert [entry["step"] for entry in json.loads(capsys.readouterr().out)["runbook"]] == [
        "add n4", "promote n4", "leave n3",
    ]  # fmt: skip


def test_slow_network_is_not_reported_as_too_few_voters(mine: str, capsys: Capture) -> None:
    Path(mine).write_text(
        "name: mine\ncluster: {nodes: 3, election: [500ms, 1s]}\nnetwork: {delay: 900ms}\nsteps: [{stop: n3}]\n"
    )
    assert main(["plan", mine, "-json", "-seeds=1", "-j=1"]) == 1
    found = json.loads(capsys.readouterr().out)
    assert (found["outcome"], found["step"], found["details"]) == ("outage", 0, [f"Even if nothing else fails, {SLOW}"])
    assert [(row["working"], row["may_fail"]) for row in found["steps"]] == [(["n1", "n2", "n3"], 0)]


def test_failed_check_is_not_reported_as_a_rejected_step(mine: str, tmp_path: Path, capsys: Capture) -> None:
    steps = "[{remove: n1}, {check: {voters: 5}}, {stop: n1}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: 5}}\nsteps: {steps}\n")
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-seeds=1", "-j=1", f"-report={report}"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "IMPOSSIBLE: a check fails after step 1 (remove n1)"
    assert lines[2].startswith("Reason: check {voters: 5} does not hold: voters is ")
    assert lines[7].split()[:6] == ["1", "remove", "n1", "4", "4", "1"]
    planned, failure, *_ = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["tolerates 2", "tolerates 1", "not reached"]
    assert failure["steps"][-1]["status"] == "a check fails"
    assert replay(lines) == 1
    assert "check {voters: 5} does not hold" in capsys.readouterr().out


def test_verdict_is_printed_without_a_state_directory(
    mine: str, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", f"{mine}/none")
    assert main(["plan", mine, "-do=stop n1 ; stop n2", "-seeds=1", "-j=1"]) == 1
    out, error = capsys.readouterr()
    assert out.startswith("OUTAGE: writes stop at step 2 (stop n2)")
    assert "To reproduce" not in out
    assert f"Can't save the replay to {mine}/none/plans/mine-not-safe.yaml: Not a dir" in error


@pytest.mark.parametrize("option", ["-out=week.yaml", "-report=week.html"])
def test_plan_is_not_overwritten(mine: str, monkeypatch: pytest.MonkeyPatch, capsys: Capture, option: str) -> None:
    monkeypatch.chdir(Path(mine).parent)
    file = Path("week.yaml" if "out" in option else "week.json")
    file.write_text(Path(mine).read_text())
    assert main(["plan", str(file), "-do=stop n2", option]) == 2
    assert f"can't overwrite {file}" in capsys.readouterr().err
    assert file.read_text() == Path(mine).read_text()


@pytest.mark.parametrize(
    ("kind", "working", "consequence"),
    [
        (DIES, 2, "If n1 fails now, writes stop until n1 is back up."),
        (DIES, 3, f"If n1 fails now, {SLOW}"),
        (DISK, 2, f"If n1 loses its disk now, {SLOW}"),
    ],
)
def test_cause_is_only_reported_if_too_few_voters_remain(kind: str, working: int, consequence: str) -> None:
    names = ("n1", "n2", "n3")
    problem = Problem(0, Failure(0, kind, ("n1",)), recovers=True)
    assert verdict_text.consequence(Row("stop n3", Members(names, names[:working]), (), problem)) == consequence


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["-do=stop n9"], "-do:1:1: error: unknown server 'n9'"),
        (["-do=stop n2; add n4 zone eu zone"], "-do:1:10: error: "),
        ([], "has no step that changes the cluster"),
        (["-do=put 3"], "has no step that changes the cluster"),
        (["-do=stop n2", "-report=plan.txt"], "the filename must end in .html"),
        (["-do=stop n2", "-out=/none/x.yaml"], "-out: can't write /none/x.yaml: the directory /none doesn't exist"),
    ],
)
def test_bad_input(mine: str, capsys: Capture, arguments: list[str], message: str) -> None:
    assert main(["plan", mine, *arguments]) == 2
    assert message in capsys.readouterr().err


def test_repeated_do_flags_are_honored(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=stop n2", "-do=stop n3", "-seeds=1", "-j=1"]) == 1
    assert "OUTAGE: writes stop at step 2 (stop n3)" in capsys.readouterr().out


def test_replay_shows_the_outage_rather_than_an_earlier_risk(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=stop n2; stop n3; start n2; start n3", "-seeds=1", "-j=1", "-json"]) == 1
    result = json.loads(capsys.readouterr().out)
    assert (result["outcome"], result["step"], result["worst_step"]) == ("outage", 1, 2)
    scenario = Path(result["scenario"]).read_text()
    assert ("stop: n3" in scenario, "power_off" in scenario) == (True, False)


def test_runbook_steps_match_the_printed_runbook(mine: str, capsys: Capture) -> None:
    nodes = '[{id: a}, {id: b}, {id: c}, {id: d, product_id: "x\\e[2J; y"}]'
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: {nodes}, product: etcd}}\nsteps: [{{leave: d}}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1", "-runbook", "-json"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert result["runbook_for"] == "plan"
    assert [(step["step"], step["action"]) for step in result["runbook_steps"]] == [
        (0, "verify"), (0, "verify"), (0, "verify"), (0, "verify"), (1, "wait"), (1, "command"), (1, "verify"),
    ]  # fmt: skip
    (removal,) = (step for step in result["runbook_steps"] if step["action"] == "command")
    assert shlex.split(removal["command"]) == ["etcdctl", "member", "remove", "x\x1b[2J; y"]
    assert main(["plan", mine, "-seeds=1", "-j=1", "-runbook"]) == 0
    out = capsys.readouterr().out
    assert "\n       etcdctl member remove 'x" in out
    assert "\x1b" not in out


@pytest.mark.parametrize(
    ("steps", "code"), [("{stop: n2}, {run: $time}", 3), ("{repeat: $count, steps: [{stop: any}]}", 2)]
)
def test_steps_that_vary_are_never_safe(mine: str, steps: str, code: int) -> None:
    vary = "{time: {choose: [1s, 2s]}}" if "$time" in steps else "{count: {choose: [1, 2]}}"
    Path(mine).write_text(f"name: mine\nvary: {vary}\ncluster: {{nodes: 5}}\nsteps: [{steps}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1"]) == code


@pytest.mark.parametrize(
    ("keys", "do", "code", "headline"),
    [("", "pause n2", 3, "CAN'T TELL: step 1"), (", alarms: [NOSPACE]", "transfer n2", 1, "OUTAGE")],
)
def test_report_without_a_simulated_failure(mine: str, keys: str, do: str, code: int, headline: str) -> None:
    Path(mine).write_text(f"name: mine\ncluster: {{product: etcd{keys}}}\nsteps: [{{run: 1s}}]\n")
    report = Path(mine).with_name("plan.html")
    assert main(["plan", mine, f"-do={do}", "-seeds=1", "-j=1", f"-report={report}"]) == code
    (planned,) = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert (planned["verdict"].startswith(headline), planned["safe"]) == (True, False)
