"""Set up a scenario's agents, which are configured like the servers of a local cluster."""

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial
from ipaddress import IPv4Network
from itertools import permutations
from random import Random
from typing import Any, Final, NoReturn

from raftsim.agent.peers_json import PEERS_JSON, format_peers_json
from raftsim.agent.server_files import NODE_ID, write_durably
from raftsim.agent.stored_state import prepare_server_dir
from raftsim.agent_sim.agent_host import AgentHost, AgentOverrides
from raftsim.agent_sim.disk import LOG_DIR, SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.check.expected_state import Limits
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.faults.fault import EffectCount
from raftsim.machine.acl_records import digest
from raftsim.network.addresses import endpoint
from raftsim.raft.config import Server
from raftsim.scenario.agents.agent_clients import AgentClients
from raftsim.scenario.agents.message_faults import MessageFaults
from raftsim.scenario.model.operator_calls import OWNER_TOKEN, Call
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import InvariantBroken, Pairs
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel, zoned
from raftsim.sim import byte_store
from raftsim.sim.reference_machine import EQUAL_ANSWERS, Reference
from raftsim.sim.server_identities import Members
from raftsim.sim.versions import INVARIANTS_ACROSS_VERSIONS
from raftsim.trace.events import OUTCOME, REQUEST, WIPE, Event

_BOOTSTRAP_S: Final = 1.0
_FAST_LINK: Final = NetworkModel(Uniform(0.00005, 0.00005))  # for clients, and for the bootstrap
_MOVED_IPS: Final = IPv4Network("10.1.0.0/16")
_EXIT_S: Final = 10.0  # how long to wait for a stopped agent to exit before its host loses power
_JOIN_ONLY: Final = {"raftsim.join": True, "raftsim.servers": None, "server.bootstrap_expect": None}


class AgentServers:
    """Implements `Faults`, and creates the `world`. A server keeps its ID in `ids` even if it's wiped.

    `reference` checks the results of a custom state machine, if there is one.
    """

    def __init__(self, scenario: Scenario, seed: int) -> None:
        cluster = scenario.cluster
        self._scenario = scenario
        self._members = Members(seed, cluster.raft_protocol, identities=cluster.identities)
        self._moved_ips = map(str, _MOVED_IPS.hosts())
        self.ids: dict[str, str] = {}
        self._names: dict[str, str] = {}  # by ID
        self.zone_of = dict(cluster.zone_of)
        self.reference: Reference | None = None
        if scenario.has_custom_machine:
            self.reference = Reference(scenario.machine, self._report_mismatch, scenario.previous_machine)
            if cluster.adaptive_snapshots:
                self.reference.adapt_snapshots(cluster.node_settings.snapshot_threshold_entries)
        self.world = AgentWorld(
            cluster.names,
            seed=seed,
            config={
                "server.server_join.retry_join": None,  # Otherwise, removed servers would rejoin.
                "raftsim.peer_protocol": cluster.peer_protocol,
                "acl.enabled": cluster.acl,
                "raftsim.owner": digest(OWNER_TOKEN) if cluster.acl else None,
            },
            network=_FAST_LINK,
            disk=scenario.disks.model,
            observers=[self._observe],
        )
        self.world.links.loses_segments = False
        self.world.recorder.invariants.limits = Limits(
            cluster.settings.max_uncommitted_bytes,
            cluster.node_settings.max_command_bytes,
            cluster.node_settings.max_pending_requests,
        )
        if scenario.previous_machine is not None:
            self.world.recorder.invariants.checked = INVARIANTS_ACROSS_VERSIONS
        for name in cluster.names:
            self._set_up(name, cluster.raft_protocol)
        self._listed = [
            {"name": name, "id": id, "address": self.world.rpc_address(name)} for name, id in self.ids.items()
        ]
        self._choose_bootstrap()

    def bootstrap(self) -> None:
        """Let the agents find each other, and then apply the scenario's network. Steps expect an existing cluster."""
        self.advance(lambda: all(map(_has_bootstrapped, self.world.servers.values())), _BOOTSTRAP_S)
        self._apply_network()

    def hold(self, *_: Any, **__: Any) -> NoReturn:
        raise AssertionError("the scenario should have been rejected before the run")

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        return self.world.links.baseline((src, dst))

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        counts = self.world.links.effect_counts
        return [sum(counts[link, effect] for link in pairs) for effect in effects]

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        if zone is not None:
            self.zone_of[name] = zone
        self.world.add(name, _JOIN_ONLY)  # The agent doesn't read its files until time advances.
        self._set_up(name, raft_protocol or self._scenario.cluster.raft_protocol)
        self._apply_network()

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        self.world.recorder.record_fault("peer protocol", name, str(peer_protocol))
        self.world.configure(name, {"raftsim.peer_protocol": peer_protocol})

    def readdress(self, name: str, address: str, *, knows_peers: bool) -> None:
        world = self.world
        ip = endpoint(address)[0] if address else next(self._moved_ips)
        affected = [host for host in world.servers.values() if host.name == name or host.ip == ip]
        self.advance(lambda: all(host.process is None for host in affected), _EXIT_S)
        for host in affected:
            host.power_off()
        world.servers[name].ip = ip
        peers = [world.rpc_address(other) for other in world.names if other != name and world.is_up(other)]
        world.configure(name, {})
        world.recorder.record_fault("readdress", name, world.rpc_address(name))
        world.servers[name].start()
        if knows_peers and peers:
            query = "&".join(f"address={peer}" for peer in peers)
            self.clients.call(name, Call("PUT", f"/v1/agent/join?{query}", as_owner=True))

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        world = self.world
        if up := [other for other in world.names if world.is_up(other)]:
            raise ValueError(f"{', '.join(up)} must be stopped first, or the cluster would split in two")
        if not self._has_log(name):
            raise ValueError("no Raft state to recover")
        servers = [(Server(self.ids[member], world.rpc_address(member)), voter) for member, voter in members.items()]
        files = world.disk(name).files
        path = LOG_DIR.parent / PEERS_JSON
        try:
            write_durably(path, format_peers_json(servers, self._members.infos[name].raft_protocol), files)
        except OSError as error:
            raise ValueError(f"can't write the file: {error.strerror}") from None
        world.recorder.record_fault("recover", name, *members)
        if self.reference is not None:
            self.reference.end()
        return lambda: not files.exists(path)

    @cached_property
    def clients(self) -> AgentClients:
        """The client process, which can only start inside the world's `with` block."""
        return AgentClients(self.world, acl=self._scenario.cluster.acl)

    def advance(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        """See `Target.wait`. Raises InvariantBroken."""
        try:
            return self.world.run_until(predicate, limit_s)
        except InvariantViolated as error:
            raise InvariantBroken(error.violation) from error.__cause__

    def _set_up(self, name: str, raft_protocol: int) -> None:
        world, scenario = self.world, self._scenario
        generated_id = self._members.add(name, raft_protocol).id
        self.ids[name] = world.rpc_address(name) if raft_protocol == 2 else generated_id
        self._names[self.ids[name]] = name
        self._write_node_id(name)
        world.configure(name, {"server.raft_protocol": raft_protocol})
        machine = scenario.machine if self.reference is None else partial(self.reference.compared, name)
        world.servers[name].overrides = AgentOverrides(
            settings=scenario.cluster.settings,
            node_settings=scenario.cluster.node_settings,
            machine=machine,
            wal_settings=byte_store.SETTINGS,  # so that a disk fills up at the same point in both tiers
            link_faults=MessageFaults(world.links, self._names, Random(f"{world.seed}/{name}/messages")),
        )

    def _apply_network(self) -> None:
        network = self._scenario.network
        models = dict.fromkeys(permutations(self.world.names, 2), network.model)
        self.world.links.set_baselines(models | zoned(self.zone_of, network.zones))

    def _write_node_id(self, name: str) -> None:
        if self._members.infos[name].raft_protocol == 3:
            files = self.world.disk(name).files
            prepare_server_dir(SERVER_DIR, files)
            write_durably(SERVER_DIR / NODE_ID, self.ids[name], files)

    def _has_log(self, name: str) -> bool:
        return self.world.disk(name).files.is_dir(LOG_DIR)

    def _observe(self, event: Event) -> None:
        if event.kind == WIPE:
            self._write_node_id(event.node)
            self._choose_bootstrap()
        elif self.reference is not None and event.kind in (REQUEST, OUTCOME):
            self.reference.observe(event)

    def _choose_bootstrap(self) -> None:
        """Let empty initial servers bootstrap, unless a server that their configuration doesn't list has data."""
        initial = self._scenario.cluster.names
        must_join = any(self._has_log(name) for name in self.ids if name not in initial)
        bootstrap = {"raftsim.join": None, "raftsim.servers": self._listed, "server.bootstrap_expect": len(initial)}
        for name in initial:
            if not self._has_log(name):
                self.world.configure(name, _JOIN_ONLY if must_join else bootstrap)

    def _report_mismatch(self, name: str, message: str) -> None:
        self.world.recorder.invariants.violations.append(Violation(EQUAL_ANSWERS, self.world.now, name, message))


def _has_bootstrapped(host: AgentHost) -> bool:
    if host.agent is None or host.agent.is_waiting:
        return False
    raft = host.agent.node.parts.raft
    return raft.config.has_vote(raft.id, raft.bootstrap.incarnation) and not raft.bootstrap.awaited
