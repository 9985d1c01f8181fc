"""Stops a run of the agent swarm at the end of a short storm, with its faults active and its procedure unfinished."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from inspect import getgeneratorlocals
from itertools import chain
from random import Random

from raftsim.bughunt.agent_swarm.agent_run import AgentRun
from raftsim.bughunt.agent_swarm.planning import USER, generate
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.faults.kinds.disks import CutPower
from raftsim.faults.kinds.links import LinkFault

_WRITERS = 2  # The first users of every plan write.
_HARSH_ACTIONS = ("wipe", "recover_without_wiping", "start_old_disk")
_UNKNOWN_TO_SITE = ("balancer", "strangers")  # The operator who follows the advice manages neither.
_NETWORK_FAULTS = ("drop_messages", "reject_connections", "break_dns")  # These aren't in the fault table.


def short_plan(seed: int) -> RunPlan:
    """Most storms start after the cluster has data, and most faults outlast the storm."""
    rng = Random(f"{seed}/frozen")
    plan = generate(seed, rng.uniform(6, 11))

    def adjusted(step: Step) -> Step:
        duration = {"for_s": plan.storm_s} if step.action in FAULTS and rng.random() < 0.75 else {}
        return replace(step, arguments={**step.arguments, **duration})

    users = [step for step in plan.steps if step.action == USER][:_WRITERS]
    setup = {key: value for key, value in plan.setup.items() if key not in _UNKNOWN_TO_SITE}
    return replace(plan, setup=setup, steps=(*users, *(adjusted(step) for step in plan.steps if step.action != USER)))


def harsh_plan(seed: int) -> RunPlan:
    """Return a short plan that loses a disk or mixes histories. Few plans do, but only those need destructive steps."""
    rng = Random(f"{seed}/harsh")
    while True:
        plan = short_plan(rng.getrandbits(32))
        if any(step.action in _HARSH_ACTIONS for step in plan.steps):
            return plan


class FrozenStorm(AgentRun):
    def __init__(self, plan: RunPlan) -> None:
        super().__init__(plan)
        self._unended: list[Iterator[None]] = []

    def break_cluster(self) -> None:
        """Call this inside `with self.world`."""
        world = self.world
        self._schedule()
        world.spawn(self._operate, "operator")
        world.run(self.plan.storm_s - 1e-6)
        world.power_off("operator")
        self.oracle.stop_users()
        world.run(0.01)
        self.deployment.enabled.clear()  # Otherwise, the swarm would restart servers on its own.
        # A pending power cut would be a new outage in the middle of the repair.
        self._end(["interrupt_file"], world.names)
        world.faults.clear(world.faults.of(CutPower))

    def repair_network(self, names: Collection[str]) -> None:
        """End only the faults that an operator would find on these servers' links."""
        world = self.world
        self._end(_NETWORK_FAULTS, names)
        for row in world.faults.of(LinkFault):
            if any(name in link for link in row.fault.links(world.names) for name in names):
                world.faults.clear([row])

    def _end_fault(self, fault: Iterator[None]) -> None:
        if self.world.now < self.plan.storm_s:
            super()._end_fault(fault)
        else:
            self._unended.append(fault)

    def _end(self, actions: Collection[str], names: Collection[str]) -> None:
        for fault in self._unended:
            variables = getgeneratorlocals(fault)
            affected = {*variables.get("names", ()), *chain(*variables.get("dropped", ()))}
            if fault.__name__ in actions and not affected.isdisjoint(names):
                next(fault, None)
