"""Express faults and repairs as scenario steps."""

from collections.abc import Collection, Sequence
from itertools import permutations
from math import isinf
from typing import Final

from raftsim.faults.catalog import STEP_FAULTS
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import ClogLinks, Cut, LinkFault
from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.faults.parameters import Duration
from raftsim.faults.partition_shapes import Link, links_between_groups
from raftsim.faults.table import Repair
from raftsim.scenario.language.fault_parameters import FOREVER
from raftsim.scenario.language.yaml_output import Step, duration

_DECIMAL_PLACES: Final = 9  # the most that the parser accepts


def fault_steps(fault: AnyFault, names: Sequence[str]) -> list[Step]:
    """Return the steps that inject a fault into a cluster of these servers, or nothing if no step can."""
    if isinstance(fault, Cut):
        return _cut_steps(set(fault.links(names)), names)
    if isinstance(fault, ClogLinks):
        return link_steps(fault.targets, names, clog=duration(fault.for_s))
    if isinstance(fault, DiskFault):
        return [{"disk": {"node": fault.server, fault.key(): True, **_values(fault)}}]
    if type(fault) in STEP_FAULTS.values():
        values = _values(fault)
        return [{fault.name: {"node": fault.location, **values} if fault.parameters() else fault.location}]
    return []


def repair_step(repair: Repair) -> Step:
    family, server = repair.family, repair.location
    if issubclass(family, LinkFault):
        return {"heal": "all"}
    if family is Outage:
        return {"restart": server}
    if family is Pause:
        return {"resume": server}
    if family is DiskFault:
        return {"disk": {"node": server, "repair": True}}
    name = next(name for name, kind in STEP_FAULTS.items() if kind.family is family)
    return {"clear_faults": {name: server}}


def _cut_steps(links: set[Link], names: Sequence[str]) -> list[Step]:
    """Return a partition if one has exactly these cuts. Otherwise, cut the links.

    An `isolate` step would also cut off the servers that join later.
    """
    reachable = dict.fromkeys(tuple(dst for dst in names if (src, dst) not in links) for src in names)
    groups = sorted((group for group in reachable if links.isdisjoint(permutations(group, 2))), key=len)
    lists_all = {name for group in groups for name in group} == set(names)
    if links and lists_all and links == links_between_groups(names, groups):
        return [{"partition": [list(group) for group in groups]}]
    return link_steps(links, names, cut=True)


def link_steps(links: Collection[Link], names: Sequence[str], **change: object) -> list[Step]:
    """Return the steps that change these links. Servers with the same receivers share a step."""
    senders: dict[tuple[str, ...], list[str]] = {}
    for src in names:
        if receivers := tuple(dst for dst in names if dst != src and (src, dst) in links):
            senders.setdefault(receivers, []).append(src)
    return [{"link": {"from": _servers(src), "to": _servers(dst), **change}} for dst, src in senders.items()]


def _servers(names: Sequence[str]) -> str | list[str]:
    return names[0] if len(names) == 1 else list(names)


def _values(fault: AnyFault) -> dict[str, object]:
    """Return the parameters that don't have their default values, as a file spells them."""
    defaults = fault.defaults()
    values: dict[str, object] = {}
    for name, parameter in fault.parameters().items():
        value = getattr(fault, name)
        if name in defaults and value == defaults[name]:
            continue
        if isinstance(parameter, Duration):
            values[parameter.key] = FOREVER if isinf(value) else duration(value)
        else:
            values[parameter.key] = round(value, _DECIMAL_PLACES) if isinstance(value, float) else value
    return values
