"""Simulate clients that send requests, retry them on other servers, and record every operation and its result.

A client tries one server at a time until a call succeeds or `patience_s` expires. Refused calls are always retried. A
call with an unknown outcome is retried only if that's safe: it must be a query, or a command in a session, which is
applied once no matter how often it's sent. A call that never succeeds remains open in the history. The exception is a
call whose attempts were all refused, because it definitely had no effect.

In a closed loop, a client starts its next call after the previous one finishes. In an open loop, calls start at random
times without waiting for earlier calls, and each call appears as a separate process in the history.
"""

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
from raftsim.server.requests import BAD_RESULT, INVALID, OK, REFUSED, UNKNOWN, Command, Outcome, Query
from raftsim.sim.sample_requests import Samples
from raftsim.sim.workload import Mix, with_values
from raftsim.trace.timeline.write_stalls import TimedRequest

SESSION_RESULTS: Final = Limits().results  # the number of results that a session caches


@dataclass(frozen=True, slots=True)
class Load:
    """The settings for `Clients`, with durations in virtual seconds.

    Each client waits about `think_s` after a response before its next call. To send calls without waiting for
    responses, set `open_loop_interval_s`. A client gives up on a server after `answer_timeout_s`, and on a call after
    `patience_s`.
    """

    clients: int = 4
    mix: Mix = field(default_factory=Mix)
    sessions: bool = True
    open_loop_interval_s: float | None = None  # mean time between a client's calls, or None for a closed loop
    think_s: float = 0.01  # mean time between a response and the next call in a closed loop
    travel_s: float = 0.001  # mean one-way latency between a client and a server
    answer_timeout_s: float = 0.5  # how long a client waits for a response before giving up on a server
    retry_s: float = 0.05  # mean delay before a retry
    patience_s: float = 5.0  # how long a client keeps retrying a call


Choose = Callable[[Random], str]  # returns the name of the server to send to


class ClientTarget(Protocol):
    """The interface that clients need from a cluster, which may be a `World` or a set of live servers."""

    @property
    def names(self) -> tuple[str, ...]:
        """The server names."""

    @property
    def now(self) -> float: ...

    def after(self, delay_s: float, act: Callable[[], None]) -> None: ...

    def submit(self, name: str, request: Command | Query, done: Callable[[Outcome], None]) -> object: ...


class Clients:
    """A group of clients that start immediately and run until `stop` is called. `history()` returns their operations.

    `name` is the prefix for client names. `choose` picks the server for each attempt. By default, a client sticks with
    a server for as long as its requests succeed. `samples` provides requests for a custom state machine and overrides
    `load.mix`.
    """

    def __init__(
        self,
        world: ClientTarget,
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
        self.ended = {OK: 0, REFUSED: 0, UNKNOWN: 0}  # Calls by outcome. A Counter is slow in the compiled build.
        self.stopped = False
        self.operations: list[Operation] = []
        self.in_flight: dict[int, Operation] = {}
        self.failed_calls: list[tuple[Operation, float, str]] = []  # each with its end time and its outcome
        self._rngs = [Random(f"{seed}/client/{number + 1}") for number in range(load.clients)]
        for number, rng in enumerate(self._rngs):
            _Client(self, f"{name}{number + 1}", rng).schedule_next()

    def reseed(self, seed: str) -> None:
        """Reseed the clients' random generators. See `World.reseed`."""
        for number, rng in enumerate(self._rngs):
            rng.seed(f"{seed}/client/{number + 1}")

    def stop(self) -> None:
        """Stop starting new calls. Calls that are already in flight continue."""
        self.stopped = True

    @property
    def outcomes(self) -> Counter[str]:
        """The number of calls that ended as OK, REFUSED, or UNKNOWN. Outcomes with a count of zero are omitted."""
        return +Counter(self.ended)

    @property
    def idle(self) -> bool:
        """Whether all calls have finished."""
        return not self.in_flight

    def unanswered(self, skip: int = 0) -> list[tuple[float, float]]:
        """Return the start and end times of all calls that were refused, have an unknown outcome, or are in flight.

        The end time of an in-flight call is `inf`. The first `skip` calls that failed are omitted.
        """
        failed = [(operation.called, ended_s) for operation, ended_s, _ in self.failed_calls[skip:]]
        return failed + [(operation.called, inf) for operation in self.in_flight.values()]

    def requests(self) -> list[TimedRequest]:
        """Return the times and the outcome of every call, including those that were refused or are in flight."""
        calls: list[tuple[Operation, float | None, str]] = [
            *((operation, operation.returned, OK) for operation in self.operations if operation.returned is not None),
            *self.failed_calls,
            *((operation, None, UNKNOWN) for operation in self.in_flight.values()),
        ]
        return [
            TimedRequest(operation.function, operation.called, ended_s, outcome)
            for operation, ended_s, outcome in calls
        ]

    def history(self) -> list[Operation]:
        """Return every operation that may have taken effect, sorted by call time.

        In-flight operations have no return time.
        """
        return with_values([*self.operations, *self.in_flight.values()])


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

    def schedule_next(self) -> None:
        interval_s = self.load.open_loop_interval_s
        self.world.after(self.random_delay(self.load.think_s if interval_s is None else interval_s), self._next)

    def random_delay(self, mean_s: float) -> float:
        """Return an exponentially distributed delay. `Random.expovariate` is too slow in the compiled build."""
        return -log(1.0 - self.rng.random()) / (1 / mean_s)

    def _next(self) -> None:
        if self._clients.stopped:
            return
        operation, request = self._script.next(self.world.now)
        self._calls += 1
        if self.load.open_loop_interval_s is not None:
            operation.process = f"{operation.process}.{self._calls}"
            self.schedule_next()
        self._clients.in_flight[id(operation)] = operation
        if isinstance(request, Query):
            _Call(self, request, lambda outcome: self._finish(operation, outcome)).send()
        else:
            self._send_command(operation, request.data)

    def _send_command(self, operation: Operation, data: bytes) -> None:
        """Send a command, using the client's session if sessions are enabled."""
        if not self._clients.sessions:
            _Call(self, Command(data), lambda outcome: self._finish(operation, outcome), repeatable=False).send()
        elif self.session is None:
            register = Command(register_command(round(self.world.now * 1e9)))
            _Call(self, register, lambda outcome: self._registered(operation, data, outcome)).send()
        elif self._in_use and self._sequence + 1 - min(self._in_use) >= SESSION_RESULTS:
            self._finish(operation, Outcome(REFUSED))  # The session would evict a result that's still needed.
        else:
            self._sequence += 1
            sequence, session = self._sequence, self.session
            self._in_use.add(sequence)
            command = Command(session_command(session, sequence, data))
            _Call(self, command, lambda outcome: self._applied(operation, session, sequence, outcome)).send()

    def _registered(self, operation: Operation, data: bytes, outcome: Outcome) -> None:
        if outcome.kind != OK:
            self._finish(operation, Outcome(REFUSED))  # The command itself was never sent.
            return
        if self.session is None:
            self.session = outcome.value["value"]
            self._sequence = 0
            self._in_use.clear()
        self._send_command(operation, data)

    def _applied(self, operation: Operation, session: int, sequence: int, outcome: Outcome) -> None:
        if session == self.session:
            self._in_use.discard(sequence)
        if outcome.reason == BAD_RESULT:
            outcome = Outcome(OK)
        elif outcome.kind == OK and outcome.value["outcome"] == sessions.OK:
            outcome = Outcome(OK, outcome.value["value"])
        elif outcome.kind == OK:
            if session == self.session:
                self.session = None
            outcome = Outcome(UNKNOWN)  # An earlier attempt may have been applied.
        self._finish(operation, outcome)

    def _finish(self, operation: Operation, outcome: Outcome) -> None:
        clients = self._clients
        clients.ended[outcome.kind] += 1
        del clients.in_flight[id(operation)]
        if outcome.kind == OK:
            self._script.answered(operation, outcome.value, self.world.now)
        else:
            clients.failed_calls.append((operation, self.world.now, outcome.kind))
        if outcome.kind != REFUSED:  # This comes last, because a live run reads the list from another thread.
            clients.operations.append(operation)
        if self.load.open_loop_interval_s is None:
            self.schedule_next()


class _Call:
    """A request that's retried until it succeeds or `patience_s` expires.

    `done` is called exactly once, with an outcome of OK, REFUSED, or UNKNOWN.
    """

    def __init__(
        self, client: _Client, request: Command | Query, done: Callable[[Outcome], None], *, repeatable: bool = True
    ) -> None:
        self._client = client
        self._request = request
        self._done = done
        self._repeatable = repeatable
        self._choose = client.choose
        self._deadline = client.world.now + client.load.patience_s
        self._maybe_applied = False  # whether an attempt at this command may have taken effect
        self._attempt = 0

    def send(self) -> None:
        """Make one attempt."""
        client = self._client
        self._attempt += 1
        attempt = self._attempt
        server = client.server if self._choose is None else self._choose(client.rng)
        client.world.after(client.random_delay(client.load.travel_s), lambda: self._arrive(attempt, server))
        client.world.after(client.load.answer_timeout_s, lambda: self._answer(attempt, Outcome(UNKNOWN)))

    def _arrive(self, attempt: int, server: str) -> None:
        client = self._client
        # Draw the return latency now, so that the order of random draws doesn't depend on the responses.
        travel_s = client.random_delay(client.load.travel_s)
        client.world.submit(
            server,
            self._request,
            lambda outcome: client.world.after(travel_s, lambda: self._answer(attempt, outcome)),
        )

    def _answer(self, attempt: int, outcome: Outcome) -> None:
        """Handle the outcome of an attempt, unless the attempt was superseded or already has an outcome."""
        if attempt != self._attempt:
            return
        self._attempt += 1  # Ignore any later outcome for this attempt.
        client = self._client
        if outcome.kind == OK or (outcome.reason == INVALID and isinstance(self._request, Query)):
            self._done(outcome)
            return
        client.server = client.rng.choice(client.world.names)
        if outcome.kind == UNKNOWN and isinstance(self._request, Command):
            self._maybe_applied = True
        if (self._maybe_applied and not self._repeatable) or client.world.now >= self._deadline:
            self._done(Outcome(UNKNOWN if self._maybe_applied else REFUSED))
        else:
            client.world.after(client.random_delay(client.load.retry_s), self.send)
