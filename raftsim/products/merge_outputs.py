"""Merge several outputs into one description of a cluster. If the outputs disagree, the more cautious reading wins."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from typing import Final

from raftsim.products.facts import RAFTSIM
from raftsim.products.log_lag import compare_across, compare_within
from raftsim.products.observed_cluster import Assumption, Observed, Server, Unreadable
from raftsim.products.registry import FALLBACK, PRODUCTS

_MAX_ENDPOINTS: Final = 16  # for one server

Key = tuple[str, str]  # the name of a field and its value


def merge(outputs: Sequence[Observed]) -> Observed:
    """Merge outputs from the same cluster. Raises Unreadable.

    Earlier outputs take precedence, except that a server is down if any output says so, because some sources are slow
    to notice a crash. The result lists the members only if an output does, and no other output contradicts it.
    """
    cluster_ids = {output.cluster_id for output in outputs} - {""}
    if len(cluster_ids) > 1:
        raise Unreadable("describes different clusters: the cluster IDs don't match")
    first, *others = sorted(map(compare_within, outputs), key=_precedence)
    roster = _Roster(first)
    for output in others:
        roster.add(output)
    product, product_assumed = _product(outputs)
    servers = compare_across(roster.conclude())
    warnings = [warning for output in outputs for warning in output.warnings]
    is_diagnosed = all(output.is_diagnosed for output in outputs)
    if not is_diagnosed:  # a diagnosis already warns about slow servers
        warnings += (
            f"{server.name or server.id} may be too slow for a quorum." for server in servers if server.may_be_slow
        )
    lacks_probes = not is_diagnosed and product == PRODUCTS[RAFTSIM].title
    if lacks_probes:
        warnings.append("A saved status doesn't show that the disks and links work. Run 'raftsim twin' without files.")
    warnings += (
        f"{server.name or server.id} has no entry from the leader's term, which is normal right after an election. "
        "Replace the autopilot report with a new one."
        for server in servers
        if server.lacks_new_term and server.up and not server.sealed
    )
    return Observed(
        product,
        _without_doubtful_states(servers, lacks_probes=lacks_probes),
        lists_members=first.lists_members and not roster.has_conflict,
        has_conflict=roster.has_conflict,
        may_be_split=any(output.may_be_split for output in outputs),
        is_diagnosed=is_diagnosed,
        is_probed=all(output.is_probed for output in outputs),
        warnings=tuple(dict.fromkeys(warnings)),
        product_assumed=product_assumed,
        alarms=tuple(dict.fromkeys(alarm for output in outputs for alarm in output.alarms)),
        cluster_id="".join(cluster_ids),
        errors=tuple(error for output in outputs for error in output.errors),
        autopilot=next((output.autopilot for output in outputs if output.autopilot), None),
        delay_s=next((output.delay_s for output in outputs if output.delay_s), None),
    )


def _without_doubtful_states(servers: Sequence[Server], *, lacks_probes: bool) -> tuple[Server, ...]:
    """Mark doubtful followers as unknown. A model's leader is always up, so they also stand in for a slow one."""
    has_slow_leader = any(server.leader and server.may_be_slow for server in servers)

    def is_doubtful(server: Server) -> bool:
        return not server.leader and (server.may_be_slow or server.lacks_new_term or has_slow_leader or lacks_probes)

    return tuple(replace(server, up=None) if server.up and is_doubtful(server) else server for server in servers)


def _precedence(output: Observed) -> tuple[bool, bool, bool]:
    """Sort member lists first, and then the outputs that identify their servers best."""
    has_real_ids = any(server.has_real_id for server in output.servers)
    has_addresses = any(server.address for server in output.servers)
    return not output.lists_members, not has_real_ids, not has_addresses


def _product(outputs: Sequence[Observed]) -> tuple[str, bool]:
    """Return the product's title, and whether it's only assumed. Forks and raftsim share other products' formats."""
    titles = {output.product for output in outputs if not output.product_assumed}
    specific_titles = [product.title for product in PRODUCTS.values() if product.title in titles - {FALLBACK.title}]
    return specific_titles[-1] if specific_titles else FALLBACK.title, not titles


class _Roster:
    """The servers that are known so far, indexed by everything that identifies them."""

    def __init__(self, first: Observed) -> None:
        self.has_conflict = first.has_conflict
        self._lists_members = first.lists_members
        self._servers: list[Server] = []
        self._positions: dict[Key, int | None] = {}  # None if several servers share the key
        self._responded: set[int] = set()  # the positions of servers that were up in an output other than a member list
        self._unidentified: list[Server] = []  # failed or sealed servers that match no member
        if first.lists_members:
            for server in first.servers:
                self._store(len(self._servers), server)
        else:
            self.add(first)

    def add(self, output: Observed) -> None:
        matched = {position for server in output.servers if (position := self._find(server)) is not None}
        is_identifiable = any(server.has_real_id or server.name for server in output.servers)
        if self._lists_members and is_identifiable and not matched:
            raise Unreadable("describes different clusters: the outputs have no server in common")
        if output.lists_members and len(matched) < len(self._servers):
            self.has_conflict = True
        for server in output.servers:
            self._add_server(server, output)

    def conclude(self) -> tuple[Server, ...]:
        """Return the servers, with every state that follows from the outputs. Raises Unreadable."""
        leader_flags = {server.leader for server in self._servers}
        is_leaderless = False in leader_flags and True not in leader_flags
        voters = {position for position, server in enumerate(self._servers) if server.voter is not False}
        # If only a minority responded, the other servers may not have been queried.
        were_all_queried = self._lists_members and len(voters & self._responded) > len(voters) // 2
        servers = [
            _with_state(server, is_leaderless=is_leaderless, were_all_queried=were_all_queried)
            for server in self._servers
        ]
        return tuple(self._with_unidentified(servers))

    def _add_server(self, detail: Server, output: Observed) -> None:
        position = self._find(detail)
        if position is not None and not _are_distinct(self._servers[position], detail):
            self.has_conflict |= {self._servers[position].voter, detail.voter} == {True, False}
            self._store(position, _combine(self._servers[position], detail))
            if detail.up and not output.lists_members:
                self._responded.add(position)
        elif not self._lists_members:
            if detail.id and not detail.left:
                self._store(len(self._servers), detail)
            elif not detail.id:
                self._unidentified.append(detail)
        elif position is not None and not output.lists_members:
            if detail.up:
                self._store(position, replace(self._servers[position], up=False, assumption=Assumption.REPLACED))
        elif output.lists_members or (detail.has_real_id and not output.may_list_others):
            self.has_conflict = True
            self._store(len(self._servers), detail)
        elif not output.may_list_others and (detail.sealed or detail.up is False):
            self._unidentified.append(detail)

    def _find(self, server: Server) -> int | None:
        """Return the position of the matching server. As a last resort, match an API address by its host."""
        keys = list(_keys(server))
        if not (server.has_real_id or server.address):
            keys += (("host", _host(endpoint)) for endpoint in server.endpoints)
        return next((position for key in keys if (position := self._positions.get(key)) is not None), None)

    def _store(self, position: int, server: Server) -> None:
        self._servers[position : position + 1] = [server]
        raft_hosts = [("host", _host(server.address))] if server.address else []
        for key in (*_keys(server), *raft_hosts):
            self._positions[key] = position if self._positions.get(key, position) == position else None

    def _with_unidentified(self, servers: list[Server]) -> list[Server]:
        """Account for the servers that match no member. Raises Unreadable if that would hide a failure."""
        if not self._lists_members:
            extra = [server for server in self._unidentified if server.sealed or not server.up or not servers]
            return servers + [replace(server, id=f"#{number}") for number, server in enumerate(extra)]
        sealed_count = sum(bool(server.sealed) for server in self._unidentified)
        down_ids = {server.id for server in servers if server.up is False and not server.sealed}
        has_unknown_states = any(server.up is None for server in servers)
        if sealed_count and (has_unknown_states or sealed_count > len(down_ids)):
            raise Unreadable(
                "shows a sealed server without identifying it. Include the command line with its -address, "
                "or add the output of 'operator raft autopilot state' once that shows the server as unhealthy"
            )
        if self._unidentified and has_unknown_states:
            address = self._unidentified[0].id[:80] or "unknown"
            raise Unreadable(
                f"shows a failed server whose address ({address}) matches no member. "
                "Query the members at the addresses that the member list shows"
            )
        has_other_candidate = any(server.up and server.lacks_new_term and not server.sealed for server in servers)
        if sealed_count == len(down_ids) and not has_other_candidate:
            return [replace(server, sealed=True) if server.id in down_ids else server for server in servers]
        return servers


def _keys(server: Server) -> Iterator[Key]:
    """Yield the keys that identify a server, most reliable first."""
    if server.has_real_id:
        yield "id", server.id
    if server.name:
        yield "name", server.name
    if server.address:
        yield "address", server.address
    for endpoint in filter(None, server.endpoints):
        yield "endpoint", endpoint


def _host(address: str) -> str:
    return address.rpartition(":")[0] or address


def _are_distinct(first: Server, second: Server) -> bool:
    """Return whether two servers have different IDs. With Raft protocol 2, the ID is just the address."""
    are_comparable = all(server.has_real_id and server.id != server.address for server in (first, second))
    return are_comparable and first.id != second.id


def _combine(server: Server, detail: Server) -> Server:
    """Fill in the server's missing fields from `detail`. Bad news from either one is kept."""
    missing = [fact.name for fact in fields(Server) if getattr(server, fact.name) in ("", None)]
    combined = replace(server, **{name: getattr(detail, name) for name in missing})
    return replace(
        combined,
        up=False if detail.up is False else combined.up,
        healthy=False if detail.healthy is False else combined.healthy,
        log_index=max((index for index in (server.log_index, detail.log_index) if index is not None), default=None),
        unapplied=max(server.unapplied, detail.unapplied),
        may_be_slow=server.may_be_slow or detail.may_be_slow,
        lacks_new_term=server.lacks_new_term or detail.lacks_new_term,
        sealed=detail.sealed or combined.sealed,
        endpoints=tuple(dict.fromkeys(server.endpoints + detail.endpoints))[:_MAX_ENDPOINTS],
    )


def _with_state(server: Server, *, is_leaderless: bool, were_all_queried: bool) -> Server:
    """Return the server with `up` filled in, if the outputs support a conclusion."""
    if server.up and server.healthy is False and not server.leader and not is_leaderless:
        return replace(server, up=False, assumption=Assumption.UNHEALTHY)
    if server.up is not None:
        return server
    if server.leader:
        return replace(server, up=True)
    if server.healthy is False:
        return replace(server, up=False, assumption=Assumption.UNHEALTHY)
    if were_all_queried:
        return replace(server, up=False, assumption=Assumption.NO_RESPONSE)
    if is_leaderless:
        return replace(server, up=False, assumption=Assumption.NO_LEADER)
    return server
