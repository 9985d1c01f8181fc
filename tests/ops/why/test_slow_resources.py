"""Diagnose transfers, slow disks, and slow DNS lookups."""

import json
from dataclasses import replace

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.ops.plan.cluster_state import initial_state
from raftsim.ops.why import status_reasons
from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.ops.why.report import diagnosis_json
from raftsim.products.observation import Round, Source, Survey
from raftsim.products.raftsim.observe import observation_of
from raftsim.scenario.language.load import parse
from raftsim.server.requests import ReadStatus
from tests.ops.why.simulated import diagnosed
from tests.ops.why.test_diagnosis_simulated import running_cluster
from tests.products.saved import model_of, scenario_of
from tests.server.transfers import transferring


@pytest.mark.parametrize("kind", ["snapshot", "log"])
def test_follower_that_is_catching_up_needs_no_repair(kind):
    cluster = transferring(snapshot=kind == "snapshot")
    diagnosis = diagnosed(cluster.world, cluster.leader)
    (finding,) = diagnosis.findings
    assert (diagnosis.health, finding.summary) == (Health.DEGRADED, f"{cluster.follower} is catching up.")
    assert [step.description for step in finding.steps] == ["Wait for the transfer to finish"]
    assert f"Transfer: {kind}, " in format_diagnosis(diagnosis)
    (transfer,) = diagnosis_json(diagnosis, "", "")["Transfers"]
    assert 0 < transfer["DoneBytes"] < transfer["TotalBytes"]
    assert "kB/s" in status_reasons.node(cluster.world.status(cluster.leader), transfer["ID"])[-1]


@pytest.mark.parametrize("has_pending_write", [True, False])
def test_quorum_that_waits_for_a_transfer_is_an_outage(has_pending_write):
    cluster = transferring(snapshot=True)
    cluster.world.crash(cluster.other)
    if has_pending_write:
        cluster.world.submit(cluster.leader, put("a", "b"))
    diagnosis = diagnosed(cluster.world, cluster.leader)
    assert diagnosis.health is Health.OUTAGE
    assert [finding.cause for finding in diagnosis.findings] == [Cause.DOWN, Cause.LAGGING]
    assert "The quorum needs it" in diagnosis.findings[1].summary


def test_waiting_is_not_advised_if_writes_outpace_the_link():
    cluster = transferring(snapshot=False)
    cluster.repeat(0.1, lambda number: put("busy", f"{number:30000}"))
    (finding,) = diagnosed(cluster.world, cluster.leader).findings
    assert finding.evidence[0].endswith("no faster than new writes.")
    assert "reduce the write rate" in finding.steps[0].description


@pytest.mark.parametrize("state", ["slow", "stuck"])
def test_slow_disk_is_a_finding(state):
    world = running_cluster(3)
    world.hosts["n2"].node.view.disk_problem = lambda: {"sync_s": 4.0, "limit_s": 0.5, "stuck": state == "stuck"}
    (finding,) = diagnosed(world, "n1").findings
    assert (finding.cause, finding.summary) == (Cause.DISK, f"n2's disk is {state}.")


@pytest.mark.parametrize(("error", "result"), [(None, "is slow (2.5 s)"), ("no such host", "failed (no such host)")])
def test_lookup_problem_is_a_remark(error, result):
    world = running_cluster(3)
    problem = {"host": "a.test", "slow": True, "duration_s": 2.5, "error": error, "addresses": []}
    world.hosts["n1"].node.view.lookup_problems = lambda: [problem]
    document = diagnosis_json(diagnosed(world, "n1"), "", "")
    assert document["Health"] == "healthy"
    assert document["Reasons"] == [f"Check DNS on n1. The lookup of a.test {result}."]


@pytest.mark.parametrize(
    ("slow", "tolerance", "states"),
    [
        ("n5", 1, [True, True, True, True, None]),
        ("n4 n5", 0, [True, True, True, None, None]),
        ("n3 n4 n5", None, [True, True, None, None, None]),
        ("n1", None, [True, None, None, None, None]),
    ],
)
def test_slow_disks_do_not_count_toward_the_tolerance(slow, tolerance, states):
    world = running_cluster(5)
    for name in slow.split():
        world.hosts[name].node.view.disk_problem = lambda: {"sync_s": 3.0, "limit_s": 0.5, "stuck": False}
    diagnosis = diagnosed(world, "n1")
    assert diagnosis.tolerance == tolerance
    assert [server.up for server in describe_cluster(diagnosis).servers] == states
    if tolerance is not None:
        model = parse(scenario_of(describe_cluster(diagnosis)), "").cluster
        assert initial_state(model).tolerance == tolerance


@pytest.mark.parametrize(("min_ms", "p99_ms", "is_suspect"), [(1, 965, True), (1, 80, False), (280, 320, False)])
def test_late_responses_need_the_followers_own_status(min_ms, p99_ms, is_suspect):
    status = running_cluster(3).status("n1") | {"peer_protocol": 10}  # A later release would probe its followers.
    status["measured"] = {"round_trips": [{"id": status["followers"][0]["id"], "min_ms": min_ms, "p99_ms": p99_ms}]}
    seen = replace(observation_of("http://n1", status), at_s=0.5)
    diagnosis = diagnose(Survey(product="raftsim", rounds=(Round(observations=(seen,)),)))
    assert (diagnosis.health, diagnosis.tolerance) == ((Health.UNKNOWN, None) if is_suspect else (Health.HEALTHY, 1))
    assert model_of(json.dumps(status)).assumed_up == ("n2", "n3")  # A saved status has no evidence of a commit.


def test_slow_leaders_saved_status_leaves_the_followers_unknown():
    world = running_cluster(3)
    world.hosts["n1"].node.view.disk_problem = lambda: {"sync_s": 3.0, "limit_s": 0.5, "stuck": False}
    model = model_of(json.dumps(world.status("n1")))
    assert not model.down
    assert model.assumed_up == ("n2", "n3")


@pytest.mark.parametrize(("source", "health"), [(Source.GUESSED, Health.HEALTHY), (Source.GIVEN, Health.DEGRADED)])
def test_guessing_a_followers_address_does_not_add_a_stranger(source, health):
    world = running_cluster(3)
    world.add("n4")
    world.request("n1", ReadStatus(probe=True))
    world.run(0.1)
    leader, stranger = (
        replace(observation_of(f"http://{name}", world.status(name)), at_s=0.5) for name in ("n1", "n4")
    )
    observations = (leader, replace(stranger, source=source))
    assert diagnose(Survey(product="raftsim", rounds=(Round(observations=observations),))).health is health
