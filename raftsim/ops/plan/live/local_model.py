"""Maps a model's servers to local ones.

A model is untrusted, and its addresses belong to a real cluster. So a rehearsal never edits the model's runbook.
Instead, it generates the same runbook from a copy of the model that describes the local servers. That copy contains
none of the model's addresses, and only those of its IDs and names that are plain words.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Final

from raftsim.local_cluster.cluster import SELECTORS
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.machine.acl_commands import is_uuid
from raftsim.ops.plan.autopilot_rules import autopilot_rules
from raftsim.ops.plan.live.programs import Programs
from raftsim.ops.plan.plan import Plan
from raftsim.scenario.model.scenario_model import ScenarioCluster

PEER_URL: Final = "URL"  # a runbook's placeholder for the address that a server is about to get
LEADER_URL: Final = "LEADER_ADDRESS"  # a runbook's placeholder for the leader's API address
PLACEHOLDER: Final = re.compile(rf"\b(?:{PEER_URL}|{LEADER_URL})\b")
_PLAIN_WORD: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")  # can't be a flag, a path, or shell syntax
_OWN_NAME_SUFFIX: Final = ".global"


@dataclass(frozen=True, slots=True)
class LocalIdentity:
    """How the product's CLI lists a local server."""

    id: str
    name: str
    address: str


def name_suffix(programs: Programs) -> str:
    """Return the suffix that the product's CLI appends to a server's name."""
    return programs.adapter.name_suffix if programs.adapter else _OWN_NAME_SUFFIX


def local_names(model: ScenarioCluster, new_servers: Collection[str], programs: Programs) -> dict[str, str]:
    """Return a local name for each server in the plan, which is its name in the real cluster where possible.

    `new_servers` are those that the runbook provisions. It refers to them by their names in the plan.
    """
    names = {name: name for name in (*model.names, *new_servers)}
    for name, product_name in model.product_names.items():
        candidate = product_name.removesuffix(name_suffix(programs))
        is_free = candidate not in (*SELECTORS, *names, *names.values())
        if _is_plain(candidate) and is_free and name not in new_servers:
            names[name] = candidate
    return names


def local_spec(plan: Plan, names: Mapping[str, str], new_servers: Collection[str], programs: Programs) -> ClusterSpec:
    """Return the spec of a local cluster with the model's voters."""
    model = plan.cluster
    voters = [name for name in model.names if name not in model.non_voters]
    voters.sort(key=lambda name: name != model.leader)  # In some products, the first server becomes the leader.
    settings = model.settings
    spec = ClusterSpec(
        nodes=len(voters),
        names=tuple(names[name] for name in voters),
        ids=_reusable_ids(model, names, new_servers, programs),
        http_port=0,
        rpc_port=0,
        election_timeout_min_s=settings.election_timeout_min_s,
        election_timeout_max_s=settings.election_timeout_max_s,
        heartbeat_interval_s=settings.heartbeat_interval_s,
    )
    if programs.adapter is None:
        config = {
            "leave_on_interrupt": True,
            "raftsim.pre_vote": settings.pre_vote,
            "raftsim.check_quorum": settings.check_quorum,
            "raftsim.fast_failover": settings.fast_failover,
            "raftsim.dead_after": f"{model.node_settings.dead_after_s:f}s",
        }
        return replace(spec, raft_protocol=model.raft_protocol, autopilot=model.node_settings.autopilot, config=config)
    # The real cluster still lists its dead servers, so autopilot must leave them alone, unless the plan waits for it.
    waits = any(stage.wait_s for stage in plan.stages)
    removes_dead_servers = autopilot_rules(model).removal_window_s is not None and (waits or not model.down)
    return replace(
        spec,
        program=programs.server,
        relays=False,  # No link is cut, and a busy relay would cause elections.
        raft_protocol=3,
        pre_vote=settings.pre_vote and model.product.pre_vote,
        autopilot=removes_dead_servers,
    )


def _reusable_ids(
    model: ScenarioCluster, names: Mapping[str, str], new_servers: Collection[str], programs: Programs
) -> dict[str, str]:
    """Return the model's IDs that local servers can have as well, by local name."""
    if programs.adapter is None and model.raft_protocol == 2:
        return {}  # The address is the ID.
    accepts_id = programs.adapter.accepts_id if programs.adapter else is_uuid
    ids: dict[str, str] = {}
    for name in model.names:
        real_id = model.real_id(name)
        # A server without an entry may use its name as its ID.
        taken = {*ids.values(), *names.values()} - {names[name]}
        if _is_plain(real_id) and accepts_id(real_id) and real_id not in taken and name not in new_servers:
            ids[names[name]] = real_id
    return ids


def _is_plain(text: str) -> bool:
    return _PLAIN_WORD.fullmatch(text) is not None and PLACEHOLDER.search(text) is None


def local_plan(plan: Plan, identities: Mapping[str, LocalIdentity]) -> Plan:
    """Return the plan for the local servers. It specifies an ID, a name, or an address only where the model does."""
    model = plan.cluster
    nodes = [_local_node(name, model, identities[name]) for name in model.names]
    return with_cluster_keys(plan, nodes=nodes)


def with_cluster_keys(plan: Plan, **keys: object) -> Plan:
    """Return the plan with these keys replaced in its `cluster` section."""
    return replace(plan, head={**plan.head, "cluster": {**plan.head.get("cluster", {}), **keys}})


def _local_node(name: str, model: ScenarioCluster, identity: LocalIdentity) -> dict[str, object]:
    """Describe a server from scratch, so that no free text in the model can be carried over."""
    node: dict[str, object] = {"id": name, "voter": name not in model.non_voters}
    node |= {"sealed": True} if name in model.sealed else {"up": name not in model.down}
    address = model.identities[name].address if name in model.identities else ""
    if name in model.zone_of:
        node["zone"] = model.zone_of[name]
    if real_id := model.real_id(name):
        is_address = real_id == address and bool(model.product.remove_by_address)
        node["product_id"] = identity.address if is_address else identity.id
    if name in model.product_names:
        node["product_name"] = identity.name
    if address:
        node["address"] = identity.address
    return node
