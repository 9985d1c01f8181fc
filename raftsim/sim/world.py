"""Simulate a cluster of raftsim servers. Everything that's independent of the Raft implementation is in the base class.

Server IDs are addresses in Raft protocol 2 and UUIDs in protocol 3, and `ids` maps names to IDs. A newly added server
has an empty disk, and it isn't a member until a configuration includes it.

Discovery isn't simulated. The initial servers start as it leaves them: they've met, and the initial configuration lists
their disks. A wiped server starts with an empty log, like an agent that has found a running cluster. Once no data is
left, the initial servers bootstrap again.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import Final

from raftsim.check.all_checkers import INVARIANTS, Checkers
from raftsim.check.expected_state import Limits
from raftsim.check.violation import Violation
from raftsim.faults.fault import EffectCount
from raftsim.faults.interception import Intercept
from raftsim.faults.partition_shapes import is_partial
from raftsim.faults.request_menu import RequestFault
from raftsim.faults.table import FaultTable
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
from raftsim.server.history import History
from raftsim.server.node_settings import NodeSettings
from raftsim.server.operator_restore import restore_steps
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.server.requests import ContactServers, ForceLeave, Join, Outcome, Request
from raftsim.server.status_types import ServerStatus
from raftsim.sim.disk import DiskModel
from raftsim.sim.disk_faults import DiskFaults
from raftsim.sim.host import Host
from raftsim.sim.interceptions import Interception
from raftsim.sim.joining import Contacts
from raftsim.sim.reference_machine import EQUAL_ANSWERS, Reference
from raftsim.sim.sample_requests import Samples
from raftsim.sim.server_config import Observer, RaftFactory, ServerConfig, Topic
from raftsim.sim.server_identities import Identity, Members, first_incarnation
from raftsim.sim.simulation import PendingOutcome, Simulation
from raftsim.sim.versions import INVARIANTS_ACROSS_VERSIONS
from raftsim.trace.events import FAULT, OUTCOME, REQUEST, REQUEST_FAULT, SERVER_EVENTS

MAX_TIMERS: Final = 1000  # Maximum number of timers per caption. The oldest timers are omitted.
EARLIER_CLUSTER_S: Final = 3.0  # long enough for an election and replication
NEVER_SNAPSHOT: Final = 1 << 30


class World(Simulation[Host]):
    """A simulated cluster that starts at time 0.

    - `nodes` is the number of servers, or their names.
    - `checkers` enables the invariant checkers.
    - `strict` raises InvariantViolated on the first violation. Otherwise, violations accumulate in `violations`.
    - `observers` are called with every Event, in order.
    - `subscriptions` maps more observers to the only topics that they need.
    - `machine` creates the state machine each time a server starts.
    - `previous_machine` is an earlier version of `machine` that the servers start with. It requires `compared`.
    - `down` lists the servers that shouldn't be started.
    - `held` returns the initial contents of a server's disk, given the server name and the initial configuration.
    - `links` overrides `network` for individual one-way links, keyed by (src, dst) server names.
    - `founded=False` starts from a stored initial configuration that doesn't identify the servers' disks. The initial
      servers then can't elect a leader until all of them have reached each other.
    - `compared` checks the servers' results against a reference state machine that never restarts. A query is only
      checked if its server applied the latest command and hasn't restored a snapshot since.
    - `listener` creates a listener for state machine changes each time a server starts, given the server name.
    - `identities` maps server names to predefined IDs and addresses.
    - `slot_s` makes latencies, losses, and election timeouts depend on time slots of this length, instead of on earlier
      draws. One more request then rarely changes the rest of the run, but losses come in bursts.
    - `raft_factory` substitutes a subclass of the protocol, such as the one that checks Raft's rules.

    Useful attributes include `names`, `ids` and `hosts` (both keyed by name), `network` and its counters, `cluster_id`,
    `checkers`, and `reference`. The last two may be None. `faults` injects and clears the same faults as a scenario.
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
        previous_machine: Callable[[], Machine] | None = None,
        compared: bool = False,
        checkers: bool = True,
        strict: bool = True,
        founded: bool = True,
        observers: Iterable[Observer] = (),
        subscriptions: Mapping[Observer, Iterable[Topic]] | None = None,
        down: Collection[str] = (),
        held: Callable[[str, Config], Restored] | None = None,
        listener: Callable[[str], Listener] | None = None,
        identities: Mapping[str, Identity] | None = None,
        slot_s: float | None = None,
        raft_factory: RaftFactory | None = None,
    ) -> None:
        names = tuple(f"n{number + 1}" for number in range(nodes)) if isinstance(nodes, int) else tuple(nodes)
        self._members = Members(seed, raft_protocol, peer_protocol, identities)
        settings = settings or Settings()
        node_settings = node_settings or NodeSettings()
        limits = Limits(
            settings.max_uncommitted_bytes, node_settings.max_command_bytes, node_settings.max_pending_requests
        )
        checked = INVARIANTS if previous_machine is None else INVARIANTS_ACROSS_VERSIONS
        invariants = Checkers(self._members.names, checked, limits) if checkers else None
        super().__init__(
            names, seed=seed, network=network, checkers=invariants, strict=strict, observers=observers, slot_s=slot_s
        )
        for observer, topics in (subscriptions or {}).items():
            self._listen(observer, topics)
        self.faults: FaultTable[World] = FaultTable(self)
        self.interceptions: list[Interception] = []
        self._machine = machine
        self._pings_since: float | None = None
        self._timers: dict[tuple[str, float], float] = {}  # start times, keyed by server and deadline
        self._contacts = Contacts(self.hosts, self.network, super().submit, self.after)
        self.initial_names = self.names
        self._has_founders = not founded  # as in a bootstrap that a release before 0.5.0 left unfinished
        self._genesis = initial(
            Server(info.id, info.address, first_incarnation(info.id) if founded else 0)
            for info in map(self._members.add, self.names)
        )
        self.cluster_id = new_cluster_id(self._genesis.servers, str(Random(f"{seed}/cluster ID").getrandbits(64)))
        self._history = History(self.cluster_id)
        self._wiped: set[str] = set()  # servers that haven't started since they lost their data
        self.reference = Reference(machine, self._report_mismatch, previous_machine) if compared else None
        if self.reference is not None:
            self._listen(self.reference.observe, (REQUEST, OUTCOME))
        self._server_config = ServerConfig(
            settings=settings,
            node_settings=node_settings,
            machine=self._new_machine,
            disk=disk or DiskModel(),
            seed=seed,
            listeners=self.listeners,
            timeline=self.timeline,
            network=self.network,
            cluster_id=self.cluster_id,
            listener=listener,
            draws=self.draws,
            raft_factory=raft_factory,
        )
        self.running: Collection[str] = self._server_config.running  # `alive` in no order, without a scan of the hosts
        for name in self.names:
            store = self._first_store(name)
            self._set_up(name, store if held is None else self._as_listed(name, held(name, self._genesis)))
        for (src, dst), model in (links or {}).items():
            self.network.baseline[self.ids[src], self.ids[dst]] = model
        self.network.models.update(self.network.baseline)
        for name in self.names:
            if name not in down:
                self.start(name)

    @property
    def samples(self) -> Samples | None:
        """The sample requests for a custom state machine, or None if results aren't being compared."""
        return None if self.reference is None else self.reference.samples

    def error_behind(self, violation: Violation) -> BaseException | None:
        """Return the exception that caused a violation, if one did."""
        if self.reference is not None and violation.invariant == EQUAL_ANSWERS:
            return self.reference.error
        return self.hosts[violation.node].error if violation.node in self.hosts else None

    # Clients

    def submit(self, name: str, request: Request, done: Callable[[Outcome], None] | None = None) -> PendingOutcome:
        if isinstance(request, ForceLeave):
            self.start_pings()  # They carry the mark to the leader.
        if not isinstance(request, ContactServers):
            return super().submit(name, request, done)
        pending = PendingOutcome(name, request, done)
        self.timeline.at(self.now, self._contacts.contact, pending)
        return pending

    def restore(self, name: str, state: Iterable[bytes], *, saved_index: int = 0) -> PendingOutcome:
        """Replace the state machine's state on all servers, as if an operator had restored a snapshot through `name`.

        `saved_index` is the index at which the state was saved, which matters if it's from another cluster.
        The handle's `request` is the current step, and its `outcome` comes from `operator_restore.restore_steps`.
        """
        return self.submit_all(name, restore_steps(state, saved_index=saved_index))

    def leave(self, name: str) -> PendingOutcome:
        """Make server `name` leave the cluster as it would during a graceful shutdown, but keep it running.

        Returns the same kind of handle as `restore`.
        """
        # The next round of pings announces it, so that the leader can finish a removal that fails.
        self.after(Random(f"{self.seed}/pings").uniform(0, PING_INTERVAL_S), self.start_pings)
        return self.submit_all(name, graceful_leave.leave_steps(self.ids[name]))

    def start_pings(self) -> float:
        """Make the servers start pinging each other, as live servers do (see server/failure_detector.py).

        Pings slow down every run, so they otherwise start only when a result depends on them. Returns the time of the
        first ping.
        """
        if self._pings_since is None:
            self._pings_since = self.now
            self._ping()
        return self._pings_since

    def _ping(self) -> None:
        for host in self.hosts.values():
            host.ping()
        self.after(PING_INTERVAL_S, self._ping)

    # Inspection

    def status(self, name: str) -> ServerStatus | None:
        """Return a server's `NodeView.status()` without measurements, or None if the server is down."""
        node = self.hosts[name].node
        return None if node is None else node.view.status(measured=False)

    def caption(self, kind: str, text: str) -> None:
        """Record a lecture caption, along with every election timer that has run since the previous caption.

        Each timer is formatted as `name left_s since`.
        """
        # Timers are tracked only in runs that have captions, to avoid the overhead in other runs.
        if self._note_timers not in self.listeners[FAULT]:
            self._listen(self._note_timers, (FAULT, *SERVER_EVENTS))
        self._note_timers(None)
        timers = [
            f"{name} {deadline - self.now:.6f} {started:.6f}" for (name, deadline), started in self._timers.items()
        ]
        self._timers = {}
        self._record_fault(kind, text, *timers)

    def _note_timers(self, _: object) -> None:
        for name, host in self.hosts.items():
            if host.node is not None and host.node.raft.role != LEADER:
                deadline = self.now + host.node.raft.election_deadline - host.clock.now()
                self._timers.setdefault((name, round(deadline, 6)), self.now)
        while len(self._timers) > MAX_TIMERS:
            del self._timers[next(iter(self._timers))]

    def members(self, name: str) -> dict[str, str]:
        """Return each member's status (alive, failed, or left) as reported by server `name`, which must be up."""
        node = self.hosts[name].node
        assert node is not None, name
        return {self.name_of(member["id"]): member["status"] for member in node.view.members()}

    def leader(self) -> str | None:
        """Return the name of the leader with the highest term, or None. Paused servers are included."""
        leaders: list[tuple[int, str]] = []
        for host in self.hosts.values():
            node = host.node
            if node is not None and node.raft.role == LEADER and not host.is_foreign:
                leaders.append((node.raft.term, host.name))
        leaders.sort()
        return leaders[-1][1] if leaders else None

    # Servers and faults

    def start(self, name: str) -> None:
        host = self.hosts[name]
        if any(other.info.address == host.info.address for other in self.hosts.values() if other.node is not None):
            host.halted = f"can't listen for peers on {host.info.address}: another server is using that address"
            return
        if name in self._wiped:
            self._discover(name)
        self._wiped.discard(name)
        super().start(name)

    def add(self, name: str, raft_protocol: int | None = None) -> None:
        """Start a new server with an empty disk. It isn't part of any configuration yet.

        By default, it uses the same Raft protocol as the other servers. Raises ValueError if the name is taken.
        """
        self._members.add(name, raft_protocol)
        self._record_fault("add", name)
        self.names += (name,)
        self._set_up(name, self._new_store(name))
        self.start(name)

    def cut_links(self, links: Collection[tuple[str, str]]) -> None:
        super().cut_links(links)
        self._ping_if_partial()

    def heal(self, but: Collection[tuple[str, str]] = ()) -> None:
        super().heal(but)
        self._ping_if_partial()

    def _ping_if_partial(self) -> None:
        """Only pings tell a leader that two of its followers can't reach each other, and so can't replace it."""
        if self._pings_since is None and is_partial(self.ids.values(), self.network.cuts):
            self.start_pings()

    def power_off(self, name: str) -> None:
        """Cut a host's power. Unlike after `crash`, peers and clients hear nothing until the server is restarted."""
        self._record_fault("power off", name)
        self.hosts[name].power_off()

    def wipe(self, name: str) -> EffectCount:
        """Erase a server's disk, killing the server first if it's up. It can then be restarted under the same name."""
        if self.hosts[name].node is not None:
            self.crash(name)
        self._record_fault("wipe", name)
        old_disk = self.hosts[name].disk
        self.hosts[name].wipe(self._new_store(name))
        self._wiped.add(name)
        return old_disk.has_data

    def restart_with_stale_data(self, name: str, requests: Iterable[Request] = ()) -> None:
        """Restart a server with a data directory left over from an earlier cluster at the same addresses.

        The earlier cluster is simulated first, and it handles `requests`. The server's current disk is discarded. Until
        you `wipe` the server, it stays outside this cluster and its events aren't recorded.
        """
        earlier = self._run_earlier_cluster(name, requests)
        if self.hosts[name].node is not None:
            self.crash(name)
        self._record_fault("stale data", name)
        self._wiped.discard(name)
        self.hosts[name].install_stale_disk(earlier.hosts[name].disk.restored(), earlier.cluster_id)
        self.start(name)

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        """Set the peer protocol version that a stopped server will use from its next startup on."""
        self.hosts[name].info = self._members.set_peer_protocol(name, peer_protocol)
        self._record_fault("peer protocol", name, str(peer_protocol))

    def readdress(self, name: str, address: str = "", *, knows_peers: bool = True) -> str:
        """Restart a stopped server at a different address with its existing disk, and return the address.

        By default, a new address is generated. If `knows_peers` is true, the server knows the current addresses of all
        its peers. Otherwise, it can only reach the peers that haven't moved since it last connected to them.

        Raises ValueError in Raft protocol 2, where the ID is the address.
        """
        info = self.hosts[name].info = self._members.move(name, address)
        self._record_fault("readdress", name, info.address)
        self.network.moved(self.hosts[name])
        if knows_peers:
            others = {self.ids[other]: host.info.address for other, host in self.hosts.items() if other != name}
            self.network.learn_addresses(self.hosts[name], others)
        self.start(name)
        return info.address

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> None:
        """Start recovering from quorum loss by giving a server a peers.json file.

        `members` maps each member's name to whether it's a voter. Raises ValueError if any server is up, because that
        server would keep running the old cluster alongside the new one. Servers that keep their data and don't get the
        same file stay outside the recovered cluster, and their events aren't recorded.
        """
        if self.alive:
            raise ValueError(f"{', '.join(self.alive)} must be stopped first, or the cluster would split in two")
        servers = tuple(Server(info.id, info.address) for info in (self._members.infos[member] for member in members))
        voters = tuple(sorted(self.ids[member] for member, is_voter in members.items() if is_voter))
        learners = tuple(sorted(self.ids[member] for member, is_voter in members.items() if not is_voter))
        config = check(Config(voters, learners=learners, servers=servers))
        if name in self._wiped:
            raise ValueError("no Raft state to recover")
        self._history = self.hosts[name].recover(config, Random(f"{self.seed}/{name}/{self.now}").getrandbits(64))
        for host in self.hosts.values():
            host.set_current_history(self._history)
            if host.is_foreign and not host.has_followed_leader():
                self._wiped.add(host.name)
        self._record_fault("recover", name, *members)
        if self.reference is not None:
            self.reference.end()
        if self.checkers is not None:
            old_checkers = self.checkers
            self.checkers = old_checkers.after_recovery()
            for listeners in self.listeners.values():
                if old_checkers.observe in listeners:
                    listeners[listeners.index(old_checkers.observe)] = self.checkers.observe

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        """Make a server take `apply_s` seconds to apply each entry, even after restarts. Pass 0 to remove the delay."""
        self._record_fault("slow apply", name, repr(apply_s))
        self.hosts[name].slow_apply(apply_s)
        slow = self.hosts[name].slow
        return lambda: slow is not None and slow.applied > 0

    def intercept(self, fault: Intercept) -> EffectCount:
        interception = Interception(fault)
        self.interceptions.append(interception)
        return interception.has_struck

    def end_interceptions(self, but: Sequence[Intercept]) -> None:
        ended = [each for each in self.interceptions if not any(each.aim is kept for kept in but)]
        for interception in ended:
            self.interceptions.remove(interception)
            if interception.strike is not None:
                interception.strike.end()

    def record_request_fault(self, name: str, fault: RequestFault, request: str) -> None:
        self._record_fault(REQUEST_FAULT, name, fault.name, request, fault.description)

    def disk(self, name: str) -> DiskFaults:
        """Return the fault primitives of a server's disk. The server can be up or down."""
        return DiskFaults(self.hosts[name], self._record_fault)

    # Internals

    def _new_machine(self, name: str) -> Machine:
        # A server with another cluster's data applies that cluster's commands.
        if self.reference is None or self.hosts[name].cluster_id != self.cluster_id:
            return self._machine()
        return self.reference.compared(name)

    def _set_up(self, name: str, contents: Restored) -> None:
        self.place(Host(self._members.infos[name], name, contents, self._server_config, self._history))

    def _run_earlier_cluster(self, member: str, requests: Iterable[Request]) -> World:
        """Bootstrap another cluster with the same initial servers, add `member` if necessary, and stop `member`."""
        info = self.hosts[member].info
        identities = {self.name_of(server.id): Identity(server.id, server.address) for server in self._genesis.servers}
        identities.setdefault(member, Identity(info.id, info.address))
        earlier = World(
            self.initial_names,
            seed=Random(f"{self.seed}/earlier cluster/{self.now}").getrandbits(64),
            raft_protocol=self.hosts[self.initial_names[0]].info.raft_protocol,
            node_settings=NodeSettings(snapshot_threshold_entries=NEVER_SNAPSHOT),  # only the log is copied
            machine=self._machine,
            checkers=False,
            identities=identities,
        )
        if member not in self.initial_names:
            earlier.add(member, info.raft_protocol)
            earlier.request(self.initial_names[0], Join(info.id, info.address))
        for request in requests:
            earlier.request(self.initial_names[0], request)
        earlier.run(EARLIER_CLUSTER_S)
        earlier.stop(member)
        return earlier

    def _discover(self, name: str) -> None:
        """Give a wiped server the disk contents that discovery would."""
        host = self.hosts[name]
        if self._must_join(name) if self._has_founders else host.is_foreign:
            host.wipe(Restored(incarnation=self._members.new_incarnation()))
        if not self._has_founders and name in self.initial_names and all(map(Host.is_empty, self.hosts.values())):
            self._bootstrap_again()

    def _bootstrap_again(self) -> None:
        """Give the wiped initial servers the initial configuration. Agents that are up would still be in discovery."""
        for name in self.initial_names:
            host = self.hosts[name]
            was_up = host.node is not None
            if was_up:
                host.crash()
            host.wipe(self._first_store(name))
            self._wiped.discard(name)
            if was_up:
                self.start(name)

    def _must_join(self, name: str) -> bool:
        """Return whether a wiped founder must start with an empty log, because no initial server would reject it."""
        members = [host for host in self.hosts.values() if host.name != name and not host.is_foreign]
        if not self._history.recoveries:
            initial_members = (host for host in members if host.name in self.initial_names)
            if name not in self.initial_names or any(host.has_term() for host in initial_members):
                return False
        return any(host.has_term() for host in members)

    def _first_store(self, name: str) -> Restored:
        return self._new_store(name) if self._has_founders else self._as_listed(name, bootstrapped(self._genesis))

    def _as_listed(self, name: str, store: Restored) -> Restored:
        """Give a disk without an incarnation the one that its latest configuration lists."""
        configs = [store.snapshot.config if store.snapshot else self._genesis]
        configs += [entry.data for entry in store.entries if isinstance(entry.data, Config)]
        return replace(store, incarnation=store.incarnation or configs[-1].incarnation(self._members.infos[name].id))

    def _new_store(self, name: str) -> Restored:
        store = bootstrapped(self._genesis) if self._has_founders and name in self.initial_names else Restored()
        store.incarnation = self._members.new_incarnation()
        return store

    def _report_mismatch(self, name: str, message: str) -> None:
        self.violations.append(Violation(EQUAL_ANSWERS, self.now, name, message))
