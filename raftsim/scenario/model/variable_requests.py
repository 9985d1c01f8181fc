"""The variable reads and writes that scenarios send, and their translation into state machine requests."""

from dataclasses import dataclass
from typing import Final

from raftsim.machine.variables import put_command
from raftsim.server.requests import Command, Query
from raftsim.sim.sample_requests import Samples

NAMESPACE: Final = "default"
ITEM: Final = "value"  # the only item in each variable that a scenario writes


@dataclass(frozen=True, slots=True)
class WriteVariable:
    path: str
    value: str


@dataclass(frozen=True, slots=True)
class ReadVariable:
    """A linearizable read. On success, the value is {"variable": {"Items": {"value": str}, ...} or None}."""

    path: str


ClientRequest = WriteVariable | ReadVariable | Command | Query  # the last two are passed to the state machine unchanged


def request_of(ask: ClientRequest, time_ns: int, samples: Samples | None = None) -> Command | Query:
    """Translate a scenario's request into a state machine command or query.

    For a write, `time_ns` becomes the variable's modification time. A custom state machine receives one of its
    `samples` instead of the variable request.
    """
    if isinstance(ask, Command | Query):
        return ask
    if samples is not None:
        return samples.command() if isinstance(ask, WriteVariable) else samples.query()
    if isinstance(ask, WriteVariable):
        return Command(put_command(NAMESPACE, ask.path, {ITEM: ask.value}, None, time_ns))
    return Query(("get", NAMESPACE, ask.path))
