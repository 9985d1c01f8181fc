"""Each cached count is compared with its source, in both tiers."""

import pytest

from raftsim.bughunt.agent_swarm import agent_run
from raftsim.bughunt.swarm import swarm_run
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.session_table import Session
from raftsim.machine.standard import standard_machine
from raftsim.sim.clients import Clients
from raftsim.sim.world import World
from raftsim.storm.cached_counts import find_wrong_count
from raftsim.storm.run_setup import Setup
from tests.bughunt.agent_swarm import plans
from tests.bughunt.swarm.test_feature_checks import plan_of


@pytest.mark.parametrize(
    ("find_owner", "attribute", "noun"),
    [
        (lambda node: node.raft.log, "last_index", "log entries"),
        (lambda node: next(iter(node.raft.progress.values())).window, "inflight_bytes", "bytes in flight"),
        (lambda node: node.compaction, "applied_bytes", "bytes applied"),
        (lambda node: node.restore_buffer, "size", "bytes of an operator's restore"),
        (lambda node: node.layers.sessions.open_sessions()[0], "size", "bytes of a session's results"),
    ],
)
@pytest.mark.parametrize("error", [-1, 1])
def test_wrong_count_is_named(find_owner, attribute, noun, error):
    world = World(3, machine=standard_machine)
    Clients(world, Setup(clients=1, sessions=True).load, 0)
    world.run(4)
    node = world.hosts[elected(world)].node
    assert find_wrong_count(node) == ""
    owner = find_owner(node)
    setattr(owner, attribute, getattr(owner, attribute) + error)
    assert noun in find_wrong_count(node)


@pytest.mark.parametrize(
    ("swarm", "plan"),
    [
        (swarm_run, plan_of({"clients": 1, "sessions": True})),
        (agent_run, plans.plan_of((0, "user", {"kind": "client", "interval_s": 0.05}), storm_s=8)),
    ],
    ids=["protocol", "agent"],
)
def test_swarm_stops_at_a_wrong_count(swarm, plan, monkeypatch):
    remember = Session.remember

    def remember_too_much(session, *arguments):
        remember(session, *arguments)
        session.size += 1

    monkeypatch.setattr(Session, "remember", remember_too_much)
    result = swarm.execute(plan)
    assert result.text.endswith("(rule: cached counts)")
    assert result.virtual_s < plan.storm_s
