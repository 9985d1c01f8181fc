"""Caching server statuses doesn't change a run."""

import pytest

from raftsim.scenario import runner
from raftsim.scenario.language.load import load, parse, resolve_vary
from raftsim.scenario.library import find
from raftsim.scenario.python_api import Cluster
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_report import PASS, VIOLATED


class UncachedTarget(SimTarget):
    """Recomputes every status, and compares it with the cached one."""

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
    """Check that the cached and uncached runs are identical, and return their verdict."""
    runs = []
    for kind in (SimTarget, UncachedTarget):
        lines = []
        report = runner.run(scenario, kind(scenario, 1), 1, lines.append)
        runs.append((report.verdict, report.reason, report.elections, report.events, report.digest, lines))
    assert runs[0] == runs[1]
    return runs[0][0]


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
def test_transient_condition_is_detected(head, wait, verdict):
    steps = f"steps:\n- until: {{leader: one}}\n- put: {{count: 8, clients: 1}}\n  wait: false\n- {wait}\n"
    assert verdict_of_both(parse(f"name: x\n{head}{steps}", "x.yaml")) == verdict


@pytest.mark.parametrize("name", ["leader-crash", "remove-leader", "figure-8", "storm"])
def test_cached_statuses_do_not_change_bundled_runs(name):
    assert verdict_of_both(resolve_vary(load(str(find(name)[0])), 1)) == PASS


def test_python_api_status_is_a_complete_copy():
    cluster = Cluster.simulated(1)
    before = cluster.status("n1")
    cluster.until({"leader": "one"})
    assert type(before) is dict
    assert (before["term"], before["autopilot"]) == (0, None)
    assert cluster.status("n1")["term"] > 0


def test_only_a_changed_server_gets_a_new_status():
    cluster = Cluster.simulated(1, nodes=5)
    cluster.until({"converged": True})
    target = cluster._context.target
    before = target.statuses()
    follower = cluster.crash("follower")
    assert [name for name, status in target.statuses().items() if status is not before[name]] == [follower]
