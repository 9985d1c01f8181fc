"""Writes the scenario file that describes a real cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, Final

from raftsim.machine.acl_commands import is_uuid
from raftsim.network.addresses import is_address
from raftsim.products.facts import Product
from raftsim.products.observed_cluster import Observed, Server, Unreadable
from raftsim.scenario.language.read_cluster import MAX_NODES, UNKNOWN, VERSION, ZONE
from raftsim.scenario.language.yaml_output import duration, flow
from raftsim.scenario.model import selectors
from raftsim.trace.sentences import printable

_NAME_CHARS: Final = 32
_ZONE_CHARS: Final = 16
_NO_PORT: Final = "it does not answer this machine"


def twin_of(cluster: Observed, name: str, source: str) -> str:
    """The text of the scenario `name`. `source`: the origin of the facts, for the comment. Raises Unreadable."""
    servers = _simulated(cluster.servers)
    names = names_of(servers)
    product = cluster.facts
    able = (server for server in servers if server.leader and server.voter is not False and server.up is not False)
    leader = next((names[server.id] for server in able), None)
    addressed = all(server.id == server.address for server in servers)
    lines = [
        f"# A twin of {product.article} {cluster.product} cluster, from {printable(source)}.",
        *(f"# {line}" for line in _defaults(cluster, servers, product)),
        f"name: {flow(name)}",
        "cluster:",
        f"  product: {product.key}",
        *([f"  version: {flow(product.version)}"] if VERSION.fullmatch(product.version) else []),
        f"  raft_protocol: {2 if addressed else 3}",
        f"  heartbeat: {product.heartbeat}",
        f"  election: [{', '.join(product.election)}]",
        *([f"  leader: {flow(leader)}"] if leader else []),
        "  nodes:",
        *(f"    - {flow(_node(server, names[server.id]))}{_comment(server, names[server.id])}" for server in servers),
    ]
    if not product.has_fast_failover:
        lines.append("settings: {fast_failover: false}  # only raftsim replaces a dead leader before the timeout")
    if cluster.delay_s is not None:
        lines.append(f"network: {{delay: {{long_tail: [{', '.join(map(duration, cluster.delay_s))}]}}}}  # measured")
    return "\n".join([*lines, "steps:", "  - until: {leader: one}", ""])


def summary(cluster: Observed) -> list[str]:
    """The state of the cluster, and the assumptions of its twin, in a line each."""
    servers = _simulated(cluster.servers)
    names = names_of(servers)
    leader = next((names[server.id] for server in servers if server.leader and server.up is not False), None)
    states = [f"{leader} leads" if leader else "no leader is known"]
    down = {names[server.id]: _why_assumed_down(server) for server in servers if server.up is False}
    states += (f"{name} is down" for name, reason in down.items() if not reason)
    assumed = [f"{name} is down ({reason})" for name, reason in down.items() if reason]
    if unknown := [names[server.id] for server in servers if server.up is None]:
        assumed.append(f"{' and '.join(unknown)} {'is' if len(unknown) == 1 else 'are'} up")
    assumed += ["the newest release"] if cluster.facts.older and not cluster.facts.version else []
    assumed.append(f"the default timeouts of {cluster.facts.timeouts_source}")
    assumed += ["0.5 to 2 ms for a message"] if cluster.delay_s is None else []
    return [f"Found: {cluster.product}; {'; '.join(states)}.", f"Assumed: {'; '.join(assumed)}."]


def _why_assumed_down(server: Server) -> str:
    """Return why the server is treated as down, or "" if it's known to be down."""
    if server.assumption:
        return server.assumption
    return _NO_PORT if server.runs is False else ""


def _simulated(servers: Sequence[Server]) -> list[Server]:
    """The servers that a scenario has room for: all voters, and as many non-voters as fit. Raises Unreadable."""
    ids: set[str] = set()
    addresses: set[str] = set()
    for server in servers:
        if server.id in ids or (server.address and server.address in addresses):
            raise Unreadable(f"lists the server {server.id!r} or its address twice")
        ids.add(server.id)
        addresses.add(server.address)
    voters = [server for server in servers if server.voter is not False]
    if not voters:
        raise Unreadable("lists no server with a vote")
    if len(voters) > MAX_NODES:
        raise Unreadable(f"lists {len(voters)} servers with a vote; raftsim simulates at most {MAX_NODES}")
    others = [server for server in servers if server.voter is False][: MAX_NODES - len(voters)]
    simulated = {server.id for server in (*voters, *others)}
    return [server for server in servers if server.id in simulated]


def names_of(servers: Sequence[Server]) -> dict[str, str]:
    """Names for scenario files by id: `n1` for `n1.global` if all names end so. No server gets the name of another."""
    labels = {server.id: server.name.lower().split(".") for server in servers if server.name}
    while all(len(one) > 1 for one in labels.values()) and len({one[-1] for one in labels.values()}) == 1:
        labels = {id: one[:-1] for id, one in labels.items()}
    wanted = {id: _plain("-".join(parts)) for id, parts in labels.items()}
    names: dict[str, str] = {}
    for number, server in enumerate(servers, 1):
        name = wanted.get(server.id, "")
        if not name or name in names.values() or name in selectors.WORDS:
            taken = {*wanted.values(), *names.values()}
            stem = f"{name[: _NAME_CHARS - 3]}-" if name else "n"
            name = next(free for more in count(number) if (free := f"{stem}{more}") not in taken)
        names[server.id] = name
    return names


def _plain(name: str) -> str:
    """The name in the characters that scenario files allow; "" if it has none of them."""
    plain = re.sub(r"[^a-z0-9_]+", "-", name).strip("-")
    return (plain if plain[:1].isalpha() or not plain else f"n{plain}")[:_NAME_CHARS]


def _node(server: Server, name: str) -> dict[str, Any]:
    node: dict[str, Any] = {"id": name}
    if zone := re.sub(r"[^a-z0-9]", "", server.zone.lower())[:_ZONE_CHARS]:
        assert ZONE.fullmatch(zone)
        node["zone"] = zone
    if is_address(server.address):
        node["address"] = server.address
    if is_uuid(server.id):
        node["raft_id"] = server.id
    if server.voter is False:
        node["voter"] = False
    if server.up is not True:
        node["up"] = False if server.up is False else UNKNOWN
    return node


def _comment(server: Server, name: str) -> str:
    """The facts that the keys of the server do not have."""
    own = "" if server.name == name else server.name
    assumption = "its name is not known" if server.up is False and not server.name else server.assumption
    taken = f"taken to be down, because {assumption}" if assumption else ""
    id = "" if is_uuid(server.id) or server.id in (server.address, server.name) else f"id {server.id}"
    contact = f"last contact {server.last_contact}" if server.last_contact else ""
    version = f"version {server.version}" if server.version else ""
    facts = ", ".join(filter(None, (own, taken, id, version, contact)))
    return f"  # {printable(facts)}" if facts else ""


def _defaults(cluster: Observed, servers: Sequence[Server], product: Product) -> Iterator[str]:
    """The facts that the cluster did not tell, and their values in the file."""
    yield f"heartbeat and election are the defaults of {product.timeouts_source}; change them if yours differ."
    if product.removes_dead_s:
        yield f"The autopilot removes a dead server after {product.removes_dead_s:g} s: the setting 'dead_after'."
    if cluster.delay_s is None:
        yield "The latency is not known: a message takes 0.5 to 2 ms. 'network: {delay: 20ms}' changes that."
    if not any(server.zone for server in servers):
        yield "No zones are known: add 'zone: eu' to the servers to select them by zone."
    if any(server.up is None for server in servers):
        yield "A server with 'up: unknown' is taken to be up. Write true or false if you know it."
    if len(servers) < len(cluster.servers):
        yield f"{len(cluster.servers) - len(servers)} servers without a vote are left out: there is no room for them."
