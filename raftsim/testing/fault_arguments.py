"""Turns the arguments of the fixtures' `inject` and `disk` methods into faults from the catalog."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from math import inf
from random import Random
from typing import Final, TypedDict, cast

from raftsim.faults import parameters
from raftsim.faults.catalog import ALIASES, DISK_FAULTS, FAULTS
from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.faults.kinds.clocks import DriftClock
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, CutLinks
from raftsim.faults.parameters import REPAIR_KEY
from raftsim.faults.partition_shapes import Link
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.fault_parameters import FOREVER, read_parameters
from raftsim.scenario.language.python_values import field_of
from raftsim.scenario.language.read_clocks import read_drift
from raftsim.scenario.language.read_network import LINK, changes
from raftsim.scenario.language.yaml_fields import Block, Field, Notes
from raftsim.testing.durations import to_seconds

# The faults of a scenario's `link` step, which affect the links from some hosts to others
LINK_FAULTS: Final = (CutLinks.name, ClogLinks.name, ChangeLinks.name)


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


def disk_fault(server: str, options: DiskOptions, election_s: float) -> AnyFault | None:
    """Return the fault that the arguments to `disk` specify, or None for a repair. Raises ClusterError."""
    keys = (*DISK_FAULTS, REPAIR_KEY)
    if len(options) != 1 or not options.keys() <= {*keys}:
        raise ClusterError(f"specify exactly one disk fault: {', '.join(keys)}")
    ((key, value),) = options.items()
    if key == REPAIR_KEY:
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
    kind = FAULTS.get(ALIASES.get(name, name))
    if kind is None:
        raise ClusterError(f"unknown fault {name!r} (choose from {', '.join(sorted(FAULTS))})")
    if not issubclass(kind, ServerFault):
        if server:
            raise ClusterError(f"{name!r} affects the whole network, so don't specify a server")
        return kind.for_background(rng, names, _parse(kind, kind.background_parameters(), arguments, election_s))
    if not server:
        raise ClusterError(f"{name!r} requires a server")
    if kind is DriftClock:
        with _block(name, ["drift"], arguments, election_s) as block:
            return DriftClock(server, 1 + block.require("drift", read_drift, 0.0))
    if kind.requires_a_parameter and not arguments:
        raise ClusterError(f"{name!r} requires {' or '.join(repr(each.key) for each in kind.parameters().values())}")
    return kind(server, **_parse(kind, kind.parameters(), arguments, election_s))


def link_fault(name: str, links: frozenset[Link], arguments: Mapping[str, object], election_s: float) -> AnyFault:
    """Return one of the LINK_FAULTS. Raises ClusterError."""
    if not links:
        raise ClusterError(f"{name!r} requires two different servers")
    if name == CutLinks.name:
        with _block(name, ["to"], arguments, election_s):
            return CutLinks(links)
    if name == ClogLinks.name:
        with _block(name, ["to", "clog"], arguments, election_s) as block:
            return ClogLinks(links, block.require("clog", Field.duration_s, 0.0))
    with _block(name, ["to", *LINK], arguments, election_s) as block:
        changed = changes(block)
    if not changed:
        raise ClusterError(f"{name!r} requires a property (choose from {', '.join(LINK)})")
    return ChangeLinks(links, changed)


def _parse(
    kind: type[AnyFault],
    accepted: Mapping[str, parameters.Parameter],
    arguments: Mapping[str, object],
    election_s: float,
) -> dict[str, object]:
    with _block(kind.name, [parameter.key for parameter in accepted.values()], arguments, election_s) as block:
        return read_parameters(block, accepted, kind.defaults())


@contextmanager
def _block(name: str, keys: Collection[str], arguments: Mapping[str, object], election_s: float) -> Iterator[Block]:
    """Offer a fault's arguments to the scenario parser, and then raise ClusterError if it found a problem."""
    problems = Notes()
    problems.election_s = election_s
    field = field_of({key: FOREVER if value == inf else value for key, value in arguments.items()}, problems)
    yield field.block(repr(name), keys)
    if problems:
        raise ClusterError(f"can't inject {name!r}: {problems[0].text}")
