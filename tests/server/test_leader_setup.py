"""Tests of the delay before a new leader serves requests."""

import pytest

from raftsim.raft.settings import Settings
from raftsim.server.requests import Command
from tests.server.harness import acknowledge, depose, leader_of_three


@pytest.mark.parametrize(
    ("setup_s", "member_wait_s", "responders", "delay_s"),
    [(0.25, 0, "b", 0.25), (0.25, 0.75, "bc", 0.25), (0.25, 0.75, "b", 0.75), (0.75, 0.25, "b", 0.75)],
)
def test_write_is_held_until_the_setup_ends(
    setup_s: float, member_wait_s: float, responders: str, delay_s: float
) -> None:
    station = leader_of_three(
        ready=False, settings=Settings(check_quorum=False), leader_setup_s=setup_s, member_wait_s=member_wait_s
    )
    for id in responders:
        acknowledge(station, by=id)
    station.ask(Command(b"x"))
    station.wait(delay_s - 0.01)
    assert station.node.raft.log.last_index == 2
    station.wait(0.02)
    assert station.node.raft.log.last_index == 3


def test_only_a_leader_has_a_setup() -> None:
    station = leader_of_three(leader_setup_s=60)
    setup = station.node.router.setup
    assert not setup.is_over()
    depose(station)
    assert setup.is_over()
    station.wait(2)  # the server campaigns again
    assert setup.is_over()
