"""Inject a scenario's faults into a simulated cluster, and count their effects."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from raftsim.scenario.model.target import (
    EffectCount,
    Pairs,
)
from raftsim.server.faults.link_model import Link, NetworkModel, zoned
from raftsim.server.faults.message_match import Match
from raftsim.server.storage.errors import StorageError
from raftsim.sim.network import Hold
from raftsim.sim.world import World


class SimFaults:
    """Implements `Faults`.

    `zone_of` maps each server to its zone. `zones` maps each pair of zones to the model for the links between them.
    """

    def __init__(self, world: World, zone_of: Mapping[str, str], zones: Mapping[tuple[str, str], NetworkModel]) -> None:
        self._world = world
        self.zone_of = dict(zone_of)
        self._zones = zones
        self._cuts: Pairs = frozenset()
        self._changes: Mapping[tuple[str, str], Mapping[str, Any]] = {}

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> Hold:
        predicates = (None if comparison is None else comparison.holds for comparison in (term, index))
        return self._world.hold(Match(kinds, self._ids(src), self._ids(dst), *predicates), limit)

    def set_links(self, cuts: Pairs, changes: Mapping[tuple[str, str], Mapping[str, Any]]) -> None:
        world = self._world
        if not set(cuts).issuperset(self._cuts):
            world.heal(but=cuts)
        for src, dst in sorted(set(cuts).difference(self._cuts)):
            world.cut(src, dst)
        for src, dst in sorted(changes.keys() | self._changes.keys()):
            change = changes.get((src, dst))
            if change != self._changes.get((src, dst)):
                world.link(src, dst, None if change is None else replace(self.baseline_link(src, dst), **change))
        self._cuts = cuts
        self._changes = changes

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        return self._world.network.baseline.get(self._link(src, dst), self._world.network.model)

    def clog(self, pairs: Pairs, for_s: float) -> None:
        """Clog the links. This never shortens an existing clog."""
        clogs = self._world.network.clogs
        now = self._world.now
        for src, dst in sorted(pairs):
            self._world.clog(src, dst, max(for_s, clogs.get(self._link(src, dst), now) - now))

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        counts = self._world.network.effect_counts
        links = [self._link(src, dst) for src, dst in pairs]
        return [sum(counts[link, effect] for link in links) for effect in effects]

    def disk(self, name: str, fault: str, value: Any) -> EffectCount:
        """Inject a disk fault. `fault` is a key of the `disk` step. Raises ValueError if the offset is out of range."""
        disk = self._world.disk(name)
        host = self._world.hosts[name]
        if fault == "rot":
            disk.rot_log(value)
            incarnation = host.life, host.halted  # the next start reads the corrupt log
            return lambda: (host.life, host.halted) != incarnation
        before = disk.effect_count(fault)
        inject = getattr(disk, fault)
        if value is True:
            inject()
        else:
            inject(value)
        return lambda: disk.effect_count(fault) - before

    def clock(self, name: str, rate: float, jump_s: float) -> EffectCount:
        self._world.set_clock(name, rate=rate, jump_s=jump_s)
        host = self._world.hosts[name]
        since = self._world.now
        return lambda: host.node is not None and self._world.now > since

    def wipe(self, name: str) -> EffectCount:
        """Wipe a server's disk. This counts as an effect if the disk held more than a server's initial state."""
        had_data = True  # stays True if the disk is corrupt
        with suppress(StorageError):
            stored = self._world.hosts[name].disk.restored()
            had_data = stored.hard.term > 0 or stored.snapshot is not None or len(stored.entries) > 1
        self._world.wipe(name)
        return lambda: had_data

    def pause(self, name: str) -> EffectCount:
        """Pause a server. Each input that queues up counts as an effect."""
        self._world.pause(name)
        return lambda: len(self._world.hosts[name].waiting)

    def resume(self, name: str) -> None:
        """Resume a server. Does nothing if it's no longer paused."""
        if self._world.hosts[name].paused:
            self._world.resume(name)

    def stop(self, name: str) -> None:
        self._world.stop(name)

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        network = self._world.network
        existing = set(self._world.names)
        if zone is not None:
            self.zone_of[name] = zone
        self._world.add(name, raft_protocol)
        for (src, dst), model in zoned(self.zone_of, self._zones).items():
            if not {src, dst} <= existing:
                network.baseline[self._link(src, dst)] = network.models[self._link(src, dst)] = model

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        self._world.set_peer_protocol(name, peer_protocol)

    def readdress(self, name: str, address: str, *, told: bool) -> None:
        self._world.readdress(name, address, told=told)

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        self._world.slow_apply(name, apply_s)
        slow = self._world.hosts[name].slow
        return lambda: slow is not None and slow.applied > 0

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        self._world.write_peers_json(name, members)
        host = self._world.hosts[name]
        incarnation = host.life
        return lambda: host.life > incarnation

    def _link(self, src: str, dst: str) -> Link:
        return self._world.ids[src], self._world.ids[dst]

    def _ids(self, names: Collection[str] | None) -> set[str] | None:
        return None if names is None else {self._world.ids[name] for name in names}
