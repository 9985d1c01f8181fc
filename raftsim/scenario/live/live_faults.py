"""Inject a scenario's faults into live server processes, and count their effects."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from typing import Any, Final

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.network.addresses import endpoint
from raftsim.raft.settings import Settings
from raftsim.scenario.live.fault_state import DesiredFaults, LiveFaultState
from raftsim.scenario.live.live_api import call
from raftsim.scenario.live.live_hold import LiveHold
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import EffectCount, Pairs
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.fault_json import plain_delay
from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.faults.link_model import Link, NetworkModel, zoned
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.data_dir import WAL
from raftsim.sim.disk import DiskModel

PERFECT: Final = NetworkModel(delay=Uniform(0.0, 0.0))  # adds no delay or faults to the real link between two processes
FOREVER_S: Final = 1e12  # JSON has no infinity


class LiveFaults:
    """Implements `Faults`. On live servers, a scenario's `network` and `disks` sections are also injected as faults."""

    def __init__(self, cluster: LocalCluster, scenario: Scenario) -> None:
        servers = scenario.cluster
        self.fault_state = LiveFaultState(cluster, _plain(servers.settings) | _plain(servers.node_settings))
        self._desired = self.fault_state.desired
        self.holds: list[LiveHold] = []
        self.cluster = cluster
        self.zone_of = dict(servers.zone_of)
        self._network = scenario.network
        self._changes: Mapping[tuple[str, str], Mapping[str, Any]] = {}  # link model changes from active faults
        self._disk = scenario.disks.model if scenario.disks.given else None
        for name in cluster.nodes:
            self._prepare_server(name)

    # Links

    def set_links(self, cuts: Pairs, changes: Mapping[tuple[str, str], Mapping[str, Any]]) -> None:
        self._changes = changes
        for name, desired in self._desired.items():
            desired.cuts = {self._link(*pair) for pair in cuts if name in pair}
            desired.models = self._models(name)
        # Update isolated servers first, because each of them receives all of its cuts in a single request.
        self.fault_state.push(sorted(self._desired, key=lambda name: -len(self._desired[name].cuts)), "links")

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        usual = self._network.model if self._network.given else PERFECT
        return zoned(self.zone_of, self._network.zones).get((src, dst), usual)

    def clog(self, pairs: Pairs, for_s: float) -> None:
        """Clog the links. This never shortens an existing clog."""
        until = time.monotonic() + min(for_s, FOREVER_S)
        for src, dst in pairs:
            clogs = self._desired[dst].clogs
            link = self._link(src, dst)
            clogs[link] = max(until, clogs.get(link, until))
        self.fault_state.push({dst for _, dst in pairs}, "links")

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        counts = self.fault_state.counts()
        links = [self._link(src, dst) for src, dst in pairs]
        return [sum(counts["link", *link, effect] for link in links) for effect in effects]

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> LiveHold:
        """Hold back matching messages.

        `src` and `dst` are server names, and `term` and `index` are comparisons. A filter that is None matches every
        message.
        """
        match: dict[str, Any] = {}
        if kinds is not None:
            match["kinds"] = list(kinds)
        if src:
            match["src"] = [self._id(name) for name in src]
        if dst:
            match["dst"] = [self._id(name) for name in dst]
        if term is not None:
            match["term"] = str(term)
        if index is not None:
            match["index"] = str(index)
        limits = {} if limit is None else {"limit": limit}
        held = LiveHold(f"hold-{len(self.holds) + 1}", self.fault_state)
        for name in dst or self._desired:
            self._desired[name].holds[held.name] = {"match": match, **limits}
        self.holds.append(held)
        self.fault_state.push(dst or self._desired, "holds")
        return held

    # Disks and clocks

    def disk(self, name: str, fault: str, value: Any) -> EffectCount:
        """Inject a disk fault. `fault` is a key of the `disk` step. Raises ValueError if it can't be injected."""
        exits_before = self.fault_state.unexpected_exits(name)
        count_key = ("disk", name, fault)
        if fault == "rot":
            self._rot(name, value)
            return lambda: (
                self.fault_state.unexpected_exits(name) > exits_before
            )  # the next start fails on the corrupt log
        count_before = self.fault_state.counts()[count_key]
        sync = self._disk or DiskModel()
        desired = self._desired[name].disk
        match fault:
            case "stall":  # never shorten an existing stall
                desired["stalled_until"] = max(
                    time.monotonic() + min(value, FOREVER_S), desired.get("stalled_until", 0)
                )
            case "slow" if value == 1:  # one fault has ended, but the disk keeps its other faults
                desired.pop("slow", None)
                desired.pop("sync", None)
                desired |= self._baseline_disk()
            case "slow":
                desired |= {
                    "sync": plain_delay(Uniform(sync.sync_min_s * value, sync.sync_max_s * value)),
                    "slow": value,
                }
            case "fail":
                desired.setdefault("failing", {})[value] = "EIO"
            case "read_only":
                desired["failing"] = dict.fromkeys(MUTATING, "EROFS")
            case "fill":
                desired["room"] = value
            case "mend":
                self._desired[name].disk = self._baseline_disk()
            case _:
                raise ValueError("only simulated disks support this fault")
        self.fault_state.push([name], "disk")
        # Most of these faults make the server exit, possibly before it can report them.
        return lambda: (
            fault == "mend"
            or self.fault_state.counts()[count_key] > count_before
            or self.fault_state.unexpected_exits(name) > exits_before
        )

    def clock(self, name: str, rate: float, jump_s: float) -> EffectCount:
        now = time.monotonic()
        self._desired[name].dial = self._desired[name].dial.adjusted(now, rate, jump_s)
        self.fault_state.push([name], "clock")
        return lambda: self.cluster.nodes[name].state() != DEAD and time.monotonic() > now

    # Servers

    def pause(self, name: str) -> EffectCount:
        """Pause a server. This counts as an effect as soon as any time passes."""
        since = time.monotonic()
        self.cluster.pause(name)
        return lambda: time.monotonic() > since

    def resume(self, name: str) -> None:
        """Resume a server. Does nothing if it's no longer paused."""
        if self.cluster.nodes[name].state() == PAUSED:
            self.cluster.resume(name)
            self.fault_state.apply_pending(name)

    def stop(self, name: str) -> None:
        self.fault_state.before_stop(name)
        self.cluster.stop_node(name)

    def wipe(self, name: str) -> EffectCount:
        """Wipe a server's disk. This counts as an effect if the server had a log."""
        had_log = self.cluster.nodes[name].raft_dir.is_dir()
        self.fault_state.before_stop(name)
        self.cluster.wipe(name)
        self._desired[name].disk = self._baseline_disk()
        self.fault_state.write(name)
        return lambda: had_log

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        assert raft_protocol is None, "the scenario should have been rejected before the run"
        if zone is not None:
            self.zone_of[name] = zone
        self.cluster.add(name, prepare=lambda: self._prepare_server(name))
        self.fault_state.push(self._desired, "links")

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        self.cluster.nodes[name].set_peer_protocol(peer_protocol)

    def readdress(self, name: str, address: str, *, told: bool) -> None:
        self.fault_state.before_restart(name)
        self.cluster.readdress(name, endpoint(address)[1] if address else 0)
        if not told:
            return
        others = [node.plan for other, node in self.cluster.nodes.items() if other != name and node.state() == RUNNING]
        if others:
            query = "&".join(f"address={plan.rpc_address}" for plan in others)
            call(self.cluster.nodes[name], Call("PUT", f"/v1/agent/join?{query}"), self.cluster.credentials)

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        before = self.fault_state.counts()["slow", name]
        self._desired[name].apply_s = apply_s
        self.fault_state.push([name], "apply_s")
        return lambda: self.fault_state.counts()["slow", name] > before

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        """Write a peers.json for a server.

        Raises ValueError if any server is up. That server would stay in the old cluster, leaving two separate clusters.
        """
        nodes = self.cluster.nodes
        up = [other for other, node in nodes.items() if node.state() != DEAD]
        if up:
            raise ValueError(f"stop {', '.join(up)} first, or you'll end up with two clusters")
        plans = [(nodes[member].plan, is_voter) for member, is_voter in members.items()]
        path = nodes[name].raft_dir / PEERS_JSON
        if self.cluster.plan.spec.raft_protocol == 2:
            path.write_text(json.dumps([plan.rpc_address for plan, _ in plans]))
        else:
            entries = [
                {"id": plan.id, "address": plan.rpc_address, "non_voter": not is_voter} for plan, is_voter in plans
            ]
            path.write_text(json.dumps(entries))
        return lambda: not path.exists()

    def _prepare_server(self, name: str) -> None:
        """Write the initial fault file for a server that is about to start, and update the other servers' files."""
        self._desired[name] = DesiredFaults(disk=self._baseline_disk())
        for other, desired in self._desired.items():
            desired.models = self._models(other)
            self.fault_state.write(other)

    def _models(self, name: str) -> dict[str, NetworkModel]:
        """Return the models of this server's outgoing links, keyed by peer ID. Fault-free links are omitted."""
        peers = [peer for peer in self._desired if peer != name]
        models = {
            peer: replace(self.baseline_link(name, peer), **self._changes.get((name, peer), {})) for peer in peers
        }
        return {self._id(peer): model for peer, model in models.items() if model != PERFECT}

    def _baseline_disk(self) -> dict[str, Any]:
        disk = self._disk
        return {} if disk is None else {"sync": plain_delay(Uniform(disk.sync_min_s, disk.sync_max_s))}

    def _rot(self, name: str, offset: int) -> None:
        """Flip a bit in the oldest log file."""
        first = min((self.cluster.nodes[name].raft_dir / WAL).iterdir(), default=None)
        if first is None or offset >= first.stat().st_size:
            raise ValueError(f"the log has no durable byte at offset {offset}")
        with first.open("r+b") as file:
            file.seek(offset)
            byte = file.read(1)[0]
            file.seek(offset)
            file.write(bytes([byte ^ 1]))

    def _id(self, name: str) -> str:
        return self.cluster.nodes[name].plan.id

    def _link(self, src: str, dst: str) -> Link:
        return self._id(src), self._id(dst)


def _plain(settings: Settings | NodeSettings) -> dict[str, float]:
    """Return the numeric and boolean settings by name. Scenarios can't set any others."""
    values = {field.name: getattr(settings, field.name) for field in fields(settings)}
    if values.get("permanent_non_voters"):  # Live servers can't be given this list, so autopilot would promote them.
        values["autopilot"] = False
    return {name: value for name, value in values.items() if isinstance(value, int | float)}
