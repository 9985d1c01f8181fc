"""Turns the arguments of the fixtures' `inject` and `disk` methods into faults from the catalog."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import inf
from random import Random
from typing import Final, TypedDict, cast

from raftsim.faults import parameters
from raftsim.faults.catalog import ALIASES, BACKGROUND_FAULTS, DISK_FAULTS, STEP_FAULTS
from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.faults.parameters import REPAIR_KEYS
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.fault_parameters import FOREVER, read_parameters
from raftsim.scenario.language.python_values import field_of
from raftsim.scenario.language.yaml_fields import Notes
from raftsim.testing.durations import to_seconds

# The other faults have fields that aren't parameters, such as a set of links.
NAMED_FAULTS: Final[dict[str, type[AnyFault]]] = {
    kind.name: kind for kind in (*STEP_FAULTS.values(), *DISK_FAULTS.values(), *BACKGROUND_FAULTS.values())
}


class DiskOptions(TypedDict, total=False):
    """The keyword arguments to `disk`, for type checkers. At run time, the catalog decides what's accepted."""

    stall: Duration
    slow: float
    fail: str
    read_only: bool
    fill: int
    rot: int
    cut_power: int
    lie: bool
    misdirect: int
    repair: bool
    mend: bool


def disk_fault(server: str, options: DiskOptions, election_s: float) -> AnyFault | None:
    """Return the fault that the arguments to `disk` specify, or None for a repair. Raises ClusterError."""
    keys = (*DISK_FAULTS, *REPAIR_KEYS)
    if len(options) != 1 or not options.keys() <= {*keys}:
        raise ClusterError(f"specify exactly one disk fault: {', '.join(keys)}")
    ((key, value),) = options.items()
    if key in REPAIR_KEYS:
        return None
    kind = DISK_FAULTS[key]
    # Scenario files have narrower limits than `disk` has always had, so this doesn't use their parser.
    values = {
        name: to_seconds(cast("Duration", value), election_s) if isinstance(parameter, parameters.Duration) else value
        for name, parameter in kind.parameters().items()
    }
    return kind(server, **values)


def named_fault(
    name: str, server: str, arguments: Mapping[str, object], names: Sequence[str], election_s: float, rng: Random
) -> AnyFault:
    """Return a fault for `server`, or for the network between `names` if `server` is empty. Raises ClusterError."""
    kind = NAMED_FAULTS.get(ALIASES.get(name, name))
    if kind is None:
        raise ClusterError(f"unknown fault {name!r} (choose from {', '.join(sorted(NAMED_FAULTS))})")
    if not issubclass(kind, ServerFault):
        if server:
            raise ClusterError(f"{name!r} affects the whole network, so don't specify a server")
        return kind.for_background(rng, names, _parse(kind, kind.background_parameters(), arguments, election_s))
    if not server:
        raise ClusterError(f"{name!r} requires a server")
    if kind.requires_a_parameter and not arguments:
        raise ClusterError(f"{name!r} requires {' or '.join(repr(each.key) for each in kind.parameters().values())}")
    return kind(server, **_parse(kind, kind.parameters(), arguments, election_s))


def _parse(
    kind: type[AnyFault],
    accepted: Mapping[str, parameters.Parameter],
    arguments: Mapping[str, object],
    election_s: float,
) -> dict[str, object]:
    problems = Notes()
    problems.election_s = election_s
    field = field_of({key: FOREVER if value == inf else value for key, value in arguments.items()}, problems)
    block = field.block(repr(kind.name), [parameter.key for parameter in accepted.values()])
    values = read_parameters(block, accepted, kind.defaults())
    if problems:
        raise ClusterError(f"can't inject {kind.name!r}: {problems[0].text}")
    return values
