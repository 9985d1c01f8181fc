"""The comparison of a scenario in the simulator and on real servers, and its output."""

import json
from copy import deepcopy
from pathlib import Path

import pytest

from raftsim.check import Operation
from raftsim.cli.main import main
from raftsim.measure import fidelity, product_fidelity
from raftsim.measure.fidelity import CLIENTS, NETWORK, Comparison, NotCompared, RunMetrics, longest_outage, measurable
from raftsim.scenario.language.load import parse
from raftsim.scenario.model.conditions import OneLeader
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.basic_actions import Run, Until
from raftsim.scenario.steps.run_context import OnOutput, OnState
from raftsim.scenario.steps.run_report import VIOLATED, Report

TEXT = (
    "name: crash\nsteps:\n  - until: {converged: true, leader: one}\n  - put: 10\n  - crash: leader\n"
    "  - until: {leader: one}\n  - put: 10\n  - until: {converged: true}\n"
)


def completed_at(*times: float | None) -> list[Operation]:
    return [Operation("c", "put", "k", "v", None, 0.0, returned=time) for time in times]


def test_outage_is_longest_gap_between_responses() -> None:
    assert longest_outage(completed_at(3.0, 1.0, None, 1.5)) == 1.5
    assert longest_outage(completed_at(None)) == 0.0


def test_client_pause_is_not_an_outage() -> None:
    """The clients return as `fidelity1-...` after the final checks."""
    times = [("fidelity-1", 1.0), ("fidelity-2", 1.5), ("fidelity1-1", 9.0), ("fidelity1-2", 9.25)]
    assert longest_outage([Operation(who, "put", "k", "v", None, 0.0, returned=time) for who, time in times]) == 0.5


def test_measurable_scenario_sets_clients_network_and_disks() -> None:
    plain = measurable(parse(TEXT, "x"))
    assert (plain.network, plain.clients) == (NETWORK, (CLIENTS,))
    assert plain.disks.given
    first, last = plain.steps[0].action, plain.steps[-1].action
    assert isinstance(first, Until)
    assert [type(clause) for clause in first.condition.clauses] == [OneLeader]
    assert isinstance(last, Run)
    own = parse(f"{TEXT}network: {{delay: 50ms}}\n", "x")
    assert measurable(own).network is own.network


def test_medians_and_their_ratio() -> None:
    found = Comparison(
        "x", tuple(RunMetrics(s, 0, 5) for s in (1, 2, 9)), tuple(RunMetrics(s, 0, 10) for s in (3, 3)), ()
    )
    assert found.medians("outage_s") == (2, 3)
    assert [found.ratio(figure) for figure in ("outage_s", "elections", "messages")] == [1.5, 1.0, 2.0]


@pytest.mark.integration
def test_command_prints_medians_and_fails_on_mismatch(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    play, played = fidelity._simulated, dict[int, tuple[Report, int]]()

    def simulated(scenario: Scenario, seed: int) -> tuple[Report, int]:
        if seed not in played:
            played[seed] = play(scenario, seed)
        return deepcopy(played[seed])

    def live(scenario: Scenario, seed: int, slack: float) -> tuple[Report, int]:
        """RunMetrics as in the simulator, but slower by a factor. Every second run fails."""
        report, messages = simulated(scenario, seed)
        report.histories["fidelity"] = completed_at(1.0, 1.0 + slack)
        report.verdict = VIOLATED if seed % 2 else report.verdict
        return report, messages

    monkeypatch.setattr(fidelity, "_simulated", simulated)
    monkeypatch.setattr(fidelity, "_live", live)
    assert main(["fidelity", "leader-crash", "-runs=2", "-seed=4", "-slack=90"]) == 1
    heading, row = capsys.readouterr().out.splitlines()
    assert heading.split()[:3] == ["Scenario", "Runs", "Outage"]
    assert row.startswith("leader-crash  2+1  ")
    assert "90000 ms" in row
    assert main(["fidelity", "leader-crash", "-runs=2", "-seed=4", "-json"]) in {0, 1}
    (plain,) = json.loads(capsys.readouterr().out)
    assert (len(plain["simulated"]), len(plain["live"]), len(plain["failures"])) == (2, 1, 1)
    assert main(["fidelity", "leader-crash", "-runs=1", "-seed=5"]) == 3
    assert "leader-crash: " in capsys.readouterr().err


@pytest.mark.integration
def test_each_repetition_is_a_trial(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    clusters = []

    def live(scenario: Scenario, seed: int, _slack: float, output: OnOutput, _on_state: OnState) -> Report:
        clusters.append(seed)
        return run_simulated(scenario, seed + 100, output)

    monkeypatch.setattr(product_fidelity, "run_live", live)
    steps = "[{run: 1s}, {pause: leader, as: old}, {until: {leader: one, not: [old]}}, {resume: old}]"
    (file := tmp_path / "silent.yaml").write_text(f"name: silent\nsteps: {steps}")
    assert main(["fidelity", str(file), "-on=raftsim", "-runs=1", "-repeat=4", "-json"]) in {0, 1}
    (document,) = json.loads(capsys.readouterr().out)
    assert clusters == [1]
    for (run,) in (document["simulated"], document["real"]):
        assert len({trial["no_leader_s"] for trial in run["trials"]}) == 4
        assert all(0.4 < trial["no_leader_s"] <= trial["pause_s"] < 2 for trial in run["trials"])
        assert run["pause_s"] == max(trial["pause_s"] for trial in run["trials"])


def test_repeat_requires_a_product(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["fidelity", "leader-crash", "-repeat=2"]) == 2
    assert "-on=raftsim" in capsys.readouterr().err


@pytest.mark.integration
@pytest.mark.live
def test_live_run_is_measured() -> None:
    try:
        found = fidelity.compare(parse(TEXT, "x"), [1], 10.0, lambda _: None)
    except NotCompared as error:
        pytest.fail(str(error))
    (real,) = found.live
    assert real.outage_s > 0
    assert real.elections >= 2
    assert real.messages > 1
