"""The results of runs and checks keep the names that earlier releases gave them."""

from __future__ import annotations

from dataclasses import asdict, replace

from raftsim import pytest_plugin
from raftsim.bughunt.swarm import swarm_run
from raftsim.bughunt.swarm.swarm_run import play
from raftsim.check import OK, CheckResult, Judgement
from raftsim.scenario import Ended
from raftsim.scenario.steps.run_report import Report


def test_judgement_is_check_result() -> None:
    assert Judgement is CheckResult
    result = CheckResult(OK, 1)
    assert Report("name", "file", 1, history_result=result).judgement is result


def test_judge_is_failed_check() -> None:
    assert Ended("violated", "timed out", "liveness").judge == "liveness"
    assert Report("name", "file", 1, failed_check="liveness").judge == "liveness"
    assert replace(play(1, 0.1), judge="service").failed_check == "service"


def test_judge_is_still_a_field_and_a_keyword():
    assert asdict(swarm_run.Run(1).play(0.1))["judge"] == ""
    assert Ended("violated", "reason", judge="liveness").failed_check == "liveness"


def test_plugin_modules_keep_their_names():
    assert pytest_plugin.pytest_plugins[:2] == ["raftsim.pytest_live_cluster", "raftsim.pytest_virtual_time"]
