"""Files, `-do`, flags, Python, and the JSON Schema agree on what a duration is."""

import re
from datetime import timedelta
from math import inf, nan

import pytest

from raftsim.agent.config_values import parse_duration
from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.python_values import field_of
from raftsim.scenario.language.schema import DEFINITIONS
from raftsim.scenario.language.yaml_fields import Notes


def in_file(text):
    return parse(f"name: a\nsteps:\n  - run: {text}\n", "a.yaml").steps[-1].action.for_s


def in_python(value):
    return field_of(value, Notes()).duration_s()


@pytest.mark.parametrize("text", ["150ms", "1.5s", "1m30s", "1h", "0.5h", ".5s", "5.s", "+2s", "250µs", "900ns"])
def test_flag_durations_work_everywhere(text):
    seconds = pytest.approx(parse_duration(text))
    assert in_file(text) == seconds
    assert scenario_of(f"run {text}").steps[-1].action.for_s == seconds
    assert in_python(text) == seconds
    assert re.search(DEFINITIONS["duration"]["pattern"], text)


@pytest.mark.parametrize("text", ["5", "0.5"])
def test_number_is_in_seconds(text):
    assert in_file(text) == scenario_of(f"run {text}").steps[-1].action.for_s == in_python(text) == float(text)


@pytest.mark.parametrize("text", ["-5", "-1s", "1d", "1m30", "1 s", "1m2x", "true"])
def test_invalid_durations_in_files(text):
    with pytest.raises(BadScenario):
        in_file(text)
    assert not re.search(DEFINITIONS["duration"]["pattern"], text)


@pytest.mark.parametrize(
    ("value", "seconds"),
    [(5, 5), (0.25, 0.25), (1e-12, 1e-12), (timedelta(minutes=1), 60), (timedelta(microseconds=1), 1e-6), ("2x", 1)],
)
def test_python_durations(value, seconds):
    assert in_python(value) == seconds


@pytest.mark.parametrize("value", [0, -1, nan, inf, True, None, "5y", timedelta(0), timedelta(-1), timedelta(hours=2)])
def test_invalid_python_durations(value):
    with pytest.raises(FieldError):
        in_python(value)


def test_single_units_are_not_rounded():
    assert in_file("9ms") == 9 * 1e-3 != parse_duration("9ms")
