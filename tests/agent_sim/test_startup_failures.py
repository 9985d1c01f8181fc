"""An agent that fails while it joins a cluster says why."""

import asyncio

from raftsim.agent.agent import Agent
from raftsim.agent.contacts import Contacts
from raftsim.agent_sim.world import AgentWorld
from raftsim.faults.kinds.disks import FailDisk
from tests.agent_sim.steps import settle


async def hang(*_):
    await asyncio.Event().wait()


def add_waiting_server(world):
    world.add("n2", {"server.bootstrap_expect": None})
    world.run(0.001)
    assert "==> Joining cluster..." in world.output("n2")


def test_startup_error_is_reported_even_if_the_shutdown_times_out(monkeypatch):
    monkeypatch.setattr(Agent, "stop", hang)
    with AgentWorld(1) as world:
        settle(world)
        add_waiting_server(world)
        world.disk("n2").fill(0)
        world.run(30)
        assert "forcing exit" in world.output("n2")
        assert "No space left" in world.output("n2")


def test_new_member_may_fail_before_the_waiting_server_has_stopped(monkeypatch):
    monkeypatch.setattr(Contacts, "replace_by", hang)
    with AgentWorld(1) as world:
        settle(world)
        add_waiting_server(world)
        assert world.run_until(lambda: not world.servers["n2"].agent.is_waiting, 5)
        world.faults.try_inject(FailDisk("n2", "sync"))
        world.run(10)
        assert world.servers["n2"].exit_code == 1
        assert "Input/output error" in world.output("n2")
