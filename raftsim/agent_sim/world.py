"""Simulate real agents and their clients in virtual time, on one thread and from one seed."""

import gc
import json
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from ipaddress import IPv4Network
from random import Random
from typing import Any, Final, Self

from raftsim.agent_sim.agent_host import CONFIG_FILE, AgentHost
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.disk import DATA_DIR, LOG_DIR, Disk
from raftsim.agent_sim.dns import Dns
from raftsim.agent_sim.host import Environment, Host
from raftsim.agent_sim.links import Links
from raftsim.agent_sim.process import Process
from raftsim.agent_sim.recorder import Recorder
from raftsim.agent_sim.tcp import Subnet
from raftsim.check.violation import InvariantViolated
from raftsim.faults.fault import EffectCount
from raftsim.faults.kinds.links import LinkChanges
from raftsim.faults.table import FaultTable
from raftsim.network.addresses import HTTP_PORT, RPC_PORT
from raftsim.server.faults.fault_json import difference
from raftsim.server.faults.link_model import Link, NetworkModel
from raftsim.server.status_types import ServerStatus
from raftsim.sim.disk import DiskModel
from raftsim.sim.keyed_random import SLOT_S, KeyedRandom
from raftsim.sim.server_config import Observer, RaftFactory
from raftsim.sim.virtual_time import Timeline
from raftsim.trace.events import PAUSE, RESUME
from raftsim.virtual.cpython_internals import as_running_loop, asyncgen_hooks_restored
from raftsim.virtual.isolation import is_simulated
from raftsim.virtual.process_patches import collect_earlier_runs, manual_garbage_collection, patched, seeded_random

CLIENT: Final = "client"
_SUBNET: Final = IPv4Network("10.0.0.0/16")
_COLLECTION_INTERVAL_S: Final = 60.0
_GOSSIP_KEY: Final = "c2ltdWxhdGVkIHNlY3JldA=="


class AgentWorld:
    """A simulated cluster of agents. It only runs inside a `with` block, and the blocks can't be nested.

    - `servers` is the number of initial servers, or their names. They all start, except for those in `down`.
    - `config` has dotted configuration keys for every server. See `configure`. With ACLs, a gossip key is the default.
    - With `hostnames`, servers and clients use names such as `n1.test` instead of IP addresses.
    - `slot_s` is how long a latency or an election timeout stays the same (see sim/keyed_random.py).
    - `observers` are called with every Event, in order. They must not call the world's methods.
    - `raft_factory` substitutes a subclass of the protocol, such as the one that checks Raft's rules.

    The methods that advance time raise InvariantViolated if a checker fails or an exception escapes in any process.
    Client programs may call all other methods. `faults` injects and clears the faults in raftsim/faults. Link, clock,
    and signal primitives also accept the name of a client's host.
    """

    def __init__(
        self,
        servers: int | Sequence[str] = 3,
        *,
        seed: int = 0,
        config: Mapping[str, Any] | None = None,
        hostnames: bool = False,
        network: NetworkModel | None = None,
        disk: DiskModel | None = None,
        down: Collection[str] = (),
        observers: Iterable[Observer] = (),
        slot_s: float = SLOT_S,
        raft_factory: RaftFactory | None = None,
    ) -> None:
        names = [f"n{number + 1}" for number in range(servers)] if isinstance(servers, int) else list(servers)
        draws = KeyedRandom(seed, slot_s)
        self.seed = seed
        self.timeline = Timeline()
        self.recorder = Recorder(self.timeline, observers)
        self.links = Links(self.timeline, draws, network or NetworkModel())
        self.dns = Dns(self.recorder.record_fault)
        self.faults: FaultTable[AgentWorld] = FaultTable(self)
        self.hosts: dict[str, Host] = {}
        self.servers: dict[str, AgentHost] = {}
        subnet = Subnet(self.timeline, self.links, self.recorder.add_to_digest)
        self._environment = Environment(seed, draws, subnet, self.dns, self.recorder, raft_factory)
        self._record_fault = self.recorder.record_fault
        self._free_ips = map(str, _SUBNET.hosts())
        self._initial_names = names
        self._initially_up = [name for name in names if name not in down]
        self._shared_config = dict(config or {})
        if self._shared_config.get("acl.enabled"):
            self._shared_config.setdefault("server.encrypt", _GOSSIP_KEY)
        self._own_configs: dict[str, dict[str, Any]] = {}
        self._uses_hostnames = hostnames
        self._disk_model = disk or DiskModel()
        self._undo: ExitStack | None = None
        for name in names:
            self.add_host(name)
        for name in names:
            self.configure(name, {})

    def __enter__(self) -> Self:
        with ExitStack() as undo:
            collect_earlier_runs()
            undo.enter_context(patched())
            undo.enter_context(asyncgen_hooks_restored())
            undo.enter_context(seeded_random(self.seed))
            undo.enter_context(self._environment.logs.installed())
            undo.enter_context(manual_garbage_collection())
            undo.callback(self._dispose)
            self.timeline.at(_COLLECTION_INTERVAL_S, self._collect_garbage, None)
            for name in self._initially_up:
                self.servers[name].start()
            self._undo = undo.pop_all()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        assert self._undo is not None
        with self._undo:
            self._undo = None
            if kind is None:
                gc.collect()  # A failed task may be reported only when it's collected.
                self._raise_first_violation()

    def _collect_garbage(self, _: None) -> None:
        gc.collect()
        self.timeline.at(self.now + _COLLECTION_INTERVAL_S, self._collect_garbage, None)

    def _dispose(self) -> None:
        self.recorder.close()
        for host in self.hosts.values():
            host.power_off()
        while self._environment.processes:
            self._environment.processes.pop().dispose()

    # Time

    @property
    def now(self) -> float:
        return self.timeline.now

    def run(self, for_s: float) -> None:
        self._advance(for_s, None)

    def run_until(self, predicate: Callable[[], bool], within_s: float) -> bool:
        """Run until `predicate()` is true or `within_s` seconds have passed, and return whether it became true."""
        return predicate() or self._advance(within_s, predicate)

    def _advance(self, for_s: float, predicate: Callable[[], bool] | None) -> bool:
        if self._undo is None or is_simulated():
            raise RuntimeError("an AgentWorld only runs inside its `with` block, and not from a simulated program")
        reached = self.timeline.advance(self.now + for_s, predicate, self.recorder.invariants.violations)
        self._raise_first_violation()
        return reached

    def _raise_first_violation(self) -> None:
        if violations := self.recorder.invariants.violations:
            host = self.hosts.get(violations[0].node)
            raise InvariantViolated(violations[0]) from (None if host is None else host.last_exception)

    # Clients

    def spawn(self, program: Callable[[ClientContext], Awaitable[object]], name: str = CLIENT) -> Process:
        """Start a client process on the host `name`, which is created if necessary."""
        if name in self.servers:
            raise ValueError(f"{name} is a server, so it can't run a client")
        if name not in self.hosts:
            self.hosts[name] = Host(name, next(self._free_ips), self._environment)
        context = ClientContext(tuple(map(self.rpc_address, self.names)), self.hosts[name].lookup)
        return self.hosts[name].spawn(lambda _: program(context))

    def call[T](self, program: Callable[[ClientContext], Awaitable[T]], name: str = CLIENT, within_s: float = 120) -> T:
        """Run a client process and return its result. Raises TimeoutError if it doesn't finish in time."""
        process = self.spawn(program, name)
        if not self.run_until(process.task.done, within_s):
            self.hosts[name].kill()
            raise TimeoutError(f"{name} didn't finish within {within_s} s of virtual time")
        result: T = process.task.result()
        return result

    # Inspection

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(self.servers)

    def running_servers(self) -> list[AgentHost]:
        """Return the servers that have a process, in no particular order, without examining the others."""
        return [self.servers[name] for name in self._environment.running if name in self.servers]

    @property
    def digest(self) -> str:
        return self.recorder.digest

    def hostname(self, name: str) -> str:
        return f"{name}.test"

    def rpc_address(self, name: str) -> str:
        return f"{self._advertised(name)}:{RPC_PORT}"

    def url(self, name: str) -> str:
        return f"http://{self._advertised(name)}:{HTTP_PORT}"

    def _advertised(self, name: str) -> str:
        return self.hostname(name) if self._uses_hostnames else self.servers[name].ip

    def output(self, name: str) -> str:
        """Return what a server's agents have printed and logged."""
        return "\n".join(line.text for line in self.recorder.output if line.host == name)

    def status(self, name: str) -> ServerStatus | None:
        """Return a server's status, even while it's paused, or None if the server is down."""
        process, agent = self.servers[name].process, self.servers[name].agent
        if process is None or agent is None:
            return None
        with as_running_loop(process.loop):
            return process.call(lambda: agent.node.status(measured=False))

    def last_retransmission_s(self, name: str) -> float:
        """Return when a host last resent lost data on an open connection, or when it will. That's 0 if it never has."""
        return self._environment.subnet.retransmits_at.get(name, 0.0)

    def leader(self) -> str | None:
        """Return the name of the leader with the highest term, or None. Paused servers are included."""
        terms = {name: host.leader_term for name, host in self.servers.items() if host.leader_term}
        return max(terms, key=terms.__getitem__, default=None)

    # Servers

    def configure(self, name: str, changes: Mapping[str, Any]) -> None:
        """Change dotted keys in a server's configuration file. A value of None removes its key.

        By default, a server expects and joins the initial servers. The agent reads the file at startup and on SIGHUP.
        """
        self._own_configs.setdefault(name, {}).update(changes)
        self.servers[name].config_files.write(CONFIG_FILE, json.dumps(_nested(self.settings(name))).encode())

    def settings(self, name: str) -> dict[str, Any]:
        """Return the dotted keys of a server's configuration."""
        return {
            "name": name,
            "data_dir": DATA_DIR.as_posix(),
            "bind_addr": self.servers[name].ip,
            "advertise.rpc": self._advertised(name),
            "advertise.http": self._advertised(name),
            "server.enabled": True,
            "server.bootstrap_expect": len(self._initial_names),
            "server.server_join.retry_join": [self.rpc_address(other) for other in self._initial_names],
            "raftsim.fast_first_election": False,  # leaves time to inject faults before the first election
            **self._shared_config,
            **self._own_configs[name],
        }

    def add(self, name: str, config: Mapping[str, Any] | None = None) -> None:
        """Start a new server with an empty disk. Raises ValueError if the name is taken."""
        self.add_host(name)
        self._record_fault("add", name)
        self.configure(name, config or {})
        self.servers[name].start()

    def add_host(self, name: str) -> None:
        """Add a server without starting it. Raises ValueError if the name is taken."""
        if name in self.hosts:
            raise ValueError(f"a host named {name} already exists")
        host = AgentHost(name, next(self._free_ips), self._environment, self._disk_model)
        self.hosts[name] = self.servers[name] = host
        self.dns.publish(self.hostname(name), host.ip)

    def add_region(self, name: str) -> str:
        """Start the only server of a region without ACLs, and return its URL. Its host has the region's name."""
        self.add_outsider(name, {"region": name, "server.bootstrap_expect": 1})
        return f"http://{self.hosts[name].ip}:{HTTP_PORT}"

    def add_outsider(self, name: str, config: Mapping[str, Any], ip: str = "") -> Recorder:
        """Start an agent that isn't one of `servers`, but has their gossip key and Raft protocol.

        The world's observers don't get its events. Returns the recorder that does.
        """
        recorder = Recorder(self.timeline, ())
        recorder.output = self.recorder.output
        recorder.invariants.violations = self.recorder.invariants.violations
        environment = replace(self._environment, recorder=recorder)
        host = self.hosts[name] = AgentHost(name, ip or next(self._free_ips), environment, DiskModel())
        values = {
            "name": name,
            "data_dir": DATA_DIR.as_posix(),
            "bind_addr": host.ip,
            "server.enabled": True,
            **{key: self._shared_config.get(key) for key in ("server.encrypt", "server.raft_protocol")},
            **config,
        }
        host.config_files.write(CONFIG_FILE, json.dumps(_nested(values)).encode())
        host.start()
        return recorder

    def add_balancer(
        self, ip: str, backends: Callable[[], Sequence[str]], on_choice: Callable[[str], None] = lambda _: None
    ) -> None:
        """Send each host's connections to `ip` to the servers in `backends()` in turn, which may include that host.

        `on_choice` is called with the IP address that each connection goes to.
        """
        turns: dict[str, int] = {}

        def choose(source: str) -> str:
            names = backends()
            turn = turns[source] = turns.get(source, Random(f"{self.seed}/{ip}/{source}").getrandbits(16)) + 1
            backend_ip = self.servers[names[turn % len(names)]].ip if names else ip
            on_choice(backend_ip)
            return backend_ip

        self._environment.subnet.balancers[ip] = choose

    def move(self, name: str, ip: str = "") -> str:
        """Power off a server, give it `ip` or an unused address, and return the address. This doesn't update DNS."""
        self.power_off(name)
        ip = self.servers[name].ip = ip or next(self._free_ips)
        self.configure(name, {})
        return ip

    # Process, clock, and disk primitives. faults/kinds describes those without a docstring.

    def is_up(self, name: str) -> bool:
        return self.hosts[name].is_up

    def is_paused(self, name: str) -> bool:
        process = self.hosts[name].process
        return process is not None and process.is_paused

    def signal(self, name: str, number: int) -> None:
        """Send a signal, which ends the process unless it has a handler. For SIGSTOP, use `pause` instead."""
        self._record_fault("signal", name, str(int(number)))
        self._process(name).signal(number)

    def power_off(self, name: str) -> None:
        """Cut a host's power until it's restarted. Unsynced data may be lost, and its peers aren't notified."""
        self._record_fault("power off", name)
        self.hosts[name].power_off()

    def crash(self, name: str) -> None:
        """Kill a server. As in `World`, but unlike after a plain SIGKILL, unsynced data may be lost."""
        self._record_fault("crash", name)
        self.servers[name].crash()

    def stop(self, name: str) -> None:
        """Send SIGTERM. The server is immediately treated as down, although its process needs time to exit."""
        self._record_fault("stop", name)
        self.servers[name].stop()

    def restart(self, name: str) -> None:
        self._record_fault("restart", name)
        self.servers[name].start()

    def wipe(self, name: str) -> EffectCount:
        had_data = self.disk(name).files.is_dir(LOG_DIR)
        self.detach_disk(name)
        return lambda: had_data

    def detach_disk(self, name: str) -> Disk:
        """Kill a server, give it an empty disk, and return its old disk, which may lose unsynced data."""
        self._record_fault("wipe", name)
        return self.servers[name].replace_disk()

    def attach_disk(self, name: str, disk: Disk) -> Disk:
        """Kill a server, give it a disk that was detached from any server, and return the disk that this replaces."""
        if self.disk(disk.host) is disk:
            raise ValueError(f"can't attach a disk to {name}: it's still attached to {disk.host}")
        self._record_fault("attach disk", name, disk.host)
        return self.servers[name].replace_disk(disk)

    def pause(self, name: str) -> EffectCount:
        process = self._process(name)
        process.is_paused = True
        self.hosts[name].emit(PAUSE, None)
        before = process.delayed_turns
        return lambda: process.delayed_turns - before

    def resume(self, name: str) -> None:
        self._process(name).resume()
        self.hosts[name].emit(RESUME, None)

    def _process(self, name: str) -> Process:
        process = self.hosts[name].process
        if process is None:
            raise ValueError(f"{name} is not running")
        return process

    def set_clock(self, name: str, *, rate: float = 1.0, jump_s: float = 0.0) -> EffectCount:
        self.hosts[name].clock.set(rate, jump_s)
        self._record_fault("clock", name, repr(rate), repr(jump_s))
        since = self.now
        return lambda: self.is_up(name) and self.now > since

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        self._record_fault("slow apply", name, repr(apply_s))
        host = self.servers[name]
        host.apply_s = apply_s
        before = host.slow_applies
        return lambda: host.slow_applies - before

    def disk(self, name: str) -> Disk:
        return self.servers[name].disk

    # Link primitives

    @contextmanager
    def rejecting_connections(self, name: str) -> Iterator[None]:
        """Reset a host's connections, and fail new ones with EHOSTUNREACH until the block ends."""
        self._record_fault("reject connections", name, "1")
        self._environment.subnet.unroutable[name] += 1
        if process := self.hosts[name].process:
            process.sockets.reset_connections()
        yield
        self._environment.subnet.unroutable[name] -= 1
        if not self._environment.subnet.unroutable[name]:
            self._record_fault("reject connections", name, "0")

    def cut_links(self, links: Collection[Link]) -> None:
        for link in sorted(set(links) - self.links.cuts):
            self._record_fault("cut", *link)
            self.links.cuts.add(link)

    def heal(self, but: Collection[Link] = ()) -> None:
        remaining = self.links.cuts.intersection(but)
        self._record_fault("heal")  # In a trace, this clears all cuts.
        self.links.cuts.clear()
        self.cut_links(remaining)

    def change_links(self, changes: LinkChanges) -> None:
        for link in self.links.change(changes):
            self._record_fault("link", *link, difference(self.links.model(link), self.links.baseline(link)) or "None")

    def clog_links(self, links: Collection[Link], for_s: float, *, may_shorten: bool) -> None:
        for link in sorted(links):
            remaining_s = self.links.clogged_until.get(link, self.now) - self.now
            duration_s = for_s if may_shorten else max(for_s, remaining_s)
            self._record_fault("clog", *link, repr(duration_s))
            self.links.clogged_until[link] = self.now + duration_s

    def end_clogs(self, but: Collection[Link] = ()) -> None:
        clogged = [link for link, until in self.links.clogged_until.items() if until > self.now and link not in but]
        self.clog_links(clogged, 0, may_shorten=True)
        self.links.clogged_arrivals.release()


def _nested(values: Mapping[str, Any]) -> dict[str, Any]:
    document: dict[str, Any] = {}
    for dotted_key, value in values.items():
        if value is not None:
            *block_names, key = dotted_key.split(".")
            block = document
            for block_name in block_names:
                block = block.setdefault(block_name, {})
            block[key] = value
    return document
