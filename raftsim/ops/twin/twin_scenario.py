"""Format the model of a real cluster as a scenario file."""

from collections.abc import Iterator
from dataclasses import asdict
from typing import Any

from raftsim.http import go_values
from raftsim.machine.acl_commands import is_uuid
from raftsim.network.addresses import is_address
from raftsim.ops.twin.cluster_model import ClusterModel, Uncertainty
from raftsim.products.observed_cluster import Server
from raftsim.scenario.language.read_cluster import UNKNOWN, VERSION
from raftsim.scenario.language.yaml_fields import MAX_NUMBER
from raftsim.scenario.language.yaml_output import duration, flow
from raftsim.scenario.model.zone_names import zone_called
from raftsim.trace.sentences import printable


def format_scenario(model: ClusterModel, name: str, source: str) -> str:
    """Return the text of the scenario `name`. `source` is the file or address that the facts came from."""
    product = model.observed.facts
    lines = [
        f"# A model of {product.article} {product.title} cluster, from {printable(source)}.",
        *(f"# Warning: {printable(warning)}" for warning in model.observed.warnings),
        *(f"# {line}" for line in _defaults(model)),
        f"name: {flow(name)}",
        "cluster:",
        *(f"  {line}" for line in _cluster_lines(model)),
    ]
    if not product.has_fast_failover:
        lines.append("settings: {fast_failover: false}  # only raftsim replaces a dead leader before the timeout")
    if (delay_s := model.observed.delay_s) is not None:
        lines.append(f"network: {{delay: {{long_tail: [{', '.join(map(duration, delay_s))}]}}}}  # measured")
    return "\n".join([*lines, "steps:", "  - until: {leader: one}", ""])


def _cluster_lines(model: ClusterModel) -> Iterator[str]:
    product = model.observed.facts
    ids_are_addresses = all(server.has_real_id and server.id == server.address for server in model.servers)
    yield f"product: {product.key}"
    if VERSION.fullmatch(product.version):
        yield f"version: {flow(product.version)}"
    if model.uncertainty is Uncertainty.SPLIT:
        yield f"membership: {UNKNOWN}  # the servers may form more than one cluster, so run: raftsim why"
    elif model.uncertainty:
        yield f"membership: {UNKNOWN}  # to list the members, run: {product.members}"
    if model.observed.is_probed:
        yield "probed: true  # the disks and links were tested"
    if model.observed.alarms:
        yield f"alarms: {flow(list(model.observed.alarms))}"
    yield f"raft_protocol: {2 if ids_are_addresses else 3}"
    yield f"heartbeat: {product.heartbeat}"
    yield f"election: [{', '.join(product.election)}]"
    if product.has_autopilot:
        yield from _autopilot_lines(model)
    if model.leader:
        yield f"leader: {flow(model.leader)}"
    yield "nodes:"
    for server in model.servers:
        yield f"  - {flow(_node(server, model))}{_comment(server, model)}"


def _autopilot_lines(model: ClusterModel) -> Iterator[str]:
    settings = model.observed.autopilot
    if settings is None:
        yield f"autopilot: {UNKNOWN}  # to show the settings, run: {model.observed.facts.autopilot_command}"
        return
    yield "autopilot:"
    for name, value in asdict(settings).items():
        if value is not None:
            text = (
                go_values.duration(round(value * 1e9)) if name.endswith("_s") else flow(min(max(value, 0), MAX_NUMBER))
            )
            yield f"  {name.removesuffix('_s')}: {text}"


def _node(server: Server, model: ClusterModel) -> dict[str, Any]:
    node: dict[str, Any] = {"id": model.names[server.id]}
    if server.zone:
        node["zone"] = model.zones[server.zone]
        if zone_called(server.zone, list(model.zones.values()), {}) != node["zone"]:
            node["product_zone"] = server.zone
    if is_address(server.address):
        node["address"] = server.address
    if server.name:
        node["product_name"] = server.name
    if server.has_real_id:
        node["product_id"] = server.id
        if is_uuid(server.id):
            node["raft_id"] = server.id
    if server.voter is not True:
        node["voter"] = UNKNOWN if server.voter is None else False
    if server.sealed:
        node["sealed"] = True
    elif server.up is not True:
        node["up"] = UNKNOWN if server.up is None else False
    if server.may_be_slow and server.up is None:
        node["slow"] = True
    return node


def _comment(server: Server, model: ClusterModel) -> str:
    """Return a comment with the facts about a server that its keys don't have."""
    facts = []
    if server.assumption:
        facts.append(f"treated as down because {server.assumption}")
    elif server.up is False and server.has_real_id and not server.name:
        facts.append("treated as down because its name is unknown")
    if server.zone and model.zones[server.zone] != server.zone:
        facts.append(f"zone {server.zone}")
    if server.endpoints and not server.address:
        facts.append(f"endpoint {server.endpoints[0]}")
    if server.version:
        facts.append(f"version {server.version}")
    if server.last_contact:
        facts.append(f"last contact {server.last_contact}")
    return f"  # {printable(', '.join(facts))}" if facts else ""


def _defaults(model: ClusterModel) -> Iterator[str]:
    """Describe the values in the file that didn't come from the cluster."""
    product = model.observed.facts
    yield f"heartbeat and election are the defaults for {product.timeouts_source}. Change them if yours differ."
    autopilot = model.observed.autopilot
    if product.removes_dead_s and (autopilot is None or autopilot.cleanup_dead_servers):
        yield f"Autopilot removes a dead server after {product.removes_dead_s:g} s. Set 'dead_after' to change that."
    if model.observed.delay_s is None:
        yield "The latency is unknown, so a message takes 0.5 to 2 ms. To change that, add 'network: {delay: 20ms}'."
    if not model.zones:
        yield "The zones are unknown. To select servers by zone, add a key such as 'zone: eu' to each one."
    if any(server.up is None for server in model.servers):
        yield "A server with 'up: unknown' is treated as up. Only change it to true if it keeps up with the leader."
    if model.omitted:
        yield f"Non-voters omitted because a scenario has no room for them: {model.omitted}."
