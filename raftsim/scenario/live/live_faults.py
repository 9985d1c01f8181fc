"""Inject a scenario's faults into live server processes, and count their effects."""

import signal
import time
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from functools import partial
from typing import Any, Final

from raftsim.agent.peers_json import PEERS_JSON, format_peers_json
from raftsim.agent.process import DEAD, RUNNING
from raftsim.base import system
from raftsim.faults.fault import EffectCount
from raftsim.faults.interception import Intercept, Interceptions
from raftsim.faults.kinds.clocks import Clocks
from raftsim.faults.kinds.disks import Disks
from raftsim.faults.kinds.links import LinkChanges, Links
from raftsim.faults.kinds.slow_apply import StateMachines
from raftsim.faults.request_menu import Delivery, Part
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_faults import LocalFaults
from raftsim.network.addresses import endpoint
from raftsim.network.faults import MAX_APPLY_S
from raftsim.network.interception_files import Aim
from raftsim.products.hashicorp.gossip_node import GossipNode
from raftsim.raft.config import Server
from raftsim.raft.settings import Settings
from raftsim.scenario.live.fault_state import FOREVER_S, DesiredFaults, LiveFaultState
from raftsim.scenario.live.live_api import call
from raftsim.scenario.live.live_disk import LiveDisk
from raftsim.scenario.live.live_hold import LiveHold
from raftsim.scenario.live.live_meter import LiveMeter
from raftsim.scenario.live.live_versions import LiveVersions
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import Pairs, TargetError
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import Link, NetworkModel, zoned
from raftsim.server.node_settings import NodeSettings

PERFECT: Final = NetworkModel(delay=Uniform(0.0, 0.0))  # adds no delay or faults to the real link between two processes


class LiveFaults(LocalFaults, Links, Disks, Clocks, StateMachines, Interceptions):
    """Implements `Faults` and the fault primitives.

    On live servers, a scenario's `network` and `disks` sections are also injected as faults. The scenario's
    settings replace a server's own when it starts, unless `keeps_settings` is set. With `records_leadership`, a server
    that starts records the evidence for `meter`.
    """

    def __init__(
        self,
        cluster: LocalCluster,
        scenario: Scenario,
        *,
        keeps_settings: bool = False,
        records_leadership: bool = False,
    ) -> None:
        super().__init__(cluster)
        servers = scenario.cluster
        settings = {} if keeps_settings else _plain(servers.settings) | _plain(servers.node_settings)
        self.fault_state = LiveFaultState(cluster, settings)
        self.fault_state.records_leadership = records_leadership
        self.meter = LiveMeter(cluster, self.table, servers.settings.heartbeat_interval_s)
        self._desired = self.fault_state.desired
        self.holds: list[LiveHold] = []
        self._interceptions: dict[int, Intercept] = {}  # by number
        self.start_failures: dict[str, str] = {}  # why a server's latest restart failed
        self.zone_of = dict(servers.zone_of)
        self._network = scenario.network
        self._cuts: set[tuple[str, str]] = set()
        self._changes: LinkChanges = {}  # link model changes from active faults
        self._disk = scenario.disks.model if scenario.disks.given else None
        self.versions = LiveVersions(cluster, scenario) if scenario.previous_machine else None
        self._prepare_servers()

    # Links

    def cut_links(self, links: Pairs) -> None:
        self._cuts.update(links)
        self._push_links()

    def heal(self, but: Pairs = ()) -> None:
        self._cuts.intersection_update(but)
        self._push_links()

    def change_links(self, changes: LinkChanges) -> None:
        self._changes = changes
        self._push_links()

    def _push_links(self) -> None:
        for name, desired in self._desired.items():
            desired.cuts = {self._link(*pair) for pair in self._cuts if name in pair}
            desired.models = self._models(name)
        # Update isolated servers first, because each of them receives all of its cuts in a single request.
        self.fault_state.push(sorted(self._desired, key=lambda name: -len(self._desired[name].cuts)), "links")

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        usual = self._network.model if self._network.given else PERFECT
        return zoned(self.zone_of, self._network.zones).get((src, dst), usual)

    def clog_links(self, links: Pairs, for_s: float, *, may_shorten: bool) -> None:
        until = time.monotonic() + min(for_s, FOREVER_S)
        for src, dst in links:
            clogs = self._desired[dst].clogs
            link = self._link(src, dst)
            clogs[link] = until if may_shorten else max(until, clogs.get(link, until))
        self.fault_state.push({dst for _, dst in links}, "links")

    def end_clogs(self, but: Pairs = ()) -> None:
        kept = {self._link(src, dst) for src, dst in but}
        clogged = [name for name, desired in self._desired.items() if desired.clogs]
        for name in clogged:
            clogs = self._desired[name].clogs
            for link in clogs.keys() - kept:
                del clogs[link]
        self.fault_state.push(clogged, "links")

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
        held = LiveHold(self._new_hold_name(), self.fault_state)
        for name in dst or self._desired:
            self._desired[name].holds[held.name] = {"match": match, **limits}
        self.holds.append(held)
        self.fault_state.push(dst or self._desired, "holds")
        return held

    def _new_hold_name(self) -> str:
        return f"hold-{len(self.holds) + 1}"

    # Requests

    def intercept(self, fault: Intercept) -> EffectCount:
        if self.fault_state.settings is None:
            raise TargetError("the 'intercept' step requires servers that a scenario or a test has started")
        files, kind = self.fault_state.interceptions, fault.fault
        aim = Aim(
            fault.method,
            fault.path,
            fault.nth,
            kind.name,
            kind.description,
            held="response" if kind.part is Part.RESPONSE else "request",
            resets=kind.delivery is Delivery.RESET,
            delay_s=None if kind.delivery is Delivery.WITHHELD else kind.delay_s,
        )
        number = files.arm(aim)
        self._interceptions[number] = fault
        return partial(files.has_struck, number)

    def end_interceptions(self, but: Sequence[Intercept]) -> None:
        armed = self._interceptions.items()
        self._interceptions = {number: fault for number, fault in armed if any(fault is kept for kept in but)}
        self.fault_state.interceptions.disarm(but=self._interceptions)

    # Disks and clocks

    def disk(self, name: str) -> LiveDisk:
        return LiveDisk(self.cluster.nodes[name], self.fault_state, self._disk)

    def set_clock(self, name: str, *, rate: float = 1.0, jump_s: float = 0.0) -> EffectCount:
        now = time.monotonic()
        self._desired[name].dial = self._desired[name].dial.adjusted(now, rate, jump_s)
        self.fault_state.push([name], "clock")
        return lambda: self.is_up(name) and time.monotonic() > now

    # Servers

    def crash(self, name: str) -> None:
        self.fault_state.before_stop(name)
        super().crash(name)

    def power_off(self, name: str) -> None:
        self.fault_state.before_stop(name)
        super().power_off(name)

    def stop(self, name: str) -> None:
        self.fault_state.before_stop(name)
        super().stop(name)

    def start_leaving(self, name: str) -> bool:
        node = self.cluster.nodes[name]
        if not isinstance(node, GossipNode):
            return False
        self.fault_state.before_stop(name)
        node.signal(signal.SIGINT)  # Local servers are configured to leave on this signal.
        node.signal(system.SIGCONT)  # It may be paused.
        return True

    def restart(self, name: str) -> None:
        self.fault_state.before_restart(name)
        self.start_failures.pop(name, None)
        try:
            super().restart(name)
        except ClusterError as error:
            if self.is_up(name):
                raise
            # The server found a problem on its disk and refused to start, which the scenario may expect.
            self.start_failures[name] = str(error)

    def wipe(self, name: str) -> EffectCount:
        self.fault_state.before_stop(name)
        had_log = super().wipe(name)
        self.disk(name).reset()
        self.fault_state.write(name)
        return had_log

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        if zone is not None:
            self.zone_of[name] = zone
        self.cluster.add(name, prepare=lambda: self._prepare_new_server(name), raft_protocol=raft_protocol)
        self.fault_state.push(self._desired, "links")

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        self.cluster.nodes[name].set_peer_protocol(peer_protocol)

    def readdress(self, name: str, address: str, *, knows_peers: bool) -> None:
        self.fault_state.before_restart(name)
        self.cluster.readdress(name, endpoint(address)[1] if address else 0)
        if not knows_peers:
            return
        others = [node.plan for other, node in self.cluster.nodes.items() if other != name and node.state() == RUNNING]
        if others:
            query = "&".join(f"address={plan.rpc_address}" for plan in others)
            call(self.cluster.nodes[name], Call("PUT", f"/v1/agent/join?{query}"), self.cluster.credentials)

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        if apply_s > MAX_APPLY_S:  # The server would reject its faults.json, and fail to start.
            raise ValueError(f"a live server can take at most {MAX_APPLY_S:g}s to apply an entry, got {apply_s:g}s")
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
        servers = [(Server(plan.id, plan.rpc_address), is_voter) for plan, is_voter in plans]
        plan = nodes[name].plan
        path.write_text(format_peers_json(servers, 2 if plan.id == plan.rpc_address else 3))
        return lambda: not path.exists()

    def _prepare_servers(self) -> None:
        for name in self.cluster.nodes:
            self._prepare_server(name)

    def _prepare_new_server(self, name: str) -> None:
        self._prepare_server(name)
        if self.versions is not None:
            self.versions.deploy(name, self.versions.latest)

    def _prepare_server(self, name: str) -> None:
        """Write the initial fault file for a server that is about to start, and update the other servers' files."""
        self._desired[name] = DesiredFaults()
        self.disk(name).reset()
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
