"""Clients in virtual time: they send requests, retry them on other servers, and record every operation with its result.

A call is sent to one server after another until there is an answer, or patience ends. A refused call is retried. So is
a call with an unknown outcome, if it is a query or a command of a session, which is applied once however often it is
sent. A call without an answer in the end stays in the history as open, unless every try was refused: then it did not
happen.

In a closed loop a client begins its next call when it has an answer. In an open loop calls begin at random times,
without waiting for earlier ones; each call is a process of its own in the history.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf, log
from random import Random
from typing import Final, Protocol

from raftsim.check import Operation
from raftsim.machine import sessions
from raftsim.machine.session_table import Limits
from raftsim.machine.sessions import register_command, session_command
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command, Outcome, Query
from raftsim.sim.sample_requests import Samples
from raftsim.sim.workload import Mix, with_values

RESULTS: Final = Limits().results  # that a session keeps


@dataclass(frozen=True, slots=True)
class Load:
    """How `Clients` behave. Times are of the virtual clock."""

    clients: int = 4
    mix: Mix = field(default_factory=Mix)
    sessions: bool = True
    open_loop_interval_s: float | None = None  # mean time between the calls of a client; None: a closed loop
    think_s: float = 0.01  # mean time between an answer and the next call of a closed loop
    travel_s: float = 0.001  # mean time from a client to a server, and back
    answer_timeout_s: float = 0.5  # a client gives up a server that is silent for longer
    retry_s: float = 0.05  # mean time before the next try
    patience_s: float = 5.0  # a call is not tried again after this


Choose = Callable[[Random], str]  # the server to ask, by name


class Place(Protocol):
    """The world as clients use it: a `World`, or real servers."""

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the servers."""

    @property
    def now(self) -> float: ...

    def after(self, delay_s: float, act: Callable[[], None]) -> None: ...

    def submit(self, name: str, request: Command | Query, done: Callable[[Outcome], None]) -> object: ...


class Clients:
    """Clients that begin at once and go on until `stop`. `history()` has their operations.

    `name` is the beginning of the clients' names. `choose` picks the server for every try; without it a client stays
    with a server as long as that answers. `samples`: the requests to an own machine, in place of the load's mix.
    """

    def __init__(
        self,
        world: Place,
        load: Load,
        seed: int | str,
        *,
        name: str = "c",
        choose: Choose | None = None,
        samples: Samples | None = None,
    ) -> None:
        self.world = world
        self.load = load
        self.choose = choose
        self.samples = samples
        self.sessions = load.sessions and (samples is None or samples.has_sessions)
        self.ended = {OK: 0, REFUSED: 0, UNKNOWN: 0}  # calls; a Counter is slow in the compiled form
        self.stopped = False
        self.operations: list[Operation] = []
        self.under_way: dict[int, Operation] = {}
        self.given_up: list[tuple[float, float]] = []  # when the calls began and ended that have no answer
        self._chances = [Random(f"{seed}/client/{number + 1}") for number in range(load.clients)]
        for number, rng in enumerate(self._chances):
            _Client(self, f"{name}{number + 1}", rng).begin()

    def redraw(self, seed: str) -> None:
        """Use random numbers from another seed from now on, as `World.reseed` does."""
        for number, rng in enumerate(self._chances):
            rng.seed(f"{seed}/client/{number + 1}")

    def stop(self) -> None:
        """Begin no more calls. Calls that are under way go on."""
        self.stopped = True

    @property
    def outcomes(self) -> Counter[str]:
        """How many calls ended as OK, REFUSED or UNKNOWN. A way in which none ended is not listed."""
        return +Counter(self.ended)

    @property
    def idle(self) -> bool:
        """Whether no call is under way."""
        return not self.under_way

    def unanswered(self) -> list[tuple[float, float]]:
        """When the calls began and ended that have no answer: refused ones, unknown ones, and those under way (inf)."""
        return self.given_up + [(operation.called, inf) for operation in self.under_way.values()]

    def history(self) -> list[Operation]:
        """Every operation that happened or may have, by time of call. Operations that are under way are open."""
        return with_values([*self.operations, *self.under_way.values()])


class _Client:
    def __init__(self, clients: Clients, name: str, rng: Random) -> None:
        self.load = clients.load
        self.world = clients.world
        self.rng = rng
        self.session: int | None = None
        self.server = rng.choice(clients.world.names)
        self.choose = clients.choose
        self._clients = clients
        workload = clients.samples or clients.load.mix
        self._script = workload.script(name, rng)
        self._sequence = 0
        self._in_use: set[int] = set()
        self._calls = 0

    def begin(self) -> None:
        interval_s = self.load.open_loop_interval_s
        self.world.after(self.some(self.load.think_s if interval_s is None else interval_s), self._next)

    def some(self, mean_s: float) -> float:
        """A random time, as `Random.expovariate` draws it, which is slow in the compiled form."""
        return -log(1.0 - self.rng.random()) / (1 / mean_s)

    def _next(self) -> None:
        if self._clients.stopped:
            return
        operation, request = self._script.next(self.world.now)
        self._calls += 1
        if self.load.open_loop_interval_s is not None:
            operation.process = f"{operation.process}.{self._calls}"
            self.begin()
        self._clients.under_way[id(operation)] = operation
        if isinstance(request, Query):
            _Call(self, request, lambda outcome: self._ended(operation, outcome)).go()
        else:
            self._change(operation, request.data)

    def _change(self, operation: Operation, data: bytes) -> None:
        """Send a command, within the client's session if sessions are on."""
        if not self._clients.sessions:
            _Call(self, Command(data), lambda outcome: self._ended(operation, outcome), repeatable=False).go()
        elif self.session is None:
            register = Command(register_command(round(self.world.now * 1e9)))
            _Call(self, register, lambda outcome: self._registered(operation, data, outcome)).go()
        elif self._in_use and self._sequence + 1 - min(self._in_use) >= RESULTS:
            self._ended(operation, Outcome(REFUSED))  # the session would forget the oldest answer
        else:
            self._sequence += 1
            number, session = self._sequence, self.session
            self._in_use.add(number)
            command = Command(session_command(session, number, data))
            _Call(self, command, lambda outcome: self._applied(operation, session, number, outcome)).go()

    def _registered(self, operation: Operation, data: bytes, outcome: Outcome) -> None:
        if outcome.kind != OK:
            self._ended(operation, Outcome(REFUSED))  # the command itself was not sent
            return
        if self.session is None:
            self.session = outcome.value["value"]
            self._sequence = 0
            self._in_use.clear()
        self._change(operation, data)

    def _applied(self, operation: Operation, session: int, number: int, outcome: Outcome) -> None:
        if session == self.session:
            self._in_use.discard(number)
        if outcome.kind == OK and outcome.value["outcome"] == sessions.OK:
            outcome = Outcome(OK, outcome.value["value"])
        elif outcome.kind == OK:
            if session == self.session:
                self.session = None
            outcome = Outcome(UNKNOWN)  # an earlier copy may have been applied
        self._ended(operation, outcome)

    def _ended(self, operation: Operation, outcome: Outcome) -> None:
        clients = self._clients
        clients.ended[outcome.kind] += 1
        del clients.under_way[id(operation)]
        if outcome.kind != REFUSED:
            clients.operations.append(operation)
        if outcome.kind == OK:
            self._script.answered(operation, outcome.value, self.world.now)
        else:
            clients.given_up.append((operation.called, self.world.now))
        if self.load.open_loop_interval_s is None:
            self.begin()


class _Call:
    """One request, sent until it succeeds or the client's patience ends. `done` gets OK, REFUSED or UNKNOWN, once."""

    def __init__(
        self, client: _Client, request: Command | Query, done: Callable[[Outcome], None], *, repeatable: bool = True
    ) -> None:
        self._client = client
        self._request = request
        self._done = done
        self._repeatable = repeatable
        self._choose = client.choose
        self._end = client.world.now + client.load.patience_s
        self._doubt = False  # whether a copy of a command may have happened
        self._try = 0

    def go(self) -> None:
        """Try once."""
        client = self._client
        self._try += 1
        number = self._try
        server = client.server if self._choose is None else self._choose(client.rng)
        client.world.after(client.some(client.load.travel_s), lambda: self._arrive(number, server))
        client.world.after(client.load.answer_timeout_s, lambda: self._answer(number, Outcome(UNKNOWN)))

    def _arrive(self, number: int, server: str) -> None:
        client = self._client
        travel_s = client.some(client.load.travel_s)  # drawn now, so that the order of draws does not depend on answers
        client.world.submit(
            server,
            self._request,
            lambda outcome: client.world.after(travel_s, lambda: self._answer(number, outcome)),
        )

    def _answer(self, number: int, outcome: Outcome) -> None:
        """Handle the answer to a try, if it is the newest try and has no answer yet."""
        if number != self._try:
            return
        self._try += 1  # later answers to this try do not count
        client = self._client
        if outcome.kind == OK:
            self._done(outcome)
            return
        client.server = client.rng.choice(client.world.names)
        if outcome.kind == UNKNOWN and isinstance(self._request, Command):
            self._doubt = True
        if (self._doubt and not self._repeatable) or client.world.now >= self._end:
            self._done(Outcome(UNKNOWN if self._doubt else REFUSED))
        else:
            client.world.after(client.some(client.load.retry_s), self.go)
