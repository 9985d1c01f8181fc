"""Verdicts on surveys of real servers whose heartbeats work, whether or not their entries commit."""

from dataclasses import replace

import pytest

from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.gaps import missing_evidence, notes
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.products.observation import Observation, Reachability, Source
from tests.ops.why.recordings import NAMES, edited, recorded

VERDICTS = {
    "idle": (Health.HEALTHY, 1),
    "busy": (Health.HEALTHY, 1),
    "one-killed": (Health.DEGRADED, 0),
    "just-elected": (Health.DEGRADED, 0),  # the previous leader is paused
    "one-stuck": (Health.DEGRADED, 0),
    "two-of-five-stuck": (Health.DEGRADED, 0),
    "quorum-stuck": (Health.OUTAGE, None),
    "leader-disk-hangs": (Health.OUTAGE, None),
    "leader-apply-hangs": (Health.OUTAGE, None),
    "leader-out-of-files": (Health.DEGRADED, None),
    "follower-out-of-files": (Health.DEGRADED, 0),
    "follower-disk-slow": (Health.DEGRADED, 0),
    "follower-trails": (Health.DEGRADED, 0),
    "cpu-starved": (Health.DEGRADED, None),
    "large-packets-dropped": (Health.DEGRADED, 0),
    "partial-partition": (Health.DEGRADED, 0),
    "gossip-blocked": (Health.DEGRADED, None),
    "one-way-loss": (Health.OUTAGE, None),
    "audit-log-full": (Health.OUTAGE, None),
    "three-leaders": (Health.UNKNOWN, None),
}
EXCEPTIONS = {
    "vault.cpu-starved.full": (Health.DEGRADED, 0),  # the two other voters are verified
    "nomad.leader-out-of-files.no-token": (Health.UNKNOWN, None),
    # An etcd follower acknowledges a write after applying it locally.
    "etcd.leader-apply-hangs.full": (Health.DEGRADED, 1),
    # An etcd follower can only prove its contact with the leader through its own API.
    "etcd.idle.leader-only": (Health.UNKNOWN, None),
    "etcd.busy.leader-only": (Health.UNKNOWN, None),
    "etcd.idle.balancer": (Health.UNKNOWN, None),
    "etcd.one-killed.leader-only": (Health.DEGRADED, None),
}


def without_metrics(seen: Observation) -> Observation:
    return replace(seen, main_loop_active=None, metrics_interval="", timings=None)


@pytest.mark.parametrize("name", NAMES)
def test_verdict(name: str) -> None:
    diagnosis = diagnose(recorded(name))
    situation = name.split(".")[1]
    assert (diagnosis.health, diagnosis.tolerance) == EXCEPTIONS.get(name, VERDICTS[situation])
    assert bool(diagnosis.findings) == (situation not in ("idle", "busy"))


def test_only_an_idle_cluster_gets_the_note() -> None:
    (note,) = notes(diagnose(recorded("etcd.idle.full")))
    assert note.startswith("No commit was observed")
    assert notes(diagnose(recorded("nomad.busy.full"))) == []


@pytest.mark.parametrize(("version", "is_untested"), [("1.10.0", False), ("1.11.9", False), ("2.0.5", True)])
def test_newer_release_is_untested(version: str, is_untested: bool) -> None:
    survey = edited(recorded("nomad.busy.full"), lambda seen: replace(seen, version=version))
    assert any("untested" in note for note in notes(diagnose(survey))) == is_untested


@pytest.mark.parametrize(("name", "access"), [("etcd.idle.full", "/debug/vars"), ("vault.idle.full", "sys/metrics")])
def test_unknown_verdict_reports_the_missing_access(name: str, access: str) -> None:
    diagnosis = diagnose(edited(recorded(name), lambda seen: replace(without_metrics(seen), log_indexes={})))
    assert diagnosis.health is Health.UNKNOWN
    assert access in missing_evidence(diagnosis)[0].description


def test_metrics_from_before_an_election_need_time_rather_than_access() -> None:
    survey = recorded("vault.just-elected.full")
    diagnosis = diagnose(replace(survey, rounds=survey.rounds[:-1]))  # only the last round has a leader's metrics
    assert diagnosis.health is Health.UNKNOWN
    (step,) = missing_evidence(diagnosis)
    assert "check again in 10 seconds" in step.description


def test_followers_metrics_do_not_replace_access_to_the_leaders() -> None:
    survey = edited(recorded("nomad.idle.full"), lambda seen: without_metrics(seen) if seen.is_leader else seen)
    assert "allow /v1/metrics" in missing_evidence(diagnose(survey))[0].description


@pytest.mark.parametrize("product", ["nomad", "consul", "vault"])
def test_metrics_without_heartbeats_need_time_rather_than_access(product: str) -> None:
    def before_the_election(seen: Observation) -> Observation:
        return replace(seen, timings=seen.timings and replace(seen.timings, heartbeats_s={}))

    (step,) = missing_evidence(diagnose(edited(recorded(f"{product}.busy.full"), before_the_election)))
    assert "check again in 10 seconds" in step.description


@pytest.mark.parametrize("was_active", [True, False])
def test_former_leaders_metrics_prove_nothing_about_its_successor(*, was_active: bool) -> None:
    survey = recorded("nomad.idle.full")
    leader = next(seen for seen in survey.rounds[-1].observations if seen.is_leader)
    timings = replace(leader.timings, heartbeats_s={leader.id: 0.001})

    def after_a_transfer(seen: Observation) -> Observation:
        return without_metrics(seen) if seen.is_leader else replace(seen, main_loop_active=was_active, timings=timings)

    diagnosis = diagnose(edited(survey, after_a_transfer))
    assert (diagnosis.writable, diagnosis.findings) == (None, ())


def test_former_leader_that_never_reached_its_successor_proves_nothing() -> None:
    def after_an_election(seen: Observation) -> Observation:
        return replace(seen, main_loop_active=None if seen.is_leader else True, timings=None)

    assert diagnose(edited(recorded("nomad.leader-disk-hangs.full"), after_an_election)).writable is None


def test_read_through_a_former_leader_shows_that_its_successor_hangs() -> None:
    survey = recorded("consul.leader-disk-hangs.full")
    former, _, leader = sorted(survey.rounds[-1].observations, key=lambda seen: seen.is_leader)
    timings = replace(leader.timings, heartbeats_s={leader.id: 0.001})
    survey = edited(survey, lambda seen: replace(seen, timings=timings) if seen.id == former.id else None)
    assert diagnose(survey).writable is False


def test_former_leaders_metrics_do_not_make_the_leaders_recent() -> None:
    survey = recorded("nomad.leader-disk-hangs.full")
    latest = next(seen for seen in survey.rounds[-1].observations if seen.is_leader)
    timings = replace(latest.timings, heartbeats_s={latest.id: 0.001})

    def behind_a_load_balancer(seen: Observation) -> Observation:
        if seen is latest:
            return replace(seen, metrics_interval="12:00:10", timings=timings)
        return replace(seen, metrics_interval="12:00:00")

    assert diagnose(edited(survey, behind_a_load_balancer)).writable is None


def test_followers_clock_does_not_make_the_leaders_metrics_recent() -> None:
    def skewed(seen: Observation) -> Observation:
        return replace(seen, metrics_interval="12:00:00" if seen.is_leader else "12:00:10")

    assert diagnose(edited(recorded("nomad.leader-disk-hangs.full"), skewed)).writable is None


def test_late_commit_is_slow_but_not_an_outage() -> None:
    stuck = recorded("nomad.quorum-stuck.full")
    end = max(seen.last_index or 0 for seen in stuck.rounds[-1].observations)
    finished = edited(stuck, lambda seen: replace(seen, commit_index=end, last_index=end))
    diagnosis = diagnose(replace(stuck, rounds=(*stuck.rounds[:-1], finished.rounds[-1])))
    assert diagnosis.health is Health.DEGRADED
    assert [finding.summary for finding in diagnosis.findings] == ["Writes are slow, and may time out."]


def test_leader_that_does_not_apply_is_blamed_instead_of_its_followers() -> None:
    diagnosis = diagnose(recorded("vault.leader-apply-hangs.full"))
    assert [(finding.cause, finding.servers) for finding in diagnosis.findings] == [(Cause.DISK, ("n1",))]


def test_standby_behind_a_load_balancer_does_not_vouch_for_the_active_server() -> None:
    survey = recorded("vault.leader-apply-hangs.full")
    rounds = []
    for past, reaches_leader in ((survey.rounds[0], True), (survey.rounds[-1], False)):
        seen = next(seen for seen in past.observations if seen.is_leader == reaches_leader)
        rounds.append(replace(past, observations=(replace(seen, address="http://balancer:8200"),)))
    assert diagnose(replace(survey, rounds=tuple(rounds))).writable is None


def test_discovered_leader_that_ignores_connections_is_reported() -> None:
    survey = recorded("nomad.leader-out-of-files.full")
    survey = edited(survey, lambda seen: seen if seen.responded else replace(seen, source=Source.GUESSED))
    assert diagnose(survey).health is Health.DEGRADED


def test_missing_contact_time_does_not_prove_that_the_leader_is_gone() -> None:
    survey = recorded("nomad.leader-out-of-files.full")
    assert diagnose(edited(survey, lambda seen: replace(seen, report=None, leader_contact_s=None))).writable is None


def test_timeout_in_an_unfinished_first_round_accuses_no_server() -> None:
    survey = recorded("consul.busy.full")
    first, second, third = survey.rounds[0].observations
    unfinished = Observation(address=second.address, reach=Reachability.UNKNOWN)
    silent = Observation(address=third.address, reach=Reachability.SILENT)
    diagnosis = diagnose(replace(survey, rounds=(replace(survey.rounds[0], observations=(first, unfinished, silent)),)))
    assert (diagnosis.health, diagnosis.findings) == (Health.UNKNOWN, ())
    assert "may be overloaded" in missing_evidence(diagnosis)[0].description


def test_brief_internal_errors_are_not_an_outage() -> None:
    survey = recorded("vault.audit-log-full.full")
    assert diagnose(replace(survey, rounds=survey.rounds[:1])).health is Health.UNKNOWN


def test_one_advancing_follower_may_only_be_catching_up() -> None:
    survey = recorded("etcd.leader-apply-hangs.full")
    follower = next(seen.address for seen in survey.rounds[0].observations if seen.read_confirmed)
    assert diagnose(edited(survey, lambda seen: None if seen.address == follower else seen)).writable is None


def test_model_does_not_count_stuck_voters() -> None:
    observed = describe_cluster(diagnose(recorded("nomad.two-of-five-stuck.full")))
    assert sorted(server.up for server in observed.servers) == [False, False, True, True, True]


@pytest.mark.parametrize(("others_respond", "cause"), [(True, Cause.SEVERAL_CLUSTERS), (False, Cause.NOT_A_MEMBER)])
def test_one_address_reveals_the_other_leaders(others_respond: bool, cause: Cause) -> None:
    survey = recorded("nomad.three-leaders.full")
    first = survey.rounds[0].observations[0].address
    survey = edited(survey, lambda seen: seen if seen.address == first else replace(seen, source=Source.GUESSED))
    survey = edited(survey, lambda seen: seen if others_respond or seen.address == first else None)
    assert {finding.cause for finding in diagnose(survey).findings} == {cause}
