"""Carry out a plan without a runbook, as a careful operator does: wait for each step's effect before the next."""

import random
import time
from collections.abc import Callable, Sequence

from tests.trials import network
from tests.trials.cluster import Server
from tests.trials.maintenance.monitor import Monitor
from tests.trials.maintenance.operations import Operations
from tests.trials.maintenance.state import State
from tests.trials.maintenance.steps import Step, label, plan_text
from tests.trials.waiting import SetupError, in_parallel

_RETRY_SECONDS = 15  # etcd rejects changes for 5 s after a member connects.
_REJOIN_SECONDS = 75  # The leader of Nomad or Consul adds running servers once a minute.


class StepFailed(Exception):
    """The product rejected a step, or the step didn't have its effect."""


class Executor:
    def __init__(self, operations: Operations, monitor: Monitor, zones: Sequence[str], rng: random.Random) -> None:
        self._operations = operations
        self._cluster = operations.cluster
        self._monitor = monitor
        self._rng = rng
        self._named = {label(server.index): [server] for server in self._cluster.servers}
        self._zones = dict(enumerate(zones))
        self._removed: set[int] = set()

    def run(self, steps: Sequence[Step]) -> None:
        """Run the steps, but stop once fault tolerance is lost, which decides the trial. Raises StepFailed, Outage."""
        for step in _unrolled(steps):
            if self._monitor.lost_tolerance:
                return
            self._monitor.begin(plan_text([step], {}))
            self._run_step(step)
            self._monitor.state()
        self._check_removals_last()

    def _run_step(self, step: Step) -> None:
        match step.verb:
            case "wait":
                time.sleep(step.amount)
            case "heal":
                network.heal()
                self._wait_for_return([server for server in self._cluster.servers if server.running])
            case "add":
                for name in step.targets:
                    self._add(name, step.zone, voter=step.voter)
            case _:
                servers = [server for target in step.targets for server in self._select(target)]
                if step.bind:
                    self._named[step.bind] = servers
                self._run_on_servers(step, servers)

    def _run_on_servers(self, step: Step, servers: list[Server]) -> None:
        match step.verb:
            case "stop":
                in_parallel(self._cluster.stop, servers)
            case "start":
                self._start(servers)
            case "restart" | "reboot" | "upgrade":
                # Servers that are listed by name restart in turn. Those that one selector matches restart together.
                for group in [servers] if len(step.targets) == 1 else [[server] for server in servers]:
                    in_parallel(self._cluster.stop, group)
                    self._monitor.state()
                    self._start(group)
            case "replace":
                self._replace(servers[0], step)
            case "demote":
                raise StepFailed("the product can't demote a voter")
            case _:
                actions: dict[str, Callable[[Server], None]] = {
                    "crash": self._cluster.kill,
                    "pause": self._cluster.pause,
                    "isolate": self._cluster.isolate,
                    "resume": self._cluster.resume,
                    "wipe": self._wipe,
                    "promote": self._promote,
                    "remove": self._remove,
                    "leave": self._leave,
                    "transfer": self._transfer,
                    "readdress": self._readdress,
                }
                for server in servers:
                    actions[step.verb](server)
                if step.verb == "resume":
                    self._wait_for_return(servers)

    def _select(self, target: str) -> list[Server]:
        if target in self._named:
            return self._named[target]
        state = self._monitor.state()
        followers = [server for server in state.replicating if server != state.leader]
        shuffled = self._rng.sample(state.members, len(state.members))
        selections = {
            "leader": [state.leader],
            "follower": self._rng.sample(followers, len(followers))[:1],
            "follower:2": followers[1:2],
            "any": [self._rng.choice(state.replicating)],
            "all": state.members,
            "minority": shuffled[: (len(shuffled) - 1) // 2],
            "majority": shuffled[: len(shuffled) // 2 + 1],
        }
        in_zone = [index for index, zone in self._zones.items() if target == f"{{zone: {zone}}}"]
        indexes = selections.get(target, in_zone)
        if not indexes:
            raise StepFailed(f"{target} matches no server")
        return [self._cluster.servers[index] for index in indexes]

    def _start(self, servers: list[Server]) -> None:
        stopped = [server for server in servers if not server.running]
        self._boot(stopped)
        self._wait_for_return(stopped)

    def _boot(self, servers: list[Server]) -> None:
        for server in servers:
            self._removed.discard(server.index)
            self._cluster.start(server)
        try:
            in_parallel(self._cluster.unseal, servers)
        except SetupError as error:
            raise StepFailed(str(error)) from None

    def _wait_for_return(self, servers: list[Server]) -> None:
        """Wait until the servers replicate, and until autopilot has given them a vote."""
        has_autopilot = self._cluster.spec.product != "etcd"
        for server in servers:
            if server.index not in self._removed:
                self._wait_for_member(server, voter=has_autopilot)

    def _wait_for_member(self, server: Server, *, voter: bool) -> None:
        def has_joined(state: State) -> bool:
            return server.index in (state.replicating_voters if voter else state.replicating)

        if not has_joined(self._monitor.wait_until(lambda state: has_joined(state) or not server.running)):
            raise StepFailed(f"{server.name} didn't become a working {'voter' if voter else 'member'}")
        server.remember_id(self._cluster.read_id(server))

    def _wipe(self, server: Server) -> None:
        self._cluster.kill(server)
        if self._cluster.data_directory(server).exists():
            self._cluster.wipe(server)

    def _add(self, name: str, zone: str, *, voter: bool) -> Server:
        if name in self._named:
            [server] = self._named[name]
            self._wipe(server)
            server.joining = True
        else:
            server = self._cluster.new_server(name)
            self._named[name] = [server]
        self._zones[server.index] = zone
        self._request(f"add {name}", lambda leader: self._operations.announce(server, leader, voter=voter))
        self._monitor.state()
        self._boot([server])
        self._wait_for_member(server, voter=voter)
        return server

    def _promote(self, server: Server) -> None:
        if server.index not in self._monitor.state().voters:
            self._request(f"promote {server.name}", lambda leader: self._operations.promote(server, leader))
            self._wait_for_member(server, voter=True)

    def _remove(self, server: Server) -> None:
        def is_absent(state: State) -> bool:
            return server.index not in state.members

        def remove(leader: Server) -> bool:
            return is_absent(self._monitor.state()) or self._cluster.remove_member(server.ids[-1], leader)

        state = self._monitor.state()
        successors = [index for index in state.replicating_voters if index != server.index]
        if state.leader == server.index and successors and not self._operations.has_gossip:
            self._transfer(self._cluster.servers[successors[0]])
        self._request(f"remove {server.name}", remove)
        if not is_absent(self._monitor.wait_until(is_absent, _RETRY_SECONDS)):
            raise StepFailed(f"{server.name} is still a member")
        self._removed.add(server.index)

    def _leave(self, server: Server) -> None:
        if self._operations.has_gossip and server.running and not self._operations.leave(server):
            raise StepFailed(f"{server.name} didn't leave")
        self._remove(server)
        self._cluster.stop(server)

    def _replace(self, old: Server, step: Step) -> None:
        if not old.running:
            self._remove(old)
        self._promote(self._add(step.replacement, step.zone or self._zones.get(old.index, ""), voter=False))
        self._leave(old)

    def _transfer(self, target: Server) -> None:
        previous = self._monitor.state().leader
        if previous == target.index:
            return
        self._request(f"transfer to {target.name}", lambda leader: self._operations.transfer(target, leader))
        if self._monitor.wait_until(lambda state: state.leader != previous, _RETRY_SECONDS).leader == previous:
            raise StepFailed("the leader didn't change")

    def _readdress(self, server: Server) -> None:
        if self._operations.has_gossip:
            self._leave(server)
        self._cluster.stop(server)
        self._monitor.state()
        self._cluster.move(server, next_address(server))
        self._request(f"readdress {server.name}", lambda leader: self._operations.update_address(server, leader))
        self._start([server])

    def _request(self, description: str, send: Callable[[Server], bool]) -> None:
        """Send a request to the current leader, and repeat it for a while if it's rejected."""
        deadline = time.monotonic() + _RETRY_SECONDS
        while not send(self._cluster.servers[self._monitor.state().leader]):
            if time.monotonic() > deadline:
                raise StepFailed(f"the product rejected '{description}'")
            time.sleep(2)

    def _check_removals_last(self) -> None:
        running = {index for index in self._removed if self._cluster.servers[index].running}
        if running and self._operations.has_gossip and not self._monitor.lost_tolerance:
            state = self._monitor.wait_until(lambda state: not running.isdisjoint(state.members), _REJOIN_SECONDS)
            if not running.isdisjoint(state.members):
                raise StepFailed("the leader added a removed server again")


def next_address(server: Server) -> str:
    """Return the IP address that the server gets when it next moves."""
    return server.former_ips[-1] if server.former_ips else network.moved_ip(server.index)


def _unrolled(steps: Sequence[Step]) -> list[Step]:
    return [inner for step in steps for inner in (step.body * step.amount if step.verb == "repeat" else [step])]
