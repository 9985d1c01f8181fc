"""Keeps the desired faults of real servers, sends them to the servers, and counts their effects.

The faults are also in a file, which a server reads when it starts. A paused server gets them when it resumes.
"""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from itertools import groupby
from typing import Any, Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.local_node import write_whole
from raftsim.local_cluster.state_folder import ClusterError
from raftsim.network.wire.frames import endpoint
from raftsim.raft.settings import Settings
from raftsim.scenario.live.live_clients import call
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import Call, EffectCount, Pairs, ServerFault
from raftsim.server.faults.fault_json import MUTATING, TRUE, ClockModel, plain_delay, plain_model
from raftsim.server.faults.link_model import Link, NetworkModel, Uniform, zoned
from raftsim.server.ports import NodeSettings
from raftsim.server.storage.data_dir import WAL
from raftsim.sim.disk import DiskModel

ENDING_S: Final = 10.0  # for a process to end after it has stopped serving
Counts = Counter[tuple[str, ...]]  # (link, src id, dst id, sign), (disk, name, fault), (slow, name), (messages,)


@dataclass(slots=True)
class DesiredFaults:
    """The faults of one server. Links and models use server ids."""

    cuts: set[Link] = field(default_factory=set)
    clogs: dict[Link, float] = field(default_factory=dict)
    models: dict[str, NetworkModel] = field(default_factory=dict)
    holds: dict[str, dict[str, Any]] = field(default_factory=dict)
    disk: dict[str, Any] = field(default_factory=dict)
    dial: ClockModel = TRUE
    apply_s: float = 0.0

    def plain(self) -> dict[str, Any]:
        """The faults as the HTTP API of a server takes them."""
        return {
            "links": {
                "cuts": sorted(map(list, self.cuts)),
                "clogs": [[*link, until] for link, until in sorted(self.clogs.items())],
                "models": {peer: plain_model(model) for peer, model in self.models.items()},
            },
            "holds": self.holds,
            "disk": self.disk,
            "clock": {"set_at": self.dial.set_at, "shown": self.dial.shown, "rate": self.dial.rate},
            "apply_s": self.apply_s,
        }


class LiveFaultState:
    """Methods raise ClusterError if a running server does not accept its faults."""

    def __init__(self, cluster: LocalCluster, settings: Mapping[str, Any]) -> None:
        self._settings = settings  # of every server, from its start
        self.desired: dict[str, DesiredFaults] = {}
        self._cluster = cluster
        self._late: dict[str, set[str]] = {}  # the parts that paused servers have not been told yet
        self._reports: dict[str, dict[str, Any]] = {}  # the last report of every running server
        self._past: Counts = Counter()  # effects in processes that have ended
        self._ended: set[str] = set()  # servers that a step has ended
        self._fallen: Counter[str] = Counter()  # how often a server had ended by itself before its restart

    def tell(self, names: Iterable[str], *parts: str) -> None:
        """Send these parts of the faults to these servers."""
        for name in names:
            self.write(name)
            state = self._cluster.nodes[name].state()
            if state == RUNNING:
                desired = self.desired[name].plain()
                self.ask(name, {part: desired[part] for part in parts})
            elif state != DEAD:
                self._late.setdefault(name, set()).update(parts)

    def apply_pending(self, name: str) -> None:
        """Send a server after a pause the changes that it has missed."""
        self.tell([name], *self._late.pop(name, ()))

    def ask(self, name: str, desired: Mapping[str, Any]) -> None:
        """Send a request to a running server that is not repeated after a restart, and keep its report of effects.

        A server that is ending, as after a failure of its disk, need not respond.
        """
        node = self._cluster.nodes[name]
        try:
            self._reports[name] = node.change_faults(desired, self._cluster.credentials)
        except ClusterError:
            if not node.wait(ENDING_S):
                raise

    def write(self, name: str) -> None:
        """Write the faults to the file that the server reads when it starts."""
        path = self._cluster.nodes[name].faults_path
        path.parent.mkdir(parents=True, exist_ok=True)
        write_whole(path, json.dumps({"settings": self._settings, **self.desired[name].plain()}))

    # starts and ends of processes

    def ends(self, name: str) -> None:
        """Call this before a step ends the server: reads the effects so far."""
        self._look(name)
        self._ended.add(name)

    def starts(self, name: str) -> None:
        """Call this before a server that is down starts again."""
        self._fallen[name] += name not in self._ended
        self._ended.discard(name)
        self._late.pop(name, None)
        self._past += _counts(name, self._reports.pop(name, {}))

    def fallen(self, name: str) -> int:
        """How often this server has ended by itself."""
        return self._fallen[name] + (name not in self._ended and self._cluster.nodes[name].state() == DEAD)

    # effects

    def look(self) -> None:
        """Read the effects from every running server."""
        for name in self.desired:
            self._look(name)

    def counts(self) -> Counts:
        """All effects so far."""
        self.look()
        return sum((_counts(name, report) for name, report in self._reports.items()), self._past.copy())

    def held(self, hold: str) -> dict[str, dict[str, Any]]:
        """The last report of each server on this hold."""
        said = {name: report["holds"].get(hold) for name, report in self._reports.items()}
        return {name: report for name, report in said.items() if report is not None}

    def _look(self, name: str) -> None:
        if self._cluster.nodes[name].state() == RUNNING:
            self.ask(name, {})


def _counts(name: str, report: Mapping[str, Any]) -> Counts:
    """The report of one server as a counter."""
    counts: Counts = Counter()
    if report:
        counts.update({("link", src, dst, sign): count for src, dst, sign, count in report["links"]})
        counts.update({("disk", name, fault): count for fault, count in report["disk"].items()})
        counts.update({("slow", name): report["applied_slowly"], ("messages",): report["messages"]})
    return counts


# Holds messages back in real servers. Each message waits in the server that received it.


class LiveHold:
    """Implements `Held`. `name` identifies the hold in the servers. A server that ends loses the messages it held."""

    def __init__(self, name: str, fault_state: LiveFaultState) -> None:
        self.name = name
        self.over = False
        self._fault_state = fault_state
        self._caught = 0  # set when the hold ends

    @property
    def caught(self) -> int:
        return self._caught or sum(report["caught"] for report in self._fault_state.held(self.name).values())

    @property
    def held(self) -> list[tuple[float, str, int]]:
        """The messages that wait, the oldest first: time of arrival, server, and number of the message there."""
        said = self._fault_state.held(self.name)
        return sorted((since, server, number) for server, report in said.items() for number, since in report["held"])

    def deliver(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("deliver", count, newest=newest)

    def drop(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("drop", count, newest=newest)

    def duplicate(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("duplicate", count, newest=newest)

    def _release(self, verb: str, count: int | None, *, newest: bool) -> int:
        self._fault_state.look()
        chosen = self.held
        if count is not None:
            chosen = chosen[-count:] if newest else chosen[:count]
        for server, messages in groupby(chosen, key=lambda message: message[1]):
            numbers = [number for _, _, number in messages]
            self._fault_state.ask(server, {"release": {"hold": self.name, "verb": verb, "numbers": numbers}})
        if count is None and verb != "duplicate":
            self._end()
        return len(chosen)

    def _end(self) -> None:
        """Let the servers hold no more messages."""
        self._caught, self.over = self.caught, True
        for desired in self._fault_state.desired.values():
            desired.holds.pop(self.name, None)
        self._fault_state.tell(self._fault_state.desired, "holds")


# Causes faults in real server processes for the steps of scenarios, and counts their effects.

PERFECT: Final = NetworkModel(delay=Uniform(0.0, 0.0))  # added to the link between two processes
FOREVER_S: Final = 1e12  # JSON has no infinity


def _plain(settings: Settings | NodeSettings) -> dict[str, float]:
    """The settings that are numbers or booleans, by name. Scenarios set no others."""
    values = {field.name: getattr(settings, field.name) for field in fields(settings)}
    return {name: value for name, value in values.items() if isinstance(value, int | float)}


class LiveFaults:
    """Implements `Faults`. The `network` and `disks` of a scenario are faults of real servers, too."""

    def __init__(self, cluster: LocalCluster, scenario: Scenario) -> None:
        servers = scenario.cluster
        self.fault_state = LiveFaultState(cluster, _plain(servers.settings) | _plain(servers.node_settings))
        self._desired = self.fault_state.desired
        self.holds: list[LiveHold] = []
        self.cluster = cluster
        self.zone_of = dict(servers.zone_of)
        self._network = scenario.network
        self._changes: Mapping[tuple[str, str], Mapping[str, Any]] = {}  # of links, by faults
        self._disk = scenario.disks.model if scenario.disks.given else None
        for name in cluster.nodes:
            self._expect(name)

    # links

    def set_links(self, cuts: Pairs, changes: Mapping[tuple[str, str], Mapping[str, Any]]) -> None:
        self._changes = changes
        for name, desired in self._desired.items():
            desired.cuts = {self._link(*pair) for pair in cuts if name in pair}
            desired.models = self._models(name)
        # Isolated servers first: each learns all of its cuts in one request.
        self.fault_state.tell(sorted(self._desired, key=lambda name: -len(self._desired[name].cuts)), "links")

    def usual_link(self, src: str, dst: str) -> NetworkModel:
        usual = self._network.model if self._network.given else PERFECT
        return zoned(self.zone_of, self._network.zones).get((src, dst), usual)

    def clog(self, pairs: Pairs, for_s: float) -> None:
        """A link that was clogged for longer stays so."""
        until = time.monotonic() + min(for_s, FOREVER_S)
        for src, dst in pairs:
            clogs, link = self._desired[dst].clogs, self._link(src, dst)
            clogs[link] = max(until, clogs.get(link, until))
        self.fault_state.tell({dst for _, dst in pairs}, "links")

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        counts, links = self.fault_state.counts(), [self._link(src, dst) for src, dst in pairs]
        return [sum(counts["link", *link, effect] for link in links) for effect in effects]

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> LiveHold:
        """`src` and `dst` are names, `term` and `index` comparisons. None matches every message."""
        match: dict[str, Any] = {} if kinds is None else {"kinds": list(kinds)}
        match |= {key: [self._id(name) for name in names] for key, names in (("src", src), ("dst", dst)) if names}
        match |= {key: str(wish) for key, wish in (("term", term), ("index", index)) if wish is not None}
        held = LiveHold(f"hold-{len(self.holds) + 1}", self.fault_state)
        for name in dst or self._desired:
            self._desired[name].holds[held.name] = {"match": match} | ({} if limit is None else {"limit": limit})
        self.holds.append(held)
        self.fault_state.tell(dst or self._desired, "holds")
        return held

    # disks and clocks

    def disk(self, name: str, fault: str, value: Any) -> EffectCount:
        """`fault` is a key of the step `disk`. Raises ValueError if this disk cannot have the fault."""
        fallen, what = self.fault_state.fallen(name), ("disk", name, fault)
        if fault == "rot":
            self._rot(name, value)
            return lambda: self.fault_state.fallen(name) > fallen  # the next start fails on the damaged log
        before = self.fault_state.counts()[what]
        sync, wish = self._disk or DiskModel(), self._desired[name].disk
        match fault:
            case "stall":  # a disk that was stalled for longer stays so
                wish["stalled_until"] = max(time.monotonic() + min(value, FOREVER_S), wish.get("stalled_until", 0))
            case "slow" if value == 1:  # another fault has ended, and the disk keeps the rest
                wish.pop("slow", None)
                wish.pop("sync", None)
                wish |= self._usual_disk()
            case "slow":
                wish |= {"sync": plain_delay(Uniform(sync.sync_min_s * value, sync.sync_max_s * value)), "slow": value}
            case "fail":
                wish.setdefault("failing", {})[value] = "EIO"
            case "read_only":
                wish["failing"] = dict.fromkeys(MUTATING, "EROFS")
            case "fill":
                wish["room"] = value
            case "mend":
                self._desired[name].disk = self._usual_disk()
            case _:
                raise ValueError("only a simulated disk does that")
        self.fault_state.tell([name], "disk")
        # Most of these faults end the server, perhaps before it can report them.
        return lambda: (
            fault == "mend" or self.fault_state.counts()[what] > before or self.fault_state.fallen(name) > fallen
        )

    def clock(self, name: str, rate: float, jump_s: float) -> EffectCount:
        now = time.monotonic()
        self._desired[name].dial = self._desired[name].dial.turned(now, rate, jump_s)
        self.fault_state.tell([name], "clock")
        return lambda: self.cluster.nodes[name].state() != DEAD and time.monotonic() > now

    # servers

    def pause(self, name: str) -> EffectCount:
        """Any time that passes during the pause is an effect."""
        since = time.monotonic()
        self.cluster.pause(name)
        return lambda: time.monotonic() > since

    def resume(self, name: str) -> None:
        """Does nothing if the server is not paused any more."""
        if self.cluster.nodes[name].state() == PAUSED:
            self.cluster.resume(name)
            self.fault_state.apply_pending(name)

    def stop(self, name: str) -> None:
        self.fault_state.ends(name)
        self.cluster.stop_node(name)

    def wipe(self, name: str) -> EffectCount:
        """An effect if the server had a log."""
        lost = self.cluster.nodes[name].raft_dir.is_dir()
        self.fault_state.ends(name)
        self.cluster.wipe(name)
        self._desired[name].disk = self._usual_disk()
        self.fault_state.write(name)
        return lambda: lost

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        assert raft_protocol is None, "refused before the start"
        if zone is not None:
            self.zone_of[name] = zone
        self.cluster.add(name, prepare=lambda: self._expect(name))
        self.fault_state.tell(self._desired, "links")

    def speak(self, name: str, peer_protocol: int) -> None:
        self.cluster.nodes[name].speak(peer_protocol)

    def readdress(self, name: str, address: str, *, told: bool) -> None:
        self.fault_state.starts(name)
        self.cluster.readdress(name, endpoint(address)[1] if address else 0)
        if not told:
            return
        others = [node.plan for other, node in self.cluster.nodes.items() if other != name and node.state() == RUNNING]
        if others:
            where = "&".join(f"address={plan.rpc_address}" for plan in others)
            call(self.cluster.nodes[name], Call("PUT", f"/v1/agent/join?{where}"), self.cluster.credentials)

    def cause(self, fault: ServerFault, name: str) -> EffectCount:
        return fault.live(self, name)

    def _expect(self, name: str) -> None:
        """Write the first faults of a server that is about to start, and update those of the others."""
        self._desired[name] = DesiredFaults(disk=self._usual_disk())
        for other, desired in self._desired.items():
            desired.models = self._models(other)
            self.fault_state.write(other)

    def _models(self, name: str) -> dict[str, NetworkModel]:
        """The models of the links from this server that differ from perfect ones, by the id of the peer."""
        peers = [peer for peer in self._desired if peer != name]
        models = {peer: replace(self.usual_link(name, peer), **self._changes.get((name, peer), {})) for peer in peers}
        return {self._id(peer): model for peer, model in models.items() if model != PERFECT}

    def _usual_disk(self) -> dict[str, Any]:
        disk = self._disk
        return {} if disk is None else {"sync": plain_delay(Uniform(disk.sync_min_s, disk.sync_max_s))}

    def _rot(self, name: str, offset: int) -> None:
        """Change a bit in the oldest file of the log."""
        first = min((self.cluster.nodes[name].raft_dir / WAL).iterdir(), default=None)
        if first is None or offset >= first.stat().st_size:
            raise ValueError(f"no durable byte at {offset} in the log")
        with first.open("r+b") as file:
            file.seek(offset)
            byte = file.read(1)[0]
            file.seek(offset)
            file.write(bytes([byte ^ 1]))

    def _id(self, name: str) -> str:
        return self.cluster.nodes[name].plan.id

    def _link(self, src: str, dst: str) -> Link:
        return self._id(src), self._id(dst)
