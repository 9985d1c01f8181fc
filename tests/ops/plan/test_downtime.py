"""A model's product and version select its election rules, and those determine the predicted downtime."""

import pytest

from raftsim.ops.plan.downtime import Cause, Downtime, Failover, predict_downtime
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.runner import run_simulated


def predict(cluster, cause=Cause.CRASH, voters=3, zones=("",) * 3, head=""):
    text = f"name: x\ncluster: {{election: [1s, 2s], {cluster}}}\n{head}\nsteps: [{{run: 1s}}]"
    return predict_downtime(Failover(text, cause, voters, zones))


@pytest.mark.parametrize(
    ("cluster", "cause", "median_s"),
    [
        ("product: raftsim", Cause.CRASH, 0.0),
        ("product: etcd", Cause.CRASH, 1.3),  # the first follower to time out wins
        ("product: consul", Cause.CRASH, 1.9),  # both followers have to time out
        ("product: consul, version: 1.7.3", Cause.CRASH, 2.9),  # and then they split the vote
        ("product: nomad", Cause.CRASH, 2.9),  # the new leader waits for the dead server
        ("product: nomad", Cause.TRANSFER, 0.0),
    ],
)
def test_election_rules_determine_the_downtime(cluster, cause, median_s):
    assert predict(cluster, cause).median_s == pytest.approx(median_s, abs=0.2)


@pytest.mark.parametrize(
    ("product", "is_slower"), [("vault", True), ("openbao", True), ("vault, version: 1.10.3", False), ("consul", False)]
)
def test_failover_after_a_restart_waits_for_the_initial_timeouts(product, is_slower):
    text = f"""
        name: x
        cluster: {{product: {product}, prevote: true, election: [5s, 10s], heartbeat: 500ms, check_rules: true}}
        steps:
          - until: {{leader: one}}
          - restart: follower
          - run: 1s
          - pause: leader
            as: old
          - until: {{leader: one, not: [old]}}
          - put: 1
    """
    reports = [run_simulated(parse(text, "x"), seed, lambda _: None) for seed in range(8)]
    assert {report.verdict for report in reports} == {"pass"}
    assert (min(report.figures.no_leader_s for report in reports) >= 14) == is_slower


def test_servers_with_initial_timeouts_follow_the_rules():
    text = """
        name: x
        cluster: {product: vault, check_rules: true}
        steps:
          - until: {leader: one}
          - join: 1
          - repeat: 3
            steps: [{restart: follower}, {run: 4s}, {restart: leader}, {crash: all}, {start: all}, {put: 1}]
    """
    assert {run_simulated(parse(text, "x"), seed, lambda _: None).reason for seed in range(5)} == {""}


def test_links_between_zones_add_to_the_downtime():
    nodes = "nodes: [{id: a, zone: eu}, {id: b, zone: us}]"
    head = "network: {zones: {eu-us: {delay: 100ms}}}"
    assert predict(nodes, Cause.TRANSFER, 2, ("eu", "us"), head).median_s > 0.4


def test_no_prediction_without_quorum():
    assert predict("product: etcd", zones=("", "")) is None


def test_percentile_is_the_nearest_rank():
    assert Downtime.of(range(100, 0, -1)) == (50.5, 95)


def test_default_timeout_allows_for_a_slow_products_failover():
    text = """
        name: x
        cluster: {product: consul, version: 1.7.3, heartbeat: 500ms, election: [5s, 10s]}
        steps: [{until: {leader: one}}, {crash: leader}, {until: {leader: one}}]
    """
    report = run_simulated(parse(text, "x"), 1, print)
    assert report.verdict == "pass"
    assert report.virtual_s - report.step_starts[-1][1] > 10


@pytest.mark.parametrize(("product", "verdict"), [("nomad", "pass"), ("etcd", "violated")])
def test_leader_with_a_lease_steps_down_before_an_election_timeout(product, verdict):
    text = f"""
        name: x
        cluster: {{product: {product}, election: [1s, 2s]}}
        steps: [{{until: {{leader: one}}}}, {{isolate: leader}}, {{until: {{leader: none}}, within: 800ms}}]
    """
    assert run_simulated(parse(text, "x"), 1, print).verdict == verdict


def test_excessive_leader_setup_time_is_rejected():
    with pytest.raises(BadScenario, match="at most 5 election timeouts"):
        predict("product: vault", head="settings: {leader_setup: 20s}")
