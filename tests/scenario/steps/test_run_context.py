"""The lines of a run's output."""

from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import play_simulated


def test_a_line_can_be_shown_without_the_name_that_its_step_binds():
    scenario = parse("name: bound\nsteps: [{until: {leader: one}}, {crash: n1, as: old}, {run: 1s}]", "bound.yaml")
    lines = []
    play_simulated(scenario, 0, lines.append)
    (crash,) = (line for line in lines if line.verb == "crash")
    assert crash.text == f"{crash.text_without_binding} (as old)"
