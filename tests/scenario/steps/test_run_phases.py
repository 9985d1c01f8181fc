"""Values of `vary`, background faults, and the step `calm` after them."""

import pytest

from raftsim.scenario.language.load import drawn, load, parse
from raftsim.scenario.language.yaml_fields import BadScenario
from raftsim.scenario.library import names
from raftsim.scenario.runner import play_simulated
from raftsim.scenario.steps.run_report import PASS, VACUOUS, Report

VARIED = """\
name: x
vary:
  loss: {uniform: [0, 5%]}
  count: {uniform: [1, 9]}
  wait: {choose: [1s, 2s]}
  part: {subset: [crash, pause, isolate], at_least: 2}
network: {loss: $loss}
steps:
  - until: {leader: one}
  - put: $count
  - run: $wait
"""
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
  - calm: true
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


def ends(text: str, seed: int = 7) -> tuple[Report, list[str]]:
    told: list[str] = []
    return play_simulated(parse(text, "x.yaml"), seed, lambda line: told.append(line.text)), told


def test_varying_values_are_drawn_once_for_each_seed_and_printed() -> None:
    scenario = parse(VARIED, "x.yaml")
    assert set(scenario.varies) == {"loss", "count", "wait", "part"}
    seen = [tuple(drawn(scenario, seed).varies.items()) for seed in range(20)]
    assert seen == [tuple(drawn(scenario, seed).varies.items()) for seed in range(20)]
    assert {dict(each)["wait"] for each in seen} == {"1s", "2s"}
    assert {int(dict(each)["count"]) for each in seen} <= set(range(1, 10))
    assert {dict(each)["part"].count(",") + 1 for each in seen} == {2, 3}
    report, told = ends(VARIED)
    assert report.verdict == PASS, report.reason
    loss = dict(drawn(scenario, 7).varies)["loss"]
    assert f"vary loss = {loss}" in told
    assert drawn(scenario, 7).network.model.loss == pytest.approx(float(loss.removesuffix("%")) / 100)


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (("$loss", "$los"), "7:17: error: 'vary' has no 'los' (did you mean 'loss'?)"),
        (("choose: [1s, 2s]", "choose: [1s, 2]"), "11:10: error: a duration needs a unit, such as 150ms or 5s, got 2"),
        (("[0, 5%]", "[5%, 0]"), "3:19: error: the first must not be more than the second, got [5%, 0]"),
        (("[0, 5%]", "[1ms, 5%]"), "3:19: error: expected two amounts of one unit, such as [1ms, 5ms], got [1ms, 5%]"),
        (("[1, 9]", "[0, 9]"), "10:10: error: must be between 1 and 1000, got 0"),
        (("network", "cluster: {nodes: $count}\nnetwork"), "7:18: error: who the servers are does not vary"),
        (("at_least", "atleast"), "6:43: error: a value that varies has no 'atleast' (did you mean 'at_least'?)"),
    ],
)
def test_a_file_is_checked_with_every_extreme_value(change: tuple[str, str], problem: str) -> None:
    with pytest.raises(BadScenario) as bad:
        parse(VARIED.replace(*change), "x.yaml")
    assert bad.value.lines() == [f"x.yaml:{problem}"]


def test_all_mistakes_are_reported_beside_an_unknown_name() -> None:
    with pytest.raises(BadScenario) as bad:
        parse(VARIED.replace("$loss", "$los").replace("$wait", "$wat") + "expect: {leader: on}\n", "x.yaml")
    assert [line.partition("error: ")[2] for line in bad.value.lines()][:2] == [
        "'vary' has no 'los' (did you mean 'loss'?)",
        "'vary' has no 'wat' (did you mean 'wait'?)",
    ]
    assert len(bad.value.lines()) == 3


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_background_faults_begin_and_end(fault: str) -> None:
    text = STORM % FAULTS[fault]
    report, told = ends(text.replace("  every: 500ms\n", "", "every: 2s" in text))
    assert report.verdict == PASS, report.reason
    assert any(line.startswith(f"background {fault} ") for line in told)


@pytest.mark.slow
def test_a_seed_draws_a_part_of_the_menu_unless_pick_is_given() -> None:
    menu = "\n  ".join(FAULTS[fault] for fault in ("crash", "pause", "duplicate"))
    menus = {next(line for line in ends(STORM % menu, seed)[1] if line.startswith("background:")) for seed in range(4)}
    assert len(menus) > 1
    _, told = ends(STORM % f"pick: [pause, crash]\n  keep_quorum: false\n  {menu}")
    assert "background: pause, crash" in told


def test_a_background_without_effect_makes_a_run_vacuous() -> None:
    report, _ = ends((STORM % FAULTS["crash"]).replace("every: 500ms", "every: 60m"))
    assert (report.verdict, report.reason) == (VACUOUS, "background: none of its faults was felt")


def test_the_same_seed_has_the_same_background() -> None:
    text = STORM % "\n  ".join(FAULTS[fault] for fault in ("crash", "pause", "loss", "partition"))
    assert ends(text)[0].digest == ends(text)[0].digest


def test_calm_repairs_everything() -> None:
    text = (
        "name: x\ncluster: {nodes: 5}\nclock: {n1: {drift: 1%, max_error: 10ms}}\nsteps:\n  - until: {leader: one}\n"
        "  - crash: n2\n  - pause: n3\n  - disk: {node: n1, slow: 5}\n  - put: 5\n  - isolate: n4\n  - run: 5s\n"
        "  - calm: true\n  - until: {converged: true}\nexpect: {fresh_write: ok}\n"
    )
    report, told = ends(text)
    assert report.verdict == PASS, report.reason
    assert "calm: started n2" in told


def test_a_fault_that_lasts_until_calm_counts() -> None:
    """The only fault of this seed is a partition that still lasts when the background ends."""
    storm = load(str(names()["storm"]))
    assert play_simulated(storm, 176, lambda _: None).verdict == PASS
