"""When autopilot may promote a non-voter, or remove a server at all. Times are by the leader's clock."""

from math import inf
from typing import Any

from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.raft.messages import Append, AppendReply, InstallReply
from raftsim.server.autopilot import CHECK_INTERVAL_S
from raftsim.server.membership_planner import DEAD, STABLE
from raftsim.server.requests import ChangeMembership
from raftsim.sim.world import World
from raftsim.storm.raft_rules.rule import CLEANUP, LEADER_RULES, STABILIZE
from raftsim.storm.rules import ROUNDING_S, Rules
from raftsim.trace.events import DELIVER, REQUEST, SEND, Event


class _Health:
    """The most that one term's leader can know about a follower's health."""

    def __init__(self) -> None:
        self.replied = -inf
        self.silent_since = inf  # when the leader could first have noticed the current silence
        self.healthy_since: dict[int, float] = {}  # by incarnation


class AutopilotRules(Rules):
    def __init__(self, world: World) -> None:
        super().__init__(world, LEADER_RULES)
        self._health: dict[tuple[str, int, str], _Health] = {}  # by leader name, term, and follower ID
        world.listeners[SEND, Append].append(self._on_send)
        world.listeners[DELIVER, AppendReply].append(self._on_reply)
        world.listeners[DELIVER, InstallReply].append(self._on_reply)
        world.listeners[REQUEST].append(self._on_request)

    def _on_reply(self, event: Event) -> None:
        reply: AppendReply | InstallReply = event.subject
        # A deposed leader also gets replies from the next term, but its clock says nothing about that term.
        key = event.node, reply.term, reply.src
        health = self._health.get(key)
        if health is None:
            health = self._health[key] = _Health()
        health.replied, health.silent_since = self._clock(event.node), inf
        health.healthy_since.setdefault(reply.incarnation, health.replied)

    def _on_send(self, event: Event) -> None:
        """A silence only interrupts the stabilization for certain if the leader runs a check during it."""
        message: Append = event.subject
        health = self._health.get((event.node, message.term, message.dst))
        now = self._clock(event.node)
        if health is None or not health.healthy_since or now < health.replied + CHECK_INTERVAL_S / 4:
            return
        if now - health.replied <= self._setting(event.node, "last_contact_threshold_ns") / 1e9:
            health.silent_since = inf
        elif now > health.silent_since + CHECK_INTERVAL_S + ROUNDING_S:
            health.healthy_since.clear()
        else:
            health.silent_since = min(health.silent_since, now)

    def _on_request(self, event: Event) -> None:
        leader, request = event.node, event.subject[1]
        if not isinstance(request, ChangeMembership) or request.rule not in (STABLE, DEAD):
            return
        _, id, _ = request.changes[0]
        name = self._world.name_of(id)
        if request.rule == STABLE:
            health = self._health.get((leader, self._raft(leader).term, id)) or _Health()
            healthy_s = self._clock(leader) - min(health.healthy_since.values(), default=inf)
            required_s = self._setting(leader, "server_stabilization_time_ns") / 1e9
            if healthy_s < required_s - ROUNDING_S:
                problem = f"promotes {name}, which has been responding for {max(healthy_s, 0.0):.3f} s"
                self._report(leader, STABILIZE.describe(f"{problem} of the required {required_s:g} s"))
        elif not self._setting(leader, "cleanup_dead_servers"):
            self._report(leader, CLEANUP.describe(f"removes {name}, although CleanupDeadServers is false"))

    def _setting(self, leader: str, key: str) -> Any:
        node = self._world.hosts[leader].node
        assert node is not None, leader
        return node.continuity.query((AUTOPILOT.name,))[key]
