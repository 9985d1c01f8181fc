"""The requests that simulated clients send to a custom state machine, taken from its `sample_requests`."""

from __future__ import annotations

from itertools import count
from random import Random
from typing import Any, Final

import msgpack

from raftsim.check import Operation
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.base import sample_requests
from raftsim.machine.sessions import Sessions
from raftsim.server.requests import Command, Query
from raftsim.trace import command_text

COMMAND: Final = "command"  # the functions of operations
QUERY: Final = "query"
ANY_MACHINE: Final = (AUTOPILOT.name,)  # a query that every server answers, whatever its machine


class Samples:
    """The sample requests of `machine`. They take the place of a `Mix` of reads and writes of variables."""

    def __init__(self, machine: object) -> None:
        self.commands, queries = sample_requests(machine)
        self.queries = queries or [ANY_MACHINE]
        self.has_sessions = isinstance(machine, Sessions)
        self._numbers = count()

    def command(self) -> Command:
        """Another command with every call, from the first one again after the last. Raises RuntimeError without any."""
        if not self.commands:
            raise RuntimeError("the state machine has no sample_requests, so clients know no command for it")
        return Command(self.commands[next(self._numbers) % len(self.commands)])

    def query(self) -> Query:
        """As `command`."""
        return Query(self.queries[next(self._numbers) % len(self.queries)])

    def script(self, name: str, rng: Random) -> SampleScript:
        """The operations of one client."""
        return SampleScript(name, self, rng)


class SampleScript:
    """Draws the operations of one client, as `Script` in workload.py does. Half of them are queries."""

    def __init__(self, name: str, samples: Samples, rng: Random) -> None:
        self._name = name
        self._samples = samples
        self._rng = rng

    def next(self, now: float) -> tuple[Operation, Command | Query]:
        """An operation that begins now, and the request for it."""
        if self._rng.random() < 0.5:
            query = self._rng.choice(self._samples.queries)
            return Operation(self._name, QUERY, "", request_text(query), None, now), Query(query)
        data = self._rng.choice(self._samples.commands)
        return Operation(self._name, COMMAND, "", request_text(data), None, now), Command(data)

    def answered(self, operation: Operation, answer: Any, now: float) -> None:
        """Record the machine's answer."""
        operation.output = plain_answer(answer)
        operation.returned = now


def plain_answer(answer: Any) -> Any:
    """The answer as a client gets it, by MessagePack. Raises TypeError for an object that has no such form."""
    packed: bytes = msgpack.packb(answer)
    return msgpack.unpackb(packed, strict_map_key=False)


def request_text(request: bytes | tuple[Any, ...]) -> str:
    """A command or a query for people."""
    return repr(request) if isinstance(request, tuple) else command_text.command(request.hex())
