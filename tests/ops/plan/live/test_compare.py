"""Which differences from the prediction are treated as worse, and how they affect the exit code."""

import pytest

from raftsim.cli.commands.plan_rehearsal import exit_code
from raftsim.cli.printing import plan_rehearsal_output
from raftsim.ops.plan.live.compare import differences, unmet
from raftsim.ops.plan.live.results import Difference, Expected, Measurement, Observation, Rehearsal
from raftsim.ops.plan.step_safety import Pause


def state(voters: str, up: str, leader: str = "a") -> Observation:
    return Observation(voters=frozenset(voters), up=frozenset(up), leader=leader)


EXPECTED = Expected("stop e", (state("abcde", "abcd"), state("abcdef", "abcdf")), Pause(0.0, 2.0))
WORSE = Difference(0, "command", "remove \x1b[2J", "denied\x1b[2J")
HARMLESS = Difference(0, "members", "five", "four", is_worse=False)


@pytest.mark.parametrize(
    ("measured", "expected"),
    [
        (Measurement(1, state("abcde", "abcd"), 2.9, is_writable=True), []),
        (Measurement(1, state("abcdef", "abcdf"), 0.0, is_writable=True), []),
        (Measurement(1, state("abcde", "abcd"), 3.1, is_writable=True), [("downtime", True)]),
        (Measurement(1, state("abcde", "abc"), 0.0, is_writable=True), [("tolerance", True)]),
        (Measurement(1, state("abcdef", "abcd"), 0.0, is_writable=True), [("tolerance", True)]),
        (Measurement(1, state("abcd", "abcd"), 0.0, is_writable=True), [("members", False)]),
        (Measurement(1, state("abcde", "abcd"), 1.0, is_writable=False), [("writes", True)]),
    ],
)
def test_differences(measured, expected):
    assert [(found.kind, found.is_worse) for found in differences(EXPECTED, measured, margin_s=1.0)] == expected


@pytest.mark.parametrize(
    ("expect", "leader", "problems"),
    [
        ({"voters": ["a"], "up": ["b"], "absent": ["x"], "leader": "any"}, "a", []),
        ({"absent": ["c"], "up": ["c"]}, "a", ["c is still a member", "c isn't up"]),
        ({"voters": ["x"], "non_voters": ["a"]}, "a", ["x isn't a voter", "a isn't a non-voter"]),
        ({"leader": "b"}, "a", ["the leader is a"]),
        ({"leader": "any"}, "", ["there's no leader"]),
    ],
)
def test_unmet_effects(expect, leader, problems):
    assert unmet(expect, state("abc", "ab", leader)) == problems


@pytest.mark.parametrize(
    ("rehearsal", "codes"),
    [
        (None, [0, 1, 3]),
        (Rehearsal("etcd", differences=(HARMLESS,)), [0, 1, 3]),
        (Rehearsal("etcd", obstacle="no"), [3, 1, 3]),
        (Rehearsal("etcd", differences=(WORSE,), obstacle="no"), [1, 1, 1]),
    ],
)
def test_rehearsal_never_improves_the_exit_code(rehearsal, codes):
    assert [exit_code(rehearsal, predicted) for predicted in (0, 1, 3)] == codes


def test_worse_differences_are_printed_first_and_escaped():
    text = plan_rehearsal_output.text(Rehearsal("etcd", (EXPECTED,), differences=(HARMLESS, WORSE)))
    assert text.startswith("REHEARSAL FAILED")
    assert text.index("denied") < text.index("five")
    assert "\x1b" not in text


def test_server_that_is_behind_or_down_has_not_caught_up():
    seen = Observation(voters=frozenset("abc"), up=frozenset("ab"), leader="a", behind=frozenset("b"))
    assert unmet({"caught_up": ["a", "b", "c"]}, seen) == ["b hasn't caught up", "c hasn't caught up"]
