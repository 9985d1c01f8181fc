"""Scenario files, `run -do`, and plans accept each other's words for the same action."""

import jsonschema
import pytest

from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_scenario import schema
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_output import read
from raftsim.scenario.language.yaml_parser import compose

SAME = [  # a file's steps, the inline form, and the standard steps
    ("wait: 5s", "wait 5s", "run: 5s"),
    ("sleep: 5s", "sleep 5s", "run: 5s"),
    ("{wait: {leader: one}, within: 3s}", "wait leader one within 3s", "{until: {leader: one}, within: 3s}"),
    ("{kill: leader, wipe: true}", "kill leader wipe true", "{crash: leader, wipe: true}"),
    ("freeze: n1, unpause: n1", "freeze n1\nunpause n1", "pause: n1, resume: n1"),
    ("{wait: false, write: 3}", "write 3 wait false", "{wait: false, put: 3}"),
    ("transfer-leadership: n2", "transfer-leadership n2", "transfer: n2"),
    ("reboot: [n1, n2]", "reboot n1 n2", "stop: n1, start: n1, stop: n2, start: n2"),
    ("upgrade: leader", "upgrade leader", "{stop: leader, as: restarted}, start: restarted"),
    ("kill: n1, reboot: n1", "kill n1; reboot n1", "crash: n1, start: n1"),
    ("{add: n4, voter: true}", "add n4 voter", "join: {ids: [n4], voter: true}"),
]


def text(steps: str, head: str = "") -> str:
    return f"name: words\n{head}steps: [{steps}]\n"


@pytest.mark.parametrize(("steps", "inline", "standard"), SAME)
def test_verb_aliases_are_equivalent(steps: str, inline: str, standard: str) -> None:
    expected = read(text(standard))["steps"]
    assert read(text(steps))["steps"] == expected
    assert [step.verb for step in parse(text(steps), "").steps] == [s.verb for s in parse(text(standard), "").steps]
    for planned in (False, True):
        assert read(scenario_of(inline, planned=planned).text)["steps"][1:] == expected
    jsonschema.Draft202012Validator(schema()).validate(Field(compose(text(steps)), Notes()).plain())


def test_replace_waits_for_the_new_server_to_catch_up() -> None:
    expected = [{"join": {"ids": ["n4"], "voter": False}}, {"promote": "n4", "retry": "100ms"}, {"leave": "n2"}]
    assert read(text("{replace: n2, with: n4}"))["steps"] == expected
    assert read(scenario_of("replace n2 with n4").text)["steps"][1:] == expected


def test_restart_is_not_expanded_in_a_file() -> None:
    assert [step.verb for step in parse(text("restart: n1, reboot: n2"), "").steps] == ["restart", "stop", "start"]


def test_shorthand_works_with_repeat_vary_and_since() -> None:
    steps = "{repeat: 2, steps: [reboot: $victim, reboot: leader]}, kill: n1, check: {elections: 0, since: kill}"
    scenario = parse(text(steps, "vary: {victim: {choose: [n1, n2]}}\n"), "", seed=1)
    assert [step.verb for step in scenario.steps] == [*["stop", "start"] * 4, "crash", "check"]


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("reboot: n9", "n9"),
        ("reboot:", "'reboot' requires a server name"),
        ("replace: n1", "'replace' requires 'with'"),
        ("{reboot: n1, as: x}", "unknown key 'as' in 'reboot'"),
        ("drain: n1", "you can omit it"),
        ("kil: n1", "did you mean 'crash'?"),
    ],
)
def test_errors_report_the_step_line(step: str, message: str) -> None:
    with pytest.raises(BadScenario) as caught:
        parse(f"name: words\nsteps:\n  - run: 1s\n  - {step}\n", "")
    (problem,) = caught.value.problems
    assert problem.line == 4
    assert message in problem.text
