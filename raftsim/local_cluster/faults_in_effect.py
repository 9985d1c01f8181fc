"""List a local cluster's faults in the scenario language's words, whichever tool injected them."""

import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import permutations
from math import ceil
from typing import Any, Final

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.fault_file import Sections
from raftsim.local_cluster.injected_fault import InjectedFault, Settings
from raftsim.local_cluster.link_fault_groups import CUT, Link, group_link_faults
from raftsim.local_cluster.log_corruption import corrupt_offsets
from raftsim.local_cluster.node_faults import interceptions_in, read_faults

INDEFINITE_S: Final = 1e8  # threshold above which a stall is treated as indefinite
_USUAL_QUEUE_BYTES: Final = 1 << 20  # `NetworkModel`'s default. Importing that class would load the server.
MALFORMED: Final = (AttributeError, KeyError, TypeError, ValueError)  # A user can edit faults.json.
_DISTRIBUTIONS: Final = {"exponential": "exp"}  # the names that differ in a scenario


def faults_in_effect(cluster: LocalCluster) -> list[InjectedFault]:
    """Return the faults of links, servers, and requests. Paused and dead processes are in `LocalCluster.status`."""
    nodes = dict(cluster.nodes)
    credentials = cluster.credentials
    with DeferredSignals(), ThreadPoolExecutor(max(1, len(nodes))) as pool:  # See `query_all`.
        sections = list(pool.map(lambda node: read_faults(node, credentials), nodes.values()))
    by_name = {
        name: {**faults, "rot": corrupt_offsets(node)}
        for (name, node), faults in zip(nodes.items(), sections, strict=True)
    }
    names = {node.plan.id: name for name, node in nodes.items()}
    faults = list_faults(by_name, names, time.monotonic(), deleted={node.id for node in cluster.plan.deleted})
    for aim in interceptions_in(cluster.directory).waiting().values():
        settings = ("request", f"{aim.method} {aim.path}"), ("fault", aim.fault), ("nth", str(aim.nth))
        faults.append(InjectedFault("intercept", (tuple(nodes),), settings))
    return faults


def list_faults(
    by_name: Mapping[str, Sections], names: Mapping[str, str], now_s: float, deleted: AbstractSet[str] = frozenset()
) -> list[InjectedFault]:
    """Convert each server's sections. `names` maps IDs to names, and `now_s` is the monotonic time.

    The links of the servers with the `deleted` IDs no longer exist, so their faults are left out.
    """
    links: defaultdict[Link, dict[str, str]] = defaultdict(dict)
    on_servers: list[InjectedFault] = []
    for name, sections in by_name.items():
        with suppress(*MALFORMED):
            for ends, key, value in _link_settings(name, sections, now_s):
                src, dst = (names.get(end, end) for end in ends)
                if src != dst and deleted.isdisjoint(ends):
                    links[src, dst][key] = value
            on_servers += _server_faults(name, sections, now_s)
    return [*_link_faults(links, list(by_name)), *on_servers]


def _link_settings(name: str, sections: Sections, now_s: float) -> Iterator[tuple[Link, str, str]]:
    links = sections.get("links", {})
    for peer in sections.get("blocked", ()):
        yield from (((name, peer), CUT, ""), ((peer, name), CUT, ""))
    yield from (((src, dst), CUT, "") for src, dst in links.get("cuts", ()))
    for src, dst, until in links.get("clogs", ()):
        if until > now_s:
            yield (src, dst), "clog", _remaining(until, now_s)
    for peer, model in links.get("models", {}).items():
        yield from (((name, peer), key, value) for key, value in _model_settings(model))


def _model_settings(model: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    if delay := _delay(model.get("delay", {})):
        yield "delay", delay
        if model.get("fifo"):
            yield "reorder", "false"
    yield from ((key, f"{model[key] * 100:g}%") for key in ("loss", "duplicate") if model.get(key))
    if "bytes_per_s" in model:
        kilobits = model["bytes_per_s"] * 8 / 1000
        yield "bandwidth", f"{kilobits:g}kbit" if kilobits < 1000 else f"{kilobits / 1000:g}mbit"
        if model.get("queue_bytes", _USUAL_QUEUE_BYTES) != _USUAL_QUEUE_BYTES:
            yield "queue_bytes", str(model["queue_bytes"])


def _link_faults(links: Mapping[Link, Mapping[str, str]], names: Sequence[str]) -> Iterator[InjectedFault]:
    covered: set[Link] = set()
    for group in group_link_faults({link: CUT for link, settings in links.items() if CUT in settings}, names):
        if group.kind in ("isolated", "partition"):
            covered |= group.links
            yield InjectedFault("isolate" if group.kind == "isolated" else "partition", group.sides, is_two_way=True)
    by_settings: defaultdict[Settings, set[Link]] = defaultdict(set)
    for link, settings in sorted(links.items()):
        if remaining := tuple(item for item in settings.items() if item[0] != CUT or link not in covered):
            by_settings[remaining].add(link)
    for shared, affected in by_settings.items():
        yield from merged_links(affected, shared)


def merged_links(links: set[Link], settings: Settings) -> Iterator[InjectedFault]:
    """Cover links that have the same settings with few faults."""
    ends = tuple(sorted({end for link in links for end in link}))
    if len(ends) > 2 and links == set(permutations(ends, 2)):
        yield InjectedFault("link", (ends, ends), settings, is_two_way=True)
        return
    while links:
        stars = [
            *({link for link in links if end in link and link[::-1] in links} for end in ends),
            *({link for link in links if link[side] == end} for side in (0, 1) for end in ends),
        ]
        index, star = max(enumerate(stars), key=lambda entry: len(entry[1]))
        direction, center = index // len(ends), ends[index % len(ends)]
        others = tuple(sorted({end for link in star for end in link} - {center}))
        groups = (others, (center,)) if direction == 2 else ((center,), others)
        yield InjectedFault("link", groups, settings, is_two_way=direction == 0)
        links = links - star


def _server_faults(name: str, sections: Sections, now_s: float) -> Iterator[InjectedFault]:
    groups = ((name,),)
    if sections.get("holds"):
        yield InjectedFault("hold", groups)
    disk = [*_disk_settings(sections.get("disk", {}), now_s), *(("rot", str(at)) for at in sections.get("rot", ()))]
    yield from (InjectedFault("disk", groups, (setting,)) for setting in disk)
    # A jump has no duration, because a repair doesn't set a clock back.
    if (rate := sections.get("clock", {}).get("rate", 1)) != 1:
        yield InjectedFault("clock", groups, (("rate", f"{rate:g}"),))
    if apply_s := sections.get("apply_s"):
        yield InjectedFault("slow", groups, (("apply", _duration(apply_s)),))


def _disk_settings(disk: Mapping[str, Any], now_s: float) -> Iterator[tuple[str, str]]:
    if disk.get("stalled_until", 0) > now_s:
        yield "stall", _remaining(disk["stalled_until"], now_s)
    if disk.get("slow") and "sync" in disk:
        yield "slow", f"{disk['slow']:.0f}"
    elif sync := _delay(disk.get("sync", {})):
        yield "sync", sync
    failing = disk.get("failing", {})
    if "EROFS" in failing.values():
        yield "read_only", ""
    yield from (("fail", operation) for operation, error in failing.items() if error != "EROFS")
    if "room" in disk:
        yield "fill", f"{disk['room']:.0f}"


def _delay(delay: Mapping[str, Sequence[float]]) -> str:
    """Format a distribution, or return "" if it adds no delay."""
    for name, numbers in delay.items():
        values = [_duration(number) for number in (numbers if name == "uniform" else filter(None, numbers))]
        if any(numbers):
            text = values[0] if len(set(values)) == 1 else f"[{', '.join(values)}]"
            return text if name == "uniform" else f"{{{_DISTRIBUTIONS.get(name, name)}: {text}}}"
    return ""


def _remaining(until: float, now_s: float) -> str:
    return f"{ceil(until - now_s)}s" if until - now_s < INDEFINITE_S else "forever"


def _duration(seconds: float) -> str:
    return f"{seconds:g}s" if seconds >= 1 else f"{seconds * 1000:g}ms"
