"""The members of a real cluster, as the outputs of its tools describe them."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final

from raftsim.products.facts import Product, release
from raftsim.products.registry import FALLBACK, product_titled

NO_ANSWER: Final = "it did not answer"
NO_LEADER: Final = "the cluster has no leader"
UNKNOWN: Final = "(unknown)"  # in place of a name: Nomad and Consul have the server in their configuration only


class Unreadable(ValueError):
    """An output that cannot be used. The message fits behind the name of its file."""


@dataclass(frozen=True, slots=True)
class Server:
    """A field is "" or None if the output does not have it.

    `assumption`: why `up` is False without proof. `alarm`: the trouble that the server reports about itself.
    `runs`: its Raft port answers this machine; False only if nothing else shows that it is down.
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


@dataclass(frozen=True, slots=True)
class View:
    """The leader that one server names, by its id or address; "" for none. `term`: 0 if it is not known."""

    server: str
    leader: str
    term: int = 0


@dataclass(frozen=True, slots=True)
class Observed:
    """`lists_members`: the output has every member, and only members. Otherwise it has the servers that answered, or
    those that gossip knows. `asked_all`: every member was asked, so a missing one did not answer. `delay_s`: the median
    and the 99th percentile of the time of a message. `may_be_late`: only reports tell which servers are up.
    """

    product: str  # its title
    servers: tuple[Server, ...]
    lists_members: bool = True
    asked_all: bool = False
    views: tuple[View, ...] = ()
    delay_s: tuple[float, float] | None = None
    may_be_late: bool = False
    status: Mapping[str, Any] | None = field(default=None, compare=False)  # the source, if it's a raftsim status

    @property
    def facts(self) -> Product:
        """The rules and commands of the product, in the oldest release that a server runs."""
        versions = sorted((server.version for server in self.servers if server.version), key=release)
        return product_titled(self.product).at(versions[0] if versions else "")


def merge(outputs: Sequence[Observed]) -> Observed:
    """One description from several outputs of one cluster. Earlier outputs take precedence. Raises Unreadable.

    But a server is down if any output says so, because some sources notice a crash late. A server stays unknown only if
    the cluster works and no output should have shown it.
    """
    merged, *more = sorted(outputs, key=lambda output: not output.lists_members)
    if not merged.lists_members and sum(server.leader is True for server in merged.servers) > 1:
        raise Unreadable("has a leader for each of several regions: add the output of 'operator raft list-peers'")
    silent: set[str] = set()  # most of the others answered
    unanswered: set[str] = set()
    for output in more:
        details = _matching(merged.servers, output.servers)
        if not any(details):
            raise Unreadable("the outputs are of different clusters: they have no server in common")
        if not output.lists_members:
            silent |= _silent(merged.servers, details)
        if output.asked_all:
            unanswered |= {server.id for server, detail in zip(merged.servers, details, strict=True) if detail is None}
        servers = (
            server if detail is None else _filled(server, detail)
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
        )
    leaders = {server.leader for server in merged.servers}
    leaderless = False in leaders and True not in leaders
    if leaderless:  # with a leader, a majority is up, even if this machine can't reach it
        silent |= unanswered
    servers = (_with_state(server, silent, leaderless=leaderless) for server in merged.servers)
    return replace(merged, servers=tuple(servers))


def _silent(members: Sequence[Server], details: Sequence[Server | None]) -> set[str]:
    """The ids of the members that did not answer; none if too few answered, since not all may have been asked."""
    voters = [detail for server, detail in zip(members, details, strict=True) if server.voter is not False]
    answered = sum(detail is not None and detail.up is True for detail in voters)
    if answered <= len(voters) // 2:
        return set()
    return {server.id for server, detail in zip(members, details, strict=True) if detail is None}


def _with_state(server: Server, silent: Collection[str], *, leaderless: bool) -> Server:
    """The server, and whether it is up if the outputs allow a conclusion."""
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
    """For each server the first of `others` with its id or its address. In some outputs the id is the name."""
    places: dict[tuple[str, str], int] = {}
    for place, other in enumerate(others):
        places.setdefault(("id", other.id), place)
        if other.address:
            places.setdefault(("address", other.address), place)
    none = len(others)
    matches = (
        min(places.get(key, none) for key in (("id", server.id), ("id", server.name), ("address", server.address)))
        for server in servers
    )
    return [others[place] if place < none else None for place in matches]


def _filled(server: Server, detail: Server) -> Server:
    """The server with the facts that only `detail` has; down if one of both says so."""
    missing = [fact.name for fact in fields(Server) if getattr(server, fact.name) in ("", None)]
    filled = replace(server, **{name: getattr(detail, name) for name in missing})
    return replace(filled, up=False, runs=filled.runs or None) if detail.up is False else filled
