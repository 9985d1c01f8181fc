"""Records a run of the swarm, and replays the recording, or a part of it, in the world of a scenario."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from raftsim.agent.import_state_machine import NamedMachine
from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.swarm.fault_schedule import Storm
from raftsim.bughunt.swarm.final_repair import raft_of, wipeable
from raftsim.bughunt.swarm.swarm_run import Run
from raftsim.check.client_history.client_guarantees import DURABILITY as LOST
from raftsim.check.violation import InvariantViolated
from raftsim.machine.variables import put_command
from raftsim.raft.messages import LEADER
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_settings import SETTINGS
from raftsim.scenario.language.yaml_output import Document, duration, write
from raftsim.scenario.model.variable_requests import ITEM, NAMESPACE
from raftsim.scenario.simulated.sim_target import world_of
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS
from raftsim.server.faults.link_model import Delay, Exponential, NetworkModel, Normal, Uniform
from raftsim.server.requests import ChangeMembership, Command, Query, Relay, TransferLeadership
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from raftsim.trace import events
from raftsim.trace.events import Event

# Records a run of the swarm as plain data: faults and requests, with their times.

MERGED: Final = ("cut", "mend")  # verbs whose acts at the same moment are merged into one
LEAD: Final = "lead"  # the verb of a won election
_FROM_FAULT: Final = ("crash", "wipe", "restart", "heal", "add")
_FAULTS: Final[Mapping[str, Callable[..., tuple[str, Any]]]] = {  # disk faults: name in the trace -> name in a scenario
    "stall": lambda for_s: ("stall", float(for_s)),
    "slow": lambda factor: ("slow", int(factor)),
    "fail": lambda operation, _: ("fail", operation),
    "read-only": lambda: ("fail", "write"),
    "full": lambda room: ("fill", int(room)),
    "rot": lambda _, offset: ("rot", int(offset)),  # always in the oldest file of the log
    "power cut": lambda after: ("cut_power", int(after)),
}


@dataclass(frozen=True, slots=True)
class Act:
    """A fault or a request. `what`: its servers and values, by names. `time_s` is rounded to microseconds, as in a
    file.
    """

    time_s: float
    verb: str
    what: tuple[Any, ...] = ()


@dataclass(frozen=True, slots=True)
class Recording:
    """`head`: a scenario without steps that has the world of the run. `judge` and `text`: its violation; empty: it
    passed.
    """

    head: Document
    acts: tuple[Act, ...]
    end_s: float
    judge: str
    text: str


Record = Callable[..., Recording]  # the type of `record`


def record(seed: int, storm_s: float, machine: str = "") -> Recording:
    """Play the swarm's run of `seed` and record it. `machine`: the name of an own state machine, or empty."""
    recorder = _Recorder()
    run = Run(seed, [recorder.observe], machine=NamedMachine(machine) if machine else None)
    recorder.name_of = run.world.name_of
    head = head_of(run.storm, f"swarm-{seed}") | ({"machine": machine} if machine else {})
    ending = run.play(storm_s)
    judge, text = (ending.judge, ending.text) if ending.verdict == "violated" else ("", "")
    return Recording(head, tuple(recorder.acts), ending.virtual_s, judge, text)


class _Recorder:
    def __init__(self) -> None:
        self.acts: list[Act] = []
        self.name_of: Callable[[str], str] = str  # by id; the world does not exist yet
        self._relayed: dict[str, Any] = {}  # server -> the request that another server has just relayed to it

    def observe(self, event: Event) -> None:
        node, subject = event.node, event.subject
        if event.kind == events.FAULT:
            self._fault(event, *subject)
        elif event.kind in (events.PAUSE, events.RESUME):
            self._act(event, event.kind, node)
        elif event.kind == events.ROLE and subject.role == LEADER:
            self._act(event, LEAD, node)
        elif event.kind == events.DELIVER and isinstance(subject, Relay):
            self._relayed[node] = subject.request
        elif event.kind == events.REQUEST and self._relayed.pop(node, None) is not subject[1]:
            self._request(event, node, subject[1])

    def _fault(self, event: Event, verb: str, *what: str) -> None:
        if verb in _FROM_FAULT:
            self._act(event, verb, *what)
        elif verb == "stop":
            self._act(event, "crash", *what)
        elif verb == "cut":
            self._act(event, verb, what)
        elif verb == "clog":
            self._act(event, verb, what[0], what[1], float(what[2]))
        elif verb == "clock":
            self._act(event, verb, what[0], round(float(what[1]), 9))
        elif verb == "disk":
            name, fault, *value = what
            self._act(event, *(("mend", name) if fault == "mend" else ("disk", name, *_FAULTS[fault](*value))))

    def _request(self, event: Event, node: str, request: Any) -> None:
        if isinstance(request, Command | Query):
            self._act(event, "put" if isinstance(request, Command) else "get", node)
        elif isinstance(request, TransferLeadership):
            self._act(event, "transfer", node, self.name_of(request.id) if request.id else "")
        elif isinstance(request, ChangeMembership):
            changes = tuple((op, self.name_of(id)) for op, id, _ in request.changes)
            self._act(event, "change", node, changes)

    def _act(self, event: Event, verb: str, *what: Any) -> None:
        time_s = round(event.time, 6)
        if verb in MERGED and self.acts and (self.acts[-1].time_s, self.acts[-1].verb) == (time_s, verb):
            what = self.acts.pop().what + what
        self.acts.append(Act(time_s, verb, what))


def head_of(storm: Storm, name: str) -> Document:
    """The beginning of a scenario that has the world of a storm."""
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
    parts = {type(part): part for part in (settings, weather.node_settings)}
    given = {}
    for key, (of, field, _) in SETTINGS.items():
        value = getattr(parts[of], field)
        if value != getattr(of(), field):
            given[key] = duration(value) if field.endswith("_s") else value
    return {
        "name": name,
        "cluster": cluster,
        **({"settings": given} if given else {}),
        "network": _network(weather.network),
        "disks": _disks(weather.disk, storm.form),
    }


def _network(model: NetworkModel) -> Document:
    shares = {"loss": model.loss, "duplicate": model.duplicate}
    network = {"delay": _delay(model.delay), **{key: share for key, share in shares.items() if share}}
    return network | ({"reorder": False} if model.fifo else {})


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


# Replays a recording of the swarm, or a part of it, in the world of a scenario.

CONVERGE_S: Final = 60.0
TAIL_S: Final = 2.0  # after the last act, until the run is over
OF_THE_END: Final = {final_repair.CONVERGENCE: LIVENESS, final_repair.DURABILITY: DURABILITY, LOST: DURABILITY}
_PATH: Final = "scenario/put-1/key-0"


@dataclass(frozen=True, slots=True)
class Replayed:
    """`judge`: the violated one, by its name in scenarios; empty: no violation. `acts`: those that had an effect.

    `reason`: the violation of an invariant, as in the report of a scenario.
    """

    seed: int
    judge: str
    reason: str
    acts: tuple[Act, ...]


Replay = Callable[[Document, Sequence[Act], int, str], Replayed]


def replay(head: Document, acts: Sequence[Act], seed: int, judge: str) -> Replayed:
    """Perform the `acts` in the world of `head`.

    If `judge` looks at the end of a run, all faults are mended after the acts, and the cluster must recover.
    """
    world = world_of(parse(write({**head, "steps": [{"run": "1s"}]}), ""), seed, strict=True)
    done: list[Act] = []
    failed = reason = ""  # the judge that the run fails
    try:
        for act in _in_time(world, acts):
            if perform(world, act):
                done.append(act)  # noqa: PERF401  (a violation ends the loop, and the acts so far are needed)
        world.run(TAIL_S)
        if judge in OF_THE_END.values():
            done += [act for act in mending(world) if perform(world, act)]
            failed = _end(world)
    except InvariantViolated as violated:
        failed, reason = violated.violation.invariant, f"invariant {violated.violation}"
    return Replayed(seed, failed, reason, tuple(done))


def _in_time(world: World, acts: Sequence[Act]) -> Iterator[Act]:
    """Let the world run to each act, and yield the act as it fits this world.

    An election ends at another time here, and the later acts move with it. If another server wins, the two change
    places in them.
    """
    late_s, names = 0.0, {name: name for name in world.names}
    for act in acts:
        if act.verb != LEAD:
            world.run(max(0.0, act.time_s + late_s - world.now))
        elif world.run_until(lambda: world.leader() is not None, TAIL_S):
            late_s = world.now - act.time_s
            expected, winner = names.setdefault(act.what[0], act.what[0]), world.leader() or ""
            names.setdefault(winner, winner)
            names = {old: {expected: winner, winner: expected}.get(new, new) for old, new in names.items()}
        yield _with_target(world, Act(round(world.now, 6), act.verb, _renamed(act.what, names)))


def _renamed(what: Any, names: Mapping[str, str]) -> Any:
    return tuple(_renamed(part, names) for part in what) if isinstance(what, tuple) else names.get(what, what)


def _with_target(world: World, act: Act) -> Act:
    """A step of a scenario names the target of a transfer. Without one, a leader takes its most advanced voter."""
    raft = raft_of(world, act.what[0]) if act.verb == "transfer" and act.what[0] in world.hosts else None
    if raft is None or act.what[1]:
        return act
    voters = {id: each.match for id, each in raft.progress.items() if id in raft.config.voters}
    return replace(act, what=(act.what[0], world.name_of(max(voters, key=voters.__getitem__)))) if voters else act


def mending(world: World) -> list[Act]:
    """The acts that mend all faults of a world."""
    now = round(world.now, 6)
    return [
        Act(now, "heal"),
        Act(now, "mend", world.names),
        *(Act(now, verb, (name,)) for name in world.names for verb in ("resume", "restart")),
    ]


def _end(world: World) -> str:
    """The violation in a world that was mended, by the judge of a scenario; empty: there is none."""
    assert world.judges is not None
    if not world.run_until(lambda: final_repair.converged(world), CONVERGE_S):
        return LIVENESS
    lost = any(world.judges.durability.lost(name) for name in final_repair.members(world))
    return DURABILITY if lost else ""


def perform(world: World, act: Act) -> bool:
    """Perform the act unless it has no effect now. Returns whether it was performed."""
    if act.verb not in (*MERGED, "add", "heal") and act.what[0] not in world.names:
        return False
    if act.verb == LEAD:
        return bool(world.leader() == act.what[0])
    if act.verb in _ON_SERVER:
        (name,) = act.what
        if not _ON_SERVER[act.verb](world, name):
            return False
        getattr(world, act.verb)(name)
        return act.verb != "restart" or name in world.alive  # its disk may keep it down
    if act.verb in _REQUESTS:
        return _ask(world, act.verb, *act.what)
    return _fault(world, act)


_ON_SERVER: Final[Mapping[str, Callable[[World, str], bool]]] = {  # an act on a server -> whether it has an effect now
    "crash": lambda world, name: name in world.alive,
    "restart": lambda world, name: name not in world.alive,
    "wipe": lambda world, _: wipeable(world),  # one disk at a time, as the swarm does: a quorum can bear no more
    "pause": lambda world, name: name in world.alive and not world.hosts[name].paused,
    "resume": lambda world, name: world.hosts[name].paused,
}


def _fault(world: World, act: Act) -> bool:
    words: list[Any] = [act.verb, *act.what]
    match words:
        case ["add", name]:
            world.add(name)
        case ["heal"]:
            healed = bool(world.network.cuts)
            world.heal()
            return healed
        case ["cut", *pairs]:
            known = [(src, dst) for src, dst in pairs if {src, dst} <= set(world.names)]
            for src, dst in known:
                world.cut(src, dst)
            return bool(known)
        case ["clog", src, dst, for_s] if dst in world.names:
            world.clog(src, dst, for_s)
        case ["disk", name, fault, value]:
            getattr(world.disk(name), "rot_log" if fault == "rot" else fault)(value)
        case ["mend", *names]:
            for name in (name for name in names if name in world.names):
                world.disk(name).mend()
        case ["clock", name, rate]:
            world.set_clock(name, rate=rate)
        case _:
            return False
    return True


def _ask(world: World, verb: str, name: str, *what: Any) -> bool:
    request = _REQUESTS[verb](world, *what) if name in world.alive else None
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
