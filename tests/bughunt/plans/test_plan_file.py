"""A plan file reproduces its run in the commands that accept one, and a bad one gets a clear error."""

import json
from pathlib import Path

import pytest

from raftsim import __version__
from raftsim.bughunt.plans.plan_file import parse_plan, plan_text
from raftsim.bughunt.single_run.plan_runner import swarm_of
from raftsim.cli.main import main
from raftsim.scenario.language import swarm_plans
from tests.bughunt.agent_swarm.plans import fault, plan_of

PLAN = """\
schema: raftsim.swarm-plan/1
seed: 3
storm_s: 3
setup: {clients: 1}
steps:
  - {step: 1, at_s: 2, crash: {server: leader}}
  - {step: 2, at_s: 2.5, repair: {}}
"""
TIERS = ["protocol", pytest.param("agent", marks=pytest.mark.integration)]


@pytest.fixture(autouse=True)
def _plan_in_working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("plan.yaml").write_text(PLAN)


@pytest.mark.parametrize("tier", TIERS)
def test_generated_plans_are_valid_and_survive_a_file(tier):
    swarm = swarm_of(tier)
    for seed in range(15):
        plan = swarm.generate(seed, 5.0)
        swarm.validate(plan)
        assert parse_plan(plan_text(plan, "plan.yaml"), "plan.yaml").plan == plan


@pytest.mark.parametrize("tier", TIERS)
def test_file_reproduces_the_sweeps_run(tier, capsys):
    assert main(f"sweep swarm -tier={tier} -seeds=1..1 -storm=3s -j=1 -keep=all -dir=.".split()) == 0
    capsys.readouterr()
    Path("plan.yaml").write_text(plan_text(swarm_of(tier).generate(1, 3.0), "plan.yaml"))
    assert main(["run", "plan.yaml", "-json", "-trace=run.jsonl", "-report=run.html"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["faults"]
    assert report["checked"]["linearizable_writes"] > 0
    assert report["digest"] == json.loads(Path("seed-1.json").read_text())["digest"]
    assert "raftsim run plan.yaml -seed=1" in Path("run.html").read_text(encoding="utf-8")
    assert main(["replay", "run.jsonl"]) == 0
    assert main(["judge", "run.jsonl"]) == 0
    Path("old.jsonl").write_text(Path("run.jsonl").read_text().replace(f'"{__version__}"', '"0.6.0"', 1))
    assert main(["judge", "old.jsonl"]) == (2 if tier == "agent" else 0)


@pytest.mark.parametrize(
    ("command", "code", "expected"),
    [
        ("run plan.yaml", 0, "2.000s  crash {server: leader}"),
        ("run plan.yaml leader-crash -seed=9 -junit=out.xml", 0, "raftsim run plan.yaml -seed=9"),
        ("check plan.yaml", 0, "ok, swarm plan"),
        ("sweep plan.yaml -seeds=0..1 -j=1 -dir=.", 0, "plan: 2 of 2 seeds passed"),
        ("shrink plan.yaml -seed=3", 3, "doesn't cause a violation"),
        ("run plan.yaml -watch", 2, "-watch only applies to scenarios"),
        ("run plan.yaml -tier=agent", 2, "is a plan for the protocol tier"),
        ("run plan.yaml -machine=none.py:X", 2, "none.py"),
        ("run plan.yaml -trace=no/such/file", 2, "can't write"),
        ("show plan.yaml", 2, "this is a swarm plan"),
        ("sweep swarm -tier=agent -machine=none.py:X", 2, "custom state machines"),
    ],
)
def test_commands(command, code, expected, capsys):
    assert main(command.split()) == code
    assert expected in "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("plan/1", "plan/2", "plan.yaml:1:9: error: this version of raftsim only reads"),
        ("seed: 3", "", "missing required key 'seed'"),
        ("seed: 3", "seed: [", "plan.yaml:"),
        ("seed: 3", "seed: 3\nmachine: x", "expected file.py:Class"),
        ("{clients: 1}", "5", "setup must be a mapping"),
        ("clients: 1", "client: 1", "setup: unknown key 'client'"),
        ("clients: 1", "servers: true", "servers must be an integer from 1 to 7, got True"),
        ("clients: 1", "founded: false, pre_vote: false", "requires pre_vote"),
        ("clients: 1", "autopilot: true, stickiness: false", "autopilot requires"),
        ("step: 2", "step: 1", "two steps have the number 1"),
        ("at_s: 2.5", "at_s: 1", "sorted by time"),
        ("at_s: 2.5", "at_s: 4", "plan.yaml:7:"),
        (", repair: {}", "", "one action"),
        ("crash", "run", "step 1: unknown action 'run'"),
        ("server: leader", "", "crash requires 'server'"),
        ("server: leader", "server: [n1]", "server must be one of"),
        ("server: leader", "server: n1, down_s: -1", "down_s must be a number of seconds"),
        ("server: leader", "server: n1, peer: n2", "unknown argument 'peer'"),
        ("crash: {", "inject: {fault: read_only, ", "requires 'disk_form: bytes'"),
        ("crash: {", "inject: {fault: stall, ", "inject requires 'for_s'"),
        ("crash: {", "change: {changes: {n1: boss}, ", "changes must be a mapping from"),
        ("repair", "stale_data", "at the end of the storm"),
        ("2.5, repair: {}", "3, stay_broken: {servers: [n1, n2]}", "a minority"),
    ],
)
def test_bad_plan(old, new, expected, capsys):
    Path("plan.yaml").write_text(PLAN.replace(old, new))
    for command in ("run", "check"):
        assert main([command, "plan.yaml"]) == 2
        assert expected in capsys.readouterr().err


def test_json_reports_the_injected_faults_and_the_checked_operations(capsys):
    Path("plan.yaml").write_text(PLAN + "  - {step: 3, at_s: 2.6, pause: {server: n7}}\n")
    assert main(["run", "plan.yaml", "-json"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["faults"] == [{"fault": "crash", "effect_count": 1}]
    assert {key for key, count in report["checked"].items() if not count} == {"expected_reads", "snapshot_installs"}


def test_size_limit(monkeypatch, capsys):
    monkeypatch.setattr(swarm_plans, "MAX_PLAN_BYTES", 50)
    assert main(["run", "plan.yaml"]) == 2
    assert "the plan is larger than" in capsys.readouterr().err


@pytest.mark.parametrize("word", ["clients", "leader", "crash", "server", "seed", "2.5"])
def test_error_shortens_and_escapes_a_value(word, capsys):
    value = '"a\\nFORGED' + "q" * 900 + '"'
    Path("plan.yaml").write_text(PLAN.replace(word, value))
    assert main(["check", "plan.yaml"]) == 2
    output = "".join(capsys.readouterr())
    assert "\\nFORGED" in output
    assert "\nFORGED" not in output
    assert "q" * 200 not in output


def test_trace_is_checked_after_a_server_gave_up_joining(capsys):
    plan = plan_of(fault(0, "reject_connections", "all", 7), join_limit="retry_max", storm_s=8)
    Path("plan.yaml").write_text(plan_text(plan, "plan.yaml"))
    assert main(["run", "plan.yaml", "-trace=run.jsonl"]) == 0
    assert "gave up after" in Path("run.jsonl").read_text()
    assert main(["judge", "run.jsonl"]) == 0, capsys.readouterr().out
