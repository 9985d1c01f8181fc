"""The autopilot rules measure a follower's health on the clock of the leader that promotes it."""

from raftsim.raft.messages import AppendReply
from raftsim.raft.roles import VOTER
from raftsim.server.membership_planner import STABLE
from raftsim.server.requests import ChangeMembership
from raftsim.sim.world import World
from raftsim.storm.autopilot_rules import AutopilotRules
from raftsim.trace.events import DELIVER, REQUEST, Event


def test_reply_to_a_deposed_leader_does_not_start_the_stabilization():
    world = World(3, seed=1)
    rules = AutopilotRules(world)
    world.run(2)
    leader = world.leader()
    deposed, follower = (name for name in world.names if name != leader)
    ids, raft = world.ids, world.hosts[leader].node.raft
    incarnation = raft.progress[ids[follower]].incarnation
    rules._health.clear()
    world.set_clock(deposed, jump_s=100)
    reply = AppendReply(raft.term, ids[follower], ids[deposed], ok=False, index=0, incarnation=incarnation)
    rules._on_reply(Event(world.now, deposed, DELIVER, reply))
    world.run(11)
    promotion = ChangeMembership(((VOTER, ids[follower], ""),), STABLE)
    rules._on_request(Event(world.now, leader, REQUEST, (1, promotion)))
    assert rules.violation is None
