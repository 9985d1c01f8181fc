"""The interface of the cluster that a scenario runs on, and its clients. `SimTarget` and `LiveTarget` implement it."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence, Sized
from dataclasses import dataclass, field
from random import Random
from typing import Any, Final, Literal, Protocol
from urllib.parse import quote

from raftsim.check import Operation
from raftsim.check.violation import Violation
from raftsim.machine.variables import put_command
from raftsim.raft.config import LEARNER, REMOVE, VOTER
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command, Outcome, Query
from raftsim.sim.clients import Choose, Load, Mix
from raftsim.sim.reference_machine import Samples
from raftsim.sim.world import World

# The reads and writes of variables that a scenario sends by itself, and their commands for the state machine.

NAMESPACE: Final = "default"
ITEM: Final = "value"  # the only item of every variable that a scenario writes


@dataclass(frozen=True, slots=True)
class WriteVariable:
    path: str
    value: str


@dataclass(frozen=True, slots=True)
class ReadVariable:
    """Linearizable. ok value: {"variable": {"Items": {"value": str}, ...} or None}."""

    path: str


Ask = WriteVariable | ReadVariable | Command | Query  # the last two go to the state machine as they are


def request_of(ask: Ask, time_ns: int, samples: Samples | None = None) -> Command | Query:
    """`time_ns`: the time of a write, which the variable shows as its modification time.

    `samples`: those of an own machine, which gets one of them in place of this request.
    """
    if isinstance(ask, Command | Query):
        return ask
    if samples is not None:
        return samples.command() if isinstance(ask, WriteVariable) else samples.query()
    if isinstance(ask, WriteVariable):
        return Command(put_command(NAMESPACE, ask.path, {ITEM: ask.value}, None, time_ns))
    return Query(("get", NAMESPACE, ask.path))


# Groups of clients, as a scenario describes them, and the server that each client asks.

MAX_CLIENTS: Final = 64  # in one group
PREFIX: Final = "clients/"  # of the variables that clients read and write


class ServerDirectory(Protocol):
    """The servers, for clients that ask the leader or a server of their zone."""

    @property
    def names(self) -> Sequence[str]: ...

    def leader(self) -> str | None:
        """The leader, None if that server is down."""

    def is_up(self, name: str) -> bool: ...

    def zone_of(self, name: str) -> str | None: ...


@dataclass(frozen=True, slots=True)
class ClientGroup:
    """`rate`: calls a second of the whole group. Groups with the same `keys` share them.

    `sticky`: the clients keep asking the server that led when they first found a leader. Other clients ask any server,
    and another one after a failure. `same_id`: a command with an unknown outcome is sent again under the same id and
    applied once.
    """

    name: str
    count: int = 1
    mix: Mix = field(default_factory=lambda: Mix(PREFIX))
    rate: float = 20.0
    sticky: bool = False
    zone: str | None = None  # the clients ask servers of this zone, as long as one of them is up
    same_id: bool = False

    def load(self) -> Load:
        """The load that the clients of this group produce."""
        return Load(self.count, self.mix, sessions=self.same_id, think_s=self.count / self.rate)

    def choice(self, servers: ServerDirectory) -> Choose | None:
        """The function that chooses a server for each request; None lets the clients choose at random."""
        first: list[str] = []  # the first leader that sticky clients found

        def first_leader(rng: Random) -> str:
            leader = servers.leader()
            if not first and leader is not None:
                first.append(leader)
            return first[0] if first else rng.choice(servers.names)

        def nearest(rng: Random) -> str:
            near = [name for name in servers.names if servers.is_up(name) and servers.zone_of(name) == self.zone]
            return rng.choice(near or servers.names)

        if self.sticky:
            return first_leader
        return nearest if self.zone is not None else None


# The interface of the cluster that a scenario runs on. `SimTarget` and `LiveTarget` implement it.

Status = Mapping[str, Any]  # as in `NodeView.status` and GET /v1/raftsim/status
EffectCount = Callable[[], int]  # how often a fault had an effect since; True where effects are not counted
Pairs = Collection[tuple[str, str]]  # links in one direction, by the names of servers: (src, dst)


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


@dataclass(frozen=True, slots=True)
class Call:
    """A request to the operator API. `target`: the path with its query. `body`: JSON, or a snapshot archive.

    `reset_index`: the content of the reset file for a lost management token during the request, 0 for no file.
    """

    method: str
    target: str
    body: bytes = b""
    token: str = ""
    reset_index: int = 0


@dataclass(frozen=True, slots=True)
class Reply:
    """The response of the operator API. Status 0: there was no response, and `content` has the reason.

    `outcome`: OK, REFUSED (nothing happened) or UNKNOWN, according to the response.
    """

    status: int
    content: bytes
    outcome: Literal["ok", "refused", "unknown"]

    @property
    def body(self) -> str:
        """The content as text."""
        return self.content.decode(errors="replace")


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


class ServerFault(Protocol):
    """A fault of one server that knows how each world causes it."""

    def simulated(self, world: World, name: str) -> EffectCount: ...

    def live(self, faults: Any, name: str) -> EffectCount:
        """`faults`: the `LiveFaults`, with the processes and the faults that each of them simulates."""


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

    def cause(self, fault: ServerFault, name: str) -> EffectCount:
        """Cause a fault that only one step has."""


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

    def statuses(self) -> Mapping[str, Status | None]:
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


class Action(Protocol):
    """A step or a final check, as a value."""

    async def take(self, context: Any) -> None:
        """Carry it out. `context`: the `RunContext`. Raises `Ended` if that fails."""


# Builds the requests to the operator API that change a cluster: remove a peer, transfer leadership, change members.

# references to servers, and to values of earlier responses, in requests
REFERENCE: Final = re.compile(r"\$\{([a-z][a-z0-9_-]*(?:\.\d{1,2})?)(?:\.(address|name))?\}")
OUTCOME: Final = "X-Raft-Outcome"
# scenario files and the API use the same words
CHANGES: Final = {"voter": VOTER, "non-voter": LEARNER, "remove": REMOVE}
_WORDS: Final = {op: word for word, op in CHANGES.items()}


def remove_peer(id: str) -> Call:
    return Call("DELETE", f"/v1/operator/raft/peer?id={quote(id, safe='')}")


def transfer_leadership(id: str) -> Call:
    return Call("PUT", f"/v1/operator/raft/transfer-leadership?id={quote(id, safe='')}")


def change_members(changes: Iterable[tuple[str, str, str]]) -> Call:
    """`changes`: for each server an op of raft/config.py, the id and the address."""
    listed = [{"op": _WORDS[op], "id": id, "address": address} for op, id, address in changes]
    return Call("PUT", "/v1/raftsim/members", json.dumps({"changes": listed}).encode())


def outcome_of(status: int, header: str | None) -> Literal["ok", "refused", "unknown"]:
    """The outcome of a request. `header`: the header OUTCOME. A server error without that header leaves it unknown."""
    if status < 300:
        return OK
    return REFUSED if header == REFUSED or status < 500 else UNKNOWN
