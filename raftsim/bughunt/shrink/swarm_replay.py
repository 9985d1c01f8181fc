"""Replays all or part of a recorded swarm run in a simulation that's configured like a scenario."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import permutations
from typing import Any, Final

from raftsim.bughunt.shrink.recorded_action import ADD, APPEND_CHANGE, LEAD, RecordedAction, fault_or_repair
from raftsim.bughunt.swarm import cluster_queries, final_repair
from raftsim.bughunt.swarm.cluster_queries import raft_of, wipeable
from raftsim.bughunt.swarm.fault_menu import DRAWN_FAMILIES
from raftsim.bughunt.sweep.seed_result import signature
from raftsim.check.client_history.client_guarantees import DURABILITY as LOST
from raftsim.check.violation import InvariantViolated, violation_message
from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.faults.kinds.links import ClogLinks, Cut, CutLinks
from raftsim.faults.kinds.processes import Outage, Pause, Wipe
from raftsim.faults.table import Repair
from raftsim.machine.variable_commands import put_command
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Document, write
from raftsim.scenario.model.variable_requests import ITEM, NAMESPACE
from raftsim.scenario.simulated.sim_target import world_of
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS
from raftsim.server.requests import ChangeMembership, Command, Query, TransferLeadership
from raftsim.sim.world import World

CONVERGE_S: Final = 60.0
TAIL_S: Final = 2.0  # how long the run continues after the last action
FINAL_CHECKS: Final = {final_repair.CONVERGENCE: LIVENESS, final_repair.DURABILITY: DURABILITY, LOST: DURABILITY}
_PATH: Final = "scenario/put-1/key-0"


@dataclass(frozen=True, slots=True)
class ReplayResult:
    """The result of a replay.

    `failed_check` is the failed check, under the name that scenarios use, or empty if none failed. `reason` describes
    an invariant violation in the same format as a scenario report. `actions` holds the actions that had an effect.
    """

    seed: int
    failed_check: str
    reason: str
    actions: tuple[RecordedAction, ...]

    @property
    def signature(self) -> str:
        """The failure's signature. See `seed_result.signature`."""
        return signature(self.failed_check, self.reason)


Replay = Callable[[Document, Sequence[RecordedAction], int, str], ReplayResult]


def replay(head: Document, actions: Sequence[RecordedAction], seed: int, failed_check: str) -> ReplayResult:
    """Perform `actions` in the simulation that `head` describes.

    If `failed_check` is an end-of-run check, all faults are cleared after the last action, and the cluster must
    recover.
    """
    world = world_of(parse(write({**head, "steps": [{"run": "1s"}]}), ""), seed, strict=True)
    performed: list[RecordedAction] = []
    failed = reason = ""  # `failed` is the name of the failed check
    try:
        for action in _retimed(world, actions):
            if perform(world, action):
                performed.append(action)  # noqa: PERF401  (keep the partial list if a violation ends the loop)
        world.run(TAIL_S)
        if failed_check in FINAL_CHECKS.values():
            performed += [action for action in repair_actions(world) if perform(world, action)]
            failed = _final_check(world)
    except InvariantViolated as error:
        failed = error.violation.invariant
        reason = violation_message(failed, error.violation.detail)
    return ReplayResult(seed, failed, reason, tuple(performed))


def _retimed(world: World, actions: Sequence[RecordedAction]) -> Iterator[RecordedAction]:
    """Advance the simulation to each action's time, and yield the action adapted to this simulation.

    Elections finish at different times in a replay, so later actions are shifted accordingly. If a different server
    wins, it swaps roles with the original winner in the later actions. Membership changes also start at different
    times, because they wait for a round trip.
    """
    offset_s = 0.0
    names = {name: name for name in world.names}  # name in the recording -> name in this simulation
    for action in actions:
        if action.verb == APPEND_CHANGE:
            if world.run_until(partial(_has_pending_change, world, _renamed(action.args[0], names)), TAIL_S):
                world.run(1e-6)  # so that the rounded time isn't before the change
                offset_s = world.now - action.time_s
        elif action.verb != LEAD:
            world.run(max(0.0, action.time_s + offset_s - world.now))
        elif world.run_until(lambda: world.leader() is not None, TAIL_S):
            offset_s = world.now - action.time_s
            expected = names.setdefault(action.args[0], action.args[0])
            winner = world.leader() or ""
            names.setdefault(winner, winner)
            swap = {expected: winner, winner: expected}
            names = {old: swap.get(new, new) for old, new in names.items()}
        yield _with_target(world, replace(action, time_s=round(world.now, 6), args=_renamed(action.args, names)))


def _has_pending_change(world: World, name: str) -> bool:
    raft = raft_of(world, name) if name in world.hosts else None
    return raft is not None and raft.config_index > raft.commit


def _renamed(value: Any, names: Mapping[str, str]) -> Any:
    if isinstance(value, tuple | frozenset):
        return type(value)(_renamed(part, names) for part in value)
    return names.get(value, value)


def _with_target(world: World, action: RecordedAction) -> RecordedAction:
    """Fill in the target of a transfer, which a scenario step must specify.

    By default, a leader picks its most up-to-date voter.
    """
    raft = raft_of(world, action.args[0]) if action.verb == "transfer" and action.args[0] in world.hosts else None
    if raft is None or action.args[1]:
        return action
    voters = {id: progress.match for id, progress in raft.progress.items() if id in raft.config.voters}
    if not voters:
        return action
    most_advanced = max(voters, key=voters.__getitem__)
    return replace(action, args=(action.args[0], world.name_of(most_advanced)))


def repair_actions(world: World) -> list[RecordedAction]:
    """Return the actions that clear every fault in the simulation."""
    families: list[type[AnyFault]] = [*DRAWN_FAMILIES, Pause, Outage]
    on_servers = [Repair(family, name) for name in world.names for family in families]
    return [RecordedAction.of(round(world.now, 6), repair) for repair in (Repair(Cut, ""), *on_servers)]


def _final_check(world: World) -> str:
    """Run the end-of-run checks on a repaired cluster. Return the scenario name of the check that fails, if any."""
    assert world.checkers is not None
    if not world.run_until(lambda: cluster_queries.converged(world), CONVERGE_S):
        return LIVENESS
    lost = any(world.checkers.durability.lost(name) for name in cluster_queries.members(world))
    return DURABILITY if lost else ""


def perform(world: World, action: RecordedAction) -> bool:
    """Perform the action unless it would have no effect, and return whether it was performed."""
    change = fault_or_repair(action)
    if change is not None:
        return _repair(world, change) if isinstance(change, Repair) else _inject(world, change)
    if action.verb == ADD:
        world.add(*action.args)
        return True
    if action.args[0] not in world.names:
        return False
    if action.verb == LEAD:
        return bool(world.leader() == action.args[0])
    if action.verb == APPEND_CHANGE:
        return _has_pending_change(world, action.args[0])
    return _submit(world, action.verb, *action.args)


def _inject(world: World, fault: AnyFault) -> bool:
    """Inject a fault, although the action that added one of its servers may have been removed."""
    if isinstance(fault, CutLinks | ClogLinks):
        fault = replace(fault, targets=fault.targets.intersection(permutations(world.names, 2)))
        if not fault.targets:
            return False
    if isinstance(fault, ServerFault) and fault.server not in world.names:
        return False
    if isinstance(fault, Wipe) and not wipeable(world):  # Lose one disk at a time, so that the quorum survives.
        return False
    try:
        return world.faults.try_inject(fault) is not None
    except ValueError:  # For example, this run's log is too short to be corrupted at the recorded offset.
        return False


def _repair(world: World, repair: Repair) -> bool:
    """Return whether a repair was needed and worked. For example, a disk fault may keep a server from restarting."""
    if repair.location not in ("", *world.names):
        return False
    was_needed = world.faults.repair(repair.family, repair.location)
    return was_needed and not world.faults.needs_repair(repair.family, repair.location)


def _submit(world: World, verb: str, name: str, *args: Any) -> bool:
    request = _REQUESTS[verb](world, *args) if name in world.alive else None
    if request is not None:
        world.submit(name, request)
    return request is not None


def _put(world: World) -> Command:
    if world.samples is not None:
        return world.samples.command()
    return Command(put_command(NAMESPACE, _PATH, {ITEM: "1-0"}, None, int(world.now * 1e9)))


def _get(world: World) -> Query:
    return Query(("get", NAMESPACE, _PATH)) if world.samples is None else world.samples.query()


def _transfer(world: World, name: str) -> TransferLeadership | None:
    return TransferLeadership(id=world.ids[name]) if name in world.ids else None


def _change(world: World, changes: Sequence[tuple[str, str]]) -> ChangeMembership | None:
    if not all(name in world.hosts for _, name in changes):
        return None
    infos = [(op, world.hosts[name].info) for op, name in changes]
    return ChangeMembership(tuple((op, info.id, info.address) for op, info in infos))


_REQUESTS: Final[Mapping[str, Callable[..., Any]]] = {
    "put": _put,
    "get": _get,
    "transfer": _transfer,
    "change": _change,
}
