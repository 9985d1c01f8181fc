"""Explores a custom state machine by running every sequence of its sample commands, then restoring it from a snapshot.

Raft delivers the same commands to every server regardless of their contents, which the other modules verify. Given the
same commands, two servers can only differ in the point at which they restored a snapshot.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import islice, product
from typing import Any

from raftsim.machine.base import Machine, run_to_completion
from raftsim.sim.sample_requests import ANY_MACHINE, Samples, plain_answer, request_text


@dataclass(frozen=True, slots=True)
class ExplorationResult:
    """The result of exploring a state machine.

    `count` is the number of sequences explored. `violation` describes the mismatch after the shortest failing sequence,
    and is empty if there was none.
    """

    count: int
    complete: bool
    violation: str


def explore_orders(factory: Callable[[], Machine], entries: int, limit: int) -> ExplorationResult:
    """Explore every sequence of up to `entries` commands, stopping after `limit` sequences."""
    samples = Samples(factory())
    count = 0
    orders = (order for length in range(entries + 1) for order in product(samples.commands, repeat=length))
    for order in islice(orders, limit):
        count += 1
        if violation := _difference(factory, samples, order):
            return ExplorationResult(count, complete=False, violation=violation)
    return ExplorationResult(count, complete=next(orders, None) is None, violation="")


def _difference(factory: Callable[[], Machine], samples: Samples, order: Sequence[bytes]) -> str:
    """Apply the commands, restore a copy from a snapshot, and describe any difference in the copy's responses."""
    machine, restored = factory(), factory()
    for index, data in enumerate(order, 1):
        machine.apply(index, data)
    run_to_completion(restored.restore(iter([b"".join(machine.snapshot())])))
    queries = [query for query in samples.queries if query != ANY_MACHINE]
    requests: list[bytes | tuple[Any, ...]] = [*queries, *samples.commands, *queries]
    for index, request in enumerate(requests, len(order) + 1):
        expected = plain_answer(_execute(machine, index, request))
        actual = plain_answer(_execute(restored, index, request))
        if actual != expected:
            commands = ", ".join(f"'{request_text(data)}'" for data in order) or "no commands"
            mismatch = f"'{request_text(request)}' returned {actual!r} instead of {expected!r}"
            return f"after applying {commands} and restarting from a snapshot, {mismatch}"
    return ""


def _execute(machine: Machine, index: int, request: bytes | tuple[Any, ...]) -> Any:
    return machine.query(request) if isinstance(request, tuple) else machine.apply(index, request)
