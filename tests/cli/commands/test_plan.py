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

Capture = pytest.CaptureFixture[str]
REPLACE = "stop n2; remove n2; add n6; promote n6"
SLOW = "no write is acknowledged within 20 election timeouts. The network may be too slow for these timeouts, or cut."


@pytest.fixture
def mine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    file = tmp_path / "mine.yaml"
    file.write_text("name: mine\ncluster: {nodes: 3, leader: n1}\nsteps:\n  - until: {leader: one}\n")
    return str(file)


@pytest.mark.slow
def test_unsafe_plan(mine: str, tmp_path: Path, capsys: Capture) -> None:
    report = tmp_path / "plan.html"
    assert main(["plan", mine, f"-do={REPLACE}", "-seeds=1", f"-report={report}"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "The plan itself works: writes do not pause."
    assert lines[1] == (
        "Right after step 1 (stop n2) nothing else may fail: if n1 dies then, writes stop until it returns."
        " Safe order: add n6, promote n6, remove n2, then stop n2."
    )
    counts_and_pauses = [line.split()[-5:] for line in lines[5:7]]
    assert [(row[:2], row[-2:]) for row in counts_and_pauses] == [(["2", "0"], ["no", "end"])] * 2
    replay = next(line for line in lines if line.startswith("Replay: raftsim "))
    assert main(shlex.split(replay)[2:]) == 1
    assert "timed out" in capsys.readouterr().out
    assert "Right after step 1" in report.read_text()
    planned, failure, order = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [(step["step"], step["status"], step["safe"]) for step in planned["steps"]] == [
        ("Now", "1 may fail", True),
        ("1. stop n2", "0 may fail", False),
        ("2. remove n2", "0 may fail", False),
        ("3. add n6", "0 may fail", False),
        ("4. promote n6", "1 may fail", True),
    ]
    times = [step["time_s"] for step in planned["steps"]]
    assert times == sorted(set(times))  # each step has a moment of its own
    assert [(step["step"], step["status"]) for step in failure["steps"]] == [("stop n2, n1 dies", "writes stop")]
    assert (order["safe"], [step["safe"] for step in order["steps"]]) == (True, [True] * 5)


@pytest.mark.slow
def test_the_safe_order_is_safe(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=add n6; promote n6; remove n2; stop n2", "-seeds=2", "-j=2"]) == 0
    assert capsys.readouterr().out.splitlines()[1] == "Safe: any one further failure is survived."


@pytest.mark.slow
def test_a_suggestion_with_more_servers(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=stop n2; start n2", "-seeds=1", "-suggest"]) == 1
    out = capsys.readouterr().out
    assert "No order of these steps is safe. With 2 more servers there is one: add n4, promote n4, add n5" in out


@pytest.mark.slow
def test_rejected_steps_show_the_cluster_response(mine: str, tmp_path: Path, capsys: Capture) -> None:
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-do=add n4; stop n4; promote n4; stop n3", "-seeds=1", f"-report={report}"]) == 1
    first = capsys.readouterr().out.splitlines()[0]
    assert first.startswith("Not possible at step 3 (promote n4): promote n4 via n1 was rejected: 500 request rejected")
    assert "behind, and its last contact was" in first
    planned, failure = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["1 may fail"] * 3 + ["refused", "not reached"]
    assert failure["steps"][-1]["status"] == "refused"
    shortest = (tmp_path / "home" / "plans" / "mine-not-safe.yaml").read_text()
    assert [verb in shortest for verb in ("join", "stop", "promote")] == [True] * 3
    assert main(["plan", mine, "-do=remove n3; remove n2; remove n1", "-seeds=1"]) == 1
    first, second, *_ = capsys.readouterr().out.splitlines()
    assert first.startswith("Right after step 1 (remove n3) nothing else may fail")
    assert second.startswith("Not possible at step 3 (remove n1): remove n1 via n1 was rejected: 500")


@pytest.mark.slow
def test_json_and_the_steps_of_a_file(mine: str, tmp_path: Path, capsys: Capture) -> None:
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


@pytest.mark.slow
def test_a_cluster_without_a_majority(mine: str, tmp_path: Path, capsys: Capture) -> None:
    Path(mine).write_text(
        "name: mine\ncluster: {nodes: [{id: n1}, {id: n2, up: false}, {id: n3, up: false}]}\nsteps: [{start: n3}]\n"
    )
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-seeds=1", f"-report={report}"]) == 1
    planned, failure = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["0 may fail", "not reached"]
    assert [(step["step"], step["status"]) for step in failure["steps"]] == [("Now", "writes stop")]
    out = capsys.readouterr().out
    assert out.startswith("Not safe: the cluster accepts no writes even before step 1")
    assert main(shlex.split(next(line for line in out.splitlines() if line.startswith("Replay: ")))[2:]) == 1


def test_servers_are_up_after_a_lost_quorum(mine: str, capsys: Capture) -> None:
    nodes = "[{id: a}, {id: b}, {id: c, up: false}, {id: d, up: false}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: {nodes}}}\nsteps: [{{start: c}}]\n")
    assert main(["plan", mine, "-json", "-seeds=1", "-j=1"]) == 1
    found = json.loads(capsys.readouterr().out)
    assert found["verdict"].endswith("because too few voters are up.")
    assert [(row["working"], row["may_fail"]) for row in found["steps"]] == [(["a", "b"], -1)]


def test_zone_failure_is_reported_separately(mine: str, capsys: Capture) -> None:
    zones = {"a": "eu", "b": "eu", "c": "us", "d": "us", "e": "asia"}
    nodes = ", ".join(f"{{id: {name}, zone: {zone}}}" for name, zone in zones.items())
    steps = "[{transfer: a}, {stop: c}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: [{nodes}], leader: e}}\nsteps: {steps}\n")
    assert main(["plan", mine, "-seeds=1", "-j=1"]) == 0
    assert capsys.readouterr().out.splitlines()[1:3] == [
        "Safe: any one further failure is survived.",
        "If the whole zone eu fails at step 2 (stop c), writes stop.",
    ]
    assert main(["plan", mine, "-seeds=1", "-j=1", "-do=transfer a"]) == 0
    assert "The failure of a whole zone is survived, too." in capsys.readouterr().out


def test_verdict_is_conditional_on_servers_in_an_unknown_state(mine: str, capsys: Capture) -> None:
    nodes = "[{id: a}, {id: b, up: unknown}, {id: c, up: unknown}, {id: d, voter: false}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: {nodes}}}\nsteps: [{{stop: d}}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1"]) == 0
    assert "All this holds only if b and c are up, which is not known." in capsys.readouterr().out
    assert main(["plan", mine, "-seeds=1", "-j=1", "-json"]) == 0
    assert json.loads(capsys.readouterr().out)["assumed_up"] == ["b", "c"]


def test_running_nomad_server_leaves(mine: str, capsys: Capture) -> None:
    Path(mine).write_text("name: mine\ncluster: {nodes: 3, product: nomad}\nsteps: [{run: 1s}]\n")
    assert main(["plan", mine, "-seeds=1", "-j=1", "-runbook", "-do=add n4; promote n4; remove n3; stop n3"]) == 1
    out = capsys.readouterr().out
    assert out.startswith(
        "Not possible at step 3 (remove n3): Nomad re-adds a running server within 60 s; use 'leave n3', or stop it"
        " first. Safe order: add n4, promote n4, then leave n3."
    )
    assert "The runbook of the safe order:" in out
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
    assert found["verdict"] == f"Not safe before step 1: {SLOW}"
    assert [(row["working"], row["may_fail"]) for row in found["steps"]] == [(["n1", "n2", "n3"], 0)]


def test_failed_check_is_not_reported_as_a_rejected_step(mine: str, tmp_path: Path, capsys: Capture) -> None:
    steps = "[{remove: n1}, {check: {voters: 5}}, {stop: n1}]"
    Path(mine).write_text(f"name: mine\ncluster: {{nodes: 5}}\nsteps: {steps}\n")
    report = tmp_path / "plan.html"
    assert main(["plan", mine, "-seeds=1", "-j=1", f"-report={report}"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].startswith("Not possible after step 1 (remove n1): check {voters: 5} does not hold.")
    assert lines[4].split()[:6] == ["1", "remove", "n1", "4", "4", "1"]
    planned, failure, *_ = json.loads(report.with_suffix(".json").read_text())["plan"]
    assert [step["status"] for step in planned["steps"]] == ["2 may fail", "1 may fail", "not reached"]
    assert failure["steps"][-1]["status"] == "a check fails"
    assert main(shlex.split(next(line for line in lines if line.startswith("Replay: ")))[2:]) == 1
    assert "check {voters: 5} does not hold" in capsys.readouterr().out


def test_verdict_is_printed_without_a_state_directory(
    mine: str, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", f"{mine}/none")
    assert main(["plan", mine, "-do=stop n1 ; stop n2", "-seeds=1", "-j=1"]) == 1
    out, error = capsys.readouterr()
    assert out.startswith("Right after step 1 (stop n1) nothing else may fail")
    assert "Replay" not in out
    assert f"Can't save the replay to {mine}/none/plans/mine-not-safe.yaml: Not a dir" in error


@pytest.mark.parametrize("option", ["-out=week.yaml", "-report=week.html"])
def test_the_plan_is_not_overwritten(mine: str, monkeypatch: pytest.MonkeyPatch, capsys: Capture, option: str) -> None:
    monkeypatch.chdir(Path(mine).parent)
    file = Path("week.yaml" if "out" in option else "week.json")
    file.write_text(Path(mine).read_text())
    assert main(["plan", str(file), "-do=stop n2", option]) == 2
    assert f"can't overwrite {file} because it's an input to this command" in capsys.readouterr().err
    assert file.read_text() == Path(mine).read_text()


@pytest.mark.parametrize(
    ("kind", "working", "consequence"),
    [
        (DIES, 2, "if n1 dies then, writes stop until it returns."),
        (DIES, 3, f"if n1 dies then, {SLOW}"),
        (DISK, 2, f"if n1 loses its disk then, {SLOW}"),
    ],
)
def test_cause_is_only_reported_if_too_few_voters_remain(kind: str, working: int, consequence: str) -> None:
    names = ("n1", "n2", "n3")
    problem = Problem(0, Failure(0, kind, ("n1",)), mended=True)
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


@pytest.mark.slow
def test_repeated_do_flags_are_honored(mine: str, capsys: Capture) -> None:
    assert main(["plan", mine, "-do=stop n2", "-do=stop n3", "-seeds=1", "-j=1"]) == 1
    assert "Right after step 1 (stop n2) nothing else may fail" in capsys.readouterr().out
