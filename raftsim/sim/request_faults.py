"""Applies the faults in faults/request_menu.py to the requests that clients send to a simulated cluster.

Whatever carries the requests reports each one to `RequestFaults.arrive`, and its response to `respond`. Whatever
chooses the faults is one of the `choosers`, and calls `add_strike`. The world's `interceptions` choose after those.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Final, Protocol

from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash
from raftsim.faults.request_menu import OUTAGE_S, Delivery, Part, RequestFault
from raftsim.raft.output import Write
from raftsim.server.requests import TransferLeadership
from raftsim.sim.world import World
from raftsim.trace.events import WRITE, Event

_HANDOVER_S: Final = 0.25  # long enough for a leadership transfer


class Message(Protocol):
    """A request that's about to reach its server, or a response that's about to reach its client."""

    def deliver(self) -> None: ...

    def reset(self) -> None:
        """Discard the message, and reset its connection at both ends."""


@dataclass
class ServerOutage:
    """The time for which a fault kept a server down or cut off. `end_s` is None until the outage ends."""

    fault: Crash | Isolate
    start_s: float
    end_s: float | None = None


@dataclass(eq=False)
class Strike:
    """A fault at one request. It doesn't strike if its moment never comes, such as a response that's never sent."""

    fault: RequestFault
    outage_s: float
    has_struck: bool = False
    is_over: bool = False
    outage: ServerOutage | None = None
    detail: str = ""
    undo: Callable[[], None] | None = field(default=None, repr=False)

    def end(self) -> None:
        """End the outage, deliver what was withheld, and cancel whatever hasn't happened yet."""
        self.is_over = True
        undo, self.undo = self.undo, None
        if undo is not None:
            undo()


@dataclass(eq=False)
class SeenRequest:
    """A client's request. `leader` and `other_voter` describe the cluster at the time when it arrived.

    `other_voter` is a running voter that's neither the leader nor `server`, and that hasn't had an outage if there's
    such a voter. `status` is "" until there's a response.
    """

    number: int
    time_s: float
    server: str
    method: str
    target: str
    is_write: bool
    is_server_up: bool
    is_at_voter: bool
    leader: str | None
    other_voter: str | None
    status: str = ""
    strikes: list[Strike] = field(default_factory=list)

    @property
    def path(self) -> str:
        return self.target.partition("?")[0]

    @property
    def kind(self) -> tuple[str, str]:
        return self.method, self.path

    @property
    def next_leader(self) -> str | None:
        """The voter that a leadership transfer goes to. The server that gets the request is preferred."""
        if self.leader is None:
            return None
        return self.server if self.is_at_voter and self.server != self.leader else self.other_voter

    def allows(self, fault: RequestFault) -> bool:
        """Return whether the fault is possible at this request."""
        if not self.is_server_up or (fault.writes_only and not self.is_write):
            return False
        match fault.name:
            case "kill-leader" | "kill-after-append":
                return self.leader is not None
            case "kill-voter":
                return self.other_voter is not None
            case "move-leader":
                return self.next_leader is not None
            case "isolate-as-leader":
                return self.next_leader == self.server
        return True

    def victim_of(self, fault: RequestFault) -> str | None:
        """Return the server that the fault would kill or cut off."""
        match fault.name:
            case "isolate" | "isolate-early" | "isolate-as-leader":
                return self.server
            case "kill-leader" | "kill-after-append":
                return self.leader
            case "kill-voter":
                return self.other_voter
        return None

    def add_strike(self, fault: RequestFault, outage_s: float = OUTAGE_S) -> Strike:
        """Choose a fault that this request `allows`. Only one of its faults can act on each `Part`."""
        self.strikes.append(strike := Strike(fault, outage_s))
        return strike

    def strike_on(self, part: Part) -> Strike | None:
        return next((strike for strike in self.strikes if strike.fault.part is part and not strike.is_over), None)


class RequestFaults:
    """Each of the `choosers` is called with every request before it reaches its server."""

    def __init__(self, world: World) -> None:
        self.choosers: list[Callable[[SeenRequest], None]] = []
        self._world = world
        self._count = 0
        self._had_outage: set[str] = set()
        self._late: list[tuple[SeenRequest, Strike]] = []

    def arrive(self, server: str, method: str, target: str, message: Message, *, is_write: bool) -> SeenRequest:
        """Handle a request. Without a fault, this delivers it at once and leaves the world unchanged."""
        world = self._world
        leader = world.leader()
        voters = self._running_voters(leader)
        voters.sort(key=self._had_outage.__contains__)
        self._count += 1
        request = SeenRequest(
            self._count,
            world.now,
            server,
            method,
            target,
            is_write,
            is_server_up=world.is_up(server),
            is_at_voter=server in voters,
            leader=leader,
            other_voter=next((name for name in voters if name not in (leader, server)), None),
        )
        for choose in tuple(self.choosers):
            choose(request)
        self._intercept(request)
        pass_on = partial(self._pass_on, request, Part.REQUEST, message)
        if strike := request.strike_on(Part.SERVERS):
            self._strike_servers(request, strike, pass_on)
        else:
            pass_on()
        return request

    def respond(self, request: SeenRequest, status: str, message: Message) -> None:
        """Handle the response to a request. `status` is an HTTP status code or an outcome."""
        request.status = status
        for late, strike in self._late:
            if late.kind == request.kind and late.number < request.number:
                strike.end()
        self._late = [(late, strike) for late, strike in self._late if not strike.is_over]
        self._pass_on(request, Part.RESPONSE, message)

    def _intercept(self, request: SeenRequest) -> None:
        """Let every interception count the request, and the oldest one that's due strike it."""
        due = [each for each in self._world.interceptions if each.count(request.method, request.path)]
        for interception in due:
            fault = interception.aim.fault
            if request.allows(fault) and request.strike_on(fault.part) is None:
                interception.strike = request.add_strike(fault)
                return

    def _record(self, request: SeenRequest, strike: Strike) -> None:
        if not strike.has_struck:
            strike.has_struck = True
            self._world.record_request_fault(request.server, strike.fault, f"{request.method} {request.path}")

    def _running_voters(self, leader: str | None) -> list[str]:
        world = self._world
        node = world.hosts[leader].node if leader else None
        return [name for name in world.alive if node and node.raft.config.is_voter(world.ids[name])]

    def _pass_on(self, request: SeenRequest, part: Part, message: Message) -> None:
        strike = request.strike_on(part)
        if strike is None:
            message.deliver()
            return
        self._record(request, strike)
        match strike.fault.delivery:
            case Delivery.RESET:
                message.reset()
            case Delivery.DELAYED:
                strike.undo = message.deliver
                self._world.after(strike.fault.delay_s, strike.end)
            case Delivery.WITHHELD:
                strike.undo = partial(self._release, strike, message)
                if part is Part.REQUEST:
                    self._late.append((request, strike))

    def _release(self, strike: Strike, message: Message) -> None:
        if strike.fault.part is Part.REQUEST:
            strike.detail = f"delivered at {self._world.now:.3f}s"
        self._world.after(0, message.deliver)

    def _strike_servers(self, request: SeenRequest, strike: Strike, pass_on: Callable[[], None]) -> None:
        victim = request.victim_of(strike.fault) or ""
        match strike.fault.name:
            case "isolate" | "isolate-early":
                self._begin_outage(request, strike, Isolate(victim))
            case "kill-leader" | "kill-voter":
                self._begin_outage(request, strike, Crash(victim))
            case "kill-after-append":
                self._after_append(request, partial(self._begin_outage, request, strike, Crash(victim)))
            case "move-leader" | "isolate-as-leader":
                successor = self._world.ids[request.next_leader or ""]
                self._world.submit(request.leader or "", TransferLeadership(id=successor))
                self._world.after(_HANDOVER_S, partial(self._finish_handover, request, strike, pass_on))
                return
        if strike.fault.delay_s:
            self._world.after(strike.fault.delay_s, pass_on)
        else:
            pass_on()

    def _finish_handover(self, request: SeenRequest, strike: Strike, pass_on: Callable[[], None]) -> None:
        self._record(request, strike)
        has_moved = self._world.leader() == request.next_leader
        strike.detail = f"{request.leader} {'handed' if has_moved else 'tried to hand'} over to {request.next_leader}"
        if strike.fault.name == "isolate-as-leader":
            self._begin_outage(request, strike, Isolate(request.server))
        pass_on()

    def _begin_outage(self, request: SeenRequest, strike: Strike, fault: Crash | Isolate) -> None:
        world = self._world
        if strike.is_over or fault.unmet_precondition(world):
            return
        self._record(request, strike)
        row = world.faults.inject(fault)
        self._had_outage.add(fault.server)
        outage = strike.outage = ServerOutage(fault, world.now)

        def record_end() -> None:
            outage.end_s = world.now

        row.on_end = record_end  # A step can also end the fault.
        strike.undo = partial(world.faults.clear, [row])
        world.after(strike.outage_s, strike.end)

    def _after_append(self, request: SeenRequest, act: Callable[[], None]) -> None:
        """Act at the end of the turn in which the leader next appends an entry, unless the response comes first."""
        listeners = self._world.listeners[WRITE]
        is_waiting = True

        def observe(event: Event) -> None:
            nonlocal is_waiting
            write = event.subject
            if is_waiting and event.node == request.leader and isinstance(write, Write) and write.entries:
                is_waiting = False
                self._world.after(0, partial(listeners.remove, observe))  # The list is being iterated over.
                if not request.status:
                    self._world.after(0, act)

        listeners.append(observe)
