"""Explores a custom state machine by running every sequence of its sample commands, then restoring it from a snapshot.

Raft delivers the same commands to every server regardless of their contents, which the other modules verify. Given the
same commands, two servers can only differ in the point at which they restored a snapshot.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import islice, product
from typing import Any, Final

from raftsim.machine.base import Machine, run_to_completion
from raftsim.machine.differences import result_text
from raftsim.machine.results import Unsendable, sendable
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.sim.machine_history import describe_request
from raftsim.sim.reference_machine import Reference
from raftsim.sim.sample_requests import ANY_MACHINE, Samples, plain_answer, request_text

AUDITED_ORDERS: Final = 1000  # The simulator's checks are slower, so only the shortest sequences get them.


@dataclass(frozen=True, slots=True)
class ExplorationResult:
    """The result of exploring a state machine.

    `count` is the number of sequences explored. `violation` describes the mismatch after the shortest failing sequence,
    and is empty if there was none. `undecided` says why a check couldn't run, if there was no violation.
    """

    count: int
    complete: bool
    violation: str
    undecided: str = ""


def explore_orders(factory: Callable[[], Machine], entries: int, limit: int) -> ExplorationResult:
    """Explore every sequence of up to `entries` commands, stopping after `limit` sequences."""
    samples = Samples(factory())
    count = 0
    undecided = ""
    orders = (order for length in range(entries + 1) for order in product(samples.commands, repeat=length))
    for order in islice(orders, limit):
        count += 1
        try:
            violation, skipped_replay = _audit(factory, samples, order) if count <= AUDITED_ORDERS else ("", "")
            undecided = undecided or skipped_replay
            violation = violation or _difference(factory, samples, order)
        except USER_ERRORS as error:
            violation = f"the state machine raised {describe_error(error)}"
        if violation:
            return ExplorationResult(count, complete=False, violation=violation)
    return ExplorationResult(count, complete=next(orders, None) is None, violation="", undecided=undecided)


def _audit(factory: Callable[[], Machine], samples: Samples, order: Sequence[bytes]) -> tuple[str, str]:
    """Run the commands and the queries on one replica.

    Returns the first problem that the simulator would report, and the note about a skipped replay. Both may be empty.
    """
    problems: list[str] = []
    reference = Reference(factory, lambda _, problem: problems.append(problem))
    replica = reference.compared("a replica")
    requests: list[bytes | tuple[Any, ...]] = [*order, *samples.queries]
    for index, request in enumerate(requests, 1):
        if request != ANY_MACHINE and isinstance(result := sendable(_execute(replica, index, request)), Unsendable):
            problems.append(f"'{request_text(request)}': {result.problem}")
    reference.check_hash_seeds("a replica")
    return f"after applying {_listed(order)}, {problems[0]}" if problems else "", reference.skipped_replay


def _listed(order: Sequence[bytes]) -> str:
    return ", ".join(f"'{request_text(data)}'" for data in order) or "no commands"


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
            results = f"{result_text(machine, actual)} instead of {result_text(machine, expected)}"
            mismatch = f"{describe_request(machine, request)} returned {results}"
            return f"after applying {_listed(order)} and restarting from a snapshot, {mismatch}"
    return ""


def _execute(machine: Machine, index: int, request: bytes | tuple[Any, ...]) -> Any:
    if isinstance(request, bytes):
        return machine.apply(index, request)
    try:
        return machine.query(request)
    except USER_ERRORS as error:
        return f"refused: {type(error).__name__}"
