"""Writes a plan's runbook: the product's commands in order, with a check after each step."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from raftsim.ops.plan.forecast import Forecast, Unforeseen, first_forecast
from raftsim.ops.plan.plan import WAITING, Plan, words
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Step, verb_of
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.scenario.steps.basic_actions import Run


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
        if kind == "stop":
            waited_s = 0.0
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


def _id(name: str, cluster: ScenarioCluster) -> str:
    """The id of the server in its product, or a command that prints it."""
    identity = cluster.identities.get(name)
    address = identity.address if identity is not None else ""
    if cluster.product.look_up_id is not None:
        return cluster.product.look_up_id(name=name, address=address)
    id = identity.id if identity is not None else ""
    if cluster.raft_protocol == 2:
        id = address
    return id or f"ID_OF_{name}"


def _check(kind: str, names: list[str], now: Forecast, unstarted: int) -> str:
    """The condition that must hold before the next step."""
    product, named = now.product, " and ".join(names)
    if kind in ("start", "readdress"):
        up = len(now.voters - now.down)
        sign = product.started.format(name=named, up=up, members=product.members, health=product.health)
        if product.readds_running_servers and now.voters >= {*names}:
            return f"wait until {sign}, and {named} with a vote"
        return f"wait until {sign}"
    if kind in ("stop", "transfer"):
        return "check that writes work"
    if product.check_member_counts is not None:
        started = len(now.voters | now.non_voters) - unstarted
        return product.check_member_counts(started=started, learners=len(now.non_voters), unstarted=unstarted)
    if kind in ("leave", "remove"):  # no count of members holds, since the autopilot changes them, too
        return f"wait until `{product.members}` no longer lists {named}"
    vote = "" if kind == "add" else " with a vote"
    return f"wait until `{product.members}` lists {named}{vote}"
