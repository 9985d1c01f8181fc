"""A scenario's sweep only calls an event "never seen" if the scenario could have caused it."""

from raftsim.bughunt.swarm import coverage
from raftsim.bughunt.sweep.possible_events import CAUSES
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Swarm
from raftsim.bughunt.sweep.sweep_output import missed
from raftsim.bughunt.sweep.tally import Tally
from raftsim.scenario import Cluster
from raftsim.storm.milestones import COUNTED


def missed_by(text):
    subject = ScenarioSubject("x.yaml", f"name: x\n{text}")
    tally = Tally()
    tally.add(subject.run(1))
    return missed(subject, tally)


def test_plain_failover_misses_nothing():
    assert missed_by("steps: [put: 1, crash: leader, until: {leader: one}]") == []


def test_partition_that_never_replaces_the_leader():
    steps = "steps: [put: 1, {repeat: 2, steps: [isolate: follower, run: 200ms, heal: all]}]"
    assert missed_by(steps) == [coverage.DEPOSED, coverage.TWO_LEADERS, coverage.TRUNCATED]


def test_background_faults_and_settings_are_causes():
    head = "cluster: {snapshot: {threshold: 500}}\nbackground: {every: 1h, crash: {for: 1s}}\n"
    assert missed_by(f"{head}steps: [put: 1]") == [coverage.FROM_SNAPSHOT, coverage.INSTALLED]


def test_swarm_can_cause_every_event():
    assert missed(Swarm(), Tally()) == [*coverage.FACTS, *COUNTED.values()]


def test_causes_are_steps():
    assert [verb for verbs in CAUSES.values() for verb in verbs if not hasattr(Cluster, verb)] == []
