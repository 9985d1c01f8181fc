"""The lines of a run's output."""

from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated


def test_text_without_binding_omits_the_alias():
    scenario = parse("name: bound\nsteps: [{until: {leader: one}}, {crash: n1, as: old}, {run: 1s}]", "bound.yaml")
    lines = []
    run_simulated(scenario, 0, lines.append)
    (crash,) = (line for line in lines if line.verb == "crash")
    assert crash.text == f"{crash.text_without_binding} (as old)"
