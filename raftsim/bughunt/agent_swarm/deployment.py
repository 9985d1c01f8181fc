"""The hosts as their operator sees them: which servers should run, and what their configuration files say."""

import uuid
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable
from random import Random
from typing import Any, Final

from raftsim.agent_sim.disk import Disk
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm import excuses, exits
from raftsim.bughunt.agent_swarm.cluster_setup import BY_HAND, DNS, LISTED, LOCAL, SEED, SERF, SERF_PORT, Setup
from raftsim.bughunt.agent_swarm.stored_logs import StoredLog, can_elect, has_data, logs_by_history
from raftsim.faults.kinds.disks import DiskFault
from raftsim.network.addresses import RPC_PORT
from raftsim.network.link_faults import LinkFaults
from raftsim.storm.milestones import SUBJECT

ONE: Final = ("leader", "follower", "any")
GROUPS: Final = (
    *(*ONE, *ONE, "changing", "changing", "same", SUBJECT),
    *("minority", "majority", "founders", "added", "all"),
)
_SERVICE_NAME: Final = "servers.test"
_BALANCER_IP: Final = "10.3.0.1"
_RETRY_JOIN: Final = "server.server_join.retry_join"
_RETRY_MAX: Final = 2
_RESTART_S: Final = 0.1


class Deployment:
    """The intended cluster.

    - `members` are the servers that should be voters. The first is the seed, if the others list only one server.
    - `founders` are the members whose settings can bootstrap a cluster.
    - `enabled` servers are restarted when a fault ends.
    - `changing` servers are the subject of the current procedure.
    - `removed` servers may have been removed while they were running, so they don't rejoin on their own.
    - `disk_errors` has the errors that each server's disk may have returned since the server last started.
    - `refusals` has the reasons for which each server may be right to refuse its data.
    - `losses` counts the disks that were lost or swapped since the cluster was last built, recovered, or healthy.
    """

    def __init__(self, world: AgentWorld, setup: Setup) -> None:
        self.world = world
        self.setup = setup
        self.members = list(world.names)
        self.founders: list[str] = []
        self.enabled: set[str] = set()
        self.changing: list[str] = []
        self.last_faulted: list[str] = []
        self.removed: set[str] = set()
        self.unsettled_changes = 0  # These membership requests may still take effect after the repair.
        self.interrupted: set[str] = set()  # These servers have received SIGINT since they last started.
        self.disk_errors: defaultdict[str, set[str]] = defaultdict(set)
        self.refusals: dict[str, tuple[str, ...]] = {}
        self.old_disks: dict[str, Disk] = {}
        # What `server join` gave each empty server since it started. That acts as its join list.
        self.joined_addresses: defaultdict[str, set[str]] = defaultdict(set)
        self.unanswered_joins: Counter[str] = Counter()  # by address. A server may still act on these requests.
        self.balanced_at: dict[str, float] = {}  # when the balancer last sent a connection to each IP address
        self.reused_addresses: set[str] = set()  # These don't identify one member.
        self.overrides: dict[str, dict[str, Any]] = {}  # unusual settings, by server
        self.dropped_links: Counter[tuple[str, str]] = Counter()  # the number of active faults, by server IDs
        self.dropped_host_links: Counter[tuple[str, str]] = Counter()  # the same by host names, which traces use
        self._gave_up: set[str] = set()
        self.losses = 0
        self.has_had_leader = False
        self.was_recovered = False
        self.facts: Counter[str] = Counter()
        self.before_start: Callable[[], None] = lambda: None  # called once a server has its new settings
        self._initial_addresses: dict[str, str] = {}
        self._old_ips: set[str] = set()
        self._moved: set[str] = set()  # The logs may have an earlier address for these servers.
        self._ever_moved: set[str] = set()
        self._loaded_settings: dict[str, dict[str, Any]] = {}
        self.plan_bootstrap()
        world.add_balancer(_BALANCER_IP, self._backends, lambda ip: self.balanced_at.update({ip: world.now}))

    @property
    def running(self) -> list[str]:
        return [name for name in self.world.names if self.world.is_up(name)]

    def _backends(self) -> list[str]:
        return list(filter(self.world.is_up, self.members))

    def vacated_ips(self) -> set[str]:
        """Return the IP addresses that servers have had, and that no member or running server has now."""
        hosts = self.world.servers
        in_use = {
            host.ip
            for name, host in hosts.items()
            if host.interface.has_power or name in self.enabled or name in self.members
        }
        return {*self._old_ips, *(host.ip for host in hosts.values())} - in_use

    def id_of(self, name: str) -> str:
        """Return a running server's ID, or "" if it's down."""
        agent = self.world.servers[name].agent
        return "" if agent is None else agent.id

    def select(self, group: str, rng: Random, subject: str = "") -> list[str]:
        """Return the servers in one of the GROUPS. `subject` is the server that has reached a milestone."""
        shuffled = rng.sample(self.members, len(self.members))
        leader = self.world.leader()
        groups = {
            "leader": [leader] if leader in shuffled else shuffled[:1],
            "follower": [name for name in shuffled if name != leader][:1],
            "any": shuffled[:1],
            SUBJECT: [subject] if subject in shuffled else shuffled[:1],
            "changing": self.changing or shuffled[:1],
            "same": self.last_faulted or shuffled[:1],
            "minority": shuffled[: (len(shuffled) - 1) // 2],
            "majority": shuffled[: len(shuffled) // 2 + 1],
            "founders": [name for name in shuffled if name in self._initial_addresses],
            "added": [name for name in shuffled if name not in self._initial_addresses],
            "all": shuffled,
        }
        return list(groups[group])

    def can_elect_unaided(self) -> bool:
        """Return whether the running servers have the logs and the addresses that they need to elect a leader."""
        logs = next(iter(logs_by_history(self.world, self.running)), [])
        return can_elect([log for log in logs if log.has_had_leader and not self.has_old_address(log, logs)])

    def has_old_address(self, server: StoredLog, logs: Iterable[StoredLog]) -> bool:
        stored_addresses = {log.config.address(server.identity.server_id) for log in logs}
        return server.name in self._moved and stored_addresses != {self.world.rpc_address(server.name)}

    def excuse_exit(self, name: str, message: str) -> bool:
        """Return whether a server had a reason to exit. One that gave up joining is restarted without the limit."""
        if exits.is_explained(message, (*self.disk_errors[name], *self.refusals.get(name, ()))):
            self.facts[excuses.DISK_EXIT] += 1
            return True
        gave_up = self.setup.join_limit != "none" and exits.is_explained(message, exits.JOIN_FAILED)
        if not gave_up or has_data(self.world, name):
            return False
        self.facts[excuses.GAVE_UP] += 1
        self._gave_up.add(name)
        self.world.timeline.at(self.world.now + _RESTART_S, self.revive, [name])
        return True

    def forget_damage(self) -> None:
        """Call this once the cluster is healthy, so that earlier faults and mistakes excuse nothing from then on."""
        self.losses = 0
        self.refusals.clear()
        self.disk_errors.clear()
        self.removed.clear()

    def client_bytes(self) -> int:
        """Return how many bytes all clients have sent, which limits the size of the state and the log."""
        sent = self.world.links.sent_bytes
        return sum(count for (source, _), count in sent.items() if source not in self.world.servers)

    def allowing_for_conditions(self, time_s: float) -> float:
        """Extend a time limit for slow hardware, and for sending the state over a slow link."""
        return time_s + self.setup.slack_s + 2 * self.client_bytes() / self.setup.network.bytes_per_s

    # Processes and disks

    def start(self, name: str) -> None:
        self.enabled.add(name)
        if self.world.is_up(name):
            return
        if self.world.servers[name].process is None and not self.world.faults.of(DiskFault, name):
            self.disk_errors.pop(name, None)
        self._loaded_settings[name] = self._join_settings(name)
        self.world.configure(name, self._loaded_settings[name] | self._join_limit(name) | self.overrides.get(name, {}))
        self._gave_up.discard(name)
        self.joined_addresses.pop(name, None)
        host = self.world.servers[name]
        host.link_faults = host.link_faults or LinkFaults()
        self.before_start()
        self.world.restart(name)

    def revive(self, names: Iterable[str]) -> None:
        for name in names:
            if name in self.enabled:
                self.start(name)

    def restart(self, name: str) -> None:
        self.world.crash(name)
        self.start(name)

    def shut_down(self, name: str) -> None:
        self.enabled.discard(name)
        self.world.power_off(name)

    def take_disk(self, name: str) -> None:
        self.losses += 1
        self.refusals.pop(name, None)
        self.world.faults.clear(self.world.faults.of(DiskFault, name))
        self.old_disks[name] = self.world.detach_disk(name)

    def return_disk(self, name: str) -> None:
        old_disk = self.old_disks[name]
        self.take_disk(name)
        self.world.attach_disk(name, old_disk)
        self.refusals[name] = exits.OLD_DISK
        if name in self._ever_moved:
            self._moved.add(name)

    # Changes to the intended cluster

    def plan_bootstrap(self) -> None:
        """Make the current members the initial servers."""
        self.founders = list(self.members)
        self.has_had_leader = False
        self.was_recovered = False
        self._initial_addresses = {name: self.world.rpc_address(name) for name in self.members}
        self._moved.intersection_update(self.refusals)  # An old disk takes no part in the bootstrap.
        self.publish_names()

    def add(self, count: int) -> list[str]:
        """Add members without starting them."""
        names = [f"n{len(self.world.names) + number + 1}" for number in range(count)]
        for name in names:
            self.world.add_host(name)
            self.world.recorder.record_fault("add", name)
            self.members.append(name)
        self.publish_names()
        return names

    def retire(self, name: str) -> None:
        self.members.remove(name)
        self.stop_founding(name)
        self.publish_names()

    def stop_founding(self, name: str) -> None:
        if name in self.founders:
            self.founders.remove(name)

    def prevent_second_bootstrap(self, names: Iterable[str]) -> None:
        """Prepare servers for a wipe. A sole initial server bootstraps again if no member can reach it in time."""
        for name in names:
            if name in self.founders and not self.joins_on_its_own(name):
                self.facts[excuses.SOLE_FOUNDER] += 1
                self.stop_founding(name)

    def move(self, name: str, ip: str = "") -> None:
        """Give a server `ip` or an unused IP address, and leave it down."""
        if not self.setup.hostnames:  # Otherwise, DNS caches may lead a current name to the old address.
            self._old_ips.add(self.world.servers[name].ip)
        self.world.move(name, ip)
        if ip and not self.setup.hostnames:
            self.reused_addresses.add(self.world.rpc_address(name))
            self.stop_founding(name)  # `raftsim.servers` has another server's ID for this address.
        self.publish_names()
        if self.setup.hostnames:
            return
        if self.setup.raft_protocol == 2:  # The address is the server's ID, so its data is of no use.
            self.take_disk(name)
            self.stop_founding(name)
        self._moved.add(name)
        self._ever_moved.add(name)
        if not self.has_had_leader:
            moved = set(self._moved)
            self.plan_bootstrap()
            if histories := logs_by_history(self.world, self.members):
                self.losses += 1  # Some servers may keep the old initial servers, while the others discard their logs.
                keeps_addresses = any(has_data(self.world, log.name) for logs in histories for log in logs)
                if keeps_addresses and self.setup.raft_protocol == 3:
                    self._moved = moved  # These servers need `retry_join`.

    def keep_join_lists(self, names: Iterable[str]) -> None:
        """Don't give these servers a join list just because they've moved."""
        self._moved.difference_update(names)

    def set_join_list(self, name: str, addresses: list[str]) -> None:
        """Make a server that isn't a member join through `addresses`, or wait to be added if there are none."""
        self.overrides[name] = {
            "server.bootstrap_expect": 0,
            "raftsim.join": not addresses,
            _RETRY_JOIN: addresses or None,
            "server.server_join.start_join": None,
            "server.server_join.retry_max": None,
        }

    def publish_names(self) -> None:
        world = self.world
        world.dns.publish(_SERVICE_NAME, *(world.servers[name].ip for name in self.members))
        for name, host in world.servers.items():
            world.dns.publish(world.hostname(name), host.ip)
            if self.setup.lookup_s != Setup.lookup_s:
                world.dns.slow(self.setup.lookup_s, name)

    # Configuration files

    def has_outdated_settings(self, name: str) -> bool:
        return self._loaded_settings.get(name) != self._join_settings(name)

    def needs_new_join_list(self, name: str, peer_ids: Collection[str]) -> bool:
        """Return whether a server's settings have changed, and its old join list leads to none of the running peers."""
        dns, hosts = self.world.dns, self.world.servers
        ips = {ip for address in self._loaded_join_list(name) for ip in dns.records(address.rpartition(":")[0])}
        if _BALANCER_IP in ips:
            ips.update(hosts[backend].ip for backend in self._backends())
        leads_to_peer = any(hosts[other].ip in ips and self.id_of(other) in peer_ids for other in self.running)
        return self.has_outdated_settings(name) and not leads_to_peer

    def joins_on_its_own(self, name: str) -> bool:
        """Return whether a server will ask to join after its next start."""
        return self._asks_through(name, self._join_list(name))

    def asks_to_join(self, name: str) -> bool:
        """Like `joins_on_its_own`, for the process that's running."""
        return self._asks_through(name, self._loaded_join_list(name))

    def _asks_through(self, name: str, join_list: Iterable[str]) -> bool:
        return bool(set(join_list) - {self.world.rpc_address(name)}) and name not in self.removed

    def _loaded_join_list(self, name: str) -> list[str]:
        settings = self.world.settings(name)
        return settings[_RETRY_JOIN] or settings.get("server.server_join.start_join") or []

    def loaded_addresses(self, name: str) -> list[str]:
        """Return the addresses in the configuration that a server last started with."""
        initial_servers = self.world.settings(name).get("raftsim.servers") or ()
        return [*self._loaded_join_list(name), *(server["address"] for server in initial_servers)]

    @property
    def _uses_balancer(self) -> bool:
        """The manual's guarantees for a bootstrap need addresses that always lead to the same servers."""
        return self.setup.balancer and self.has_had_leader

    def _join_settings(self, name: str) -> dict[str, Any]:
        style, is_founder = self.setup.bootstrap, name in self.founders and not self._uses_balancer
        lists_servers = style in (LISTED, LOCAL)
        expect = len(self._initial_addresses) if is_founder else 0
        if self.setup.updates_expect and not lists_servers and len(self.members) > 1 and not self._uses_balancer:
            expect = len(self.members)
        join_list = self._join_list(name)
        return {
            "server.bootstrap_expect": expect,
            _RETRY_JOIN: join_list or None,
            "raftsim.servers": self._initial_servers() if lists_servers and is_founder else None,
            "raftsim.join": style == LOCAL and not is_founder and not join_list,
        }

    def _join_limit(self, name: str) -> dict[str, Any]:
        addresses = self._join_list(name) or None
        limit = "none" if name in self._gave_up else self.setup.join_limit
        return {
            _RETRY_JOIN: None if limit == "start_join" else addresses,
            "server.server_join.start_join": addresses if limit == "start_join" else None,
            "server.server_join.retry_max": _RETRY_MAX if limit == "retry_max" else None,
        }

    def _join_list(self, name: str) -> list[str]:
        style = self.setup.bootstrap
        addresses = [self.world.rpc_address(member) for member in self.members]
        if self._uses_balancer and name not in self._moved:
            return [f"{_BALANCER_IP}:{RPC_PORT}"]
        if style == DNS:
            survivor = addresses[:1] if self.was_recovered else []  # as the manual requires
            return [f"{_SERVICE_NAME}:{RPC_PORT}", *survivor]
        if style == SERF:
            return [address.replace(f":{RPC_PORT}", f":{SERF_PORT}") for address in addresses]
        if name in self._moved:  # The other servers may also have moved.
            return addresses
        if style == SEED:
            return addresses[:1]
        return [] if style in (BY_HAND, LOCAL) else addresses

    def _initial_servers(self) -> list[dict[str, str]]:
        servers = [{"name": name, "address": address} for name, address in self._initial_addresses.items()]
        if self.setup.raft_protocol == 3:
            for server in servers:
                server["id"] = str(uuid.uuid5(uuid.NAMESPACE_DNS, server["name"]))
        return servers
