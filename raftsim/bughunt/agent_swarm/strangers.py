"""Servers that belong to nobody or to another cluster, and that take over the addresses that the cluster vacates.

The manual lets a cluster add an empty server whose address is in a join list or in the leader's configuration. A
stranger therefore only has an address while it's in neither. It must never share a history with the cluster's servers.

A join list also has the addresses that it led to when a server began an attempt that's still under way. The server
can't know that a DNS record or a balancer's backend has changed since then.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import count
from typing import Any, Final

from raftsim.agent_sim.process import Process
from raftsim.agent_sim.recorder import Recorder
from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.bughunt.agent_swarm.oracle.results import STRANGERS
from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.bughunt.agent_swarm.stored_logs import has_data
from raftsim.check.violation import Violation
from raftsim.network.addresses import RPC_PORT
from raftsim.network.discovery_request import CONNECT_S
from raftsim.raft.config import Config
from raftsim.raft.roles import LEADER
from raftsim.server.faults.link_model import NetworkModel
from raftsim.trace.events import CONFIG, ROLE, START, Event

MOVED_IN: Final = "a stranger took a vacated address"

_ABSENT_PEER: Final = f"10.2.0.1:{RPC_PORT}"
_SETTINGS: Final[Mapping[str, Mapping[str, Any]]] = {
    "idle": {},
    "spare": {"raftsim.join": True},
    "bootstrapping": {"server.bootstrap_expect": 2, "server.server_join.retry_join": [_ABSENT_PEER]},
    "running": {"server.bootstrap_expect": 1},
}
_INTERVAL_S: Final = 0.25
_FIREWALL: Final = NetworkModel(loss=1.0)


class Strangers:
    def __init__(self, deployment: Deployment, truth: Truth) -> None:
        self._deployment = deployment
        self._world = deployment.world
        self._truth = truth
        self._names = (f"stranger{number}" for number in count(1))
        self._recorders: dict[str, Recorder] = {}  # by name
        self._residents: dict[str, str] = {}  # the names of the running strangers, by IP address
        self._vacant: set[str] = set()  # as of the last update
        self._answers: dict[tuple[str, str], Sequence[str]] = {}  # the last good ones, by server and listed hostname
        self._with_data: dict[str, Process] = {}  # each server's last process that was seen to have data
        self._resolved_at: dict[str, float] = {}  # when a listed hostname last led to each IP address

    def start(self) -> None:
        if self._deployment.setup.strangers in _SETTINGS:
            self._deployment.before_start = self._make_way
            self._world.dns.on_answer = self._observe_lookup
            self._world.recorder.add_observer(self._check)
            self._world.recorder.add_observer(self._observe)
            self._update(None)

    def _observe(self, event: Event) -> None:
        if event.kind in (ROLE, CONFIG) and self._residents:
            self._world.timeline.at(event.time, lambda _: self._make_way(), None)

    def _observe_lookup(self, name: str, hostname: str, ips: Sequence[str]) -> None:
        world = self._world
        if name not in world.servers or hostname not in map(_host, self._listed_addresses(name)):
            return
        # After a failed lookup, a server uses the last good answer.
        ips = self._answers[name, hostname] = ips or self._answers.get((name, hostname), ())
        self._resolved_at.update(dict.fromkeys(ips, world.now))
        if not self._residents.keys().isdisjoint(ips):
            world.timeline.at(world.now, lambda _: self._make_way(), None)

    def _check(self, event: Event) -> None:
        if event.kind != START:
            return
        ours = self._world.recorder.invariants
        for name, recorder in self._recorders.items():
            for history in sorted(recorder.invariants.histories.keys() & ours.histories.keys()):
                ip = self._world.hosts[name].ip
                message = (
                    f"{name} shares history {history} with the cluster, although its address {ip} "
                    "was in no join list and in no leader's configuration"
                )
                ours.violations.append(Violation(STRANGERS, event.time, event.node, message))

    def _update(self, _: None) -> None:
        self._make_way()
        was_vacant, self._vacant = self._vacant, self._vacant_ips()
        for ip in sorted(was_vacant & self._vacant - self._residents.keys()):
            self._move_in(ip)
        self._world.timeline.at(self._world.now + _INTERVAL_S, self._update, None)

    def _move_in(self, ip: str) -> None:
        world = self._world
        name = self._residents[ip] = next(self._names)
        self._deployment.facts[MOVED_IN] += 1
        recorder = self._recorders[name] = world.add_outsider(name, _SETTINGS[self._deployment.setup.strangers], ip)
        recorder.add_observer(self._check)
        # Users keep old addresses, and the oracle can't check what another cluster tells them.
        world.links.set_baselines({(user, name): _FIREWALL for user in world.hosts if user not in world.servers})

    def _make_way(self) -> None:
        """Shut down the strangers whose addresses the cluster is using again."""
        if self._residents:
            for ip in sorted(self._residents.keys() - self._vacant_ips()):
                self._world.power_off(self._residents.pop(ip))

    def _vacant_ips(self) -> set[str]:
        deployment, world = self._deployment, self._world
        vacated = deployment.vacated_ips()
        if not vacated:
            return vacated
        addresses = [server.address for config in self._current_configs() for server in config.servers]
        addresses += [address for name in deployment.enabled for address in deployment.loaded_addresses(name)]
        addresses += [address for name in deployment.running for address in deployment.joined_addresses[name]]
        addresses += deployment.unanswered_joins.elements()
        vacant = vacated.difference(*(world.dns.records(_host(address)) for address in addresses))
        return vacant and vacant.difference(self._ips_being_tried())

    def _listed_addresses(self, name: str) -> list[str]:
        return [*self._deployment.loaded_addresses(name), *self._deployment.joined_addresses[name]]

    def _ips_being_tried(self) -> Iterator[str]:
        """Yield the addresses that a join list has led to, for as long as a server may be connecting to them."""
        world = self._world
        for times in (self._resolved_at, self._deployment.balanced_at):
            yield from (ip for ip, time in times.items() if world.now <= time + CONNECT_S)
        for (name, _), ips in self._answers.items():
            if world.is_up(name) and not self._has_data(name):  # Its attempt lasts until its next lookup.
                yield from ips

    def _has_data(self, name: str) -> bool:
        """Reading a disk is slow, and a process that has data keeps it."""
        process = self._world.servers[name].process
        if process is not None and self._with_data.get(name) is not process and has_data(self._world, name):
            self._with_data[name] = process
        return process is not None and self._with_data.get(name) is process

    def _current_configs(self) -> Iterator[Config]:
        """Yield each leader's configuration, and the committed one that it may still return to."""
        yield self._truth.latest.config
        for run in self._truth.running.values():
            if run.views[-1].role == LEADER:
                yield from (run.views[-1].config, run.ledger.latest.config)


def _host(address: str) -> str:
    return address.rpartition(":")[0]
