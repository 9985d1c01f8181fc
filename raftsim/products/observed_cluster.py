"""Describe the members of a real cluster, as reported by the product's tools."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final

from raftsim.products.facts import Product, release
from raftsim.products.registry import FALLBACK, product_titled

NO_ANSWER: Final = "it did not answer"
NO_LEADER: Final = "the cluster has no leader"
UNKNOWN: Final = "(unknown)"  # the name shown by Nomad and Consul for a server that's only in the Raft configuration


class Unreadable(ValueError):
    """Raised for output that can't be parsed or used. The message is worded to follow a filename."""


@dataclass(frozen=True, slots=True)
class Server:
    """What's known about one server. Fields that the output doesn't provide are "" or None.

    - `assumption` explains why `up` is False when there's no proof.
    - `alarm` is any problem that the server reports about itself.
    - `runs` is whether its Raft port responds to probes from this machine. It's False only if the port is the sole
      evidence that the server is down.
    - `has_real_id` is false if `id` is only a stand-in, such as a name or an address, which commands must not use.
    - `sealed` means that the process is up but doesn't take part in Raft. The model treats the server as down.
    - `endpoints` has the host:port of each of the server's API addresses.
    """

    id: str
    name: str = ""
    address: str = ""
    voter: bool | None = None
    leader: bool | None = None
    up: bool | None = None
    zone: str = ""
    version: str = ""
    last_contact: str = ""
    assumption: str = ""
    alarm: str = ""
    runs: bool | None = None
    has_real_id: bool = True
    sealed: bool | None = None
    endpoints: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ReportedLeader:
    """The leader that one server reports.

    `leader` is an ID or an address, or "" if the server knows of no leader. `term` is 0 if unknown.
    """

    server: str
    leader: str
    term: int = 0


@dataclass(frozen=True, slots=True)
class Observed:
    """A description of a cluster, based on one or more outputs.

    - `lists_members` is true if the output lists exactly the members. Otherwise, it lists the servers that responded or
      the servers known to gossip.
    - `asked_all` is true if every member was queried, so any missing member failed to respond.
    - `delay_s` is the median and 99th percentile message latency.
    - `may_be_late` is true if reports, which may be out of date, are the only evidence of which servers are up.
    - `alarms` lists the active alarms that make the cluster reject writes, such as NOSPACE.
    """

    product: str  # the product's title
    servers: tuple[Server, ...]
    lists_members: bool = True
    asked_all: bool = False
    views: tuple[ReportedLeader, ...] = ()
    delay_s: tuple[float, float] | None = None
    may_be_late: bool = False
    alarms: tuple[str, ...] = ()
    cluster_id: str = ""
    # The source document, if it's a raftsim status.
    status: Mapping[str, Any] | None = field(default=None, compare=False)

    @property
    def facts(self) -> Product:
        """The product's behavior and commands, for the oldest release that any server is running."""
        versions = sorted((server.version for server in self.servers if server.version), key=release)
        return product_titled(self.product).at(versions[0] if versions else "")


def merge(outputs: Sequence[Observed]) -> Observed:
    """Merge several outputs from the same cluster into one description. Raises Unreadable.

    Earlier outputs take precedence, except that a server is down if any output says so, because some sources are slow
    to notice a crash. A server's state remains unknown only if the cluster is working and none of the outputs should
    have included it.
    """
    merged, *remaining = sorted(outputs, key=lambda output: not output.lists_members)
    if not merged.lists_members and sum(server.leader is True for server in merged.servers) > 1:
        raise Unreadable("has a leader for each of several regions: add the output of 'operator raft list-peers'")
    silent: set[str] = set()  # servers that didn't respond although most others did
    unanswered: set[str] = set()
    for output in remaining:
        details = _matching(merged.servers, output.servers)
        if not any(details):
            raise Unreadable("the outputs are of different clusters: they have no server in common")
        if not output.lists_members:
            silent |= _unresponsive_ids(merged.servers, details)
        if output.asked_all:
            unanswered |= {server.id for server, detail in zip(merged.servers, details, strict=True) if detail is None}
        servers = (
            server if detail is None else _fill_in(server, detail)
            for server, detail in zip(merged.servers, details, strict=True)
        )
        product = output.product if merged.product == FALLBACK.title else merged.product
        merged = replace(
            merged,
            product=product,
            servers=tuple(servers),
            delay_s=merged.delay_s or output.delay_s,
            views=merged.views + output.views,
            asked_all=merged.asked_all or output.asked_all,
            alarms=tuple(dict.fromkeys(merged.alarms + output.alarms)),
        )
    leaders = {server.leader for server in merged.servers}
    leaderless = False in leaders and True not in leaders
    if leaderless:  # If there's a leader, a majority is up, even if this machine can't reach those servers.
        silent |= unanswered
    servers = (_with_state(server, silent, leaderless=leaderless) for server in merged.servers)
    return replace(merged, servers=tuple(servers))


def _unresponsive_ids(members: Sequence[Server], details: Sequence[Server | None]) -> set[str]:
    """Return the IDs of the members that didn't respond.

    If no majority responded, the result is empty, because some members may not have been queried.
    """
    voters = [detail for server, detail in zip(members, details, strict=True) if server.voter is not False]
    answered = sum(detail is not None and detail.up is True for detail in voters)
    if answered <= len(voters) // 2:
        return set()
    return {server.id for server, detail in zip(members, details, strict=True) if detail is None}


def _with_state(server: Server, silent: Collection[str], *, leaderless: bool) -> Server:
    """Return the server with `up` filled in, if the outputs support a conclusion."""
    if server.up is not None:
        return server
    if server.leader:
        return replace(server, up=True)
    if server.id in silent:
        return replace(server, up=False, assumption=NO_ANSWER)
    if leaderless:
        return replace(server, up=False, assumption=NO_LEADER)
    return server


def _matching(servers: Sequence[Server], others: Sequence[Server]) -> list[Server | None]:
    """Match each server to the first of `others` with the same ID or address. Some outputs use the name as the ID."""
    positions: dict[tuple[str, str], int] = {}
    for position, other in enumerate(others):
        positions.setdefault(("id", other.id), position)
        if other.address:
            positions.setdefault(("address", other.address), position)
    no_match = len(others)
    matches = (
        min(
            positions.get(key, no_match)
            for key in (("id", server.id), ("id", server.name), ("address", server.address))
        )
        for server in servers
    )
    return [others[position] if position < no_match else None for position in matches]


def _fill_in(server: Server, detail: Server) -> Server:
    """Fill in the server's missing fields from `detail`. The result is down if either source says so."""
    missing = [fact.name for fact in fields(Server) if getattr(server, fact.name) in ("", None)]
    filled = replace(server, **{name: getattr(detail, name) for name in missing})
    return replace(filled, up=False, runs=filled.runs or None) if detail.up is False else filled
