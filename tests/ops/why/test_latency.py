"""A voter only counts toward the tolerance if it's known to respond in time."""

from dataclasses import replace

import pytest

from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.gaps import missing_evidence
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.products.observation import Observation, RaftTimings
from tests.ops.why.recordings import edited, recorded
from tests.ops.why.test_diagnosis_links import TRIO, diagnosis_of, view

FAST = {"n2": 0.01, "n3": 0.01}
SLOW = {"n2": 0.01, "n3": 0.8}


def views(**timings: RaftTimings) -> list[Observation]:
    """Return a round in which n1 is the leader."""
    healthy = (view(own, TRIO, "n1") for own in TRIO)
    return [replace(seen, timings=timings.get(seen.id, seen.timings)) for seen in healthy]


@pytest.mark.parametrize(
    ("timings", "slow_server"),
    [
        ({"n1": RaftTimings(heartbeats_s=SLOW)}, "n3"),
        ({"n1": RaftTimings(heartbeats_s=FAST, appends_s=SLOW)}, "n3"),
        ({"n1": RaftTimings(heartbeats_s=FAST, log_write_s=0.8)}, "n1"),
        ({"n2": RaftTimings(log_write_s=0.8)}, "n2"),
    ],
)
def test_slow_voter_is_reported(timings: dict[str, RaftTimings], slow_server: str) -> None:
    diagnosis = diagnosis_of(views(), views(**timings))
    assert (diagnosis.health, diagnosis.tolerance) == (Health.DEGRADED, None if slow_server == "n1" else 0)
    assert [finding.servers for finding in diagnosis.findings] == [(slow_server,)]


@pytest.mark.parametrize(("next_write_s", "health"), [(None, Health.DEGRADED), (0.01, Health.HEALTHY)])
def test_only_a_faster_write_clears_a_slow_disk(next_write_s: float | None, health: Health) -> None:
    rounds = (views(n2=RaftTimings(log_write_s=write_s)) for write_s in (0.8, next_write_s))
    assert diagnosis_of(*rounds).health is health


@pytest.mark.parametrize(("next_appends_s", "health"), [({}, Health.DEGRADED), (FAST, Health.HEALTHY)])
def test_empty_appends_do_not_clear_a_slow_follower(next_appends_s, health):
    fast = RaftTimings(heartbeats_s=FAST, appends_s=FAST)
    rounds = (views(n1=replace(fast, entry_appends_s=appends_s)) for appends_s in (SLOW, next_appends_s))
    assert diagnosis_of(*rounds).health is health


def test_former_leaders_metrics_are_ignored() -> None:
    latest = views(n2=RaftTimings(heartbeats_s={"n1": 0.8, "n3": 0.8}))
    assert diagnosis_of(latest, latest).health is Health.HEALTHY


def test_model_does_not_count_starved_voters() -> None:
    observed = describe_cluster(diagnose(recorded("vault.cpu-starved.full")))
    assert {server.name for server in observed.servers if not server.up} == {"Node-X"}


@pytest.mark.parametrize(
    ("product", "access"), [("nomad", "/v1/metrics"), ("consul", "agent:read"), ("vault", "sys/metrics")]
)
def test_tolerance_needs_the_leaders_metrics(product: str, access: str) -> None:
    diagnosis = diagnose(edited(recorded(f"{product}.busy.full"), lambda seen: replace(seen, timings=None)))
    assert (diagnosis.health, diagnosis.writable, diagnosis.tolerance) == (Health.UNKNOWN, True, None)
    assert access in missing_evidence(diagnosis)[-1].description
