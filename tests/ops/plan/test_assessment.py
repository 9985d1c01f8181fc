"""A plan is only called safe if every step is verified and no missing fact matters."""

from typing import Any

import pytest

from raftsim.ops.plan.assessment import Assessment, assess
from raftsim.ops.plan.verdict_text import details, verdict
from raftsim.scenario.language.yaml_output import Document
from tests.ops.plan.plans import model, plan

pytestmark = pytest.mark.integration

UNKNOWN_STATE = {"up": "unknown"}
NON_VOTER = {"voter": False}


def assessed(head: Document, do: str, **cluster: Any) -> Assessment:
    return assess(plan({**head, "cluster": head["cluster"] | cluster}, do), range(1), 1, lambda _: None)


@pytest.mark.parametrize(
    ("product", "do", "step"),
    [
        ("nomad", "stop n2; wipe n2; start n2", "step 3 (start n2)"),
        ("consul", "demote n2", "step 1 (demote n2)"),
        ("vault", "readdress n2", "step 2 (readdress n2)"),
        ("etcd", "change {n2: remove, n3: remove}", "step 1 (change"),
        ("etcd", "stop minority", "step 1 (stop minority)"),
        ("nomad", "stop n2; readdress n2", "step 2 (readdress n2)"),
        ("vault", "pause n2", "step 1 (pause n2)"),
    ],
)
def test_unverified_step_has_unknown_outcome(product: str, do: str, step: str) -> None:
    assessment = assessed(model(product, 4), do)
    assert assessment.outcome == "unknown"
    assert verdict(assessment).startswith(f"CAN'T TELL: {step}")


def test_outage_before_an_unverified_step_is_proven() -> None:
    assessment = assessed(model("vault"), "stop n2 n3; pause n1")
    assert (assessment.outcome, assessment.worst_step) == ("outage", 1)


@pytest.mark.parametrize(
    ("product", "do", "advice"),
    [
        ("etcd", "stop n2; wipe n2; start n2", "Use 'remove n2; add n2'"),
        ("etcd", "leave n2; start n2", "Use 'add n2'"),
        ("vault", "leave n2; start n2", "Use 'add n2'"),
    ],
)
def test_server_that_cannot_start_makes_the_plan_impossible(product: str, do: str, advice: str) -> None:
    assessment = assessed(model(product), do)
    assert assessment.outcome == "impossible"
    assert advice in next(details(assessment))


@pytest.mark.parametrize("product", ["raftsim", "nomad", "etcd"])
def test_readdress_takes_a_server_out_of_service(product: str) -> None:
    assessment = assessed(model(product), "readdress n2")
    assert (assessment.outcome, assessment.worst_step) == ("no-fault-tolerance", 1)
    assert assessment.rows[-1].tolerance == 1


@pytest.mark.parametrize("count", [2, 3])
def test_repeated_steps_are_all_checked(count: int) -> None:
    assessment = assessed(model("etcd"), f"repeat {count} steps [{{stop: follower}}]")
    assert (assessment.outcome, assessment.worst_step) == ("outage", 2)


def test_multi_server_step_is_checked_at_its_worst_point() -> None:
    assessment = assessed(model("vault", 5, n5={"up": False}), "remove n4 n5")
    assert [row.tolerance for row in assessment.rows] == [1, 0, 1]


def test_timing_that_the_simulation_misses_is_still_unsafe() -> None:
    assessment = assessed(model("vault"), "add x; stop x")
    assert (assessment.outcome, assessment.rows[2].members.voters) == ("no-fault-tolerance", ("n1", "n2", "n3", "x"))


def test_non_voter_does_not_disable_autopilot() -> None:
    assessment = assessed(model("consul", 6, n6=NON_VOTER), "stop n2; wait 60s; start n2; stop n3")
    assert assessment.outcome == "no-fault-tolerance"
    assert assessment.worst_problem is not None
    assert assessment.worst_problem.seed is not None  # the simulated autopilot also removes n2
    assert "n6" not in assessment.rows[-1].members.voters
    assert any("existing non-voters: n6" in sentence for sentence in assessment.assumptions)


def test_removing_a_server_after_autopilot_did_is_harmless() -> None:
    assert assessed(model("consul", 5), "stop n2; wait 40s; remove n2").outcome == "safe"


def test_zone_with_one_running_server_can_be_lost() -> None:
    zones = {f"n{number}": {"zone": zone} for number, zone in enumerate("xxyyz", 1)}
    assessment = assessed(model("etcd", 5, "", **zones), "stop n2 n4")
    assert (assessment.first_lost_zone, assessment.survives_zone_loss) == (1, False)


def test_alarm_is_an_outage_despite_unknown_membership() -> None:
    assessment = assessed(model("etcd"), "replace n2 with x", alarms=["NOSPACE"], membership="unknown")
    assert (assessment.outcome, assessment.worst_step) == ("outage", 0)
    assert "NOSPACE" in next(details(assessment))


def test_sealed_server_is_down_until_it_is_unsealed() -> None:
    assert [row.tolerance for row in assessed(model("vault", n3={"sealed": True}), "start n3").rows] == [0, 1]
    assert assessed(model("vault", n3={"sealed": True}), "stop n2").outcome == "outage"


def test_unknown_membership_suggests_member_list_command() -> None:
    (unknown,) = assessed(model("etcd", 4), "leave n2", membership="unknown").unknowns
    assert unknown.command == "etcdctl member list"


@pytest.mark.parametrize(
    ("nodes", "do", "outcome"),
    [
        ({"n3": UNKNOWN_STATE}, "leave n2", "unknown"),
        ({"n3": {"voter": "unknown"}}, "leave n2", "unknown"),
        ({"n4": NON_VOTER | UNKNOWN_STATE}, "transfer n2", "safe"),
        ({"n3": UNKNOWN_STATE}, "stop n1 n2", "outage"),
    ],
)
def test_unknown_servers_only_matter_if_they_can_change_the_outcome(
    nodes: dict[str, dict[str, Any]], do: str, outcome: str
) -> None:
    assert assessed(model("vault", 4, "", **nodes), do).outcome == outcome


@pytest.mark.parametrize("product", ["consul", "etcd", "vault"])
def test_unknown_state_suggests_a_diagnosis(product: str) -> None:
    (unknown,) = assessed(model(product, 4, n3=UNKNOWN_STATE), "leave n2").unknowns
    assert unknown.command == "raftsim why"


def test_version_dependent_step_requires_a_version() -> None:
    head = model("consul")
    del head["cluster"]["version"]
    assessment = assessed(head, "transfer n2")
    assert assessment.outcome == "unknown"
    assert "Consul version" in verdict(assessment)


@pytest.mark.parametrize("server", ["n1", "n2", "n3"])
def test_any_voter_may_be_the_leader_if_the_model_has_none(server: str) -> None:
    head = model("etcd")
    del head["cluster"]["leader"]
    assessment = assessed(head, f"crash {server}")
    row = assessment.rows[1]
    assert row.downtime.median_s > 1
    assert row.pause.least_s == 0
    assert any("leader isn't known before step 1," in sentence for sentence in assessment.assumptions)


@pytest.mark.parametrize(
    ("count", "up", "do", "outcome", "tolerances"),
    [
        (3, "unknown", "stop n2", "unknown", [0, 0]),
        (5, "unknown", "stop n2", "no-fault-tolerance", [1, 0]),
        (5, "unknown", "stop n3; start n3; stop n2", "unknown", [1, 1, 1, 0]),
        (5, True, "stop n3", "safe", [1, 1]),
        (5, True, "stop n3; start n3; stop n2", "no-fault-tolerance", [1, 1, 1, 0]),
    ],
)
def test_slow_voter_adds_no_fault_tolerance(
    count: int, up: bool | str, do: str, outcome: str, tolerances: list[int]
) -> None:
    assessment = assessed(model("etcd", count, n3={"up": up, "slow": True}), do)
    assert [row.tolerance for row in assessment.rows] == tolerances
    assert assessment.outcome == outcome
    assert any("needs a slow server" in line for line in details(assessment)) == (outcome != "safe")
