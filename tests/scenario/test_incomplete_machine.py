"""A state machine that lacks a method gets an error that lists what's missing."""

import pytest
from hypothesis.stateful import run_state_machine_as_test

from raftsim.scenario import Cluster
from raftsim.testing import ClusterStateMachine

MESSAGE = "the state machine Echo is missing snapshot, restore, replace"


class Echo:
    def check_command(self, data):
        pass

    def apply(self, index, data):
        return [index, data]

    def query(self, query):
        return query


def send_commands(count, tier):
    with Cluster.simulated(machine=Echo, tier=tier) as cluster:
        cluster.wait_for_leader()
        return [cluster.command(b"x").kind for _ in range(count)]


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_cluster_fails_only_when_it_needs_the_method(tier):
    assert send_commands(1, tier) == ["ok"]
    with pytest.raises(TypeError, match=MESSAGE):
        send_commands(30, tier)


@pytest.mark.hypothesis
def test_property_test_fails_before_it_starts_a_cluster(tmp_path):
    class Echoes(ClusterStateMachine):
        machine = Echo
        failure_directory = tmp_path

    with pytest.raises(TypeError, match=MESSAGE):
        run_state_machine_as_test(Echoes)
    assert not list(tmp_path.iterdir())
