"""The model's autopilot settings decide what the forecast and the simulation can count on."""

import pytest

from raftsim.ops.plan.assumptions import assumptions_of
from raftsim.ops.plan.forecast import forecast_plan
from raftsim.ops.plan.outcomes import AT_RISK, IMPOSSIBLE, OUTAGE, SAFE
from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.unknowns import missing_facts
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS
from tests.ops.plan.plans import model, plan

THREE_STOPS = "stop n2; wait 100s; stop n3; wait 100s; stop n4"


def planned(product: str, autopilot: object, steps: str = THREE_STOPS, /, **settings: object) -> Plan:
    head = model(product, 5)
    head["cluster"] |= {"autopilot": autopilot, "heartbeat": "500ms", "election": ["5s", "10s"]}
    head["settings"] |= settings
    return plan(head, steps)


@pytest.mark.parametrize(
    ("product", "autopilot", "outcome"),
    [
        ("consul", {"min_quorum": 3}, AT_RISK),
        ("consul", {"min_quorum": 4}, OUTAGE),
        ("consul", {"cleanup_dead_servers": False}, OUTAGE),
        ("vault", {"cleanup_dead_servers": True}, OUTAGE),
        ("vault", {"cleanup_dead_servers": True, "dead_server_last_contact_threshold": "1m"}, AT_RISK),
    ],
)
def test_forecast_and_simulation_use_the_settings(product: str, autopilot: object, outcome: str) -> None:
    checked = planned(product, autopilot)
    assert forecast_plan(checked).outcome == outcome
    report = run_simulated(parse(checked.scenario((*checked.steps, {"run": "15s"})), ""), 0, lambda _: None)
    assert (report.verdict == PASS) == (outcome == AT_RISK)


@pytest.mark.parametrize("settings", [{"dead_after": "3600s"}, {"autopilot": False}])
def test_scenario_settings_also_apply_to_the_forecast(settings: dict[str, object]) -> None:
    checked = planned("consul", {}, **settings)
    forecast = forecast_plan(checked)
    assert forecast.outcome == OUTAGE
    assert not any("has removed" in sentence for sentence in assumptions_of(checked, forecast, 4))


@pytest.mark.parametrize(("stabilization", "outcome"), [("10s", SAFE), ("5m", IMPOSSIBLE)])
def test_promotion_waits_for_the_stabilization_time(stabilization: str, outcome: str) -> None:
    checked = planned("nomad", {"server_stabilization_time": stabilization}, "add n6; wait 30s; transfer n6")
    assert forecast_plan(checked).outcome == outcome


@pytest.mark.parametrize("product", ["nomad", "vault"])
@pytest.mark.parametrize(("steps", "matters"), [(THREE_STOPS, True), ("restart n2; replace n3 with n6", False)])
def test_unknown_settings_only_matter_if_the_outcome_depends_on_them(product: str, steps: str, matters: bool) -> None:
    checked = planned(product, "unknown", steps)
    commands = [unknown.command for unknown in missing_facts(checked, forecast_plan(checked))]
    assert commands == [checked.cluster.product.autopilot_command] * matters


@pytest.mark.parametrize(
    ("product", "setting", "message"),
    [
        ("etcd", "min_quorum: 3", "doesn't apply to etcd"),
        ("nomad", "dead_server_last_contact_threshold: 1m", "Nomad has no"),
        ("nomad", "server_stabilization_time: soon", "expected a duration"),
    ],
)
def test_invalid_settings_are_rejected(product: str, setting: str, message: str) -> None:
    with pytest.raises(BadScenario) as raised:
        parse(f"name: x\ncluster: {{product: {product}, autopilot: {{{setting}}}}}\nsteps: [{{run: 1s}}]", "")
    assert message in "".join(raised.value.lines())
