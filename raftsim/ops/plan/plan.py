"""The plan of a maintenance: a cluster, the steps of an operator, and the runbook with the commands of each product."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from raftsim.products.facts import PRODUCTS, RAFTSIM, Change, Membership, Product
from raftsim.raft.config import LEARNER, REMOVE, VOTER
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_cluster import UNKNOWN
from raftsim.scenario.language.yaml_output import Document, Step, flow, verb_of, write
from raftsim.scenario.model.operator_calls import CHANGES
from raftsim.scenario.model.scenario_model import Cluster, Scenario
from raftsim.scenario.steps.basic_actions import Run

HEAD: Final = ("name", "vary", "cluster", "settings", "network", "disks", "clock")
WAITING: Final = frozenset({"until", "run", "check", "pick", "put", "get"})  # verbs that change nothing
# requests of an operator
ORDERS: Final = frozenset({"remove", "leave", "change", "transfer", "promote", "demote", "join"})
PATIENCE: Final = "10s"  # an operator repeats a refused request for this time
ELECTIONS: Final = 20  # the cluster must work again within so many of the shortest election timeouts
LEADER: Final[Step] = {"until": {"leader": "one"}, "within": f"{ELECTIONS}x"}


@dataclass(frozen=True, slots=True)
class Plan:
    """`head`: the keys of the scenario that describe the cluster. `steps`: as in a scenario file."""

    head: Document
    steps: tuple[Step, ...]

    @property
    def name(self) -> str:
        return str(self.head["name"])

    @property
    def cluster(self) -> Cluster:
        return parse(self.scenario(()), "").cluster

    @property
    def assumed_up(self) -> list[str]:
        """The servers of which the file does not know whether they are up."""
        nodes = self.head.get("cluster", {}).get("nodes", 3)
        return [node["id"] for node in nodes if node.get("up") == UNKNOWN] if isinstance(nodes, list) else []

    @property
    def acts(self) -> list[int]:
        """The positions of the steps that change the cluster."""
        return [number for number, step in enumerate(self.steps) if verb_of(step) not in WAITING]

    def taken(self, number: int) -> tuple[Step, ...]:
        """The steps before the act `number`, counted from 0; all steps behind the last act."""
        return self.steps[: self.acts[number]] if number < len(self.acts) else self.steps

    def scenario(self, steps: Iterable[Step], end: Sequence[Step] = (LEADER,)) -> str:
        """The text of the scenario of these steps. Before each step the operator waits for a leader; `end` follows."""
        taken = [one for step in steps for one in (LEADER, step)] or [LEADER]
        return write({**self.head, "steps": [*taken, *end]})


def plan_of(document: Document) -> Plan:
    """The plan in a scenario. The operator repeats refused requests."""
    steps = (_patient(step) for step in document["steps"] if step not in (LEADER, {"until": {"leader": "one"}}))
    return Plan(head_of(document), tuple(steps))


def head_of(document: Document) -> Document:
    """The keys that describe the cluster."""
    return {key: document[key] for key in HEAD if key in document}


def _patient(step: Step) -> Step:
    if verb_of(step) not in ORDERS or "retry" in step or step.get("wait") is False:
        return step
    return {**step, "retry": PATIENCE}


def words(step: Step) -> str:
    """The step as an operator types it: `stop n2`, `add n6`."""
    verb = verb_of(step)
    value = step[verb]
    if verb == "join" and isinstance(value, dict) and "ids" in value:
        zones = value.get("zones", [])
        vote = " voter" if value.get("voter", True) else ""
        return f"add {_joined(value['ids'])}" + (f" zone {_joined(zones)}" if zones else "") + vote
    several = isinstance(value, list) and all(isinstance(one, str) for one in value)
    return f"{verb} {_joined(value if several else [value])}"


def _joined(values: Sequence[Any]) -> str:
    return " ".join(value if isinstance(value, str) else flow(value) for value in values)


# Computes the members after a step without playing it. The tests compare the result with simulated clusters.

_ENDS: Final = frozenset({"stop", "crash", "wipe"})
_STARTS: Final = frozenset({"start", "restart"})
_OPS: Final = {"remove": "remove", "promote": "voter", "demote": "non-voter"}
_KNOWN: Final = frozenset({"join", "leave", "change", "disk", "transfer", "readdress", *_ENDS, *_STARTS, *_OPS})
_DEADLY: Final = frozenset({"fail", "read_only", "fill"})  # disk faults that end a server at its next write


class Unforeseen(Exception):
    """The effect of this step depends on the run, such as that of `stop leader`."""


@dataclass(frozen=True, slots=True)
class Forecast:
    """`down`: servers that do not work, members or not. `zone_of`: the zones of servers."""

    voters: frozenset[str]
    non_voters: frozenset[str]
    down: frozenset[str]
    zone_of: Mapping[str, str]
    product: Product = PRODUCTS[RAFTSIM]

    @property
    def spare(self) -> int:
        """How many more voters may fail. Negative: too few work already."""
        return len(self.voters - self.down) - (len(self.voters) // 2 + 1)

    def after(self, step: Step) -> Forecast | None:
        """The members after a step; None if the cluster would refuse it. Raises Unforeseen."""
        verb = verb_of(step)
        value = step[verb]
        if verb not in _KNOWN or (verb == "disk" and not _DEADLY & value.keys()):
            raise Unforeseen(verb)
        if verb == "join":
            return self._with_new(value)
        if verb == "change":
            return self._changed({name: op for key, op in value.items() for name in self.names(key)})
        if verb == "disk":
            return replace(self, down=self.down | self.names(value["node"]))
        names = self.names(value)
        if verb in _ENDS:
            return None if names <= self.down else replace(self, down=self.down | names)
        if verb in _STARTS:
            voters = self.voters | names - self.non_voters if self.product.adds_again else self.voters
            return replace(self, voters=voters, down=self.down - names) if names & self.down else None
        if verb == "transfer":
            return self if names <= self.voters - self.down and self.product.commands["transfer"] else None
        if verb == "readdress":
            is_lost = self.product.adds_again and replace(self, down=self.down | names).spare < 0
            return self if self.product.follows_moves or (len(names) == 1 and not is_lost) else None
        if verb == "leave":
            return self._without(names)
        return self._changed(dict.fromkeys(names, _OPS[verb]))

    def names(self, value: Any) -> frozenset[str]:
        """The servers that a selector finds. Raises Unforeseen."""
        if isinstance(value, list):
            return frozenset().union(*map(self.names, value))
        if isinstance(value, dict) and value.keys() == {"zone"}:
            return frozenset(name for name, zone in self.zone_of.items() if zone == value["zone"])
        if isinstance(value, dict) and len(value) == 1 and "others" not in value:
            return self.names(*value.values())  # {id: n1}, as in the operator API
        if value not in self.voters | self.non_voters | self.down | self.zone_of.keys():
            raise Unforeseen(str(value))
        return frozenset({value})

    def _without(self, names: frozenset[str]) -> Forecast | None:
        if names & self.down or self._refuses(((REMOVE, name) for name in names), stops=True):
            return None
        # no product refuses to remove a server that is down
        return replace(self, down=self.down | names)._changed(dict.fromkeys(names, "remove"))

    def _refuses(self, changes: Iterable[Change], *, stops: bool = False) -> bool:
        return bool(self.product.refuses(changes, Membership(self.voters, self.non_voters, self.down), stops=stops))

    def _with_new(self, value: Any) -> Forecast | None:
        if not isinstance(value, dict) or "ids" not in value:
            raise Unforeseen("join")
        names = frozenset(value["ids"])
        if names & (self.voters | self.non_voters):
            return None
        zones = dict(zip(value["ids"], value.get("zones", ()), strict=False))
        votes = value.get("voter", True)
        if self._refuses((VOTER if votes else LEARNER, name) for name in value["ids"]):
            return None
        down = self.down | names if votes and self.product.adds_before_start else self.down - names
        forecast = replace(self, zone_of={**self.zone_of, **zones}, down=down)
        if votes:
            return replace(forecast, voters=self.voters | names)
        return replace(forecast, non_voters=self.non_voters | names)

    def _changed(self, changes: Mapping[str, str]) -> Forecast | None:
        of = {op: frozenset(name for name, one in changes.items() if one == op) for op in changes.values()}
        gone, promoted, demoted = (of.get(op, frozenset()) for op in ("remove", "voter", "non-voter"))
        if self._refuses((CHANGES[op], name) for name, op in changes.items()):
            return None
        members = self.voters | self.non_voters
        voters = (self.voters | promoted) - gone - demoted
        if self.spare < 0 or not voters or not changes.keys() <= members or promoted - self.voters & self.down:
            return None
        after = replace(self, voters=voters, non_voters=(self.non_voters | demoted) - gone - promoted)
        return None if after == self else after


def first_forecast(cluster: Cluster) -> Forecast:
    """The members before the first step."""
    others = frozenset(cluster.non_voters)
    # every server has an entry in `zone_of`, so that a removed one is still known
    zones = {name: cluster.zone_of.get(name, "") for name in cluster.names}
    return Forecast(frozenset(cluster.names) - others, others, frozenset(cluster.down), zones, cluster.product)


# The runbook of a plan: the commands of the product, in order, with a check after each step.


class NoRunbook(Exception):
    """The plan has a step without commands. The message is a sentence."""


@dataclass(frozen=True, slots=True)
class Entry:
    """`check`: the condition for the next step. `when`: how to see that the commands will work, or ""."""

    step: str
    commands: tuple[str, ...]
    check: str
    when: str = ""


def runbook(plan: Plan) -> list[Entry]:
    """The commands for each step that changes the cluster. Raises NoRunbook."""
    return list(_entries(plan, parse(plan.scenario(plan.steps), "")))


def _entries(plan: Plan, scenario: Scenario) -> Iterator[Entry]:
    cluster, waited_s = scenario.cluster, 0.0  # since the last stop
    now, unstarted = first_forecast(cluster), set[str]()  # members that have never run
    for step, parsed in zip(plan.steps, scenario.steps[1::2], strict=True):
        if isinstance(parsed.action, Run):
            waited_s += parsed.action.for_s
            dead = now.down & (now.voters | now.non_voters)
            if dead and cluster.node_settings.autopilot and waited_s > cluster.node_settings.dead_after_s:
                now = now.after({"remove": sorted(dead)}) or now
                yield Entry(
                    words(step), ("the autopilot removes dead servers",), _check("remove", sorted(dead), now, 0)
                )
        if verb_of(step) in WAITING:
            continue
        kind = _kind(step)
        waited_s *= kind != "stop"
        names, after = _effect(step, now)
        row = now.product.commands.get(kind)
        if not row:
            raise NoRunbook(f"There is no runbook: {now.product.name} has no command for '{words(step)}'.")
        if kind == "add voter" and now.product.adds_before_start:
            unstarted.update(names)
        elif kind == "start" and unstarted.intersection(names):
            row = now.product.commands["add"][1:]
            unstarted.difference_update(names)
        texts = tuple(text.format(name=name, id=_id(name, cluster)) for name in names for text in row)
        when = now.product.when.get(kind, "").format(name=" and ".join(names))
        yield Entry(words(step), texts, _check(kind, names, after, len(unstarted)), when)
        now = after


def _effect(step: Step, now: Forecast) -> tuple[list[str], Forecast]:
    """The servers of the step, and the members after it. Raises NoRunbook."""
    try:
        after = now.after(step)
        names = step["join"]["ids"] if "join" in step else sorted(now.names(step[verb_of(step)]))
    except Unforeseen as unknown:
        raise NoRunbook(f"There is no runbook: it needs steps that name their servers, unlike '{unknown}'.") from None
    if after is None:
        raise NoRunbook(f"There is no runbook: '{words(step)}' is not possible then.")
    return names, after


def _kind(step: Step) -> str:
    """The key of the commands of a product."""
    verb, value = verb_of(step), step[verb_of(step)]
    if verb == "join" and isinstance(value, dict) and "ids" in value:
        return "add voter" if value.get("voter", True) else "add"
    return "start" if verb == "restart" else verb


def _id(name: str, cluster: Cluster) -> str:
    """The id of the server in its product, or a command that prints it."""
    identity = cluster.identities.get(name)
    address = identity.address if identity is not None else ""
    if cluster.product.title == "etcd":
        known = f'$4 ~ "//{address}(,|$)"' if address else f'$3 == "{name}"'
        return f"$(etcdctl member list | awk -F', ' '{known} {{print $1}}')"
    id = address if cluster.raft_protocol == 2 else identity.id if identity is not None else ""
    return id or f"ID_OF_{name}"


def _check(kind: str, names: list[str], now: Forecast, unstarted: int) -> str:
    """The condition that must hold before the next step."""
    product, named = now.product, " and ".join(names)
    if kind in ("start", "readdress"):
        up = len(now.voters - now.down)
        sign = product.started.format(name=named, up=up, members=product.members, health=product.health)
        return f"wait until {sign}" + f", and {named} with a vote" * (product.adds_again and now.voters >= {*names})
    if kind in ("stop", "transfer"):
        return "check that writes work"
    if product.title == "etcd":
        members = len(now.voters | now.non_voters)
        learners = f", {len(now.non_voters)} of them a learner" if now.non_voters else ""
        waiting = f" and {unstarted} unstarted" if unstarted else ""
        return f"wait until `{product.members}` says {members - unstarted} started members{learners}{waiting}"
    if kind in ("leave", "remove"):  # no count of members holds, since the autopilot changes them, too
        return f"wait until `{product.members}` no longer lists {named}"
    return f"wait until `{product.members}` lists {named}" + " with a vote" * (kind != "add")
