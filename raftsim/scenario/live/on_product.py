"""Adapt a scenario to a product's real servers, and list the parts of the scenario that can't run on them."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final

from raftsim.faults.fault import Needs
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.programs import adapter_of
from raftsim.products.registry import PRODUCTS
from raftsim.raft.roles import FOLLOWER, LEADER, PRE_CANDIDATE, REMOVE
from raftsim.raft.settings import Settings
from raftsim.scenario.model.conditions import Condition, Number, OperatorResponseCheck, Relative, Role, Unchanged
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.model.target import Action
from raftsim.scenario.steps.attempts import AttemptChange, AttemptOperator, AttemptRequest, AttemptWatch
from raftsim.scenario.steps.basic_actions import Restart
from raftsim.scenario.steps.fault_actions import LinkStep
from raftsim.scenario.steps.final_checks import ExactlyOnce, Undisturbed
from raftsim.scenario.steps.operator_actions import Change, Join, Operator
from raftsim.scenario.steps.scenario_parts import all_conditions, all_steps, fault_kinds
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.server.requests import Command, Query

# Steps that need access to a server's internals or its messages.
_NEEDS_INTERNALS: Final = ("hold", "deliver", "drop", "duplicate", "save", "restore")
_NOT_ON_TCP: Final = ("loss", "duplicate")
_OWN_TERM: Final = "term without role: leader"
_FOLLOWER: Final = "role: follower without pre-vote"
# Optional features. A product supports each one unless its adapter lists it in `lacks`.
_OPTIONAL: Final = {
    "transfer",
    "readdress",
    "peers_json",
    "settings.autopilot",
    "role: candidate",
    "last_index",
    _OWN_TERM,
    _FOLLOWER,
}


def product_of(program: str) -> Product:
    """Return the product facts for this program's version. Raises ClusterError."""
    adapter = adapter_of(program)
    return PRODUCTS[adapter.product].at(adapter.version(program))


def on_product(scenario: Scenario, program: str) -> Scenario:
    """Return the scenario adapted to run on `program`, or unchanged if `program` is "" (raftsim's own servers).

    The adapted scenario's steps don't emulate a product, but they allow for the real one's `differences`.
    """
    if not program:
        return scenario
    real, emulated = product_of(program), scenario.cluster.product
    plain = replace(PRODUCTS[RAFTSIM], title=real.title, version=real.version, differences=real.differences)
    product = replace(plain, adds_before_start=emulated.adds_before_start, has_one_learner=real.has_one_learner)
    return replace(scenario, on=program, cluster=replace(scenario.cluster, product=product))


def as_simulated(scenario: Scenario) -> Scenario:
    """Return the scenario adapted to simulated servers that have its product's timeouts and behavior."""
    if not scenario.on:
        return scenario
    cluster, product = scenario.cluster, product_of(scenario.on)
    settings = replace(with_product_timeouts(scenario), pre_vote=pre_vote_on(scenario), check_quorum=True)
    product = replace(product, adds_before_start=cluster.product.adds_before_start)
    model = replace(cluster, settings=settings, product=product, safeguards=False, raft_protocol=3)
    return replace(scenario, on="", cluster=model.with_product_rules())


def with_product_timeouts(scenario: Scenario) -> Settings:
    """Return the scenario's Raft settings, with the closest timeouts that its product supports."""
    adapter, requested = adapter_of(scenario.on), scenario.cluster.settings
    election_s = adapter.election_s(requested.election_timeout_min_s)
    return replace(
        requested,
        election_timeout_min_s=election_s,
        election_timeout_max_s=2 * election_s,
        heartbeat_interval_s=adapter.heartbeat_s(requested.heartbeat_interval_s, election_s),
    )


def slack_of(program: str) -> float:
    """Return the scale factor for wait timeouts. Scenario timeouts are tuned for raftsim's own servers."""
    return adapter_of(program).slack if program else 1.0


def pre_vote_on(scenario: Scenario) -> bool:
    """Return whether the product's servers use pre-vote in this scenario."""
    return product_of(scenario.on).runs_pre_vote(requested=scenario.cluster.settings.pre_vote)


def impossible(scenario: Scenario) -> list[str]:
    """Return the scenario keys that don't work with the product, apart from those that `only_simulated` reports."""
    if not scenario.on:
        return []
    adapter = adapter_of(scenario.on)
    cluster = scenario.cluster
    network = scenario.network
    models = [network.model, *network.zones.values()]
    used = {
        "machine": scenario.has_custom_machine,
        "cluster.acl": cluster.acl,
        "clocks": scenario.clocks,
        "disks": scenario.disks.given,
        "voter: false": cluster.non_voters,
        "cluster.leader": cluster.leader and _lacks_transfer(scenario.on),
        "peer_protocol": cluster.peer_protocol != PEER_PROTOCOL,
        "network.queue_bytes": any(model.queue_bytes != NetworkModel().queue_bytes for model in models),
        "settings.autopilot": "autopilot" in cluster.settings_given and cluster.node_settings.autopilot,
        "clients: same_id": any(group.same_id for group in scenario.clients),
        **{f"network.{key}": any(getattr(model, key) for model in models) for key in _NOT_ON_TCP},
    }
    keys = [key for key, value in used.items() if value]
    keys += [key for key, kind in fault_kinds(scenario).items() if kind.needs > Needs.ANY_SERVER]
    keys += [
        *_step_features(all_steps(scenario.steps), adapter.paths),
        *_condition_features(all_conditions(scenario), adapter.paths),
    ]
    lacks = set(adapter.lacks)
    if _lacks_transfer(scenario.on):
        lacks.add("transfer")
    if "role: candidate" in lacks and not pre_vote_on(scenario):  # a candidate would look like a follower
        lacks.add(_FOLLOWER)
    return [key for key in dict.fromkeys(keys) if key in lacks or key not in _OPTIONAL]


def _lacks_transfer(program: str) -> bool:
    return "transfer" in adapter_of(program).lacks or not product_of(program).commands["transfer"]


def refusal(scenario: Scenario) -> str:
    """Return an error message that lists the keys that don't work with the product, or "" if there are none.

    The limit is often raftsim's. For example, Nomad can restore a snapshot, but raftsim can't check the result.
    """
    keys = impossible(scenario)
    return f"on {product_of(scenario.on).name}, raftsim doesn't support {', '.join(keys)}" if keys else ""


def _step_features(steps: Iterable[Step], paths: tuple[str, ...]) -> Iterator[str]:
    for step in steps:
        if step.verb in (*_NEEDS_INTERNALS, "transfer", "readdress", "peers_json"):
            yield step.verb
        yield from _action_features(step.action, paths)


def unsupported_link_changes(changes: Mapping[str, object]) -> list[str]:
    """Return the changed properties that the links between a product's servers can't have."""
    return [key for key in (*_NOT_ON_TCP, "queue_bytes") if changes.get(key)]


def _action_features(action: Action, paths: tuple[str, ...]) -> Iterator[str]:
    match action:
        case LinkStep():
            yield from (f"link: {key}" for key in unsupported_link_changes(action.changes))
        case Restart() if action.peer_protocol is not None or not action.starts:
            yield "restart: with a protocol, or without a start"
        case Join(member=False):
            yield "join: without membership"
        case Join() if action.raft_protocol is not None:
            yield "join: raft_protocol"
        case Change() if [op for op, _ in action.changes] != [REMOVE]:
            yield "change"
        case AttemptChange(change="demote"):
            yield "attempt: demote"
        case AttemptChange(change="transfer"):
            yield "transfer"
        case AttemptRequest(request=Command() | Query()) | AttemptWatch():
            yield "attempt: a command or a query"
        case AttemptOperator():
            yield from _action_features(action.request, paths)
        case Operator() if not action.target.startswith(paths) or action.target.startswith("/v1/raftsim/"):
            yield f"operator: {action.target.partition('?')[0]}"


def _condition_features(conditions: Iterable[Condition], paths: tuple[str, ...]) -> Iterator[str]:
    for condition in conditions:
        requires_leader = any(isinstance(part, Role) and part.roles == (LEADER,) for part in condition.clauses)
        for part in (*condition.clauses, *condition.unchanged, *condition.final_checks):
            match part:
                case OperatorResponseCheck():
                    yield from _action_features(part.request, paths)
                case ExactlyOnce():  # this checker compares write indexes, which no product reports
                    yield "exactly_once"
                case Role() if FOLLOWER in part.roles:
                    yield _FOLLOWER
                case Role() if LEADER not in part.roles:
                    yield "role: pre-candidate" if part.roles == (PRE_CANDIDATE,) else "role: candidate"
                case Undisturbed():
                    yield _OWN_TERM
                case Number(field="term") | Unchanged(field="term") if part.server is not None and not requires_leader:
                    yield _OWN_TERM
                case Number(field="last_index") | Unchanged(field="last_index"):
                    yield "last_index"
                case Number(comparison=Relative(field="last_index")):
                    yield "last_index"
