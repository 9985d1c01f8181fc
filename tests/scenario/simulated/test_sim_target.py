"""A run sees the same as if it computed the whole status of every server after every event."""

from __future__ import annotations

import pytest

from raftsim.scenario import runner
from raftsim.scenario.language.load import load, parse, resolve_vary
from raftsim.scenario.library import find
from raftsim.scenario.python_api import Cluster
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_report import PASS, VIOLATED


class WholeStatuses(SimTarget):
    """Keeps nothing from one observation to the next, and compares the two kinds of statuses."""

    def statuses(self):
        usual, hosts = super().statuses(), self._world.hosts
        whole = {
            name: None if host.paused and not host.working else self._world.status(name) for name, host in hosts.items()
        }
        assert [(name, bool(status)) for name, status in usual.items()] == [
            (name, bool(whole[name])) for name in self.names
        ]
        for name, status in whole.items():
            for key in (
                "role",
                "term",
                "leader",
                "ready",
                "commit_index",
                "applied_index",
                "last_log_index",
                "last_log_term",
            ):
                assert status is None or usual[name][key] == status[key]
        return whole


def verdict_of_both(scenario):
    """The verdict, after the whole courses of both runs were compared."""
    courses = []
    for kind in (SimTarget, WholeStatuses):
        lines = []
        report = runner.run(scenario, kind(scenario, 1), 1, lines.append)
        courses.append((report.verdict, report.reason, report.elections, report.events, report.digest, lines))
    assert courses[0] == courses[1]
    return courses[0][0]


@pytest.mark.parametrize(
    ("head", "wait", "verdict"),
    [
        ("", "until: {committed: 4}", PASS),
        ("", "until: {node: n2, applied: 5}", PASS),
        ("", "until: {node: n3, last_index: 6}", PASS),
        ("", "until: {converged: true}", PASS),
        ("always: {node: n2, last_index: '<= n2.applied'}\n", "run: 1s", VIOLATED),
    ],
)
def test_a_condition_that_lasts_for_a_few_events_is_noticed(head, wait, verdict):
    steps = f"steps:\n- until: {{leader: one}}\n- put: {{count: 8, clients: 1}}\n  wait: false\n- {wait}\n"
    assert verdict_of_both(parse(f"name: x\n{head}{steps}", "x.yaml")) == verdict


@pytest.mark.parametrize("name", ["leader-crash", "remove-leader", "figure-8", "storm"])
def test_bundled_scenarios_take_the_same_course(name):
    assert verdict_of_both(resolve_vary(load(str(find(name)[0])), 1)) == PASS


def test_the_status_for_a_program_is_whole_and_stays_as_it_was():
    cluster = Cluster.simulated(1)
    before = cluster.status("n1")
    cluster.until({"leader": "one"})
    assert type(before) is dict
    assert (before["term"], before["autopilot"]) == (0, None)
    assert cluster.status("n1")["term"] > 0
