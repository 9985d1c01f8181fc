"""`raftsim test` does not say PASS when the check of linearizability gave up."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from raftsim.check import UNKNOWN, VIOLATED, linearizable
from raftsim.cli.main import main
from raftsim.grader import run as user_run
from raftsim.grader.sweep_subject import UserRaft
from raftsim.trace.file import TraceReader
from tests.grader.planted_bugs import MY_RAFT

TEST = ["test", str(MY_RAFT), "-j=1"]


@pytest.fixture
def verdicts(monkeypatch, tmp_path):
    """The verdicts of the next checks. None: the true one."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    UserRaft(str(MY_RAFT), user_run.Options()).load()  # this plays runs, too
    coming = []

    def check(history, model):
        judgement, verdict = linearizable(history, model), coming.pop(0) if coming else None
        return replace(judgement, verdict=verdict, undecided=(("k0",),)) if verdict else judgement

    monkeypatch.setattr(user_run, "linearizable", check)
    return coming


def test_one_undecided_seed_is_no_pass(verdicts, capsys) -> None:
    verdicts += [None, UNKNOWN]
    assert main([*TEST, "-seeds=3", "-junit=junit.xml"]) == 3
    first = capsys.readouterr().out.splitlines()[0]
    assert first.startswith("UNKNOWN")
    assert "1 of 3 seeds couldn't be decided (seed 1: linearizability is unknown" in first
    cases = ET.fromstring(Path("junit.xml").read_bytes()).iter("testcase")
    assert [[part.tag for part in case] for case in cases] == [[], ["error"], []]


def test_json_and_the_trace_say_unknown(verdicts, capsys) -> None:
    verdicts += [UNKNOWN, UNKNOWN]  # the run is played again for its trace
    assert main([*TEST, "-seed=4", "-json", "-trace=run.jsonl"]) == 3
    answer = json.loads(capsys.readouterr().out)
    assert (answer["verdict"], answer["undecided"], answer["failure"]) == ("unknown", [4], None)
    with TraceReader("run.jsonl") as trace:
        list(trace)
        assert trace.ending.verdict == "unknown"


def test_a_later_violation_is_still_found(verdicts, capsys) -> None:
    verdicts += [UNKNOWN, *[VIOLATED] * 1000]
    assert main([*TEST, "-seeds=2", "-json"]) == 1
    answer = json.loads(capsys.readouterr().out)
    assert (answer["verdict"], answer["undecided"], answer["failure"]["seed"]) == ("fail", [0], 1)
