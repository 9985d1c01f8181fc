"""A rehearsal holds elections until the model's leader wins, if the product can't transfer leadership."""

from itertools import chain, cycle, islice
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.plan.live.initial_state import set_up
from raftsim.ops.plan.live.results import Observation

NAMES = ("n1", "n2", "n3", "n4")
MODEL = SimpleNamespace(names=NAMES, leader="n1", non_voters=(), down=(), sealed=())


def servers_that_elect(winners):
    servers = Mock(leader=next(winners))
    servers.programs.product.procedures = {}
    servers.kill = lambda _: servers.configure_mock(leader=next(winners))
    voters = frozenset(NAMES)
    servers.await_observation = lambda *_: Observation(voters=voters, up=voters, leader=servers.leader)
    return servers


def test_losing_streak_does_not_end_the_rehearsal():
    """One of four voters loses 20 fair elections in a row about once in 300 rehearsals."""
    servers = servers_that_elect(chain(islice(cycle(NAMES[1:]), 20), ["n1"]))
    set_up(servers, MODEL, within_s=1)
    assert servers.leader == "n1"


def test_server_that_never_wins_is_reported():
    with pytest.raises(ClusterError, match="didn't elect n1"):
        set_up(servers_that_elect(cycle(NAMES[1:])), MODEL, within_s=1)
