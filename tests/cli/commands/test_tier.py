"""Scenarios with -tier=agent in `run`, `sweep`, and `shrink`."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.trace.file import TraceReader

FAILING = "name: failing\nsteps:\n  - until: {leader: one}\n  - put: 1\n  - check: {voters: 9}\n"


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("failing.yaml").write_text(FAILING)
    Path("agents.yaml").write_text(FAILING + "tier: agent\n")


def test_run_writes_a_trace_a_report_and_logs(capsys):
    files = ["-trace=run.jsonl", "-report=run.html", "-logs=run.log"]
    assert main(["run", "-do=put 6; crash leader; until leader one", "-seed=1", "-tier=agent", *files]) == 0
    assert "-seed=1 -tier=agent" in capsys.readouterr().out
    assert "agents in virtual time" in Path("run.html").read_text(encoding="utf-8")
    assert "entering leader state" in Path("run.log").read_text(encoding="utf-8")
    assert main(["replay", "run.jsonl"]) == 0
    assert main(["judge", "run.jsonl"]) == 0
    with TraceReader("run.jsonl") as trace:
        records = list(trace)
    deliveries = [record for record in records if record.kind == "deliver" and record.fields["type"] != "News"]
    causes = {record.fields["type"]: records[record.cause - 1].kind for record in deliveries if record.cause}
    assert causes.items() >= {"Append": "send", "Relay": "request", "RelayReply": "outcome"}.items()
    assert all(record.cause for record in deliveries if record.fields["type"] == "Append")


def test_flag_overrides_the_file(capsys):
    assert main(["run", "agents.yaml"]) == 1
    assert "-logs=FILE" in capsys.readouterr().out
    assert main(["run", "agents.yaml", "-tier=protocol"]) == 1
    assert "-logs=FILE" not in capsys.readouterr().out


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("mine.py", "HEAD = {'cluster': {'nodes': 1}}\ndef scenario(c):\n    assert c.wait_for_leader() == 'n1'"),
        ("mine.json", json.dumps({"name": "mine", "steps": [{"until": {"leader": "one"}}]})),
    ],
)
def test_flag_applies_to_other_formats(file, text):
    Path(file).write_text(text)
    assert main(["run", file, "-tier=agent", "-logs=run.log"]) == 0


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("run figure-8 -tier=agent", "the 'hold' step on line 24"),
        ("sweep figure-8 -tier=agent", "the 'hold' step on line 24"),
        ("run leader-crash -tier=agent -live", "-tier can't be used with -live"),
        ("run leader-crash -logs=run.log", "-logs requires -tier=agent"),
        ("inevitable agents.yaml -seed=1", "Remove 'tier: agent'"),
    ],
)
def test_invalid_input(line, message, capsys):
    assert main(line.split()) == 2
    assert message in capsys.readouterr().err


@pytest.mark.integration
def test_group_skips_scenarios_that_hold_messages(capsys):
    assert main(["run", "lectures", "-tier=agent", "-seed=1"]) == 0
    assert capsys.readouterr().out.count("SKIP") == 5


@pytest.mark.integration
def test_mutant_is_injected(capsys):
    assert main(["run", "first-commit-first", "-tier=agent", "-seed=1", "-mutant=early-change", "-json"]) == 1
    assert json.loads(capsys.readouterr().out)["failed_check"] == "configuration safety"


@pytest.mark.integration
def test_sweep_and_shrink_keep_the_tier(capsys):
    assert main(["sweep", "failing.yaml", "-tier=agent", "-seeds=0..1", "-j=1", "-dir=sweep", "-report=s.html"]) == 1
    assert "raftsim shrink failing.yaml -seed=0 -tier=agent" in capsys.readouterr().out
    assert "agents in virtual time" in Path("s-seed-0.html").read_text(encoding="utf-8")
    assert main(["shrink", "failing.yaml", "-tier=agent", "-seed=0", "-o=small.yaml", "-budget=10"]) == 0
    assert "tier: agent" in Path("small.yaml").read_text()
