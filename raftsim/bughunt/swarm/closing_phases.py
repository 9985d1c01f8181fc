"""What follows the storm: faults during membership changes, the repair, and tests of the recovered cluster."""

from __future__ import annotations

from math import inf
from random import Random
from typing import Final

from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.bughunt.swarm.autopilot_checks import AutopilotChecks, require_member_statuses
from raftsim.bughunt.swarm.blocks import Block, find_block, holds_committed_log
from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.coverage import KILLED_PERMANENTLY, SLOW_CATCH_UP, SLOW_FAILOVER
from raftsim.bughunt.swarm.divergent_logs import diverge_logs
from raftsim.bughunt.swarm.final_repair import require
from raftsim.bughunt.swarm.plan_actions import CHANGE_FAULTS, CLOSING_ACTIONS, STAY_BROKEN
from raftsim.bughunt.swarm.slow_catch_up import catch_up_on_slow_link
from raftsim.bughunt.swarm.slow_network import fail_over_on_slow_network
from raftsim.bughunt.swarm.stale_data import restart_with_stale_data
from raftsim.bughunt.swarm.storm import Storm
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.disks import StallDisk
from raftsim.faults.kinds.links import CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import links_around
from raftsim.server.requests import TransferLeadership
from raftsim.storm.cluster_queries import all_voters_have_their_disks

REGAIN_VOTE_S: Final = 10.0  # time limit for a server that lost its disk to regain its vote


class ClosingPhases:
    """Runs a plan's closing steps. Create it before the storm. Every method raises InvariantViolated."""

    def __init__(self, plan: RunPlan, storm: Storm) -> None:
        self.broken: frozenset[str] = frozenset()  # the servers that aren't repaired
        self._plan = plan
        self._steps = {step.action: step for step in plan.steps if step.action in CLOSING_ACTIONS}
        self._storm = storm
        self._world = storm.world
        self._setup = storm.setup
        self._losses = storm.losses
        self._autopilot = AutopilotChecks(storm.world, storm.setup, storm.seen) if storm.setup.autopilot else None

    def inject_change_faults(self) -> None:
        for action in CHANGE_FAULTS:
            if rng := self._random_for(action):
                faults = self._change_faults(rng)
                faults.inject(getattr(faults, action))
        if self._losses.dead:
            self._storm.seen[KILLED_PERMANENTLY] = len(self._losses.dead)

    def recover(self) -> Block | None:
        """Repair all surviving servers or a majority, and check that they work. Return any unavoidable block."""
        if step := self._steps.get(STAY_BROKEN):
            self.broken = frozenset(filter(None, map(self._storm.resolve, step.arguments["servers"])))
            if self.broken:
                self._recover_with_a_majority(self._plan.random_for(step))
                return None
        return self._recover_with_all_survivors()

    def test_recovered_cluster(self) -> None:
        world, setup, seen = self._world, self._setup, self._storm.seen
        unavailable = self.broken.union(self._losses.dead)
        if self._autopilot is not None:
            self._autopilot.require_finished(unavailable)
            self._autopilot.disable_cleanup()
        if setup.pings:
            require_member_statuses(world, unavailable)
        if rng := self._random_for("slow_failover"):
            seen[SLOW_FAILOVER] += 1
            final_repair.converge(world, unavailable)
            fail_over_on_slow_network(world, setup.settings, rng, unavailable)
        rng = self._random_for("slow_catch_up") if world.samples is None and setup.allows_large_values else None
        if rng and catch_up_on_slow_link(world, setup, rng, unavailable):
            seen[SLOW_CATCH_UP] += 1
        # The stale data of a cluster's only initial server would itself be a working cluster.
        if setup.servers > 1 and (rng := self._random_for("stale_data")):
            restart_with_stale_data(world, self._losses, rng)
        if rng := self._random_for("diverge_logs"):
            diverge_logs(world, rng, self._losses.dead)
        if rng := self._random_for("reject_appends"):
            self._change_faults(rng).reject_all_appends()
        if rng := self._random_for("lose_majority"):
            self._change_faults(rng).lose_majority()

    def _random_for(self, action: str) -> Random | None:
        """Return the generator of the step with this action, or None if the plan doesn't have one."""
        return self._plan.random_for(self._steps[action]) if action in self._steps else None

    def _change_faults(self, rng: Random) -> ChangeFaults:
        return ChangeFaults(self._world, self._setup.settings, self._losses, rng)

    def _recover_with_all_survivors(self) -> Block | None:
        """Repair every server that isn't dead, and check that the cluster works. Return any unavoidable block."""
        world = self._world
        losses = self._losses
        final_repair.repair(world, losses.dead, losses.corrupt)
        block = find_block(world, losses)
        if block is not None:
            require(world, block.unavoidable, final_repair.CONVERGENCE, f"avoidable block: {block}")
            require(world, holds_committed_log(world), final_repair.DURABILITY, "no server has all committed entries")
            return block
        final_repair.recover(world, retire=not self._setup.protected, dead=losses.dead)
        votes_restored = world.run_until(lambda: all_voters_have_their_disks(world, losses.dead), REGAIN_VOTE_S)
        require(world, votes_restored, final_repair.CONVERGENCE, "a server that lost its disk never regained its vote")
        return None

    def _recover_with_a_majority(self, rng: Random) -> None:
        """Repair all servers except the `broken` ones, and check that the cluster works."""
        world, broken = self._world, self.broken
        final_repair.clear_faults(world, broken)
        for name in sorted(broken):
            self._break_permanently(name, rng)
        world.run(final_repair.QUIET_S)
        self._transfer_to_broken_server(rng)
        healthy_server = next(name for name in world.names if name not in broken)
        # This write lets a leader discover that its disk has stalled. It's allowed to fail.
        world.request(healthy_server, client_requests.write(world, "first", ""))
        final_repair.converge(world, broken)
        final_repair.serve(world, broken)

    def _break_permanently(self, name: str, rng: Random) -> None:
        """Break a server for the rest of the run by killing, pausing, or isolating it.

        Check-quorum allows two more options: the server's disk stalls, or it can only reach one other server, which
        isn't a quorum. Without check-quorum, a leader in either situation would never step down.

        Without pre-vote, a candidate with a single link would keep raising its peer's term, forcing the leader to step
        down each time. In that case, the last link is cut as well.
        """
        world, settings = self._world, self._setup.settings
        faults: list[AnyFault | None] = [Crash(name), Pause(name), Isolate(name)]
        if settings.check_quorum:
            faults.append(StallDisk(name, inf))
            if len(world.names) > 3:
                faults.append(None)  # cut all links but one
        fault = rng.choice(faults)
        if fault is not None:
            world.faults.try_inject(fault)
        if isinstance(fault, StallDisk):
            return
        bridge = rng.choice([other for other in world.names if other not in self.broken])
        links = links_around([name], world.names)
        if fault is None and settings.pre_vote:
            links -= {(name, bridge), (bridge, name)}
        world.faults.inject(CutLinks(frozenset(links)))

    def _transfer_to_broken_server(self, rng: Random) -> None:
        """Sometimes request a leadership transfer to a broken server. Its failure must not stall the cluster."""
        world, leader = self._world, self._world.leader()
        if leader is not None and rng.random() < 0.5:
            world.submit(leader, TransferLeadership(id=world.ids[min(self.broken)]))
