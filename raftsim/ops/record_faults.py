"""Convert direct requests to a server's fault API into disk, clock, and hold steps, for `raftsim record`."""

from collections.abc import Collection, Iterator, Mapping
from math import inf
from random import Random
from statistics import fmean
from typing import Any, Final

from raftsim.faults.catalog import STEP_FAULTS
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds import disks
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.slow_apply import SlowApply
from raftsim.faults.table import Repair
from raftsim.local_cluster.faults_in_effect import INDEFINITE_S
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_fault_steps import MAX_COUNT
from raftsim.scenario.language.write_faults import fault_steps, repair_step
from raftsim.scenario.language.yaml_output import Step, write
from raftsim.server.faults.fault_json import parse_delay
from raftsim.server.faults.file_faults import MUTATING

_VERBS: Final = {"disk": disks.DiskFault.name, "clock": SkewClock.name, "apply_s": SlowApply.name}  # by section
_CLOCK_TOLERANCE_S: Final = 0.1  # A request's times are read a little before the server applies them.
_SAMPLES: Final = 100
_ANY_SERVERS: Final = {"node": "n1", "from": "n1", "to": "n2"}


def repair_of(verb: str, server: str) -> Step:
    """Return the step that clears a server's faults of one kind."""
    return repair_step(Repair(disks.DiskFault if verb == disks.DiskFault.name else STEP_FAULTS[verb].family, server))


def inexpressible_parts(details: Mapping[str, Any]) -> Iterator[str]:
    """Yield a reason for each effect of a logged request that no step has."""
    if details.get("jump_s", 0) < -_CLOCK_TOLERANCE_S:
        yield "a scenario can't set a clock back"
    if "save" in details["send"].get("disk", ()):
        yield "a scenario can't slow down the snapshots of a single server"


def is_in_range(step: Step) -> bool:
    """Return whether a scenario accepts a fault step's values. The fault API has wider limits."""
    (verb, value), *_ = step.items()
    if not isinstance(value, dict) or verb == "clear_faults":
        return True
    try:
        parse(
            write({"name": "a", "steps": [{**step, verb: {key: _ANY_SERVERS.get(key, value[key]) for key in value}}]}),
            "",
        )
    except BadScenario:
        return False
    return True


class ServerFaults:
    """The disk, clock, and apply faults. Those from `raftsim cluster` are stored, and the others end with a process."""

    def __init__(self) -> None:
        self._stored: dict[tuple[str, str], list[Step]] = {}  # by server and verb
        self._direct: dict[tuple[str, str], list[Step]] = {}

    def store(self, server: str, step: Step) -> None:
        """Track a step of `raftsim cluster`, which also stores the faults of that kind that the server has."""
        (verb,) = step.get("clear_faults", step)
        earlier = self._direct.pop((server, verb), self._stored.get((server, verb), []))
        self._stored[server, verb] = [] if step == repair_of(verb, server) else [*earlier, step]

    def replace(self, server: str, details: Mapping[str, Any]) -> Iterator[Step]:
        for section, verb in _VERBS.items():
            if section in details["send"]:
                if self._direct.get((server, verb), self._stored.get((server, verb))):
                    yield repair_of(verb, server)
                faults = _faults(server, section, details)
                self._direct[server, verb] = [step for fault in faults for step in fault_steps(fault, ())]
                yield from self._direct[server, verb]

    def end_process(self, server: str) -> Iterator[Step]:
        for verb in _VERBS.values():
            if (direct := self._direct.pop((server, verb), None)) is not None:
                yield from [repair_of(verb, server)] if direct else []
                yield from self._stored.get((server, verb), ())

    def clear(self) -> None:
        self._stored.clear()
        self._direct.clear()


def _faults(server: str, section: str, details: Mapping[str, Any]) -> Iterator[AnyFault]:
    value = details["send"][section]
    if section == "disk":
        yield from _disk_faults(server, value, details["now_s"])
    elif section == "clock":
        rate, jump_s = value.get("rate", 1), details.get("jump_s", 0)
        if rate != 1 or jump_s > _CLOCK_TOLERANCE_S:
            yield SkewClock(server, rate, jump_s if jump_s > _CLOCK_TOLERANCE_S else 0.0)
    elif value:
        yield SlowApply(server, value)


def _disk_faults(server: str, disk: Mapping[str, Any], now_s: float) -> Iterator[AnyFault]:
    if "sync" in disk:
        delay, rng = parse_delay(disk["sync"]), Random(0)
        factor = round(fmean(delay.draw(rng) for _ in range(_SAMPLES)) / disks.BASELINE_SYNC_S)
        if factor > 1:
            yield disks.SlowDisk(server, min(factor, disks.MAX_FACTOR))
    failing = disk.get("failing", {})
    if failing == dict.fromkeys(MUTATING, "EROFS"):
        yield disks.ReadOnlyDisk(server)
    else:  # A server stops after any of the errors.
        yield from (disks.FailDisk(server, operation) for operation in failing)
    if "room" in disk:
        yield disks.FillDisk(server, min(int(disk["room"]), disks.MAX_BYTES))
    if (remaining_s := disk.get("stalled_until", 0) - now_s) > 0:
        yield disks.StallDisk(server, remaining_s if remaining_s < INDEFINITE_S else inf)


class Holds:
    """The holds that are in effect. `servers` maps IDs to names."""

    def __init__(self, servers: Mapping[str, str]) -> None:
        self._servers = servers
        self._names: dict[tuple[str, str], str] = {}  # each hold's name in the scenario, by server and its name there
        self._count = 0

    def __bool__(self) -> bool:
        return bool(self._names)

    def replace(self, server: str, request: Mapping[str, Any], known: Collection[str]) -> Iterator[Step]:
        for section, value in request.items():  # A server applies the sections in this order.
            if section == "holds":
                yield from self._set(server, value, known)
            elif section == "release" and (name := self._names.get((server, value["hold"]))) and value["numbers"]:
                # A new run has other messages, so only the number of messages carries over.
                yield {value["verb"]: name, "count": len(value["numbers"])}

    def end(self, server: str | None = None, *, but: Collection[str] = ()) -> Iterator[Step]:
        """End the holds on one server or on all of them, which discards their messages."""
        ended = [key for key in self._names if server in (None, key[0]) and key[1] not in but]
        yield from ({"drop": self._names.pop(key)} for key in ended)

    def _set(self, server: str, holds: Mapping[str, Any], known: Collection[str]) -> Iterator[Step]:
        yield from self.end(server, but=holds)
        for name, hold in holds.items():
            if (server, name) not in self._names and (spec := self._filter(server, hold, known)):
                self._count += 1
                self._names[server, name] = f"hold-{self._count}"
                yield {"hold": spec, "as": self._names[server, name]}

    def _filter(self, server: str, hold: Mapping[str, Any], known: Collection[str]) -> dict[str, Any]:
        """Return the value of a `hold` step, or {} if no message can match."""
        match = hold["match"]
        ends = {key: [self._servers.get(id) for id in match[key]] for key in ("src", "dst") if key in match}
        spec = {
            "kind": match.get("kinds"),
            "from": [name for name in ends["src"] if name in known] if "src" in ends else None,
            "to": server if server in ends.get("dst", [server]) else "",
            "term": match.get("term"),
            "index": match.get("index"),
            "limit": min(int(hold["limit"]), MAX_COUNT) if "limit" in hold else None,
        }
        given = {key: value for key, value in spec.items() if value is not None}
        return given if all(given.values()) else {}
