"""With -nomad, an agent announces in Nomad's words what has become true."""

from functools import partial

from raftsim.agent.config import load
from raftsim.agent_sim import agent_host
from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import put, request, settle

ACQUIRED = "[INFO]  nomad: cluster leadership acquired"
LOST = "[INFO]  nomad: cluster leadership lost"
KEYRING = "[INFO]  nomad.keyring: initialized keyring: id="


def printed_by(world, line):
    return [name for name in world.names for _ in range(world.output(name).count(line))]


def test_leadership_is_announced_as_it_moves(monkeypatch):
    monkeypatch.setattr(agent_host, "load", partial(load, nomad=True))
    with AgentWorld(3) as world:
        first, *_ = settle(world)
        [key] = request(world, first, "/v1/operator/keyring/keys")
        assert printed_by(world, "==> Nomad agent started!") == list(world.names)
        assert printed_by(world, ACQUIRED) == printed_by(world, KEYRING + key["KeyID"]) == [first]
        assert printed_by(world, LOST) == []

        world.pause(first)
        world.run(5)
        world.resume(first)
        put(world, "second")
        world.run(1)
        assert printed_by(world, ACQUIRED) == sorted([first, world.leader()])
        assert printed_by(world, LOST) == printed_by(world, KEYRING) == [first]


def test_nothing_is_announced_without_the_option():
    with AgentWorld(1) as world:
        settle(world)
        assert "nomad" not in world.output("n1").lower()
