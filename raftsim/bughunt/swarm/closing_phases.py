"""What follows the storm: faults during membership changes, the repair, and tests of the recovered cluster."""

from collections.abc import Sequence
from math import inf
from random import Random
from typing import Final

from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import Accepted
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.bughunt.swarm.autopilot_checks import AutopilotChecks, require_member_statuses
from raftsim.bughunt.swarm.blocks import Block, find_block, holds_committed_log
from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.coverage import KILLED_PERMANENTLY, SLOW_CATCH_UP, SLOW_FAILOVER
from raftsim.bughunt.swarm.disk_strain import strain_disks
from raftsim.bughunt.swarm.divergent_logs import diverge_logs
from raftsim.bughunt.swarm.final_repair import require
from raftsim.bughunt.swarm.leader_changes import replace_leader
from raftsim.bughunt.swarm.lease_expiry import let_lease_expire
from raftsim.bughunt.swarm.slow_catch_up import catch_up_on_slow_link
from raftsim.bughunt.swarm.slow_network import fail_over_on_slow_network
from raftsim.bughunt.swarm.stale_data import restart_with_stale_data
from raftsim.bughunt.swarm.storm import SERVER, Storm
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.disks import StallDisk
from raftsim.faults.kinds.links import CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import links_around
from raftsim.server.requests import TransferLeadership
from raftsim.storm.cluster_queries import all_voters_have_their_disks

REGAIN_VOTE_S: Final = 10.0  # time limit for a server that lost its disk to regain its vote

# The closing actions run in the order of their declarations, and take as long as they need.
CHANGE_FAULTS: Final[Actions[None]] = Actions()
PARTIAL_RECOVERY: Final[Actions[None]] = Actions()
AFTER_ANY_RECOVERY: Final[Actions[None]] = Actions()
AFTER_FULL_RECOVERY: Final[Actions[None]] = Actions()

_SERVERS: Final = Accepted(
    f"a list of servers ({', '.join(SERVER)})",
    lambda servers: isinstance(servers, list) and all(server in SERVER for server in servers),
)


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
        self._run(CHANGE_FAULTS)
        if self._losses.dead:
            self._storm.seen[KILLED_PERMANENTLY] = len(self._losses.dead)

    def recover(self) -> Block | None:
        """Repair all surviving servers or a majority, and check that they work. Return any unavoidable block."""
        self._run(PARTIAL_RECOVERY)
        return None if self.broken else self._recover_with_all_survivors()

    def test_recovered_cluster(self) -> None:
        if self._autopilot is not None:
            self._autopilot.require_finished(self._unavailable)
            self._autopilot.disable_cleanup()
        if self._setup.pings:
            require_member_statuses(self._world, self._unavailable)
        self._run(AFTER_ANY_RECOVERY)
        self._run(AFTER_FULL_RECOVERY)

    # Actions

    @CHANGE_FAULTS.add()
    def hand_over_twice(self, rng: Random) -> None:
        faults = self._change_faults(rng)
        faults.inject(faults.hand_over_twice)

    @CHANGE_FAULTS.add()
    def lose_disks_in_change(self, rng: Random) -> None:
        faults = self._change_faults(rng)
        faults.inject(faults.lose_disks_in_change)

    @CHANGE_FAULTS.add()
    def remove_healthy_voters(self, rng: Random) -> None:
        faults = self._change_faults(rng)
        faults.inject(faults.remove_healthy_voters)

    @CHANGE_FAULTS.add()
    def leave_one_voter(self, rng: Random) -> None:
        faults = self._change_faults(rng)
        faults.inject(faults.leave_one_voter)

    @PARTIAL_RECOVERY.add(servers=_SERVERS)
    def stay_broken(self, rng: Random, servers: Sequence[str]) -> None:
        self.broken = frozenset(filter(None, map(self._storm.resolve, servers)))
        if self.broken:
            self._recover_with_a_majority(rng)

    @AFTER_ANY_RECOVERY.add()
    def strain_disks(self, rng: Random) -> None:
        strain_disks(self._world, rng, self._unavailable)

    @AFTER_ANY_RECOVERY.add()
    def expire_lease(self, rng: Random) -> None:
        if self._world.samples is None:
            let_lease_expire(self._world, rng, self._unavailable)

    @AFTER_ANY_RECOVERY.add()
    def slow_failover(self, rng: Random) -> None:
        self._storm.seen[SLOW_FAILOVER] += 1
        final_repair.converge(self._world, self._unavailable)
        fail_over_on_slow_network(self._world, self._setup.settings, rng, self._unavailable)

    @AFTER_ANY_RECOVERY.add()
    def slow_catch_up(self, rng: Random) -> None:
        is_possible = self._world.samples is None and self._setup.allows_large_values
        if is_possible and catch_up_on_slow_link(self._world, self._setup, rng, self._unavailable):
            self._storm.seen[SLOW_CATCH_UP] += 1

    @AFTER_FULL_RECOVERY.add()
    def stale_data(self, rng: Random) -> None:
        # The stale data of a cluster's only initial server would itself be a working cluster.
        if self._setup.servers > 1:
            restart_with_stale_data(self._world, self._losses, rng)

    @AFTER_FULL_RECOVERY.add()
    def diverge_logs(self, rng: Random) -> None:
        diverge_logs(self._world, rng, self._losses.dead)

    @AFTER_FULL_RECOVERY.add()
    def replace_leader(self, rng: Random) -> None:
        replace_leader(self._world, rng, self._losses.dead)

    @AFTER_FULL_RECOVERY.add()
    def reject_appends(self, rng: Random) -> None:
        self._change_faults(rng).reject_all_appends()

    @AFTER_FULL_RECOVERY.add()
    def lose_majority(self, rng: Random) -> None:
        self._change_faults(rng).lose_majority()

    # Internals

    def _run(self, actions: Actions[None]) -> None:
        """Run whichever of these actions the plan has."""
        for name, action in actions.items():
            if step := self._steps.get(name):
                action.run(self, self._plan.random_for(step), **step.arguments)

    @property
    def _unavailable(self) -> frozenset[str]:
        return self.broken.union(self._losses.dead)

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
        final_repair.await_quiet(world, broken)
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


CLOSING_ACTIONS: Final = Actions(CHANGE_FAULTS, PARTIAL_RECOVERY, AFTER_ANY_RECOVERY, AFTER_FULL_RECOVERY)
