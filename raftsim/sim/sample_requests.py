"""Generate client requests for a custom state machine from its `sample_requests`."""

from itertools import count
from random import Random
from typing import Any, Final

import msgpack

from raftsim.check import Operation
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.base import Machine, sample_requests
from raftsim.machine.plain_class import adapter_in
from raftsim.machine.sessions import Sessions
from raftsim.server.requests import Command, Query
from raftsim.trace import command_text

COMMAND: Final = "command"  # values for `Operation.function`
QUERY: Final = "query"
ANY_MACHINE: Final = (AUTOPILOT.name,)  # a query that works with any state machine


class Samples:
    """A state machine's sample requests, which clients use instead of a `Mix` of variable reads and writes."""

    def __init__(self, machine: Machine) -> None:
        self.commands, queries = sample_requests(machine)
        self.queries = queries or [ANY_MACHINE]
        self.has_sessions = isinstance(machine, Sessions)
        # A plain class's derived queries may be refused, for example for a key that doesn't exist.
        self._reliable_queries: list[tuple[Any, ...]] = self.queries if adapter_in(machine) is None else [ANY_MACHINE]
        self._numbers = count()

    def command(self) -> Command:
        """Return the next sample command, cycling through the list. Raises RuntimeError if there are none."""
        if not self.commands:
            raise RuntimeError("the state machine has no sample_requests, so clients have no commands to send")
        return Command(self.commands[next(self._numbers) % len(self.commands)])

    def query(self) -> Query:
        """Return the next query that must succeed, cycling through the list."""
        return Query(self._reliable_queries[next(self._numbers) % len(self._reliable_queries)])

    def script(self, name: str, rng: Random) -> SampleScript:
        """Create the source of operations for one client."""
        return SampleScript(name, self, rng)


class SampleScript:
    """A source of random operations for one client, like `Script` in workload.py. Half of them are queries."""

    def __init__(self, name: str, samples: Samples, rng: Random) -> None:
        self._name = name
        self._samples = samples
        self._rng = rng

    def next(self, now: float) -> tuple[Operation, Command | Query]:
        """Return a new operation that starts at `now`, along with its request."""
        if self._rng.random() < 0.5:
            query = self._rng.choice(self._samples.queries)
            return Operation(self._name, QUERY, "", request_text(query), None, now), Query(query)
        data = self._rng.choice(self._samples.commands)
        return Operation(self._name, COMMAND, "", request_text(data), None, now), Command(data)

    def answered(self, operation: Operation, result: Any, now: float) -> None:
        """Record the state machine's result."""
        operation.output = plain_answer(result)
        operation.returned = now


def plain_answer(result: Any) -> Any:
    """Return a result as a client would see it, after a round trip through MessagePack.

    A client gets None for a result that can't be sent, which its server reports.
    """
    try:
        packed: bytes = msgpack.packb(result)
        return msgpack.unpackb(packed)
    except TypeError, ValueError, OverflowError:
        return None


def request_text(request: bytes | tuple[Any, ...]) -> str:
    """Format a command or query for display."""
    return repr(request) if isinstance(request, tuple) else command_text.command(request.hex())
