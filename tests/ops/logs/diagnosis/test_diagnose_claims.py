"""Logs as people paste them: filtered, with gaps, of some servers, or of two clusters. No answer claims too much."""

import re

import pytest

from raftsim.ops.logs.diagnosis.conclusion import Verdict
from raftsim.ops.logs.diagnosis.wording import incident_outcome, summary
from raftsim.ops.logs.read_logs import read_logs
from tests.ops.logs.diagnosis.test_diagnose import NO_ROUTE, WINS, campaign, etcd
from tests.ops.logs.logs import (
    STEPS_DOWN,
    address,
    advice,
    at,
    causes,
    config,
    explained,
    failed,
    incidents,
    late,
    recorded,
    role,
    timeout,
    written,
)

REFUSED = "connect: connection refused"
STOP = "shutting down server"


def grep(pattern, name):
    return {server: [line for line in lines if re.search(pattern, line)] for server, lines in recorded(name).items()}


def next_day(lines):
    return [line.replace("2024-03-01", "2024-03-02") for line in lines]


def refused_by(second, *peers):
    return [at(second, failed(k, REFUSED)) for k in peers]


def test_isolated_follower_does_not_imply_paused_leader(tmp_path):
    assert "leader-frozen" not in causes(tmp_path, grep("leader", "etcd-follower-cut-off"))


def test_pause_diagnosis_states_its_assumptions(tmp_path):
    [by_two_clocks] = explained(tmp_path, {"a": [at(9, STEPS_DOWN), at(9, role(1, "follower"))], "b": WINS})
    assert "stood still" in summary(by_two_clocks)
    assert re.search("clock.*missing", summary(by_two_clocks))


def test_time_on_another_day_includes_the_date(tmp_path):
    [frozen] = explained(tmp_path, {"a": next_day([at(9, STEPS_DOWN), at(9, role(1, "follower"))]), "b": WINS})
    assert "until 2024-03-02 10:00:09" in summary(frozen)
    [gap] = explained(tmp_path, {"b": [at(0, timeout(1)), *next_day([at(0, "New leader elected: b", "consul")])]})
    assert re.match("b was seen.*2024-03-02 10:00:00", incident_outcome(gap))


@pytest.mark.parametrize("later", [[at(0, STOP)], [at(0, config(1, 2, 3)), *campaign(1, 1)]])
def test_leader_before_log_gap_is_reported_as_last_known(later, tmp_path):
    found = explained(tmp_path, {"a": [at(0, role(1, "leader")), *next_day(later)]})
    assert "last known leader a" in summary(max(found, key=lambda conclusion: conclusion.start))


def test_rebuild_is_not_advised_when_cluster_size_is_unknown(tmp_path):
    assert "Rebuild" not in advice(explained(tmp_path, {"a": ALONE[1:], **STOPPED})[0])


def test_leaderless_period_resets_after_following_a_leader(tmp_path):
    lines = [*campaign(2)[:2], at(1, role(2, "follower")), *campaign(2, 60)[:2], at(62, role(2, "leader"))]
    assert incident_outcome(explained(tmp_path, {"b": lines})[0]).endswith("for at least 2.00 s.")


def test_filtered_logs_mention_missing_info_lines(tmp_path):
    [filtered] = explained(tmp_path, grep("WARN|ERROR", "nomad-leader-killed"))
    assert "INFO" in incident_outcome(filtered)
    assert "INFO" not in incident_outcome(explained(tmp_path, {"a": campaign(1)})[0])


def test_crash_diagnosis_allows_for_missing_shutdown_lines(tmp_path):
    assert "unless those lines are missing" in summary(explained(tmp_path, grep("raft", "nomad-leader-stopped"))[0])


def test_other_clusters_leader_does_not_close_the_incident(tmp_path):
    lost = [at(0, config(1, 2, 3)), *campaign(1, 1), *refused_by(3, 2, 3)]
    other = [at(0, config(7, 8, 9)), *campaign(7, 1), at(4, role(7, "leader"))]
    first, second = incidents(tmp_path, {"a": lost, "x": other})
    assert (first.cause.id, first.is_ongoing, second.cause.id) == ("majority-down", True, "first-election")


def test_two_clusters_are_diagnosed_independently(tmp_path):
    def moved(line):
        line = re.sub(r"\b[0-9a-f]{8}-", r"\g<0>9-", line)  # the ids of the recordings are the same
        return line.replace("127.0.0.1", "127.0.9.1").replace("T18:32:3", "T18:31:1")

    one = recorded("nomad-leader-killed")
    other = {f"x{server}": [moved(line) for line in lines] for server, lines in recorded("nomad-two-killed").items()}
    apart = {summary(conclusion) for logs in (one, other) for conclusion in explained(tmp_path, logs)}
    assert {summary(conclusion) for conclusion in explained(tmp_path, one | other)} == apart


STOPPED = {"b": [at(99, role(2, "follower")), at(100, STOP)], "c": [at(99, role(3, "follower")), at(100, STOP)]}
ALONE = [at(0, config(1, 2, 3)), *campaign(1, 101), *refused_by(103, 2, 3)]


def test_voter_count_cites_its_source(tmp_path):
    assert "last logged configuration has 3 voters" in summary(incidents(tmp_path, {"a": ALONE})[0])
    assert "last logged configuration" in summary(incidents(tmp_path, {"a": ALONE, **STOPPED})[0])


def test_stale_configuration_is_not_used_to_count_voters(tmp_path):
    needs_three = at(104, "pre-vote campaign failed, waiting for election timeout: term=5 refused=2 votesNeeded=3")
    assert not any(
        "of 3" in summary(one) or "of the 3" in summary(one)
        for one in explained(tmp_path, {"a": [*ALONE, needs_three], **STOPPED})
    )


def test_non_voter_shutdown_does_not_prove_quorum_loss(tmp_path):
    assert "no-quorum" not in causes(tmp_path, {"a": ALONE, "x": [at(99, role(9, "follower")), at(100, STOP)]})


def test_ineffective_restart_does_not_prove_quorum_loss(tmp_path):
    isolated = [
        *ALONE,
        *(line for second in range(110, 200, 10) for line in [*campaign(1, second), *refused_by(second + 2, 2, 3)]),
    ]
    assert "no-quorum" not in causes(
        tmp_path, {"a": isolated, "b": [at(130, config(1, 2, 3)), at(130, role(2, "follower"))]}
    )


def test_other_clusters_election_causes_no_clock_correction(tmp_path):
    follows = [at(0, config(1, 2, 3)), *campaign(1, 1)[:2], at(2, role(1, "follower"))]
    wins = [at(0, config(7, 8, 9)), *campaign(7, 300)[:2], at(301, role(7, "leader"))]
    assert not read_logs(written(tmp_path, {"a": follows, "x": wins})).notes


def test_etcd_membership_change_is_not_a_restart(tmp_path):
    isolated = [
        etcd(0, "raft: a1 switched to configuration voters=(161 178 195)"),
        etcd(1, "raft: a1 is starting a new election at term 4"),
        *(etcd(2, f"rafthttp: peer {peer} became inactive") for peer in ("b2", "c3")),
    ]
    removes = [etcd(4, "raft: b2 switched to configuration voters=(178 195)")]
    assert "no-quorum" not in causes(tmp_path, {"a": isolated, "b": removes})
    assert "no-quorum" not in causes(tmp_path, {"a": isolated, "b": [removes[0].replace("(178", "(161 178")]})


def test_dead_peer_is_not_evidence_of_a_partition(tmp_path):
    leader = [at(0, role(1, "leader")).replace("T10", "T09"), at(0, late(2)), at(3, late(2, "3s"))]
    follower = [*campaign(2, 1), *refused_by(2, 3)]
    assert "cut-off" not in causes(tmp_path, {"a": leader, "b": follower})
    both = incidents(tmp_path, {"a": leader, "b": [*follower, at(3, failed(1, NO_ROUTE))]})
    assert summary(both[0]).startswith("b is isolated from a (no route to host) and")


def test_unreachable_peer_does_not_hide_new_leader(tmp_path):
    lines = [etcd(1, "rafthttp: peer b2 became inactive"), etcd(2, "raft: raft.node: a1 elected leader c3 at term 5")]
    assert "No line shows a new leader" not in summary(explained(tmp_path, {"a": lines})[0])


NOT_HARMLESS = {
    "an outage after a shutdown": {
        "a": [at(0, role(1, "follower")), at(1, STOP)],
        "b": [
            at(2, timeout(1)),
            *(line for s in range(3, 600, 20) for line in campaign(2, s)[1:]),
            at(600, role(2, "leader")),
        ],
    },
    "requests fail long after a shutdown": {
        "a": [at(0, STOP)],
        "b": [at(second, 'error="No cluster leader"', "worker") for second in range(1, 80, 10)],
    },
    "a follower never catches up": {
        "a": [at(second, "failed to get previous log: previous-index=70 last-index=66") for second in range(0, 600, 10)]
    },
    "the autopilot removes a dead server in the same words": {
        "a": [at(0, f"removed peer, stopping replication: peer={address(2)}")]
    },
}


@pytest.mark.parametrize("name", NOT_HARMLESS)
def test_problems_are_not_reported_as_harmless(name, tmp_path):
    first = explained(tmp_path, NOT_HARMLESS[name])[0]
    assert first.verdict != Verdict.HARMLESS
    assert advice(first)


def test_every_stopped_server_is_reported(tmp_path):
    assert "also show a shutdown of c" in summary(explained(tmp_path, STOPPED)[0])


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (etcd(0, "db file is flocked by another process, or taking too long"), "or the file is slow to load"),
        (at(0, "write /dev/stdout: input/output error", "agent"), "can't read or write a file"),
        (at(0, "Installed remote snapshot"), "or a snapshot"),
    ],
)
def test_ambiguous_message_lists_alternatives(line, words, tmp_path):
    assert words in summary(explained(tmp_path, {"a": [line]})[0])


def test_recovered_panic_is_not_a_crash(tmp_path):
    assert not causes(tmp_path, {"a": [at(0, "recovered from panic: runtime error", "http")]})


def test_mixed_timestamp_precision_does_not_reverse_the_log(tmp_path):
    own = "4b1e26518653cc7"
    lines = [
        f"2024-03-01 10:00:30.554001 I | etcdserver: starting member {own} in cluster 58242adb7e105f50",
        f"raft2024/03/01 10:00:30 INFO: {own} became candidate at term 2",
        f"raft2024/03/01 10:00:30 INFO: {own} became leader at term 2",
    ]
    assert [conclusion.verdict for conclusion in explained(tmp_path, {"a": lines})] == [Verdict.HARMLESS]
