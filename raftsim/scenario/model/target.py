"""The `Target` interface to the cluster that a scenario runs on: `SimTarget`, `AgentTarget`, or `LiveTarget`."""

from collections.abc import Callable, Collection, Mapping, Sequence, Sized
from typing import Any, Protocol, runtime_checkable

from raftsim.base.command_result import CommandResult
from raftsim.check import Operation
from raftsim.check.violation import Violation
from raftsim.faults.fault import EffectCount
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.deletions import Deletions
from raftsim.scenario.model.meter import Meter
from raftsim.scenario.model.operator_calls import Call, Reply
from raftsim.scenario.model.snapshot_loads import SnapshotLoads
from raftsim.scenario.model.variable_requests import ClientRequest
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import Outcome
from raftsim.server.status_types import ServerStatus
from raftsim.sim.reference_machine import Reference
from raftsim.sim.sample_requests import Samples
from raftsim.trace.timeline.write_stalls import TimedRequest

Pairs = Collection[tuple[str, str]]  # one-way links, as (src, dst) server names


class Target(Protocol):
    """The cluster that a scenario runs on. Servers are identified by name, and `ids` maps names to Raft IDs."""

    slack: float  # multiplier for all wait timeouts

    @property
    def names(self) -> tuple[str, ...]:
        """The names of all servers, including non-members."""

    @property
    def ids(self) -> Mapping[str, str]: ...

    def zone_of(self, name: str) -> str | None:
        """Return the zone that the scenario assigned to this server."""

    def address(self, name: str) -> str:
        """Return the address that other servers use to reach this server."""

    @property
    def invariants(self) -> Collection[str]:
        """The names of the invariants that are checked throughout the run."""

    @property
    def faults(self) -> Faults: ...

    @property
    def fault_table(self) -> FaultTable[Any]:
        """The table that injects and clears faults. A scenario is rejected up front if the world lacks a primitive."""

    @property
    def snapshot_loads(self) -> SnapshotLoads:
        """The snapshots that the servers have loaded. Only simulated servers report them."""

    @property
    def meter(self) -> Meter:
        """The source of the run's figures. The target reports its requests to it."""

    def now(self) -> float:
        """Return the scenario time, in seconds since the start."""

    def wall_ns(self) -> int:
        """Return the Unix time in nanoseconds that a server with an accurate clock reads."""

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        """Return each server's status, or None for a server that isn't responding.

        A status may reflect later changes, so read it immediately. The same status object may be returned for as long
        as the server's role, term, and committed configuration don't change. The whole mapping may likewise be reused
        while that is true of every server.
        """

    def discard_statuses(self) -> None:
        """Make sure that the next call to `statuses` reflects everything that has happened so far."""

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        """Advance time until the predicate holds. Return True if it does, or False after `limit_s` seconds."""

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        """Like `wait`, but the target may suspend the caller so that it can do other work in the meantime."""

    def is_up(self, name: str) -> bool:
        """Return whether the server's process is running, even if it isn't responding."""

    def halted(self, name: str) -> str:
        """Return the reason a server exited on its own or failed to start, or "" if it did neither."""

    def restart(self, *names: str) -> None: ...

    @property
    def samples(self) -> Samples | None:
        """Sample requests for a custom state machine, or None for Nomad's variables."""

    @property
    def reference(self) -> Reference | None:
        """The checker of a simulated custom state machine, or None."""

    def lost(self) -> list[str] | None:
        """Return the acknowledged commands that the leader hasn't applied, or None if that can't be determined."""

    def caption(self, kind: str, text: str) -> None:
        """Record a lecture caption in the trace, if the run is being traced."""

    def submit(self, name: str, ask: ClientRequest) -> Ticket:
        """Send a client request to a server."""

    def call(self, name: str, call: Call) -> CallTicket:
        """Send a request to a server's operator API."""

    @property
    def clients(self) -> Callable[[ClientGroup, str], ClientRun] | None:
        """A function that starts a client group with a given name prefix, or None if clients aren't supported."""

    def digest(self) -> str | None:
        """Return a hash of all events, or None if the run isn't exactly reproducible."""

    def events(self) -> int | None:
        """Return the number of events so far, or None if it's unknown."""

    def logs(self, name: str = "", /) -> str:
        """Return the output of one simulated agent or all of them, or "" if the servers aren't simulated agents."""


class Faults(Protocol):
    """What steps need beyond the fault table: held messages, link statistics, and changes to the servers' setup."""

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> Held:
        """Hold back messages that match the given kinds, senders, recipients, and term and index comparisons.

        A filter of None matches every message.
        """

    def baseline_link(self, src: str, dst: str) -> NetworkModel:
        """Return a link's model as it would be without any faults."""

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        """Return how many times each of these effects has occurred on the links so far."""

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        """Start a new server with an empty disk, without adding it to any configuration.

        The server is added to the target's `names` and `ids`. If `raft_protocol` is None, it uses the cluster's
        protocol.
        """

    def set_peer_protocol(self, name: str, peer_protocol: int) -> None:
        """Set the peer protocol version that a stopped server will use the next time it starts."""

    def readdress(self, name: str, address: str, *, knows_peers: bool) -> None:
        """Start a stopped server at a different address, keeping its data. Requires Raft protocol 3.

        Pass "" to allocate a new address. If `knows_peers` is set, the server is given the current addresses of the
        other servers, which may also have moved.
        """

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        """Write a peers.json file for a stopped server. It takes effect when the server starts and reads the file.

        `members` maps each name to whether that server is a voter. Raises ValueError if the file can't currently be
        written.
        """


@runtime_checkable
class ProductFaults(Protocol):
    """What steps additionally need from a target that can run a real product's servers."""

    def start_leaving(self, name: str) -> bool:
        """Tell a server to leave its gossip pool and exit. Return False if the product has no gossip pool."""


class RunningCommand(Protocol):
    def result(self) -> CommandResult | None:
        """Return the result once all of the command's processes have exited, and None until then."""

    def stop(self) -> None:
        """Stop the command if it's still running, and wait until all of its processes have exited."""


class Commands(Protocol):
    def environment(self, server: str | None) -> dict[str, str]:
        """Return the environment of a command that talks to this server, or to any suitable one."""

    def deletions(self, server: str, indexes: range) -> Deletions:
        """Return what one of raftsim's servers remembers of the deletions at these indexes."""

    def start(self, arguments: Sequence[str], environment: dict[str, str], timeout_s: float) -> RunningCommand:
        """Start a command, which the target stops when it's closed."""


@runtime_checkable
class CommandTarget(Protocol):
    """What the `exec` step additionally needs from a target."""

    @property
    def commands(self) -> Commands: ...


class InvariantBroken(Exception):
    """Raised when a checker finds an invariant violation. The message describes the violation."""

    def __init__(self, violation: Violation) -> None:
        super().__init__(str(violation))
        self.violation = violation


class TargetError(ClusterError):
    """Raised when the cluster can't be started or reached, or doesn't support a step. The message says why."""


class Ticket(Protocol):
    @property
    def outcome(self) -> Outcome | None:
        """The outcome, or None while the request is pending."""


class CallTicket(Protocol):
    @property
    def reply(self) -> Reply | None:
        """The reply, or None until a response arrives or the connection fails."""


class ClientRun(Protocol):
    """A set of clients that have been started."""

    @property
    def operations(self) -> list[Operation]:
        """The finished operations, excluding any that were refused."""

    @property
    def idle(self) -> bool:
        """Whether all operations have finished."""

    def stop(self) -> None:
        """Stop starting new operations. Operations in flight continue."""

    def unanswered(self, skip: int = 0) -> list[tuple[float, float]]:
        """Return the start and end times of calls that were refused, were abandoned, or are still in flight.

        The failed calls are in the order that they ended, without the first `skip`. A call in flight ends at inf.
        """

    def requests(self) -> list[TimedRequest]:
        """Return the times and the outcome of every call."""

    def history(self) -> list[Operation]:
        """Return `operations` plus the in-flight operations, which are marked as pending."""


class Held(Protocol):
    """A hold, which intercepts matching messages and keeps them until they are released."""

    @property
    def held(self) -> Sized:
        """The messages currently being held."""

    @property
    def caught(self) -> int:
        """The total number of messages intercepted so far."""

    @property
    def over(self) -> bool:
        """Whether the hold has ended."""

    def deliver(self, count: int | None = None, *, newest: bool = False) -> int: ...
    def drop(self, count: int | None = None, *, newest: bool = False) -> int: ...
    def duplicate(self, count: int | None = None, *, newest: bool = False) -> int: ...


class Action(Protocol):
    """A step or a final check that can be executed."""

    async def execute(self, context: Any) -> None:
        """Execute the action in `context`, which is a `RunContext`. Raises `Ended` if it fails."""
