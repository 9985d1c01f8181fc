"""Diagnose transfers, slow disks, and slow DNS lookups."""

from __future__ import annotations

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.ops.why import status_reasons
from raftsim.ops.why.diagnosis import Health
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.report import diagnosis_json
from tests.ops.why.simulated import diagnosed
from tests.ops.why.test_diagnosis_simulated import running_cluster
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
