"""A simulated server with data from an earlier cluster stays outside the current one."""

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import converge
from raftsim.server.cluster_id import new_cluster_id
from raftsim.server.requests import OK, REFUSED, Command, Join, Outcome, TransferLeadership
from raftsim.sim import world as world_module
from raftsim.sim.disk import FORMS, DiskModel, Form
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import all_voters_have_their_disks
from tests.machine.tickets import Tickets


def value_of(outcome: Outcome) -> str:
    assert outcome.kind == OK
    return str(outcome.value["variable"]["Items"]["value"])


def give_stale_data(world: World, name: str) -> None:
    assert world.request("n1", put("x", "new")).kind == OK
    world.restart_with_stale_data(name, [put("x", "old")])
    world.run(5)


def rejections(world: World, name: str) -> dict[str, str]:
    status = world.status(name)
    assert status is not None
    return {world.name_of(id): reason for id, reason in status["why"]["rejected"].items()}


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("raft_protocol", [2, 3])
def test_a_stale_server_is_rejected_until_it_is_wiped(raft_protocol: int, form: Form) -> None:
    world = World(3, raft_protocol=raft_protocol, disk=DiskModel(form=form))
    give_stale_data(world, "n3")
    assert world.request("n3", get("x")).kind == REFUSED
    assert value_of(world.request("n1", get("x"))) == "new"
    assert list(rejections(world, "n1")) == ["n3"]
    assert sorted(rejections(world, "n3")) == ["n1", "n2"]
    assert "data from an earlier cluster" in rejections(world, "n3")["n1"]

    world.wipe("n3")
    world.restart("n3")
    converge(world)
    assert world.run_until(lambda: all_voters_have_their_disks(world), 30)
    assert value_of(world.request("n3", get("x"))) == "new"


def test_a_stale_server_does_not_count_toward_a_quorum() -> None:
    world = World(3)
    give_stale_data(world, "n3")
    world.crash("n2")
    world.run(10)
    assert world.leader() is None


def test_a_stale_added_server_is_rejected() -> None:
    world = World(3)
    world.add("n4")
    assert world.request("n1", Join(world.ids["n4"], world.hosts["n4"].info.address)).kind == OK
    give_stale_data(world, "n4")
    node = world.hosts["n4"].node
    assert node is not None
    assert node.raft.log.last_index > 1, "the earlier cluster replicated its log to this server"
    assert world.request("n4", get("x")).kind == REFUSED
    assert list(rejections(world, "n1")) == ["n4"]


def test_legacy_cluster_id_lets_stale_server_return_old_values(monkeypatch: pytest.MonkeyPatch) -> None:
    """Show that the cluster ID is the only thing that keeps the stale server out."""
    monkeypatch.setattr(world_module, "new_cluster_id", lambda servers, _: new_cluster_id(servers, ""))
    values = set()
    for seed in range(5):
        world = World(3, seed=seed, checkers=False)
        give_stale_data(world, "n3")
        values.add(value_of(world.request("n3", get("x"))))
    assert "old" in values


def test_earlier_clusters_commands_are_not_compared_with_the_reference() -> None:
    world = World(3, machine=Tickets, compared=True)
    assert world.request("n1", Command(b"sell")).value == 1
    assert world.request("n1", TransferLeadership()).kind == OK  # From here on, the clusters' indexes differ.
    world.restart_with_stale_data("n3", [Command(b"sell")] * 10)
    world.run(1)
    assert world.hosts["n3"].node.applied_index > 10
    assert [world.request("n1", Command(b"sell")).value for _ in range(12)] == list(range(2, 14))
    assert not world.violations
