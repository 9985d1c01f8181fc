"""Reads the state in an archive, to validate it or to list it as counts and sizes or as plain data."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass
from itertools import chain
from typing import Any, Final, NamedTuple

from raftsim.machine.acl_records import Table
from raftsim.machine.acl_records import pack_table as pack_access
from raftsim.machine.acl_records import unpack_table as unpack_access
from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig
from raftsim.machine.base import Slices, SnapshotCheck, run_to_completion
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.machine.session_table import Limits, Session, pack_table, pieces_of, unpack_table
from raftsim.machine.variable_records import count_variables, scan_state, unpack_state

UNKNOWN: Final = "State"


@dataclass(frozen=True, slots=True)
class Stat:
    """The number and total size of the objects of one kind."""

    name: str
    count: int
    size: int


def check_state(state: Iterable[bytes], check_class: SnapshotCheck | None = None) -> Slices[None]:
    """Raise ValueError if the default state machine would reject `state`. The variables aren't kept in memory.

    With `check_class`, the state must hold a plain class instead of variables.
    """
    _, rest = yield from split_in_slices(state)
    yield from scan_state(rest, lambda _: None) if check_class is None else check_class(rest)


def stats(state: Iterable[bytes], size: int) -> list[Stat]:
    """Return statistics for each kind of object in a state of `size` bytes, largest first.

    An unrecognized state is reported as a single UNKNOWN object.
    """
    try:
        outer, rest = split_state(state)
        count = count_variables(rest)
    except ValueError:
        return [Stat(UNKNOWN, 1, size)]
    session_rows = [session.row(id) for id, session in outer.sessions.items()]
    outer_stats = [
        Stat("Access", len(outer.access.tokens) + len(outer.access.policies), _size(pack_access(outer.access))),
        Stat("Autopilot", 1, _size(AUTOPILOT.head(outer.autopilot))),
        Stat("Scheduler", 1, _size(SCHEDULER.head(outer.scheduler))),
        Stat("Sessions", len(outer.sessions), _size(pack_table(session_rows))),
    ]
    stats = [Stat("Variables", count, size - sum(stat.size for stat in outer_stats)), *outer_stats]
    return sorted((stat for stat in stats if stat.size), key=lambda stat: (-stat.size, stat.name))


def document(state: Iterable[bytes], keep: Callable[[Mapping[str, Any]], bool] = lambda _: True) -> dict[str, Any]:
    """Return the entire state as plain data, without token secrets.

    `keep` filters the objects, and a configuration that it rejects becomes None. Raises ValueError if the state isn't
    in raftsim's format.
    """
    outer, rest = split_state(state)
    _, variables = run_to_completion(unpack_state(rest))
    sections: dict[str, Any] = {
        "Autopilot": _camel_case_keys(asdict(outer.autopilot)),
        "Policies": [_camel_case_keys(policy.view(), "hash") for policy in outer.access.policies.values()],
        "Scheduler": _camel_case_keys(asdict(outer.scheduler)),
        "Sessions": [
            {"ID": id, "Opened": session.opened_ns, "Used": session.used, "Last": session.last()}
            for id, session in outer.sessions.items()
        ],
        "Tokens": [_camel_case_keys(token.view(), "hash", "secret") for token in outer.access.tokens.values()],
        "Variables": [variable.full() for variable in variables],
    }
    return {kind: _filtered(objects, keep) for kind, objects in sections.items()}


def _filtered(objects: Any, keep: Callable[[Mapping[str, Any]], bool]) -> Any:
    if isinstance(objects, list):
        return [item for item in objects if keep(item)]
    return objects if keep(objects) else None


class OuterState(NamedTuple):
    """The layers of state that wrap the variables: access control, configurations, and sessions."""

    access: Table
    autopilot: AutopilotConfig
    scheduler: Any
    sessions: dict[int, Session]


def split_state(state: Iterable[bytes]) -> tuple[OuterState, Iterable[bytes]]:
    """Split a state into its outer layers and the encoded variables.

    Raises ValueError if the state isn't in raftsim's format.
    """
    return run_to_completion(split_in_slices(state))


def split_in_slices(state: Iterable[bytes]) -> Slices[tuple[OuterState, Iterable[bytes]]]:
    access, rest = yield from unpack_access(state)
    autopilot, rest = AUTOPILOT.split_snapshot(rest)
    scheduler, rest = SCHEDULER.split_snapshot(rest)
    pieces = pieces_of(rest)
    sessions, leftover = yield from unpack_table(pieces, Limits())
    return OuterState(access, autopilot, scheduler, sessions), chain([leftover], pieces)


def _size(pieces: Iterable[bytes]) -> int:
    return sum(map(len, pieces))


def _camel_case_keys(plain: Mapping[str, Any], *excluded: str) -> dict[str, Any]:
    return {_camel_case(key): value for key, value in plain.items() if key not in excluded}


def _camel_case(key: str) -> str:
    """Convert a key to CamelCase, so that `min_quorum` becomes `MinQuorum`."""
    return "".join(word.capitalize() for word in key.split("_"))
