"""Every row of the step table has the same outcome and leaves the same faults in a file, `Cluster`, and both fixtures.

A row's example is derived from its schema, unless it needs other steps around it. A new row is therefore either
covered, or fails `test_every_row_runs` until it has an entry in `CONTEXTS`.
"""

import inspect
import json
from dataclasses import replace
from functools import cache
from typing import NamedTuple

import pytest

from raftsim.scenario import Cluster, Ended, TargetError
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import RunContext
from raftsim.scenario.steps.run_report import Report
from raftsim.scenario.tiers import tier_problem
from raftsim.testing import simulate
from tests.docs.tables import REFERENCE
from tests.replicated import quotas

# With these timeouts, a busy machine doesn't cause elections.
HEAD = {"cluster": {"raft_protocol": 3, "election": ["2s", "3s"], "leader": "n1"}, "require_effects": False}
UNSUPPORTED = "unsupported"
SAMPLES = [
    (schemas.SELECTOR, "n2"),
    (schemas.SERVER, "n2"),
    (schemas.DURATION, "10ms"),
    (schemas.AMOUNT, 1),
    (schemas.TEXT, "true"),
    (schemas.TRUE, True),
    (schemas.PASSIVE_CONDITION, {"leader": "one"}),
    (schemas.CONDITIONS, {"voters": 3}),
]
RECOVER = [{"clear_faults": True}, {"until": {"converged": True}, "within": "1m"}]


def held(name):
    return {"hold": {"from": "n1", "to": "n2"}, "as": name}


CONTEXTS = {
    "hold": [held("a"), {"deliver": "a"}],
    "deliver": [held("b"), {"deliver": "b"}],
    "drop": [held("c"), {"drop": "c"}],
    "duplicate": [held("d"), {"duplicate": "d"}, {"drop": "d"}],
    "intercept": [
        {"intercept": "GET /v1/status/peers", "fault": "lose-request"},
        {"operator": {"get": "/v1/status/peers"}, "retry": "1m"},
    ],
    "link": [{"link": {"from": "n1", "to": "n2", "delay": "5ms"}}, {"link": {"from": "n2", "to": "n3", "cut": True}}],
    "partition": [{"partition": ["n2"]}, {"partition": [["n1", "n2"], ["n2", "n3"]]}],
    "heal": [{"isolate": "n2"}, {"link": {"from": "n1", "to": "n3", "delay": "5ms"}}, {"heal": "all"}],
    "resume": [{"pause": "n2"}, {"pause": "n2"}, {"resume": "n2"}, {"resume": "n2"}],
    "crash": [{"crash": "n2"}, {"crash": "n2"}, {"pause": "n2"}],
    "restart": [{"isolate": "n2"}, {"restart": "n2"}],
    "disk": [{"disk": {"node": "n2", "slow": 2}}, {"disk": {"node": "n2", "repair": True}}],
    "clock": [{"clock": {"node": "n2", "rate": 1.5}}],
    "pick": [{"pick": "n2", "as": "chosen"}],
    "get": [{"put": "x=5"}, {"get": "x=5"}],
    "attempt": [{"attempt": {"write": {"a": "b"}}}],
    "verify": [{"attempt": {"write": {"a": "c"}}}, {"verify": True}],
    "repeat": [{"repeat": 2, "steps": [{"put": 1}]}],
    "operator": [{"operator": {"get": "/v1/status/leader"}, "status": 200}],
    "transfer": [{"transfer": "n2"}, {"transfer": "n1"}],
    "change": [{"change": {"n2": "non-voter"}}, {"change": {"n2": "voter"}}],
    "demote": [{"demote": "n2"}, {"promote": "n2"}],
    "join": [{"join": {"ids": ["joined"]}}, {"remove": "joined"}],
    "remove": [{"join": {"ids": ["removed"], "voter": False}}, {"remove": "removed"}],
    "leave": [{"join": {"ids": ["left"], "voter": False}}, {"leave": "left"}],
    "save": [{"save": "first"}],
    "restore": [{"save": "second"}, {"restore": "second"}],
    "peers_json": [
        {"crash": "all"},
        {"peers_json": {"node": ["n1", "n2", "n3"], "voters": ["n1", "n2", "n3"]}},
        {"restart": ["n1", "n2", "n3"]},
    ],
}
LAST = ("restore", "peers_json")  # They may lose writes, which would fail `verify`.


class Result(NamedTuple):
    step: dict
    outcome: str
    servers: tuple = ()
    faults: list | None = None


def sample(schema):
    """Return a value that matches a schema."""
    if known := [value for each, value in SAMPLES if each == schema]:
        return known[0]
    if "anyOf" in schema:
        return sample(schema["anyOf"][0])
    if "enum" in schema:
        return schema["enum"][0]
    return {key: sample(schema["properties"][key]) for key in schema.get("required", ())}


def sequence():
    for verb in sorted(VERBS, key=lambda verb: LAST.index(verb) if verb in LAST else -1):
        steps = CONTEXTS.get(verb) or [{verb: sample(VERBS[verb].value)}]
        yield from steps + RECOVER


async def results_of(context, run):
    """Run each step with the coroutine function `run`."""
    results = []
    for step in sequence():
        context.announced = ()
        try:
            await run(step)
            outcome = "ok"
        except Ended as end:
            outcome = end.verdict
        except TargetError:
            results.append(Result(step, UNSUPPORTED))
            continue
        results.append(Result(step, outcome, context.announced, [row.fault for row in context.fault_table.rows]))
    return results


async def results_of_methods(cluster):
    async def call(step):
        (verb, value), *options = step.items()
        result = getattr(cluster, verb)(value, **{"as_" if key == "as" else key: item for key, item in options})
        if inspect.isawaitable(result):
            await result

    return await results_of(cluster._context, call)


@cache
def results_of_file():
    scenario = parse(json.dumps({"name": "steps", **HEAD, "steps": [{"run": "1ms"}]}), "steps.yaml")
    context = RunContext(SimTarget(scenario, 0), Report(scenario.name, scenario.file, 0), lambda _: None)
    run_until_complete(run_phases.begin(context, scenario))
    binding_steps = []  # A file can only use the names that its earlier steps define.

    async def run(step):
        parsed = parse(json.dumps({"name": "steps", **HEAD, "steps": [*binding_steps, step]}), "steps.yaml").steps
        parsed = parsed[len(binding_steps) :]
        if step.keys() & {"as", "join", "save"}:
            binding_steps.append(step)
        if problem := tier_problem(replace(scenario, steps=parsed)):
            raise TargetError(problem)
        for each in parsed:
            await run_phases.execute(context, each)

    return run_until_complete(results_of(context, run))


def test_every_row_runs():
    limits = (REFERENCE / "interfaces.md").read_text(encoding="utf-8").partition("## What a cluster can't do")[2]
    results = results_of_file()
    working = {next(iter(result.step)) for result in results if result.outcome == "ok"}
    assert [verb for verb in VERBS if verb not in working and f"`{verb}`" not in limits] == []
    assert {result.outcome for result in results if result.step in RECOVER} == {"ok"}


def test_cluster():
    assert run_until_complete(results_of_methods(Cluster.simulated(**HEAD))) == results_of_file()


def test_virtual_cluster():
    assert simulate(results_of_methods, **HEAD) == results_of_file()


def test_deploy():
    """The other rows need the default state machine."""
    head = {"machine": quotas.Extended, "previous_machine": quotas.Quotas}

    async def deploy(cluster):
        results = []
        for call in (
            lambda: cluster.call(quotas.Extended.freeze, is_frozen=True),
            lambda: cluster.deploy("all"),
            lambda: cluster.restart(cluster.names),
            cluster.wait_for_leader,
            lambda: cluster.call(quotas.Extended.freeze, is_frozen=True),
        ):
            result = call()
            results.append(await result if inspect.isawaitable(result) else result)
        return results[0].ok, results[-1].ok

    cluster = Cluster.simulated(**head)
    cluster.wait_for_leader()
    assert run_until_complete(deploy(cluster)) == simulate(deploy, **head) == (False, True)


@pytest.mark.live
@pytest.mark.integration
@pytest.mark.raftsim(**HEAD)
def test_raftsim_cluster(raftsim_cluster):
    results = run_until_complete(results_of_methods(raftsim_cluster))
    for live, simulated in zip(results, results_of_file(), strict=True):
        assert live.outcome == "ok" if simulated.outcome == UNSUPPORTED else live == simulated
