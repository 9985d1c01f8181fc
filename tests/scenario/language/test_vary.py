"""The values of `vary`: how they're drawn, and how a file that uses them is checked."""

import pytest

from raftsim.scenario.language.load import parse, resolve_vary
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.steps.run_report import PASS
from tests.scenario.steps.test_background_faults import simulate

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


def test_vary_values_are_deterministic_per_seed() -> None:
    scenario = parse(VARIED, "x.yaml")
    assert set(scenario.varies) == {"loss", "count", "wait", "part"}
    seen = [tuple(resolve_vary(scenario, seed).varies.items()) for seed in range(20)]
    assert seen == [tuple(resolve_vary(scenario, seed).varies.items()) for seed in range(20)]
    assert {dict(each)["wait"] for each in seen} == {"1s", "2s"}
    assert {int(dict(each)["count"]) for each in seen} <= set(range(1, 10))
    assert {dict(each)["part"].count(",") + 1 for each in seen} == {2, 3}
    report, output = simulate(VARIED)
    assert report.verdict == PASS, report.reason
    loss = dict(resolve_vary(scenario, 7).varies)["loss"]
    assert f"vary loss = {loss}" in output
    assert resolve_vary(scenario, 7).network.model.loss == pytest.approx(float(loss.removesuffix("%")) / 100)


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (("$loss", "$los"), "7:17: error: 'los' isn't defined in 'vary' (did you mean 'loss'?)"),
        (("choose: [1s, 2s]", "choose: [1s, 2y]"), "11:10: error: expected a duration"),
        (("[0, 5%]", "[5%, 0]"), "3:19: error: the minimum must not exceed the maximum, got [5%, 0]"),
        (
            ("[0, 5%]", "[1ms, 5%]"),
            "3:19: error: expected two values with the same unit",
        ),
        (("[1, 9]", "[0, 9]"), "10:10: error: must be between 1 and 1000, got 0"),
        (("network", "cluster: {nodes: $count}\nnetwork"), "7:18: error: variables can't be used in 'nodes' or 'vary'"),
        (("at_least", "atleast"), "6:43: error: unknown key 'atleast' in a 'vary' entry (did you mean 'at_least'?)"),
    ],
)
def test_file_is_validated_with_boundary_values(change: tuple[str, str], problem: str) -> None:
    with pytest.raises(BadScenario) as bad:
        parse(VARIED.replace(*change), "x.yaml")
    (line,) = bad.value.lines()
    assert line.startswith(f"x.yaml:{problem}")


def test_unknown_variable_does_not_hide_other_errors() -> None:
    with pytest.raises(BadScenario) as bad:
        parse(VARIED.replace("$loss", "$los").replace("$wait", "$wat") + "expect: {leader: on}\n", "x.yaml")
    assert [line.partition("error: ")[2] for line in bad.value.lines()][:2] == [
        "'los' isn't defined in 'vary' (did you mean 'loss'?)",
        "'wat' isn't defined in 'vary' (did you mean 'wait'?)",
    ]
    assert len(bad.value.lines()) == 3
