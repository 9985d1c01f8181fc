"""Reads the sections `cluster`, `settings`, `network` and `disks`."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from difflib import get_close_matches
from typing import Any, Final

from raftsim.machine.acl_commands import is_uuid
from raftsim.network.wire.frames import endpoint
from raftsim.products.facts import PRODUCTS, RAFTSIM
from raftsim.raft.settings import Settings
from raftsim.scenario.language import bound_names
from raftsim.scenario.language import schema as are
from raftsim.scenario.language.schema import DISTRIBUTIONS, Schema, an_object, one_of, words
from raftsim.scenario.language.yaml_fields import Block, Field, did_you_mean
from raftsim.scenario.model import selectors
from raftsim.scenario.model.scenario_model import Cluster, Disks, Network
from raftsim.server.faults.link_model import Delay, Exponential, LongTail, NetworkModel, Normal, Uniform
from raftsim.server.ports import OLDEST_PROTOCOL, PEER_PROTOCOL, NodeSettings
from raftsim.sim.disk import BYTES, FORMS, RECORDS, DiskModel, Form
from raftsim.sim.server_config import Identity

# Reads `settings` from YAML: the settings of all servers by their names in `Settings` and `NodeSettings`.
#
# The keys of durations lack the suffix `_s`, since a duration names its unit.

ELSEWHERE: Final = (  # keys of `cluster`
    "election_timeout_min_s",
    "election_timeout_max_s",
    "heartbeat_interval_s",
    "first_autopilot",  # set by a step of an operator
    "pre_vote",
    "check_quorum",
)
MAX_NUMBER: Final = 1 << 40


def settings(field: Field, cluster: Cluster) -> Cluster:
    """The cluster with these settings. Raises Mistake, also if two settings contradict each other."""
    block = field.block("'settings'", SETTINGS)
    changes: dict[type, dict[str, Any]] = {Settings: {}, NodeSettings: {}}
    for key, (of, name, read) in SETTINGS.items():
        value = block.get(key, read, None)
        if value is not None:
            changes[of][name] = value
    try:
        return replace(
            cluster,
            settings=replace(cluster.settings, **changes[Settings]),
            node_settings=replace(cluster.node_settings, **changes[NodeSettings]),
            settings_given=(*cluster.settings_given, *block.entries),
        )
    except ValueError as error:
        raise field.problem(str(error)) from None


def _reader(name: str, default: object) -> Callable[[Field], Any]:
    if isinstance(default, bool):
        return Field.boolean
    if name.endswith("_s"):
        return Field.duration_s
    if isinstance(default, float):
        return Field.share
    return lambda field: field.integer(0 if name.startswith("trailing") else 1, MAX_NUMBER)


SETTINGS: Final = {
    setting.name.removesuffix("_s"): (of, setting.name, _reader(setting.name, setting.default))
    for of in (Settings, NodeSettings)
    for setting in fields(of)
    if setting.name not in ELSEWHERE
}
_SCHEMAS: Final[dict[Any, Schema]] = {
    Field.boolean: are.BOOLEAN,
    Field.duration_s: are.DURATION,
    Field.share: are.SHARE,
}
SETTING_KEYS: Final = {key: _SCHEMAS.get(read, are.AMOUNT) for key, (_, _, read) in SETTINGS.items()}


# Reads `cluster` and `disks` from YAML: the servers, their zones, election timeouts and disks.

SNAPSHOT: Final = ("snapshot_threshold_entries", "trailing_entries")
EARLY_ENTRIES: Final = 10  # between two snapshots of an own machine
GIVEN: Final = {  # key -> the settings that it sets
    "lease_reads": ("lease_reads",),
    "snapshot": SNAPSHOT,
}
UNKNOWN: Final = "unknown"  # of `up`: the server is taken to be up, and plans say so
NEVER_S: Final = 1e9
MAX_NODES: Final = 9
VERSION: Final = re.compile(r"v?[0-9]{1,4}\.[0-9]{1,4}\.[0-9][a-zA-Z0-9.+-]{0,32}")  # YAML takes 1.10 for 1.1
ZONE: Final = re.compile(r"[a-z0-9]{1,16}")
NODE_KEYS: Final = {
    "id": are.NAME,
    **dict.fromkeys(("zone", "address", "raft_id"), are.TEXT),
    "voter": are.BOOLEAN,
    "up": one_of(are.BOOLEAN, {"const": UNKNOWN}),
}
_SNAPSHOT_KEYS: Final = {"threshold": are.AMOUNT, "trailing": are.AMOUNT}
KEYS: Final[dict[str, Schema]] = {
    "nodes": one_of(
        {"type": "integer", "minimum": 1, "maximum": MAX_NODES},
        are.listed(an_object(NODE_KEYS, required=("id",)), maxItems=MAX_NODES),
    ),
    "heartbeat": are.DURATION,
    "election": are.DURATIONS,
    **dict.fromkeys(("prevote", "check_quorum", "lease_reads"), are.BOOLEAN),
    "snapshot": an_object(_SNAPSHOT_KEYS),
    "raft_protocol": {"enum": [2, 3]},
    "acl": are.BOOLEAN,
    "peer_protocol": are.PROTOCOL,
    "pings": are.BOOLEAN,
    "leader": are.NAME,
    "product": words(PRODUCTS),
    "version": {"type": ["string", "number"]},
    "retry_join": are.BOOLEAN,
}
DISK_KEYS: Final = {"sync": are.DURATIONS, "save": are.DURATIONS, "form": words(FORMS)}


@dataclass(frozen=True, slots=True)
class _Node:
    name: str
    zone: str | None = None
    identity: Identity = field(default_factory=Identity)
    voter: bool = True
    up: bool = True


def read_cluster(field: Field, of_twin: Mapping[str, str]) -> Cluster:
    """`of_twin`: the defaults of `product` and `version`."""
    block = field.block("'cluster'", KEYS)
    name = block.get("product", lambda value: value.choice(PRODUCTS), of_twin.get("product", RAFTSIM))
    product = PRODUCTS[name].at(block.get("version", _version, of_twin.get("version", "")))
    default = Settings()
    election = block.get("election", Field.durations, (default.election_timeout_min_s, default.election_timeout_max_s))
    heartbeat = block.get("heartbeat", Field.duration_s, min(default.heartbeat_interval_s, election[0] / 5))
    protocol = block.get("raft_protocol", lambda value: value.integer(2, 3), 2)
    nodes = block.get("nodes", lambda value: _nodes(value, protocol), tuple(map(_Node, Cluster().names)))
    leases = block.get("lease_reads", Field.boolean, default=False)
    try:
        times = Settings(
            election_timeout_min_s=election[0],
            election_timeout_max_s=election[1],
            heartbeat_interval_s=heartbeat,
            pre_vote=block.get("prevote", Field.boolean, default.pre_vote),
            check_quorum=block.get("check_quorum", Field.boolean, default.check_quorum),
            lease_reads=leases,
            fast_failover=not leases,
        )
    except ValueError:
        raise field.problem("the heartbeat must be shorter than the shortest election timeout") from None
    node_settings = block.get("snapshot", _snapshot, NodeSettings())
    if product.has_autopilot and all(node.voter for node in nodes):  # some non-voters are to stay so
        # The products have more frequent contacts than their heartbeats, which are all that a simulated leader has.
        first = replace(node_settings.first_autopilot, last_contact_threshold_ns=round(election[0] * 1e9))
        dead_after_s = product.removes_dead_s or NEVER_S
        node_settings = replace(node_settings, autopilot=True, dead_after_s=dead_after_s, first_autopilot=first)
    return Cluster(
        tuple(node.name for node in nodes),
        {node.name: node.zone for node in nodes if node.zone is not None},
        protocol,
        times,
        node_settings,
        tuple(setting for key, settings in GIVEN.items() if key in block for setting in settings),
        block.get("acl", Field.boolean, default=False),
        block.get("peer_protocol", peer_protocol, PEER_PROTOCOL),
        block.get("pings", Field.boolean, default=False),
        {node.name: node.identity for node in nodes if node.identity != Identity()},
        tuple(node.name for node in nodes if not node.voter),
        tuple(node.name for node in nodes if not node.up),
        block.get("leader", lambda value: _leader(value, nodes), ""),
        product,
        block.get("retry_join", Field.boolean, default=True),
    )


def with_early_snapshots(cluster: Cluster) -> Cluster:
    """The cluster of an own machine: unless its file says otherwise, it saves and restores snapshots all the time."""
    given = cluster.settings_given
    if SNAPSHOT[0] in given:
        return cluster
    early = replace(cluster.node_settings, snapshot_threshold_entries=EARLY_ENTRIES, trailing_entries=0)
    return replace(cluster, node_settings=early, settings_given=(*given, *SNAPSHOT))


def peer_protocol(field: Field) -> int:
    return field.integer(OLDEST_PROTOCOL, PEER_PROTOCOL)


def _snapshot(field: Field) -> NodeSettings:
    """`{threshold: 200, trailing: 50}`: entries between two snapshots, and entries kept before a snapshot."""
    block, usual = field.block("'snapshot'", _SNAPSHOT_KEYS), NodeSettings()
    threshold = block.get("threshold", lambda value: value.integer(1, MAX_NUMBER), usual.snapshot_threshold_entries)
    trailing = block.get("trailing", lambda value: value.integer(0, MAX_NUMBER), usual.trailing_entries)
    return NodeSettings(snapshot_threshold_entries=threshold, trailing_entries=trailing)


def _nodes(field: Field, raft_protocol: int) -> tuple[_Node, ...]:
    """The servers, from a number or from a list as in `[{id: n1, zone: eu}]`."""
    if not field.is_sequence:
        return tuple(map(_Node, Cluster.numbered(field.integer(1, MAX_NODES))))
    items = list(field.items("'nodes'"))
    if not 1 <= len(items) <= MAX_NODES:
        raise field.problem(f"expected 1 to {MAX_NODES} servers, got {len(items)}")
    nodes: list[_Node] = []
    given: set[tuple[str, str]] = set()
    for item in items:
        block = item.block("a server", NODE_KEYS)
        node = _Node(
            block.need("id", _server, ""),
            block.get("zone", _zone, None),
            Identity(block.get("raft_id", _raft_id, ""), block.get("address", _address, "")),
            block.get("voter", Field.boolean, default=True),
            block.get("up", _is_up, default=True),
        )
        if node.identity.id and raft_protocol == 2:
            block.entries["raft_id"][1].note("'raft_id' needs 'raft_protocol: 3': in 2 the id is the address")
        for key, value in {"id": node.name, "raft_id": node.identity.id, "address": node.identity.address}.items():
            if value and (key, value) in given:
                block.entries[key][1].note(f"{value!r} is there twice")
            given.add((key, value))
        nodes.append(node)
    if not any(node.voter for node in nodes):
        field.note("one server at least needs a vote")  # the steps can still be read
    return tuple(nodes)


def _leader(field: Field, nodes: Collection[_Node]) -> str:
    name = field.text()
    if not any(node.name == name and node.voter and node.up for node in nodes):
        raise field.problem(f"the leader must be a server with a vote that is up, got {field.show()}")
    return name


def _version(field: Field) -> str:
    if not VERSION.fullmatch(field.word):
        raise field.problem(f"expected a version such as 1.7.3, got {field.show()}")
    return field.word


def _is_up(field: Field) -> bool:
    return field.node.value == UNKNOWN or field.boolean()


def _raft_id(field: Field) -> str:
    id = field.text()
    if not is_uuid(id):
        raise field.problem(f"in raft protocol 3 an id is a UUID, got {field.show()}")
    return id


def _address(field: Field) -> str:
    address = field.text()
    try:
        endpoint(address)
    except ValueError as error:
        raise field.problem(str(error)) from None
    return address


def _server(field: Field) -> str:
    name = field.text()
    if not bound_names.NAME.fullmatch(name) or name in selectors.WORDS:
        raise field.problem(f"a server's name begins with a letter and means nothing else, got {field.show()}")
    return name


def _zone(field: Field) -> str:
    zone = field.text()
    if not ZONE.fullmatch(zone):
        raise field.problem(f"a zone's name is made of a-z and 0-9, got {field.show()}")
    return zone


def disks(field: Field) -> Disks:
    block = field.block("'disks'", DISK_KEYS)
    usual = DiskModel()
    sync = block.get("sync", Field.durations, (usual.sync_min_s, usual.sync_max_s))
    save = block.get("save", Field.durations, (usual.save_min_s, usual.save_max_s))
    form: Form = BYTES if block.get("form", lambda value: value.choice(FORMS), RECORDS) == BYTES else RECORDS
    return Disks(DiskModel(*sync, *save, form), tuple(block.entries))


# Reads `network` from YAML: the model of links, and models for links between zones.

_TYPO: Final = 0.75  # similarity of a pair with an unknown zone to a pair of known zones that has no model
_PAIR: Final = re.compile(f"{ZONE.pattern}-{ZONE.pattern}")


def network(field: Field, zones: Collection[str]) -> Network:
    """`zones`: the zones that have servers."""
    block = field.block("'network'", NETWORK_KEYS)
    model = replace(NetworkModel(), **changes(block))
    matrix = block.get("zones", lambda value: _matrix(value, zones, model), {})
    return Network(model, tuple(block.entries), matrix)


def changes(block: Block) -> dict[str, Any]:
    """The fields of a NetworkModel that the keys of LINK set."""
    values = {name: block.get(key, read, None) for key, (name, read, _) in LINK.items()}
    return {name: value for name, value in values.items() if value is not None}


def _matrix(field: Field, zones: Collection[str], model: NetworkModel) -> dict[tuple[str, str], NetworkModel]:
    """`{eu-us: {...}}` applies to both directions unless `us-eu` is given too."""
    known = [f"{here}-{there}" for here in sorted(zones) for there in sorted(zones)]
    if not known:
        raise field.problem("no server is in a zone: 'cluster.nodes' can be a list such as [{id: n1, zone: eu}]")
    if not field.is_mapping:
        raise field.problem(f"'zones' must be a mapping such as {{{known[0]}: {{delay: 45ms}}}}, got {field.show()}")
    entries = field.block("'zones'", {Field(key, field.noted).word for key, _ in field.node.value}).entries
    planned = _planned(entries, set(zones))
    unnamed = [f"{a}-{b}" for a in zones for b in zones if a != b and not {f"{a}-{b}", f"{b}-{a}"} & entries.keys()]
    models = {}
    for pair, (key, value) in entries.items():
        here, _, there = pair.partition("-")
        is_typo = not {here, there} <= set(zones) and get_close_matches(pair, unnamed, 1, _TYPO)
        if planned.issuperset((here, there)) and not is_typo:
            models[here, there] = replace(model, **changes(value.block(f"{pair!r}", LINK)))
        else:
            key.note(f"'zones' has no {pair!r}{did_you_mean(pair, known)}")
    return models


def _planned(pairs: Iterable[str], zones: set[str]) -> set[str]:
    """`zones`, and the zones that `pairs` connects with them: a later step may add servers there."""
    connected = (set(pair.split("-")) for pair in pairs if _PAIR.fullmatch(pair))
    return zones.union(*(pair for pair in connected if pair & zones))


def delay(field: Field) -> Delay:
    """`5ms`, `[1ms, 5ms]`, or a distribution with its parameters."""
    if not field.is_mapping:
        return Uniform(*(field.durations() if field.is_sequence else (field.duration_s(), field.duration_s())))
    block = field.block("'delay'", DISTRIBUTIONS)
    if len(block.entries) != 1:
        raise field.problem(f"'delay' has one distribution{did_you_mean('', DISTRIBUTIONS)}, got {field.show()}")
    ((name, (_, value)),) = block.entries.items()
    if name == "exp":
        return Exponential(value.duration_s())
    if name == "normal":
        mean_s, stddev_s = value.durations(ordered=False)
        return Normal(mean_s, stddev_s)
    return Uniform(*value.durations()) if name == "uniform" else LongTail(*value.durations())


LINK: Final[dict[str, tuple[str, Callable[[Field], Any], Schema]]] = {  # key -> field of NetworkModel, reader, schema
    "delay": ("delay", delay, are.DELAY),
    "loss": ("loss", Field.share, are.SHARE),
    "duplicate": ("duplicate", Field.share, are.SHARE),
    "reorder": ("fifo", lambda field: not field.boolean(), are.BOOLEAN),
    "bandwidth": ("bytes_per_s", Field.bytes_per_s, are.reference("bandwidth")),
    "queue_bytes": ("queue_bytes", lambda field: field.integer(1, MAX_NUMBER), are.AMOUNT),
}
LINK_KEYS: Final = {key: schema for key, (_, _, schema) in LINK.items()}  # of `network` and of the step `link`
NETWORK_KEYS: Final = {**LINK_KEYS, "zones": {"type": "object", "additionalProperties": an_object(LINK_KEYS)}}
