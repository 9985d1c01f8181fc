"""Checks that autopilot only removes the servers that it may, and that it and the failure detector do their work."""

from collections import Counter
from collections.abc import Collection
from math import inf
from typing import Final

from raftsim.bughunt.swarm.coverage import AUTOPILOT_PROMOTED, AUTOPILOT_REMOVED
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, SERVICE, STUCK_S, converge, elected, require
from raftsim.check.violation import Violation
from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig, set_command
from raftsim.raft.config import Config
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.roles import REMOVE
from raftsim.server.failure_detector import ALIVE, PING_INTERVAL_S, SILENCE_S
from raftsim.server.membership_planner import DEAD
from raftsim.server.requests import OK, ChangeMembership, Command
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading, members, raft_of, settled
from raftsim.storm.run_setup import Setup
from raftsim.trace.events import AUTOPILOT_CHANGE, CONFIG, DELIVER, REQUEST, SEND, Event

QUORUM_MARGIN: Final = "quorum margin"  # autopilot only removes dead servers, and keeps at least min_quorum voters


class AutopilotChecks:
    """Observes a cluster from its start. `seen` counts rare events."""

    def __init__(self, world: World, setup: Setup, seen: Counter[str]) -> None:
        self._world = world
        self._setup = setup
        self._seen = seen
        self._round_sent: dict[tuple[int, int], float] = {}  # by term and round
        self._last_contact: dict[tuple[int, str], float] = {}  # by term and follower ID
        world.listeners[SEND, Append].append(self._on_send)
        world.listeners[DELIVER, AppendReply].append(self._on_deliver)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[CONFIG].append(self._on_config)
        world.listeners[AUTOPILOT_CHANGE].append(self._on_change)

    def require_finished(self, dead: Collection[str]) -> None:
        """Require autopilot to promote the healthy non-voters and remove the `dead` servers of a repaired cluster."""
        world = self._world
        deadline = world.now + self._setup.dead_after_s + self._setup.stabilization_s + STUCK_S
        while work := self._remaining_work(dead):
            require(world, world.now < deadline, CONVERGENCE, f"autopilot didn't {work}")
            world.run(1)
        converge(world, dead)

    def disable_cleanup(self) -> None:
        """Keep servers from being removed while they're down, as an operator does before maintenance."""
        command = Command(set_command(AutopilotConfig(cleanup_dead_servers=False), None))
        outcome = self._world.request(elected(self._world), command)
        require(self._world, outcome.kind == OK, SERVICE, f"configuring autopilot failed ({outcome.reason})")

    def _remaining_work(self, dead: Collection[str]) -> str:
        world = self._world
        if not settled(world):
            return "finish its change"
        config = leading(world).config
        min_quorum = self._min_quorum(elected(world))
        for name in members(world):
            is_voter = config.is_voter(world.ids[name])
            if name not in dead and not is_voter:
                return f"promote {name}, which is healthy"
            if name in dead and len(config.voters if is_voter else config.members()) > min_quorum:
                return f"remove {name}, which is dead"
        return ""

    def _on_send(self, event: Event) -> None:
        message: Append = event.subject
        self._round_sent[message.term, message.round] = event.time

    def _on_deliver(self, event: Event) -> None:
        reply: AppendReply = event.subject
        if reply.ok and not reply.urgent:
            # A delayed reply only proves contact as of its round's start, which followed the previous round.
            self._last_contact[reply.term, reply.src] = self._round_sent.get((reply.term, reply.round - 1), -inf)

    def _on_request(self, event: Event) -> None:
        _, request = event.subject
        if isinstance(request, ChangeMembership):
            raft = raft_of(self._world, event.node)
            assert raft is not None
            self._check_change(event, request, raft.config)

    def _on_config(self, event: Event) -> None:
        """Check a change again when it's appended, because the cluster may have changed while it waited."""
        node = self._world.hosts[event.node].node
        if node is None or not node.raft.ready:
            return
        job = node.router.proposed.get(event.subject.index)
        if job is not None and isinstance(job.request, ChangeMembership):
            earlier = [config for index, config in node.raft.configs if index < event.subject.index]
            self._check_change(event, job.request, earlier[-1])

    def _check_change(self, event: Event, request: ChangeMembership, before: Config) -> None:
        if request.rule != DEAD:
            return
        _, id, _ = request.changes[0]
        if problem := self._removal_problem(event.node, id, before):
            message = f"autopilot tried to remove {self._world.name_of(id)}, {problem}"
            self._world.violations.append(Violation(QUORUM_MARGIN, event.time, event.node, message))

    def _removal_problem(self, leader: str, id: str, before: Config) -> str:
        raft, setup = raft_of(self._world, leader), self._setup
        assert raft is not None
        silence_s = self._world.now - self._last_contact.get((raft.term, id), -inf)
        if silence_s * (1 + setup.clock_drift) < setup.dead_after_s:
            return f"which responded in the last {silence_s:.3f} s"
        min_quorum = self._min_quorum(leader)
        if before.is_voter(id) and len(before.voters) <= min_quorum:
            return f"one of {len(before.voters)} voters, but min_quorum is {min_quorum}"
        return ""

    def _min_quorum(self, leader: str) -> int:
        """Return the stored value, which differs from the setup's after a restore of a very early snapshot."""
        node = self._world.hosts[leader].node
        assert node is not None
        return int(node.continuity.query((AUTOPILOT.name,))["min_quorum"])

    def _on_change(self, event: Event) -> None:
        self._seen[AUTOPILOT_REMOVED if event.subject.op == REMOVE else AUTOPILOT_PROMOTED] += 1


def require_member_statuses(world: World, unavailable: Collection[str]) -> None:
    """Require the healthy members of a cluster with pings to report each other as alive, but no server that's down."""
    world.run(SILENCE_S + PING_INTERVAL_S)
    converge(world, unavailable)
    healthy = [name for name in members(world) if name not in unavailable]
    for observer in healthy:
        for name, status in world.members(observer).items():
            if name in healthy:
                require(world, status == ALIVE, SERVICE, f"{observer} reports {name} as {status}, but it's healthy")
            elif not world.is_up(name):
                require(world, status != ALIVE, SERVICE, f"{observer} reports {name} as alive, but it's down")
