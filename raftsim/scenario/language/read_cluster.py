"""Parse the `cluster` section: servers, zones, timeouts, and the product being modeled."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from raftsim.base.quoting import quoted
from raftsim.machine.acl_commands import is_uuid
from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.network.addresses import endpoint
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import RAFTSIM
from raftsim.products.registry import PRODUCTS
from raftsim.raft.settings import Settings
from raftsim.scenario.language import bound_names
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.read_autopilot import AUTOPILOT_KEYS, read_autopilot
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of
from raftsim.scenario.language.yaml_fields import MAX_NUMBER, Field
from raftsim.scenario.model import selectors
from raftsim.scenario.model.scenario_model import ScenarioCluster
from raftsim.scenario.model.zone_names import zone_called
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import OLDEST_STORED_PROTOCOL, PEER_PROTOCOL
from raftsim.sim.server_identities import Identity

SNAPSHOT: Final = ("snapshot_threshold_entries", "trailing_entries")
FREQUENT_SNAPSHOT_ENTRIES: Final = 10  # entries between snapshots of a custom state machine
SETTINGS_BY_KEY: Final = {  # key -> settings that it controls
    **{key: (key,) for key in ("prevote", "check_quorum", "lease_reads", "raft_protocol")},
    "snapshot": SNAPSHOT,
}
KNOWN: Final = "known"
UNKNOWN: Final = "unknown"  # a value of `membership`, `autopilot`, `up`, and `voter`
NEVER_S: Final = 1e9
MAX_NODES: Final = 9
VERSION: Final = re.compile(r"v?[0-9]{1,4}\.[0-9]{1,4}\.[0-9][a-zA-Z0-9.+-]{0,32}")  # YAML reads 1.10 as 1.1
ZONE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
ALARM: Final = re.compile(r"[A-Z][A-Z0-9_]{0,31}")
MAX_PRODUCT_TEXT: Final = 512  # characters in `product_id`, `product_name`, and `product_zone`
NODE_KEYS: Final = {
    "id": schemas.NAME,
    **dict.fromkeys(("zone", "address", "raft_id", "product_id", "product_name", "product_zone"), schemas.TEXT),
    **dict.fromkeys(("voter", "up"), one_of(schemas.BOOLEAN, {"const": UNKNOWN})),
    **dict.fromkeys(("sealed", "slow"), schemas.BOOLEAN),
}
_SNAPSHOT_KEYS: Final = {"threshold": schemas.AMOUNT, "trailing": schemas.AMOUNT, "adaptive": schemas.BOOLEAN}
KEYS: Final[dict[str, Schema]] = {
    "nodes": one_of(
        {"type": "integer", "minimum": 1, "maximum": MAX_NODES},
        schemas.list_of(object_with(NODE_KEYS, required=("id",)), maxItems=MAX_NODES),
    ),
    "heartbeat": schemas.DURATION,
    "election": schemas.DURATIONS,
    **dict.fromkeys(("prevote", "check_quorum", "lease_reads"), schemas.BOOLEAN),
    "snapshot": object_with(_SNAPSHOT_KEYS),
    "raft_protocol": {"enum": [2, 3]},
    "acl": schemas.BOOLEAN,
    "peer_protocol": schemas.PROTOCOL,
    "pings": schemas.BOOLEAN,
    "check_rules": schemas.BOOLEAN,
    "leader": schemas.NAME,
    "product": enum_of(PRODUCTS),
    "version": {"type": ["string", "number"]},
    "safeguards": schemas.BOOLEAN,
    "retry_join": schemas.BOOLEAN,
    "membership": enum_of((KNOWN, UNKNOWN)),
    "probed": schemas.BOOLEAN,
    "autopilot": one_of({"const": UNKNOWN}, object_with(AUTOPILOT_KEYS)),
    "alarms": schemas.list_of({"type": "string", "pattern": f"^{ALARM.pattern}$"}),
}


@dataclass(frozen=True, slots=True)
class _Node:
    name: str
    zone: str | None = None
    identity: Identity = field(default_factory=Identity)
    voter: bool | None = True  # None means unknown
    up: bool | None = True
    sealed: bool = False
    slow: bool = False
    product_id: str = ""
    product_name: str = ""
    product_zone: str = ""

    @property
    def is_voter(self) -> bool:
        return self.voter is not False

    @property
    def is_up(self) -> bool:
        return self.up is not False and not self.sealed


def read_cluster(field: Field, twin_defaults: Mapping[str, str]) -> ScenarioCluster:
    """Parse the `cluster` section. `twin_defaults` provides the defaults for `product` and `version`."""
    block = field.block("'cluster'", KEYS)
    name = block.get("product", lambda value: value.choice(PRODUCTS), twin_defaults.get("product", RAFTSIM))
    product = PRODUCTS[name].at(block.get("version", _version, twin_defaults.get("version", "")))
    default = Settings()
    election = block.get("election", Field.durations, (default.election_timeout_min_s, default.election_timeout_max_s))
    heartbeat = block.get("heartbeat", Field.duration_s, min(default.heartbeat_interval_s, election[0] / 5))
    safeguards = block.get("safeguards", lambda value: _safeguards(value, name), default=False)
    protocol = block.get("raft_protocol", lambda value: value.integer(2, 3), 2 if safeguards else product.raft_protocol)
    nodes = block.get("nodes", lambda value: _nodes(value, protocol), tuple(map(_Node, ScenarioCluster().names)))
    leases = block.get("lease_reads", Field.boolean, default=False)
    try:
        raft_settings = Settings(
            election_timeout_min_s=election[0],
            election_timeout_max_s=election[1],
            heartbeat_interval_s=heartbeat,
            pre_vote=block.get("prevote", Field.boolean, product.pre_vote),
            check_quorum=block.get("check_quorum", Field.boolean, default.check_quorum),
            lease_reads=leases,
            fast_failover=not leases,
        )
    except ValueError:
        raise field.problem("the heartbeat interval must be shorter than the minimum election timeout") from None
    node_settings, adaptive_snapshots = block.get("snapshot", _snapshot, (NodeSettings(), False))
    autopilot_known = block.get("autopilot", lambda value: value.node.value != UNKNOWN, default=True)
    autopilot = block.get("autopilot", lambda value: read_autopilot(value, product), None) if autopilot_known else None
    if autopilot:
        product = product.with_autopilot(autopilot)
    if product.has_autopilot:
        dead_after_s = product.removes_dead_s or NEVER_S
        node_settings = replace(
            node_settings,
            autopilot=True,
            dead_after_s=dead_after_s,
            permanent_non_voters=tuple(node.name for node in nodes if not node.is_voter),
            first_autopilot=_autopilot_config(autopilot, election[0]),
        )
    cluster = ScenarioCluster(
        names=tuple(node.name for node in nodes),
        zone_of={node.name: node.zone for node in nodes if node.zone is not None},
        raft_protocol=protocol,
        settings=raft_settings,
        node_settings=node_settings,
        settings_given=tuple(
            setting for key, settings in SETTINGS_BY_KEY.items() if key in block for setting in settings
        ),
        adaptive_snapshots=adaptive_snapshots,
        acl=block.get("acl", Field.boolean, default=False),
        peer_protocol=block.get("peer_protocol", peer_protocol, PEER_PROTOCOL),
        check_rules=block.get("check_rules", Field.boolean, default=False),
        pings=block.get("pings", Field.boolean, default=False),
        identities={node.name: node.identity for node in nodes if node.identity != Identity()},
        non_voters=tuple(node.name for node in nodes if not node.is_voter),
        down=tuple(node.name for node in nodes if not node.is_up),
        leader=block.get("leader", lambda value: _leader(value, nodes), ""),
        product=product,
        safeguards=safeguards,
        retry_join=block.get("retry_join", Field.boolean, default=True),
        membership_known=block.get("membership", lambda value: value.choice((KNOWN, UNKNOWN)), KNOWN) == KNOWN,
        probed=block.get("probed", Field.boolean, default=False),
        autopilot=autopilot,
        autopilot_known=autopilot_known,
        alarms=block.get("alarms", _alarms, ()),
        product_ids={node.name: node.product_id for node in nodes if node.product_id},
        product_names={node.name: node.product_name for node in nodes if node.product_name},
        product_zones={node.product_zone: node.zone for node in nodes if node.product_zone and node.zone},
        sealed=tuple(node.name for node in nodes if node.sealed),
        slow=tuple(node.name for node in nodes if node.slow),
        assumed_up=tuple(node.name for node in nodes if node.up is None and not node.sealed),
        assumed_voters=tuple(node.name for node in nodes if node.voter is None),
    )
    return cluster.with_product_rules()


def _safeguards(field: Field, product: str) -> bool:
    is_on = field.boolean()
    if product == RAFTSIM and not is_on:
        raise field.problem("raftsim's own servers always have their safeguards. To run without them, set 'product'")
    return is_on


def _autopilot_config(settings: AutopilotSettings | None, election_timeout_s: float) -> AutopilotConfig:
    """Return the configuration with which simulated servers emulate a product's autopilot."""
    # Real products contact followers more often than their heartbeat interval, but a simulated leader only has
    # heartbeats.
    if settings is None:
        return AutopilotConfig(last_contact_threshold_ns=round(election_timeout_s * 1e9))
    return AutopilotConfig(
        last_contact_threshold_ns=round(max(election_timeout_s, settings.last_contact_threshold_s) * 1e9),
        server_stabilization_time_ns=round(settings.server_stabilization_time_s * 1e9),
        cleanup_dead_servers=settings.cleanup_dead_servers,
        max_trailing_logs=settings.max_trailing_logs,
        min_quorum=settings.min_quorum,
    )


def with_frequent_snapshots(cluster: ScenarioCluster) -> ScenarioCluster:
    """Configure frequent snapshots for a custom state machine, unless the file sets its own snapshot threshold.

    The servers then save and restore snapshots throughout the run.
    """
    explicit = cluster.settings_given
    if SNAPSHOT[0] in explicit:
        return cluster
    node_settings = replace(
        cluster.node_settings, snapshot_threshold_entries=FREQUENT_SNAPSHOT_ENTRIES, trailing_entries=0
    )
    return replace(cluster, node_settings=node_settings, settings_given=(*explicit, *SNAPSHOT), adaptive_snapshots=True)


def peer_protocol(field: Field) -> int:
    return field.integer(OLDEST_STORED_PROTOCOL, PEER_PROTOCOL)


def _snapshot(field: Field) -> tuple[NodeSettings, bool]:
    """Parse snapshot settings such as `{threshold: 200, trailing: 50}`.

    `threshold` is the number of entries between snapshots, and `trailing` is the number kept after compaction.
    The second result is the value of `adaptive`.
    """
    block = field.block("'snapshot'", _SNAPSHOT_KEYS)
    defaults = NodeSettings()
    threshold = block.get("threshold", lambda value: value.integer(1, MAX_NUMBER), defaults.snapshot_threshold_entries)
    trailing = block.get("trailing", lambda value: value.integer(0, MAX_NUMBER), defaults.trailing_entries)
    is_adaptive = block.get("adaptive", Field.boolean, default=False)
    return NodeSettings(snapshot_threshold_entries=threshold, trailing_entries=trailing), is_adaptive


def _nodes(field: Field, raft_protocol: int) -> tuple[_Node, ...]:
    """Parse the servers, given either as a count or as a list such as `[{id: n1, zone: eu}]`."""
    if not field.is_sequence:
        return tuple(map(_Node, ScenarioCluster.numbered(field.integer(1, MAX_NODES))))
    items = list(field.items("'nodes'"))
    if not 1 <= len(items) <= MAX_NODES:
        raise field.problem(f"expected 1 to {MAX_NODES} servers, got {len(items)}")
    nodes: list[_Node] = []
    seen: set[tuple[str, str]] = set()
    for item in items:
        block = item.block("a server", NODE_KEYS)
        node = _Node(
            name=block.require("id", _server, ""),
            zone=block.get("zone", lambda value: _zone(value, nodes), None),
            identity=Identity(block.get("raft_id", _raft_id, ""), block.get("address", _address, "")),
            voter=block.get("voter", _boolean_or_unknown, default=True),
            up=block.get("up", _boolean_or_unknown, default=True),
            sealed=block.get("sealed", Field.boolean, default=False),
            slow=block.get("slow", Field.boolean, default=False),
            product_id=block.get("product_id", _product_text, ""),
            product_name=block.get("product_name", _product_text, ""),
            product_zone=block.get("product_zone", _product_text, ""),
        )
        if node.product_zone and "zone" not in block:
            block.entries["product_zone"][1].note("'product_zone' requires 'zone'")
        if node.identity.id and raft_protocol == 2:
            block.entries["raft_id"][1].note(
                "'raft_id' requires 'raft_protocol: 3', because protocol 2 uses the address as the ID"
            )
        unique_values = {
            "id": node.name,
            "raft_id": node.identity.id,
            "address": node.identity.address,
            "product_id": node.product_id,
        }
        for key, value in unique_values.items():
            if value and (key, value) in seen:
                block.entries[key][1].note(f"{quoted(value)} is used by more than one server")
            seen.add((key, value))
        nodes.append(node)
    if not any(node.is_voter for node in nodes):
        # Record the problem instead of raising, so that the steps can still be parsed.
        field.note("at least one server must be a voter")
    return tuple(nodes)


def _leader(field: Field, nodes: Collection[_Node]) -> str:
    name = field.text()
    if not any(node.name == name and node.is_voter and node.is_up for node in nodes):
        raise field.problem(f"the leader must be a voter and must be up, got {field.show()}")
    return name


def _version(field: Field) -> str:
    if not VERSION.fullmatch(field.word):
        raise field.problem(f"expected a version such as 1.7.3, got {field.show()}")
    return field.word


def _boolean_or_unknown(field: Field) -> bool | None:
    return None if field.node.value == UNKNOWN else field.boolean()


def _product_text(field: Field) -> str:
    """Parse an ID or a name. Numbers are rejected, because YAML would turn an ID such as 12e4 into another value."""
    if field.is_integer:
        raise field.problem(f"expected a string, got {field.show()}. Put it in quotes")
    text = field.text()
    if not 1 <= len(text) <= MAX_PRODUCT_TEXT:
        raise field.problem(f"expected 1 to {MAX_PRODUCT_TEXT} characters, got {len(text)}")
    return text


def _alarms(field: Field) -> tuple[str, ...]:
    items = list(field.items("'alarms'"))
    for item in items:
        if not ALARM.fullmatch(item.text()):
            raise item.problem(f"expected an alarm such as NOSPACE, got {item.show()}")
    return tuple(dict.fromkeys(item.text() for item in items))


def _raft_id(field: Field) -> str:
    id = field.text()
    if not is_uuid(id):
        raise field.problem(f"a server ID must be a UUID in Raft protocol 3, got {field.show()}")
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
        raise field.problem(
            f"a server name must start with a letter and can't be a selector keyword, got {field.show()}"
        )
    return name


def _zone(field: Field, earlier: Collection[_Node]) -> str:
    zone = field.text()
    if not ZONE.fullmatch(zone):
        raise field.problem(
            f"a zone name can only contain up to 63 letters, digits, '-', '_', and '.', got {field.show()}"
        )
    return zone_called(zone, [node.zone for node in earlier if node.zone], {})
