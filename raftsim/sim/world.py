"""A simulated cluster of raftsim's own servers. The base class has everything that does not depend on them.

Ids are addresses in raft protocol 2 and UUIDs in 3 (`ids` maps names to them). An added server has an empty disk and is
no member until a configuration names it. A wiped server finds the first configuration on its new disk if it was among
the first servers, as an agent with the same configuration file does.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from random import Random
from typing import Final

from raftsim.check.all_checkers import Judges
from raftsim.check.expected_state import Limits
from raftsim.check.violation import Violation
from raftsim.machine.base import Listener, Machine
from raftsim.machine.standard import standard_machine
from raftsim.raft.config import Config, Server, check, initial
from raftsim.raft.log import Restored, bootstrapped
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server import graceful_leave
from raftsim.server.cluster_id import new_cluster_id
from raftsim.server.failure_detector import PING_INTERVAL_S
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import restore_steps
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.server.requests import ContactServers, Join, Outcome, Request
from raftsim.server.status_types import ServerStatus
from raftsim.sim.disk import DiskModel
from raftsim.sim.disk_faults import DiskFaults
from raftsim.sim.host import Host
from raftsim.sim.joining import Contacts
from raftsim.sim.reference_machine import EQUAL_ANSWERS, Reference
from raftsim.sim.sample_requests import Samples
from raftsim.sim.server_config import Observer, ServerConfig
from raftsim.sim.server_identities import Identity, Members
from raftsim.sim.simulation import PendingOutcome, Simulation
from raftsim.trace.events import FAULT, OUTCOME, REQUEST, TOLD_BY_NODE

MAX_TIMERS: Final = 1000  # in one caption; the oldest ones are left out
EARLIER_CLUSTER_S: Final = 3.0  # enough for an election and for replication
NEVER_SNAPSHOT: Final = 1 << 30


class World(Simulation[Host]):
    """A cluster of `nodes` servers (a number, or their names) that starts at time 0.

    `judges`: check every invariant; `strict`: raise InvariantViolated at the first violation (else `violations` has
    them all). `observers` are called with every Event, in order. `machine` makes the state machine of a starting
    server. `down`: names of servers that are not started. `held` makes the first content of a server's disk, from its
    name and the first configuration. `links`: one direction of one link (src, dst), by names, that differs from
    `network`. `founded`: the first servers know that they are founders; else they find out (raft/disk_incarnation.py).
    `compared`: check all answers of the machines, as reference_machine.py describes. `listener` makes the listener to
    the changes of a starting server's machine, from the server's name. `identities`: the ids and addresses of some
    servers, by name.

    Attributes to read: `names`, `ids` and `hosts` (both by name), `network` (with its counters), `cluster_id`,
    `judges` and `reference` (or None).
    """

    def __init__(
        self,
        nodes: int | Sequence[str] = 3,
        *,
        seed: int = 0,
        raft_protocol: int = 2,
        peer_protocol: int = PEER_PROTOCOL,
        settings: Settings | None = None,
        node_settings: NodeSettings | None = None,
        network: NetworkModel | None = None,
        links: Mapping[tuple[str, str], NetworkModel] | None = None,
        disk: DiskModel | None = None,
        machine: Callable[[], Machine] = standard_machine,
        compared: bool = False,
        judges: bool = True,
        strict: bool = True,
        founded: bool = True,
        observers: Iterable[Observer] = (),
        down: Collection[str] = (),
        held: Callable[[str, Config], Restored] | None = None,
        listener: Callable[[str], Listener] | None = None,
        identities: Mapping[str, Identity] | None = None,
    ) -> None:
        names = tuple(f"n{number + 1}" for number in range(nodes)) if isinstance(nodes, int) else tuple(nodes)
        self._members = Members(seed, raft_protocol, peer_protocol, identities)
        settings = settings or Settings()
        node_settings = node_settings or NodeSettings()
        limits = Limits(
            settings.max_uncommitted_bytes, node_settings.max_command_bytes, node_settings.max_pending_requests
        )
        checkers = Judges(self._members.names, limits=limits) if judges else None
        super().__init__(names, seed=seed, network=network, judges=checkers, strict=strict, observers=observers)
        self._machine = machine
        self._pings = False
        self._timers: dict[tuple[str, float], float] = {}  # the start of each, by its server and its end
        self._contacts = Contacts(self.hosts, self.network, super().submit)
        self._first = self.names
        self._genesis = initial(Server(info.id, info.address) for info in map(self._members.add, self.names))
        self.cluster_id = new_cluster_id(self._genesis.servers, str(Random(f"{seed}/cluster ID").getrandbits(64)))
        self.reference = Reference(machine, self._differs) if compared else None
        if self.reference is not None:
            self._listen(self.reference.observe, (REQUEST, OUTCOME))
        make = (lambda _: machine()) if self.reference is None else self.reference.compared
        self._build = ServerConfig(
            settings=settings,
            node_settings=node_settings,
            machine=make,
            disk=disk or DiskModel(),
            seed=seed,
            listeners=self.listeners,
            timeline=self.timeline,
            network=self.network,
            cluster_id=self.cluster_id,
            listener=listener,
        )
        for name in self.names:
            store = bootstrapped(self._genesis) if founded else self._new_store(name)
            self._set_up(name, store if held is None else held(name, self._genesis))
        for (src, dst), model in (links or {}).items():
            self.network.usual[self.ids[src], self.ids[dst]] = model
        self.network.models.update(self.network.usual)
        for name in self.names:
            if name not in down:
                self.start(name)

    @property
    def samples(self) -> Samples | None:
        """The requests to an own machine whose answers are compared, None for other machines."""
        return None if self.reference is None else self.reference.samples

    # clients

    def submit(self, name: str, request: Request, done: Callable[[Outcome], None] | None = None) -> PendingOutcome:
        if not isinstance(request, ContactServers):
            return super().submit(name, request, done)
        pending = PendingOutcome(name, request, done)
        self.timeline.at(self.now, self._contacts.contact, pending)
        return pending

    def restore(self, name: str, state: Iterable[bytes]) -> PendingOutcome:
        """Replace the state of the machine on all servers, as an operator's restore by way of server `name`.

        The handle's `request` is the current step, and its `outcome` comes from `operator_restore.restore_steps`.
        """
        return self.submit_all(name, restore_steps(state))

    def leave(self, name: str) -> PendingOutcome:
        """Let server `name` leave the cluster, as at a graceful stop; it runs on. The handle is as for `restore`."""
        return self.submit_all(name, graceful_leave.leave_steps(self.ids[name]))

    def start_pings(self) -> None:
        """From now on servers ping each other, as live ones do (server/failure_detector.py).

        This changes every trace, so it is off by default.
        """
        if not self._pings:
            self._pings = True
            self._ping()

    def _ping(self) -> None:
        for host in self.hosts.values():
            host.ping()
        self.after(PING_INTERVAL_S, self._ping)

    # views

    def status(self, name: str) -> ServerStatus | None:
        """`NodeView.status()` of a server that is up, without its measurements, else None."""
        node = self.hosts[name].node
        return None if node is None else node.view.status(measured=False)

    def caption(self, kind: str, text: str) -> None:
        """Record a text of a lecture, and each election timer that ran since the text before: `name left_s since`."""
        if self._note_timers not in self.listeners[FAULT]:  # only runs with captions pay for it
            self._listen(self._note_timers, (FAULT, *TOLD_BY_NODE))
        self._note_timers(None)
        timers = [f"{name} {ends - self.now:.6f} {since:.6f}" for (name, ends), since in self._timers.items()]
        self._timers = {}
        self._tell(kind, text, *timers)

    def _note_timers(self, _: object) -> None:
        for name, host in self.hosts.items():
            if host.node is not None and host.node.raft.role != LEADER:
                ends = self.now + host.node.raft.election_deadline - host.clock.now()
                self._timers.setdefault((name, round(ends, 6)), self.now)
        while len(self._timers) > MAX_TIMERS:
            del self._timers[next(iter(self._timers))]

    def members(self, name: str) -> dict[str, str]:
        """The status (alive, failed or left) of every member by name, as the server `name`, which is up, reports it."""
        node = self.hosts[name].node
        assert node is not None, name
        return {self.name_of(member["id"]): member["status"] for member in node.view.members()}

    def leader(self) -> str | None:
        """The name of the leader with the highest term among the servers that are up (paused ones too), or None."""
        up = [(host.node.raft, name) for name, host in self.hosts.items() if host.node is not None]
        leaders = [(raft.term, name) for raft, name in up if raft.role == LEADER and not self.hosts[name].is_foreign]
        return max(leaders, default=(0, None))[1]

    # servers and faults

    def start(self, name: str) -> None:
        host = self.hosts[name]
        if any(other.info.address == host.info.address for other in self.hosts.values() if other.node is not None):
            host.halted = f"cannot listen for peers on {host.info.address}: another server runs there"
        else:
            super().start(name)

    def add(self, name: str, raft_protocol: int | None = None) -> None:
        """Start one more server, with an empty disk, that no configuration knows yet; by default in the raft protocol
        of the others. Raises ValueError: it exists."""
        self._members.add(name, raft_protocol)
        self._tell("add", name)
        self.names += (name,)
        self._set_up(name, self._new_store(name))
        self.start(name)

    def wipe(self, name: str) -> None:
        """Lose the disk of a server; one that is up crashes first. It can be restarted, under its old name."""
        if self.hosts[name].node is not None:
            self.crash(name)
        self._tell("wipe", name)
        self.hosts[name].wipe(self._new_store(name))

    def restart_with_stale_data(self, name: str, requests: Iterable[Request] = ()) -> None:
        """Restart a server with a data directory that is left from an earlier cluster on the same addresses.

        The earlier cluster is simulated first, and handles `requests`. The server loses its current disk. It stays
        outside this cluster, and its events aren't recorded, until you `wipe` it.
        """
        earlier = self._run_earlier_cluster(name, requests)
        if self.hosts[name].node is not None:
            self.crash(name)
        self._tell("stale data", name)
        self.hosts[name].install_stale_disk(earlier.hosts[name].disk.restored(), earlier.cluster_id)
        self.start(name)

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        """Give a server that is down the protocol version `peer_protocol`, from its next start on."""
        self.hosts[name].info = self._members.speak(name, peer_protocol)
        self._tell("peer protocol", name, str(peer_protocol))

    def readdress(self, name: str, address: str = "", *, told: bool = True) -> str:
        """Start a server that is down at another address, by default a new one, with its disk. Returns the address.

        `told`: it knows the present addresses of all others. Otherwise it finds only those that have not moved since
        they met. Raises ValueError in raft protocol 2, where the id is the address.
        """
        info = self.hosts[name].info = self._members.move(name, address)
        self._tell("readdress", name, info.address)
        self.network.moved(self.hosts[name])
        if told:
            others = {self.ids[other]: host.info.address for other, host in self.hosts.items() if other != name}
            self.network.learn_addresses(self.hosts[name], others)
        self.start(name)
        return info.address

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> None:
        """Start recovery without a quorum: give a server a peers.json with these members and whether each has a vote.

        Raises ValueError while any server is up: it would go on in the old cluster, and there would be two.
        """
        if self.alive:
            raise ValueError(f"{', '.join(self.alive)} must be stopped first, or there would be two clusters")
        servers = tuple(Server(info.id, info.address) for info in (self._members.infos[member] for member in members))
        voters = tuple(sorted(self.ids[member] for member, has_vote in members.items() if has_vote))
        learners = tuple(sorted(self.ids[member] for member, has_vote in members.items() if not has_vote))
        config = check(Config(voters, learners=learners, servers=servers))
        disk = self.hosts[name].disk
        disk.replace_members(config)
        self._tell("recover", name, *members)
        if self.reference is not None:
            self.reference.end()
        if self.judges is not None:
            before = self.judges
            self.judges = before.after_recovery(name, disk.restored(), config)
            for listeners in self.listeners.values():
                if before.observe in listeners:
                    listeners[listeners.index(before.observe)] = self.judges.observe

    def slow_apply(self, name: str, apply_s: float) -> None:
        """Let a server take `apply_s` seconds for every entry that it applies, also after restarts; 0: no time."""
        self._tell("slow apply", name, repr(apply_s))
        self.hosts[name].slow_apply(apply_s)

    def disk(self, name: str) -> DiskFaults:
        """The faults of the disk of server `name`, up or down."""
        return DiskFaults(name, self.hosts[name].disk, self._tell)

    # within

    def _set_up(self, name: str, held: Restored) -> None:
        self.place(Host(self._members.infos[name], name, held, self._build))

    def _run_earlier_cluster(self, member: str, requests: Iterable[Request]) -> World:
        """Bootstrap another cluster with the same initial servers, add `member` if necessary, and stop `member`."""
        info = self.hosts[member].info
        identities = {self.name_of(server.id): Identity(server.id, server.address) for server in self._genesis.servers}
        identities.setdefault(member, Identity(info.id, info.address))
        earlier = World(
            self._first,
            seed=Random(f"{self.seed}/earlier cluster/{self.now}").getrandbits(64),
            raft_protocol=self.hosts[self._first[0]].info.raft_protocol,
            node_settings=NodeSettings(snapshot_threshold_entries=NEVER_SNAPSHOT),  # only the log is copied
            machine=self._machine,
            judges=False,
            identities=identities,
        )
        if member not in self._first:
            earlier.add(member, info.raft_protocol)
            earlier.ask(self._first[0], Join(info.id, info.address))
        for request in requests:
            earlier.ask(self._first[0], request)
        earlier.run(EARLIER_CLUSTER_S)
        earlier.stop(member)
        return earlier

    def _new_store(self, name: str) -> Restored:
        store = bootstrapped(self._genesis) if name in self._first else Restored()
        store.incarnation = self._members.new_incarnation()
        return store

    def _differs(self, name: str, sentence: str) -> None:
        self.violations.append(Violation(EQUAL_ANSWERS, self.now, name, sentence))
