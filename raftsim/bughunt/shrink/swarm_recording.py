"""Records a swarm run as plain data: its settings, plus its faults and requests with their timestamps."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import Any

from raftsim.agent.import_state_machine import NamedMachine
from raftsim.bughunt.shrink.recorded_action import ADD, APPEND_CHANGE, LEAD, RecordedAction
from raftsim.bughunt.swarm.fault_scheduler import FaultScheduler
from raftsim.bughunt.swarm.swarm_run import Run
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.links import LinkChange
from raftsim.faults.table import Repair
from raftsim.raft.roles import LEADER
from raftsim.scenario.language.read_settings import SETTINGS
from raftsim.scenario.language.write_faults import fault_steps
from raftsim.scenario.language.yaml_output import Document, duration
from raftsim.server.faults.delays import Delay, Exponential, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import ChangeMembership, Command, Query, Relay, TransferLeadership
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from raftsim.trace import events
from raftsim.trace.events import Event


@dataclass(frozen=True, slots=True)
class Recording:
    """A recorded swarm run.

    `head` is a scenario with the run's configuration but no steps. `failed_check` and `text` describe the violation,
    and are empty if there was none.
    """

    head: Document
    actions: tuple[RecordedAction, ...]
    end_s: float
    failed_check: str
    text: str


Record = Callable[..., Recording]  # the type of `record`


def record(seed: int, storm_s: float, machine: str = "") -> Recording:
    """Run the swarm with `seed` and record it. `machine` is the name of a custom state machine, or empty."""
    recorder = _Recorder()
    run = Run(seed, [recorder.observe], machine=NamedMachine(machine) if machine else None)
    recorder.name_of = run.world.name_of
    run.world.faults.observer = partial(recorder.observe_fault, run.world)
    head = scenario_head(run.scheduler, f"swarm-{seed}")
    if machine:
        head["machine"] = machine
    result = run.execute(storm_s)
    failed_check, text = (result.failed_check, result.text) if result.verdict == "violated" else ("", "")
    return Recording(head, tuple(recorder.actions), result.virtual_s, failed_check, text)


class _Recorder:
    def __init__(self) -> None:
        self.actions: list[RecordedAction] = []
        self.name_of: Callable[[str], str] = str  # maps a server ID to its name, once the simulation exists
        self._relayed: dict[str, Any] = {}  # server -> the request that another server just forwarded to it
        self._new_config: Event | None = None  # the latest configuration change, unless an action has followed it

    def observe(self, event: Event) -> None:
        node, subject = event.node, event.subject
        if event.kind == events.FAULT and subject[0] == ADD:
            self._record(event, *subject)
        elif event.kind == events.ROLE and subject.role == LEADER:
            self._record(event, LEAD, node)
        elif event.kind == events.CONFIG:
            self._new_config = event
        elif event.kind == events.DELIVER and isinstance(subject, Relay):
            self._relayed[node] = subject.request
        elif event.kind == events.REQUEST and self._relayed.pop(node, None) is not subject[1]:
            self._request(event, node, subject[1])

    def observe_fault(self, world: World, change: AnyFault | Repair) -> None:
        """Record a fault or a repair, unless a scenario couldn't express it."""
        if isinstance(change, Repair) and change.family is LinkChange:
            return  # `fault_steps` can't express the change, so there's nothing to repair.
        if isinstance(change, Repair) or fault_steps(change, world.names):
            self._append(RecordedAction.of(world.now, change))

    def _request(self, event: Event, node: str, request: Any) -> None:
        if isinstance(request, Command | Query):
            self._record(event, "put" if isinstance(request, Command) else "get", node)
        elif isinstance(request, TransferLeadership):
            self._record(event, "transfer", node, self.name_of(request.id) if request.id else "")
        elif isinstance(request, ChangeMembership):
            changes = tuple((op, self.name_of(id)) for op, id, _ in request.changes)
            self._record(event, "change", node, changes)

    def _record(self, event: Event, verb: str, *args: Any) -> None:
        self._append(RecordedAction(event.time, verb, args))

    def _append(self, action: RecordedAction) -> None:
        time_s = round(action.time_s, 6)
        if self._new_config is not None and self._new_config.time == action.time_s:
            self.actions.append(RecordedAction(time_s, APPEND_CHANGE, (self._new_config.node,)))
        self._new_config = None
        self.actions.append(replace(action, time_s=time_s))


def scenario_head(scheduler: FaultScheduler, name: str) -> Document:
    """Return the sections of a scenario that reproduce a storm's cluster, settings, network, and disks."""
    fault_mix = scheduler.fault_mix
    settings = fault_mix.settings
    times = (settings.election_timeout_min_s, settings.election_timeout_max_s)
    cluster = {
        "nodes": len(scheduler.world.names),
        "election": [duration(time) for time in times],
        "heartbeat": duration(settings.heartbeat_interval_s),
        "prevote": settings.pre_vote,
        "check_quorum": settings.check_quorum,
        "raft_protocol": scheduler.raft_protocol,
    }
    settings_by_class = {type(part): part for part in (settings, fault_mix.node_settings)}
    overrides = {}
    for key, (settings_class, field, _) in SETTINGS.items():
        value = getattr(settings_by_class[settings_class], field)
        if value != getattr(settings_class(), field):
            overrides[key] = duration(value) if field.endswith("_s") else value
    return {
        "name": name,
        "cluster": cluster,
        **({"settings": overrides} if overrides else {}),
        "network": _network(fault_mix.network),
        "disks": _disks(fault_mix.disk, scheduler.form),
    }


def _network(model: NetworkModel) -> Document:
    rates = {"loss": model.loss, "duplicate": model.duplicate}
    network = {"delay": _delay(model.delay), **{key: rate for key, rate in rates.items() if rate}}
    if model.fifo:
        network["reorder"] = False
    if model.bytes_per_s < inf:
        network["bandwidth"] = f"{model.bytes_per_s * 8 / 1000:g}kbit"
        network["queue_bytes"] = model.queue_bytes
    return network


def _delay(delay: Delay) -> Any:
    if isinstance(delay, Uniform):
        return [duration(delay.min_s), duration(delay.max_s)]
    if isinstance(delay, Normal):
        return {"normal": [duration(delay.mean_s), duration(delay.stddev_s)]}
    assert isinstance(delay, Exponential)
    return {"exp": duration(delay.mean_s)}


def _disks(model: DiskModel, form: str) -> Document:
    return {
        "sync": [duration(model.sync_min_s), duration(model.sync_max_s)],
        "save": [duration(model.save_min_s), duration(model.save_max_s)],
        "form": form,
    }
