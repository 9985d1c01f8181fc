"""Tests that the leader aborts an abandoned restore, and no other."""

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.standard import standard_machine
from raftsim.server import operator_restore
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import abort_step, restore_steps
from raftsim.server.requests import OK, REFUSED, Outcome
from raftsim.server.restore_expiry import MAX_IDLE_S
from raftsim.sim.world import World


class Restore:
    """A restore of an empty state, whose steps the test sends one at a time."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._steps = restore_steps(standard_machine().snapshot(), saved_index=1)
        self._outcome = world.request(elected(world), next(self._steps))
        self.id = self._outcome.value["index"]

    def send_step(self) -> None:
        self._outcome = self._world.request(elected(self._world), self._steps.send(self._outcome))

    def finish(self) -> Outcome:
        try:
            while True:
                self.send_step()
        except StopIteration as end:
            outcome: Outcome = end.value
            return outcome


@pytest.mark.parametrize(("servers", "leader_crashes"), [(1, False), (3, False), (3, True)])
def test_compaction_resumes_after_an_abandoned_restore(servers: int, leader_crashes: bool) -> None:
    world = World(servers, node_settings=NodeSettings(snapshot_threshold_entries=10, trailing_entries=2))
    restore = Restore(world)
    restore.send_step()
    if leader_crashes:
        leader = elected(world)
        world.crash(leader)
        world.restart(leader)
    for number in range(10):
        assert world.request(elected(world), put("key", str(number))).kind == OK
    world.run(MAX_IDLE_S + 2)
    for host in world.hosts.values():
        assert host.node is not None
        assert host.node.raft.log.base_index > restore.id
    assert restore.finish().kind == REFUSED
    assert world.request(elected(world), get("key")).value["variable"]["Items"] == {"value": "9"}


def test_slow_restore_is_not_aborted_while_it_makes_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operator_restore, "PART_BYTES", 4)
    world = World(1)
    restore = Restore(world)
    for _ in range(3):
        world.run(MAX_IDLE_S - 1)
        restore.send_step()
    assert restore.finish().kind == OK


def test_late_abort_does_not_affect_the_next_restore() -> None:
    world = World(1)
    abandoned, current = Restore(world), Restore(world)
    assert world.request(elected(world), abort_step(abandoned.id)).kind == OK
    assert current.finish().kind == OK
