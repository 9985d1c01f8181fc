"""The bundled scenarios pass in virtual time and, if real servers support them, on real servers."""

import json
import os
import re
import shlex
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from subprocess import PIPE, Popen
from typing import Any

import pytest

from raftsim.cli.main import main
from raftsim.scenario.language.load import load
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.library import find, groups
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import PASS, VACUOUS
from raftsim.scenario.titles import TITLES, checksum
from raftsim.sim.host import Host
from raftsim.sim.world import World
from tests.docs.scenarios import FOLDER, HINT, SECTIONS

SCENARIOS = Path(__file__).parents[2] / "scenarios"
LECTURES = groups()["lectures"]
FILES = sorted(file for file in SCENARIOS.rglob("*.yaml") if file.parent.name != "lectures")

DEFAULT_LIVE = {"leader-crash", "remove-dead-peer"}
# One scenario for each other kind of fault or request. None depends on timing, which a busy machine would disturb.
INTEGRATION_LIVE = {
    "paused-leader",  # SIGSTOP
    "leadership-transfer",  # an operator request
    "two-operators",  # membership changes
    "removed-peer-returns",  # a removed server that restarts
    "learner-behind-the-log",  # a joining server
    "leader-deaf",  # a one-way partition
    "crash-mid-replication",  # held messages
    "disk-full-leader",
    "duplicates-and-detours",  # an unreliable network
    "stale-candidate",
}


def live_scenarios() -> Iterator[Any]:
    """Yield a parameter row for every scenario that live servers support."""
    summaries = json.loads((SCENARIOS / TITLES).read_text())  # avoids parsing every file during collection
    for file in FILES:
        summary = summaries.get(checksum(file))
        if file.stem in DEFAULT_LIVE:
            yield pytest.param(file, id=file.stem)
        elif file.stem in INTEGRATION_LIVE:
            yield pytest.param(file, id=file.stem, marks=pytest.mark.integration)
        elif summary["live"] if summary else not only_simulated(load(str(file))):
            yield pytest.param(file, id=file.stem, marks=pytest.mark.soak)


each_scenario = pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)


@each_scenario
def test_scenario_has_metadata_and_passes(file: Path) -> None:
    scenario = load(str(file))
    assert scenario.name == file.stem
    assert scenario.about
    assert scenario.paper
    assert scenario.expect
    report = run_simulated(scenario, 1, lambda _: None)
    assert report.verdict == PASS, report.reason


@pytest.fixture(scope="module")
def processes() -> Iterator[list[Popen[str]]]:
    """Start two processes with different hash seeds, which run all scenarios in the same order."""
    command = [sys.executable, "-m", "raftsim", "run", *map(str, FILES), "-seed=7", "-json"]
    with ExitStack() as stack:
        found = []
        for hash_seed in ("1", "2"):
            environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
            found.append(stack.enter_context(Popen(command, env=environment, stdout=PIPE, text=True)))
            stack.callback(found[-1].kill)
        yield found


@pytest.mark.integration
@each_scenario
@pytest.mark.sampled(4)
def test_run_is_deterministic_across_processes(file: Path, processes: list[Popen[str]]) -> None:
    one, two = (_report_on(file, process) for process in processes)
    assert one["verdict"] == PASS, one["reason"]
    assert one == two


def _report_on(file: Path, process: Popen[str]) -> dict[str, Any]:
    assert process.stdout is not None
    reports: Iterator[dict[str, Any]] = map(json.loads, process.stdout)
    report = next(report for report in reports if report["file"] == str(file))
    assert report.pop("wall_s") > 0
    return report


@pytest.mark.parametrize("name", ["stale-candidate", "split-vote", "two-operators"])
def test_replay_command_reproduces_the_run(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    file = str(SCENARIOS / f"{name}.yaml")
    assert main(["run", file]) == 0
    replay = capsys.readouterr().out.splitlines()[-1].removeprefix("Replay: raftsim ")
    assert main([*shlex.split(replay), "-json"]) == 0
    repeated = json.loads(capsys.readouterr().out)
    assert repeated["digest"] == run_simulated(load(file), repeated["seed"], lambda _: None).digest


@pytest.mark.parametrize("file", list(live_scenarios()))
@pytest.mark.live
def test_scenario_passes_on_live_servers(file: Path) -> None:
    scenario = load(str(file))
    lines: list[Line] = []
    report = run_live(scenario, seed=1, slack=10.0, on_output=lines.append)
    assert report.verdict == PASS, "\n".join([report.reason, *(f"{line.time_s:.3f} {line.text}" for line in lines)])


@pytest.mark.parametrize("name", LECTURES)
def test_every_lecture_passes(name: str) -> None:
    """Captions are true for every seed, because the steps between them check the run."""
    assert find(name) == (LECTURES[name], name)
    for seed in range(3):
        report = run_simulated(load(str(LECTURES[name])), seed, lambda _: None)
        assert report.verdict == PASS, f"seed {seed}: {report.reason}"


def test_lectures_are_in_paper_order() -> None:
    assert len(LECTURES) == len(list(SCENARIOS.glob("lectures/*.yaml")))
    scenes = ["election", "split-vote", "replication", "conflict", "figure-8", "membership", "reads"]
    assert list(LECTURES) == [f"lectures/{scene}" for scene in scenes]


OUTAGES = SECTIONS["Famous outages"].split()
DURATION = re.compile(r"([Nn]o leader|stalled) for ([\d.,]+).(ms|s)")


def downtime_s(command: str, capsys: pytest.CaptureFixture[str]) -> tuple[float, float]:
    """Run a scenario, and return the seconds without a leader and the longest write stall."""
    assert main([*shlex.split(command.removeprefix("raftsim ")), "-seed=1", "-json"]) == 0
    story = json.loads(capsys.readouterr().out)["story"]
    times = {
        what.lower(): float(number) / (1000 if unit == "ms" else 1) for what, number, unit in DURATION.findall(story)
    }
    return times.get("no leader", 0.0), times.get("stalled", 0.0)


@pytest.mark.integration
@pytest.mark.parametrize("name", OUTAGES)
@pytest.mark.sampled(3)
def test_suggested_command_changes_the_outage(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    hint = HINT.search(load(str(FOLDER / f"{name}.yaml")).text)
    assert hint is not None
    assert hint[3] == name
    original, changed = downtime_s(f"raftsim run {name}", capsys), downtime_s(hint[2], capsys)
    worse, better = (original, changed) if hint[1] == "Prevent it" else (changed, original)
    assert any(long > 0.4 and long > 3 * short for long, short in zip(worse, better, strict=True)), (worse, better)


def no_op(*_: Any, **__: Any) -> None: ...


@pytest.mark.parametrize(
    ("name", "fault", "reason"),
    [
        ("leader-isolated", (World, "cut"), "isolate n1: no messages were dropped"),
        ("bridge", (World, "cut"), "no messages were dropped"),
        ("leader-crash", (Host, "crash"), "crash leader: n1 is still up"),
        ("remove-dead-peer", (Host, "crash"), "is still up"),
    ],
)
def test_disabled_fault_makes_the_run_vacuous(
    name: str, fault: tuple[type, str], reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = load(str(SCENARIOS / f"{name}.yaml"))
    report = run_simulated(scenario, 1, no_op)
    assert report.verdict == PASS
    assert report.faults
    assert all(count for _, count in report.faults)
    monkeypatch.setattr(*fault, no_op)
    report = run_simulated(scenario, 1, no_op)
    assert report.verdict == VACUOUS, report.reason
    assert reason in report.reason


@pytest.mark.parametrize("seed", [764490607, 5000046])
@pytest.mark.sampled(2)
def test_slow_server_can_lose_three_transfers_in_a_row(seed):
    report = run_simulated(load(str(SCENARIOS / "outages" / "roblox-2021.yaml")), seed, lambda _: None)
    assert report.verdict == PASS, report.reason
