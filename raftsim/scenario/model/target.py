"""`Target`, the interface of the cluster that a scenario runs on. `SimTarget` and `LiveTarget` implement it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence, Sized
from typing import Any, Protocol

from raftsim.check import Operation
from raftsim.check.violation import Violation
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.operator_calls import Call, Reply
from raftsim.scenario.model.variable_requests import Ask
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import Outcome
from raftsim.server.status_types import ServerStatus
from raftsim.sim.sample_requests import Samples

EffectCount = Callable[[], int]  # how often a fault had an effect since; True where effects are not counted
Pairs = Collection[tuple[str, str]]  # links in one direction, by the names of servers: (src, dst)


class Target(Protocol):
    """The cluster that a scenario runs on. Servers are called by name; `ids` has their Raft ids."""

    slack: float  # multiplies the limit of every wait

    @property
    def names(self) -> tuple[str, ...]:
        """All servers, members or not."""

    @property
    def ids(self) -> Mapping[str, str]: ...

    def zone_of(self, name: str) -> str | None:
        """The zone that the scenario gave to this server."""

    def address(self, name: str) -> str:
        """The address at which other servers reach this one."""

    @property
    def invariants(self) -> Collection[str]:
        """The names of the invariants that are checked during the whole run."""

    @property
    def faults(self) -> Faults: ...

    def now(self) -> float:
        """Seconds of scenario time since the start."""

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        """The status of every server, None for one that does not answer.

        A status may show later changes, so read it at once. It may stay the same object while the server keeps its
        role, term and committed configuration, and so may the whole result while all servers do.
        """

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        """Let time pass until the predicate holds: True, or False after `limit_s` seconds."""

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        """As `wait`, but the target may suspend its caller, who does other work meanwhile."""

    def is_up(self, name: str) -> bool:
        """Whether the server process runs; it need not answer."""

    def halted(self, name: str) -> str:
        """The reason why a server stopped by itself or did not start; "" if neither happened."""

    def crash(self, name: str) -> None: ...

    def restart(self, name: str) -> None: ...

    @property
    def samples(self) -> Samples | None:
        """The requests to an own state machine, None for Nomad's variables."""

    def lost(self) -> list[str] | None:
        """The commands that were acknowledged and that the leader has not applied; None if that is unknown."""

    def caption(self, kind: str, text: str) -> None:
        """Record a text of a lecture in the trace, if there is one."""

    def submit(self, name: str, ask: Ask) -> Ticket:
        """Send a request to a server as a client does."""

    def call(self, name: str, call: Call) -> CallTicket:
        """Send a request to the operator API of server `name`."""

    @property
    def clients(self) -> Callable[[ClientGroup, str], ClientRun] | None:
        """Starts the clients of a group; their names begin with the given text. None if the target has no clients."""

    def digest(self) -> str | None:
        """A hash of all events, None if the run cannot be repeated exactly."""

    def events(self) -> int | None:
        """The number of events so far, None if it is unknown."""


class Faults(Protocol):
    """The faults of a cluster, except for crashes. Servers are called by name.

    The runner watches every returned `EffectCount`: a run with a fault without effect is vacuous.
    """

    def hold(self, kinds: Any, src: Any, dst: Any, term: Any, index: Any, limit: int | None) -> Held:
        """Hold back messages of these kinds, between these servers, whose term and index pass a Comparison.

        None matches every message.
        """

    def set_links(self, cuts: Pairs, changes: Mapping[tuple[str, str], Mapping[str, Any]]) -> None:
        """Cut these links, and change the models of those: fields of `NetworkModel`. All other links work as usual."""

    def usual_link(self, src: str, dst: str) -> NetworkModel:
        """The model of a link without faults."""

    def clog(self, pairs: Pairs, for_s: float) -> None:
        """Hold back all messages for this time, then deliver them."""

    def link_effects(self, pairs: Pairs, effects: Sequence[str]) -> list[int]:
        """How often each of these effects has occurred on the links so far."""

    def disk(self, name: str, fault: str, value: Any) -> EffectCount:
        """`fault` is a key of the step `disk`. Raises ValueError if the disk has no such byte."""

    def clock(self, name: str, rate: float, jump_s: float) -> EffectCount: ...

    def pause(self, name: str) -> EffectCount: ...

    def resume(self, name: str) -> None: ...

    def stop(self, name: str) -> None:
        """Stop a running server as SIGTERM does."""

    def wipe(self, name: str) -> EffectCount:
        """Replace the disk of a server by an empty one without faults. The server is killed before, and stays down."""

    def add(self, name: str, zone: str | None, raft_protocol: int | None) -> None:
        """Start a new server with an empty disk that is in no configuration.

        The target's `names` and `ids` have it from now on. `raft_protocol`: None for that of the cluster.
        """

    def speak(self, name: str, peer_protocol: int) -> None:
        """Let a server that is down speak this version of the peer protocol from its next start on."""

    def readdress(self, name: str, address: str, *, told: bool) -> None:
        """Start a server that is down at another address, "" for a new one, with its disk. Needs raft protocol 3.

        `told`: it learns the present addresses of the others, which may have moved too.
        """

    def slow_apply(self, name: str, apply_s: float) -> EffectCount:
        """Make a server spend `apply_s` on every entry that it applies."""

    def write_peers_json(self, name: str, members: Mapping[str, bool]) -> EffectCount:
        """Write a peers.json for a server that is down. The effect is a start that uses the file.

        `members` maps each name to whether that server is a voter. Raises ValueError if the file can't be written now.
        """


class InvariantBroken(Exception):
    """A checker found a violation of an invariant; the message describes it."""

    def __init__(self, violation: Violation) -> None:
        super().__init__(str(violation))
        self.violation = violation


class TargetError(Exception):
    """The cluster cannot be started or reached, or does not support a step; the message is one sentence."""


class Ticket(Protocol):
    @property
    def outcome(self) -> Outcome | None:
        """None until the request has ended."""


class CallTicket(Protocol):
    @property
    def reply(self) -> Reply | None:
        """None until the response has arrived or the connection has broken."""


class ClientRun(Protocol):
    """Clients that have started to work."""

    @property
    def operations(self) -> list[Operation]:
        """The operations that have ended, without refused ones."""

    @property
    def idle(self) -> bool:
        """Whether no operation is running."""

    def stop(self) -> None:
        """Begin no new operation. Running ones continue."""

    def unanswered(self) -> list[tuple[float, float]]:
        """When the calls began and ended that have no answer: refused or given up, or running, which end at inf."""

    def history(self) -> list[Operation]:
        """All `operations`, and the running ones as open."""


class Held(Protocol):
    """A hold: messages that match are kept back until they are released."""

    @property
    def held(self) -> Sized:
        """The messages that wait now."""

    @property
    def caught(self) -> int:
        """How many messages the hold has caught so far."""

    @property
    def over(self) -> bool:
        """Whether the hold has ended."""

    def deliver(self, count: int | None = None, *, newest: bool = False) -> int: ...
    def drop(self, count: int | None = None, *, newest: bool = False) -> int: ...
    def duplicate(self, count: int | None = None, *, newest: bool = False) -> int: ...


class Action(Protocol):
    """A step or a final check, as a value."""

    async def take(self, context: Any) -> None:
        """Carry it out. `context`: the `RunContext`. Raises `Ended` if that fails."""
