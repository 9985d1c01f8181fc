"""A property test's storms find bugs, and stay out of the way of the test's own rules."""

import re
from random import Random

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import rule, run_state_machine_as_test

from raftsim.cli.main import main
from raftsim.faults.kinds.links import ClogLinks, LinkChange
from raftsim.scenario import Cluster
from raftsim.storm.fault_menu import DRAWN_FAULTS
from raftsim.testing import ClusterSettings, ClusterStateMachine
from raftsim.testing.storms import PREFIX, generate_storm
from tests.depth import scaled
from tests.machine.tickets import Tickets
from tests.testing.test_state_machine import replay

FAIL_WRITES = {"disk": {"node": "all", "fail": "write"}}


class OnFiles(ClusterStateMachine):
    cluster_settings = ClusterSettings(disk_form="bytes")


@pytest.fixture(autouse=True)
def save_failures_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterStateMachine, "failure_directory", tmp_path)


def started(seed=0, variant=0, **attributes):
    state = type("Subject", (OnFiles,), attributes)()
    state.start_cluster(state.cluster_for(seed=seed, nodes=5, snapshot_threshold=3, variant=variant))
    return state


def steps_of(state):
    return [step for seed in range(200) for step in generate_storm(seed, state._storm_scope())]


def search(test, examples):
    options = settings(
        test.TestCase.settings, max_examples=scaled(examples, at_least=examples), phases=[Phase.generate]
    )
    run_state_machine_as_test(test, settings=options)


def test_every_drawn_fault_takes_effect():
    missing = {*DRAWN_FAULTS, "crash", "stop", "pause", "clock", "isolate", "partition", "link"}
    for seed in range(200):
        state = started(seed)
        state.inject_storm(generate_storm(seed, state._storm_scope()))
        missing -= state.cluster._recorder.total().faults().keys()
        if not missing:
            break
    assert not missing


@pytest.mark.parametrize(
    ("attributes", "omitted"),
    [
        ({}, set()),
        ({"change_membership": None}, {"add", "promote", "demote", "remove"}),
        ({"write_variable": None}, {"write", "delete"}),
        ({"read_variable": None}, {"read"}),
        ({"machine": Tickets}, {"write", "delete", "read"}),
    ],
)
def test_storms_only_send_the_requests_of_enabled_rules(attributes, omitted):
    requests = [item for step in steps_of(started(**attributes)) for item in step.get("attempt", {}).items()]
    kinds = {"add", "promote", "demote", "remove", "transfer", "write", "delete", "read"}
    assert {kind for kind, _ in requests} == kinds - omitted
    assert all(PREFIX in str(value) for kind, value in requests if kind in ("write", "delete", "read"))


def test_storms_leave_clocks_alone_if_leases_depend_on_them():
    assert not any("clock" in step for step in steps_of(started(head={"cluster": {"lease_reads": True}})))


@pytest.mark.hypothesis
def test_overriding_inject_fault_turns_off_storms_and_variants():
    class Calm(ClusterStateMachine):
        def inject_fault(self, step):
            """Inject nothing."""

        def check_final_state(self):
            assert not self.cluster._recorder.total().faults()
            assert "variant" not in repr(self.cluster)

    search(Calm, 6)


def test_own_request_meets_a_storms_disk_fault_and_own_repair_ends_it():
    state = started()
    state.inject_storm([FAIL_WRITES])
    assert not state.cluster.write("order", "1").ok
    state.cluster.restart("all")
    state.cluster.until({"converged": True})
    assert state.cluster.write("order", "2").ok


def test_storm_outlasts_its_clog():
    state = started()
    start = state.cluster.now
    state.inject_storm([{"link": {"from": "leader", "to": "all", "clog": "2s"}}])
    assert state.cluster._context.fault_table.of(ClogLinks)
    assert state.cluster.now >= start + 2


def test_variants_keep_the_tests_own_settings():
    scenarios = [started(variant=variant).cluster._scenario for variant in range(8)]
    assert len({scenario.cluster.settings.max_append_entries for scenario in scenarios}) > 1
    assert {scenario.disks.model.form for scenario in scenarios} == {"bytes"}
    slow = [started(variant=variant, head={"network": {"delay": "20ms"}}).cluster._scenario for variant in range(4)]
    assert len({scenario.cluster.settings for scenario in slow}) == 1


def test_own_rules_keep_the_usual_number_of_steps():
    class Orders(OnFiles):
        @rule()
        def place_order(self):
            self.cluster.write("order", "1")

    assert OnFiles.TestCase.settings.stateful_step_count < settings().stateful_step_count
    assert Orders.TestCase.settings.stateful_step_count == settings().stateful_step_count


@pytest.mark.hypothesis
def test_examples_are_independent():
    clusters = set()

    class Brief(ClusterStateMachine):
        def set_up(self):
            clusters.add(repr(self.cluster))

    Brief.TestCase.settings = settings(Brief.TestCase.settings, stateful_step_count=3)
    search(Brief, 40)
    assert len(clusters) >= 38


@pytest.mark.hypothesis
@pytest.mark.parametrize(
    ("mutant", "checks"),
    [
        ("any-log-gets-the-vote", "election rules|up-to-date votes"),  # The example decides which check fails first.
        ("any-answer-confirms", "leader rules"),
    ],
)
def test_failure_replays_as_a_scenario(mutant, checks, capsys):
    with pytest.raises(Exception, match=checks) as raised:
        search(type("Buggy", (ClusterStateMachine,), {"mutant": mutant}), 200)
    assert replay(raised.value) == 1
    assert re.search(checks, str(raised.value))[0] in " ".join(capsys.readouterr().out.split())


def test_message_loop_fails_instead_of_hanging():
    def writes(server, count):
        return [{"attempt": {"write": {"a": f"{server}{n}"}}, "via": server, "wait": False} for n in range(count)]

    state = type("Buggy", (ClusterStateMachine,), {"mutant": "probe-stops"})()
    state.start_cluster(state.cluster_for(seed=0, nodes=3, snapshot_threshold=1000))
    old = state.cluster.isolate("leader")
    state.inject_storm([*writes(old, 30), {"run": "2s"}, *writes("leader", 30), {"run": "1s"}])
    state.cluster.restart(state.cluster.kill("leader"))
    state.cluster.wait_for_leader()
    with pytest.raises(Exception, match="rule: next index"):
        state.inject_storm([{"heal": "all"}, {"link": {"from": "all", "to": "all", "duplicate": 0.3}}, {"run": "2s"}])


@pytest.mark.parametrize(
    "options",
    [{}, {"product": "nomad"}, {"product": "etcd"}, {"election": ["500ms", "500ms"]}, {"lease_reads": True}],
)
def test_rules_accept_other_settings_and_long_faults(options):
    with Cluster.launch(cluster={"nodes": 5, "check_rules": True, "snapshot": {"threshold": 5}, **options}) as cluster:
        cluster.wait_for_leader(within="60s")
        paused = cluster.pause("follower")
        cluster.put(20)
        cluster.run("15s")
        cluster.resume(paused)
        cluster.remove_peer(cluster.kill("leader"))
        cluster.wipe(paused)
        cluster.restart(paused)
        cluster.verify()


def test_rules_accept_a_disk_lost_within_the_first_timeout():
    with Cluster.launch(cluster={"nodes": 2, "check_rules": True, "election": ["500ms", "2s"]}) as cluster:
        cluster.wait_for_leader()
        wiped = cluster.wipe("follower")
        cluster.restart(wiped)
        assert cluster.now < 1.8
        cluster.run("3s")


def test_attempts_can_overlap_delete_and_transfer():
    with Cluster.launch() as cluster:
        old = cluster.wait_for_leader()
        cluster.write("a", "1").unwrap()
        start = cluster.now
        cluster.attempt({"delete": "a"}, wait=False)
        cluster.attempt({"write": {"b": "2"}}, wait=False)
        assert cluster.now == start
        cluster.attempt({"transfer": "follower"})
        cluster.run("1s")
        assert (cluster.value("a"), cluster.value("b")) == (None, "2")
        assert cluster.leader not in (None, old)
        cluster.verify()


def test_no_delay_outlasts_a_request_after_the_repair():
    links = [step["link"] for step in steps_of(started()) if "delay" in step.get("link", {})]
    state = started()
    state.inject_storm([{"link": link} for link in {str(link["delay"]): link for link in links}.values()])
    rng = Random(0)
    changes = [row.fault.properties() for row in state.cluster._context.fault_table.of(LinkChange)]
    delays = [change["delay"] for change in changes if "delay" in change]
    assert 0.5 < max(delay.draw(rng) for delay in delays for _ in range(2000)) <= 1


@pytest.mark.hypothesis
def test_own_data_gets_the_default_limits_and_room_in_the_saved_scenario():
    totals = []

    class Orders(ClusterStateMachine):
        @rule()
        def place_order(self):
            self.cluster.write("order", "1")

        def check_final_state(self):
            assert "variant" not in repr(self.cluster)
            totals.append(self._storm_step_count)

    search(Orders, 6)
    assert 0 < max(totals) <= 80


def test_saved_example_passes_although_a_fault_had_no_effect(tmp_path):
    state = started()
    state.inject_storm([{"heal": "all"}, {"isolate": "leader"}])
    state.recover()
    state._save()
    assert main(["run", str(tmp_path / "Subject.yaml"), "-seed=0"]) == 0


def test_single_server_skips_faults_on_followers():
    state = OnFiles()
    state.start_cluster(state.cluster_for(seed=0, nodes=1, snapshot_threshold=3))
    assert not state.cluster.try_step({"crash": "follower:2"})


@pytest.mark.hypothesis
def test_class_without_methods_gets_variants(monkeypatch):
    clusters = []
    monkeypatch.setattr(ClusterStateMachine, "set_up", lambda self: clusters.append(repr(self.cluster)))
    search(OnFiles, 5)
    assert any("variant" in cluster for cluster in clusters)


def test_leave_accepts_a_server_that_exits_during_its_removal():
    with Cluster.launch(disks={"form": "bytes"}) as cluster:
        leader = cluster.wait_for_leader()
        cluster.put(1)
        cluster.run("1s")
        name = next(name for name in cluster.names if name != leader)
        cluster.disk({"node": name, "fail": "write"})
        cluster.leave(name)
        assert name not in cluster.configuration().voters
