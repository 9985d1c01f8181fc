"""Background faults, and the `clear_faults` step that clears them."""

import pytest

from raftsim.scenario.language.load import load, parse
from raftsim.scenario.library import names
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS, VACUOUS, Report

STORM = """\
name: x
cluster: {nodes: 5}
clients: [{name: app, count: 2, retry: same_id}]
background:
  every: 500ms
  %s
steps:
  - until: {leader: one}
  - run: 6s
  - clear_faults: true
  - until: {converged: true}
"""
FAULTS = {
    "crash": "crash: {for: {uniform: [0.5x, 2x]}, unit: election}",
    "pause": "pause: {node: leader, for: 800ms}",
    "isolate": "isolate: {for: 1s}",
    "partition": "partition: {split: {choose: [ring, one_way]}, for: 1s}",
    "slow_disk": "slow_disk: {fsync: 20ms, for: 1s}",
    "duplicate": "duplicate: {rate: 20%, for: 1s}",
    "loss": "loss: {rate: 0.2, for: 1s}",
    "wipe": "wipe: {for: 100ms}\n  every: 2s",
}


def simulate(text: str, seed: int = 7) -> tuple[Report, list[str]]:
    output: list[str] = []
    return run_simulated(parse(text, "x.yaml"), seed, lambda line: output.append(line.text)), output


@pytest.mark.parametrize("fault", FAULTS)
def test_background_fault_is_injected_and_cleared(fault: str) -> None:
    text = STORM % FAULTS[fault]
    report, output = simulate(text.replace("  every: 500ms\n", "", "every: 2s" in text))
    assert report.verdict == PASS, report.reason
    assert any(line.startswith(f"background {fault} ") for line in output)


def test_each_seed_uses_a_subset_of_the_faults_unless_pick_is_set() -> None:
    menu = "\n  ".join(FAULTS[fault] for fault in ("crash", "pause", "duplicate"))
    menus = {
        next(line for line in simulate(STORM % menu, seed)[1] if line.startswith("background:")) for seed in range(4)
    }
    assert len(menus) > 1
    _, output = simulate(STORM % f"pick: [pause, crash]\n  keep_quorum: false\n  {menu}")
    assert "background: pause, crash" in output


def test_ineffective_background_faults_make_a_run_vacuous() -> None:
    report, _ = simulate((STORM % FAULTS["crash"]).replace("every: 500ms", "every: 60m"))
    assert report.verdict == VACUOUS
    assert "background" in report.reason


def test_same_seed_injects_the_same_faults() -> None:
    text = STORM % "\n  ".join(FAULTS[fault] for fault in ("crash", "pause", "loss", "partition"))
    assert simulate(text)[0].digest == simulate(text)[0].digest


def test_clear_faults_clears_all_faults() -> None:
    text = (
        "name: x\ncluster: {nodes: 5}\nclock: {n1: {drift: 1%, max_error: 10ms}}\nsteps:\n  - until: {leader: one}\n"
        "  - crash: n2\n  - pause: n3\n  - disk: {node: n1, slow: 5}\n  - put: 5\n  - isolate: n4\n  - run: 5s\n"
        "  - clear_faults: true\n  - until: {converged: true}\nexpect: {fresh_write: ok}\n"
    )
    report, output = simulate(text)
    assert report.verdict == PASS, report.reason
    assert "clear_faults: started n2" in output


def test_fault_active_until_cleared_is_not_vacuous() -> None:
    """This seed's only fault is a partition that is still active when the background faults stop."""
    storm = load(str(names()["storm"]))
    assert run_simulated(storm, 176, lambda _: None).verdict == PASS


@pytest.mark.parametrize(
    ("nodes", "fault"),
    [
        ("[{id: a}, {id: b}, {id: c}, {id: d, voter: false}, {id: e, voter: false}]", "crash"),
        ("[{id: a}, {id: b}, {id: c}, {id: d}, {id: e}]", "wipe"),
    ],
    ids=["keep_quorum only counts voters", "keep_copies counts a dead server that was caught up"],
)
def test_fault_waits_until_a_needed_server_is_back(nodes, fault):
    _, output = simulate(f"""
        name: x
        cluster: {{nodes: {nodes}, leader: a}}
        background: {{every: 3s, {fault}: {{node: c, for: 1s}}}}
        steps: [put: 3, run: 200ms, crash: b, run: 4s, restart: b, run: 3s]
    """)
    actions = [line.split()[0] for line in output if line.startswith(("restart b", f"background {fault} "))]
    assert actions == ["restart", "background"]
