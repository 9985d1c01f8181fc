"""Records a swarm run as plain data: its settings, plus its faults and requests with their timestamps."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from raftsim.agent.import_state_machine import NamedMachine
from raftsim.bughunt.swarm.fault_schedule import Storm
from raftsim.bughunt.swarm.swarm_run import Run
from raftsim.raft.roles import LEADER
from raftsim.scenario.language.read_settings import SETTINGS
from raftsim.scenario.language.yaml_output import Document, duration
from raftsim.server.faults.delays import Delay, Exponential, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import ChangeMembership, Command, Query, Relay, TransferLeadership
from raftsim.sim.disk import DiskModel
from raftsim.trace import events
from raftsim.trace.events import Event

MERGED: Final = ("cut", "mend")  # simultaneous actions with one of these verbs are merged
LEAD: Final = "lead"  # the verb for winning an election
APPEND_CHANGE: Final = "append-change"  # the verb for appending a configuration, if the next action is timed to that
_UNCHANGED_VERBS: Final = ("crash", "wipe", "restart", "heal", "add")
# Maps the name of a disk fault in the trace to its name and value in a scenario.
_FAULTS: Final[Mapping[str, Callable[..., tuple[str, Any]]]] = {
    "stall": lambda for_s: ("stall", float(for_s)),
    "slow": lambda factor: ("slow", int(factor)),
    "fail": lambda operation, _: ("fail", operation),
    "read-only": lambda: ("fail", "write"),
    "full": lambda room: ("fill", int(room)),
    "rot": lambda _, offset: ("rot", int(offset)),  # always in the oldest log segment
    "power cut": lambda after: ("cut_power", int(after)),
}


@dataclass(frozen=True, slots=True)
class Act:
    """A fault or a request.

    `args` holds its server names and values. `time_s` is rounded to microseconds, as it would be in a scenario file.
    """

    time_s: float
    verb: str
    args: tuple[Any, ...] = ()


@dataclass(frozen=True, slots=True)
class Recording:
    """A recorded swarm run.

    `head` is a scenario with the run's configuration but no steps. `failed_check` and `text` describe the violation,
    and are empty if there was none.
    """

    head: Document
    acts: tuple[Act, ...]
    end_s: float
    failed_check: str
    text: str


Record = Callable[..., Recording]  # the type of `record`


def record(seed: int, storm_s: float, machine: str = "") -> Recording:
    """Run the swarm with `seed` and record it. `machine` is the name of a custom state machine, or empty."""
    recorder = _Recorder()
    run = Run(seed, [recorder.observe], machine=NamedMachine(machine) if machine else None)
    recorder.name_of = run.world.name_of
    head = scenario_head(run.storm, f"swarm-{seed}")
    if machine:
        head["machine"] = machine
    ending = run.play(storm_s)
    failed_check, text = (ending.failed_check, ending.text) if ending.verdict == "violated" else ("", "")
    return Recording(head, tuple(recorder.acts), ending.virtual_s, failed_check, text)


class _Recorder:
    def __init__(self) -> None:
        self.acts: list[Act] = []
        self.name_of: Callable[[str], str] = str  # maps a server ID to its name, once the simulation exists
        self._relayed: dict[str, Any] = {}  # server -> the request that another server just forwarded to it
        self._new_config: Event | None = None  # the latest configuration change, unless an action has followed it

    def observe(self, event: Event) -> None:
        node, subject = event.node, event.subject
        if event.kind == events.FAULT:
            self._fault(event, *subject)
        elif event.kind in (events.PAUSE, events.RESUME):
            self._act(event, event.kind, node)
        elif event.kind == events.ROLE and subject.role == LEADER:
            self._act(event, LEAD, node)
        elif event.kind == events.CONFIG:
            self._new_config = event
        elif event.kind == events.DELIVER and isinstance(subject, Relay):
            self._relayed[node] = subject.request
        elif event.kind == events.REQUEST and self._relayed.pop(node, None) is not subject[1]:
            self._request(event, node, subject[1])

    def _fault(self, event: Event, verb: str, *args: str) -> None:
        if verb in _UNCHANGED_VERBS:
            self._act(event, verb, *args)
        elif verb == "stop":
            self._act(event, "crash", *args)
        elif verb == "cut":
            self._act(event, verb, args)
        elif verb == "clog":
            self._act(event, verb, args[0], args[1], float(args[2]))
        elif verb == "clock":
            self._act(event, verb, args[0], round(float(args[1]), 9))
        elif verb == "disk":
            name, fault, *value = args
            if fault == "mend":
                self._act(event, "mend", name)
            else:
                self._act(event, "disk", name, *_FAULTS[fault](*value))

    def _request(self, event: Event, node: str, request: Any) -> None:
        if isinstance(request, Command | Query):
            self._act(event, "put" if isinstance(request, Command) else "get", node)
        elif isinstance(request, TransferLeadership):
            self._act(event, "transfer", node, self.name_of(request.id) if request.id else "")
        elif isinstance(request, ChangeMembership):
            changes = tuple((op, self.name_of(id)) for op, id, _ in request.changes)
            self._act(event, "change", node, changes)

    def _act(self, event: Event, verb: str, *args: Any) -> None:
        time_s = round(event.time, 6)
        if self._new_config is not None and self._new_config.time == event.time:
            self.acts.append(Act(time_s, APPEND_CHANGE, (self._new_config.node,)))
        self._new_config = None
        if verb in MERGED and self.acts and (self.acts[-1].time_s, self.acts[-1].verb) == (time_s, verb):
            args = self.acts.pop().args + args
        self.acts.append(Act(time_s, verb, args))


def scenario_head(storm: Storm, name: str) -> Document:
    """Return the sections of a scenario that reproduce a storm's cluster, settings, network, and disks."""
    weather = storm.weather
    settings = weather.settings
    times = (settings.election_timeout_min_s, settings.election_timeout_max_s)
    cluster = {
        "nodes": len(storm.world.names),
        "election": [duration(time) for time in times],
        "heartbeat": duration(settings.heartbeat_interval_s),
        "prevote": settings.pre_vote,
        "check_quorum": settings.check_quorum,
        "raft_protocol": storm.raft_protocol,
    }
    settings_by_class = {type(part): part for part in (settings, weather.node_settings)}
    overrides = {}
    for key, (settings_class, field, _) in SETTINGS.items():
        value = getattr(settings_by_class[settings_class], field)
        if value != getattr(settings_class(), field):
            overrides[key] = duration(value) if field.endswith("_s") else value
    return {
        "name": name,
        "cluster": cluster,
        **({"settings": overrides} if overrides else {}),
        "network": _network(weather.network),
        "disks": _disks(weather.disk, storm.form),
    }


def _network(model: NetworkModel) -> Document:
    rates = {"loss": model.loss, "duplicate": model.duplicate}
    network = {"delay": _delay(model.delay), **{key: rate for key, rate in rates.items() if rate}}
    if model.fifo:
        network["reorder"] = False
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
