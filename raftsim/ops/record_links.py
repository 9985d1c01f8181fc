"""Tracks which server holds each link fault, because a request to one server's fault API replaces only its own."""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from math import inf
from typing import Any, Final, NamedTuple

from raftsim.faults.kinds.links import CutLinks
from raftsim.faults.partition_shapes import Link, links_around, links_between_groups
from raftsim.scenario.language.durations import parse_seconds
from raftsim.scenario.language.write_faults import fault_steps, link_steps
from raftsim.scenario.language.write_setup import network_section
from raftsim.scenario.language.yaml_output import Step, duration
from raftsim.server.faults.fault_json import parse_model

LINKS: Final = "links"
BLOCK: Final = "block"
_CUT: Final = "cut"
_CLOG: Final = "clog"


class _Fault(NamedTuple):
    link: Link
    change: str  # _CUT, _CLOG, or a `link` step's properties as JSON
    until: float = inf  # Unix timestamp


class LinkFaultsByServer:
    """`servers` maps IDs to names. Faults from `raftsim cluster` are stored, and the others end with their process."""

    def __init__(self, servers: Mapping[str, str]) -> None:
        self._servers = servers
        self._stored: dict[str, list[_Fault]] = {name: [] for name in servers.values()}
        self._direct: dict[tuple[str, str], list[_Fault]] = {}  # by server, and LINKS or BLOCK

    def store(self, step: Mapping[str, Any], time: float) -> None:
        """Track a link step of `raftsim cluster`, which also stores the faults that the servers already have."""
        for name, faults in self._stored.items():
            self._stored[name] = self._direct.pop((name, LINKS), faults)
        for fault in _faults_of(step, list(self._stored), time):
            src, dst = fault.link
            for holder in {_CUT: fault.link, _CLOG: (dst,)}.get(fault.change, (src,)):
                self._stored[holder].append(fault)

    def replace(self, server: str, request: Mapping[str, Any], unix_offset_s: float) -> None:
        """Track a request to a server. The offset converts its monotonic times."""
        if BLOCK in request:
            peers = [self._servers[id] for id in request[BLOCK] if id in self._servers]
            self._direct[server, BLOCK] = [
                _Fault(link, _CUT) for link in sorted(links_around([server], [server, *peers]))
            ]
        if LINKS in request:
            self._direct[server, LINKS] = list(self._requested(server, request[LINKS], unix_offset_s))

    def end_process(self, server: str) -> None:
        for section in (LINKS, BLOCK):
            self._direct.pop((server, section), None)

    def heal(self) -> None:
        self._stored = {name: [] for name in self._stored}
        self._direct.clear()

    def in_effect(self, names: Sequence[str], time: float) -> list[_Fault]:
        faults = (
            fault
            for name, stored in self._stored.items()
            for fault in (*self._direct.get((name, LINKS), stored), *self._direct.get((name, BLOCK), ()))
        )
        return [fault for fault in dict.fromkeys(faults) if fault.until > time and set(fault.link) <= set(names)]

    def _requested(self, server: str, section: Mapping[str, Any], unix_offset_s: float) -> Iterator[_Fault]:
        """Skip the entries that have no effect on this server, such as a cut between two others."""
        name = self._servers.get
        for src, dst in section.get("cuts", ()):
            if server in (link := (name(src, ""), name(dst, ""))):
                yield _Fault(link, _CUT)
        for src, dst, until in section.get("clogs", ()):
            if name(dst) == server:
                yield _Fault((name(src, ""), server), _CLOG, until + unix_offset_s)
        for peer, model in section.get("models", {}).items():
            properties = network_section(parse_model(model))
            if "delay" not in model:
                del properties["delay"]
            if properties:
                yield _Fault((server, name(peer, "")), json.dumps(properties))


def steps_between(before: Sequence[_Fault], after: Sequence[_Fault], names: Sequence[str], time: float) -> list[Step]:
    """Return the steps that turn one set of faults into another. A scenario can only heal all links at once."""
    removed = set(before) - set(after)
    if not removed:
        return _injections((fault for fault in after if fault not in before), names, time)
    kept = [] if any(fault.change == _CLOG for fault in removed) else [one for one in before if one.change == _CLOG]
    heal: Step = {"heal": "all", **({"keep_clogs": True} if kept else {})}
    return [heal, *_injections((fault for fault in after if fault not in kept), names, time)]


def _injections(faults: Iterable[_Fault], names: Sequence[str], time: float) -> list[Step]:
    groups: dict[tuple[str, float], set[Link]] = {}
    for link, change, until in faults:
        groups.setdefault((change, until), set()).add(link)
    steps = []
    for (change, until), links in groups.items():
        if change == _CUT:
            steps += fault_steps(CutLinks(frozenset(links)), names)
        else:
            steps += link_steps(
                links, names, **{_CLOG: duration(until - time)} if change == _CLOG else json.loads(change)
            )
    return steps


def _faults_of(step: Mapping[str, Any], names: Sequence[str], time: float) -> list[_Fault]:
    if "isolate" in step:
        return [_Fault(link, _CUT) for link in sorted(links_around([step["isolate"]], names))]
    if "partition" in step:
        listed = [name for group in step["partition"] for name in group]
        return [_Fault(link, _CUT) for link in sorted(links_between_groups(listed, step["partition"]))]
    spec = dict(step["link"])
    ends = ([servers] if isinstance(servers := spec.pop(key), str) else servers for key in ("from", "to"))
    links = [(src, dst) for src, dst in product(*ends) if src != dst]
    if _CLOG in spec:
        return [_Fault(link, _CLOG, time + (parse_seconds(spec[_CLOG]) or 0)) for link in links]
    return [_Fault(link, _CUT if _CUT in spec else json.dumps(spec)) for link in links]
