"""A model reflects every problem that the diagnosis found."""

import pytest

from raftsim.ops.plan.assumptions import assumptions_of
from raftsim.ops.plan.forecast import forecast_plan
from raftsim.ops.plan.unknowns import missing_facts
from raftsim.ops.twin.cluster_model import build_model
from raftsim.ops.twin.model_summary import summary
from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.products.merge_outputs import merge
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import read
from tests.ops.plan.plans import model, plan
from tests.ops.why.recordings import NAMES, recorded
from tests.products.saved import scenario_of


@pytest.mark.parametrize("name", NAMES)
def test_only_a_healthy_cluster_has_a_flawless_model(name):
    diagnosis = diagnose(recorded(name))
    if not diagnosis.has_members:
        return
    text = scenario_of(merge([describe_cluster(diagnosis)]))
    cluster = parse(text, "").cluster
    is_flawless = cluster.membership_known and not (cluster.down or cluster.assumed_up)
    assert is_flawless == (diagnosis.health is Health.HEALTHY)
    assert not cluster.probed  # Only raftsim's servers can be probed.
    assert all(finding.summary in text for finding in diagnosis.findings)


@pytest.mark.parametrize("name", ["consul.cpu-starved.full", "nomad.gossip-blocked.full"])
def test_gossip_is_not_offered_to_settle_a_doubt(name):
    observed = merge([describe_cluster(diagnose(recorded(name)))])
    assert observed.facts.status_command not in " ".join(summary(build_model(observed)))
    head = {"name": "model", "cluster": read(scenario_of(observed))["cluster"]}
    checked = plan(head, "stop leader")
    assert next(missing_facts(checked, forecast_plan(checked))).command == "raftsim why"


def test_verdict_states_what_it_assumes_about_progress():
    checked = plan(model("nomad", 5, n5={"up": False}), "start n5")
    assumptions = " ".join(assumptions_of(checked, forecast_plan(checked), 2))
    assert "Every running server keeps up with the leader" in assumptions
    assert "n5 works normally after it starts" in assumptions
