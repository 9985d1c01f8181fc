"""Hold messages, count link effects, and change the servers' setup in a simulated cluster."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from raftsim.faults.fault import EffectCount
from raftsim.scenario.model.target import (
    Pairs,
)
from raftsim.server.faults.link_model import Link, NetworkModel, zoned
from raftsim.server.faults.message_match import Match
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

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> Hold:
        predicates = (None if comparison is None else comparison.holds for comparison in (term, index))
        return self._world.hold(Match(kinds, self._ids(src), self._ids(dst), *predicates), limit)

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        return self._world.baseline_link(src, dst)

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        counts = self._world.network.effect_counts
        links = [self._link(src, dst) for src, dst in pairs]
        return [sum(counts[link, effect] for link in links) for effect in effects]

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

    def readdress(self, name: str, address: str, *, knows_peers: bool) -> None:
        self._world.readdress(name, address, knows_peers=knows_peers)

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        self._world.write_peers_json(name, members)
        host = self._world.hosts[name]
        incarnation = host.incarnation
        return lambda: host.incarnation > incarnation

    def _link(self, src: str, dst: str) -> Link:
        return self._world.ids[src], self._world.ids[dst]

    def _ids(self, names: Collection[str] | None) -> set[str] | None:
        return None if names is None else {self._world.ids[name] for name in names}
