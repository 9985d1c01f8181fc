"""`raftsim test` doesn't report PASS if the linearizability check gave up."""

import json
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from raftsim.check import UNKNOWN, VIOLATED, linearizable
from raftsim.cli.main import main
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating import run as user_run
from raftsim.trace.file import TraceReader
from tests.grader.injected_bugs import MY_RAFT

pytestmark = pytest.mark.integration


TEST = ["test", str(MY_RAFT), "-j=1"]


@pytest.fixture
def verdicts(monkeypatch, tmp_path):
    """Return a list that overrides the verdicts of the next checks. None keeps the real verdict."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    UserRaft(str(MY_RAFT), user_run.Options()).load()  # loading also runs simulations
    overrides = []

    def check(history, model):
        history_result, verdict = linearizable(history, model), overrides.pop(0) if overrides else None
        return replace(history_result, verdict=verdict, undecided=(("k0",),)) if verdict else history_result

    monkeypatch.setattr(user_run, "linearizable", check)
    return overrides


def test_undecided_seed_prevents_pass(verdicts, capsys) -> None:
    verdicts += [None, UNKNOWN]
    assert main([*TEST, "-seeds=3", "-junit=junit.xml"]) == 3
    first = capsys.readouterr().out.splitlines()[0]
    assert first.startswith("UNKNOWN")
    assert "1 of 3 seeds" in first
    assert "seed 1: linearizability" in first
    cases = ET.fromstring(Path("junit.xml").read_bytes()).iter("testcase")
    assert [[part.tag for part in case] for case in cases] == [[], ["error"], []]


def test_json_and_trace_report_unknown_verdict(verdicts, capsys) -> None:
    verdicts += [UNKNOWN, UNKNOWN]  # the run is repeated for its trace
    assert main([*TEST, "-seed=4", "-json", "-trace=run.jsonl"]) == 3
    result = json.loads(capsys.readouterr().out)
    assert (result["verdict"], result["undecided"], result["failure"]) == ("unknown", [4], None)
    with TraceReader("run.jsonl") as trace:
        list(trace)
        assert trace.ending.verdict == "unknown"


def test_later_violation_is_still_found(verdicts, capsys) -> None:
    verdicts += [UNKNOWN, *[VIOLATED] * 1000]
    assert main([*TEST, "-seeds=2", "-json"]) == 1
    result = json.loads(capsys.readouterr().out)
    assert (result["verdict"], result["undecided"], result["failure"]["seed"]) == ("fail", [0], 1)
