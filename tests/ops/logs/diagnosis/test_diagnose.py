import re
from datetime import UTC, datetime
from itertools import combinations

import pytest

from raftsim.ops.logs.diagnosis.conclusion import Verdict
from raftsim.ops.logs.diagnosis.wording import history_remarks, incident_outcome, summary
from raftsim.ops.logs.read_logs import read_logs
from tests.ops.logs.logs import (
    NOT_WON,
    RECORDED,
    STEPS_DOWN,
    address,
    advice,
    at,
    causes,
    config,
    explained,
    failed,
    late,
    recorded,
    role,
    timeout,
    written,
)

TRUTH = {  # the cause, and a fragment of its summary
    "consul-damaged": ("damaged-data", "n1 can't load its data"),
    "consul-leader-cut-off": ("leader-cut-off", "leader n1 was isolated"),
    "consul-leader-frozen": ("leader-frozen", "leader n3 stood still"),
    "consul-leader-killed": ("leader-ended", "leader n2 crashed or was killed. n2 started again"),
    "consul-two-killed": ("no-quorum", "n3 cannot reach"),
    "etcd-damaged": ("damaged-data", "n2 can't load its data"),
    "etcd-emptied-as-new": ("already-member", "n2 started with an empty data directory"),
    "etcd-follower-cut-off": ("newer-term", "n1 lost contact with the leader n3"),
    "etcd-leader-frozen": ("leader-frozen", "leader n1 stood still"),
    "etcd-leader-killed": ("leader-ended", "leader n3 crashed or was killed"),
    "etcd-leader-stopped": ("leader-stopped", "leader n3 was stopped"),
    "etcd-other-cluster": ("other-cluster", "different clusters"),
    "etcd-transfer": ("transfer", "leader n3 started a leadership transfer"),
    "etcd-two-killed": ("no-quorum", "n2 cannot reach n1 and n3"),
    "nomad-alone-at-first-start": ("no-peers", "n1 isn't part of a cluster"),
    "nomad-damaged": ("damaged-data", "n2 can't load its data"),
    "nomad-disk-full": ("disk-full", "n1 can't write because its disk is full"),
    "nomad-first-start": ("first-election", "elected a leader"),
    "nomad-follower-emptied": ("emptied", "n2 started with an empty data directory"),
    "nomad-follower-restarted": ("stopped", "n1 was stopped"),
    "nomad-json-leader-frozen": ("leader-frozen", "leader n1 stood still"),
    "nomad-json-leader-killed": ("leader-ended", "leader n2 crashed or was killed"),
    "nomad-json-two-killed": ("no-quorum", "majority"),
    "nomad-leader-cut-off": ("leader-cut-off", "leader n1 was isolated"),
    "nomad-leader-frozen": ("leader-frozen", "leader n3 stood still"),
    "nomad-leader-killed": ("leader-ended", "leader n2 crashed or was killed"),
    "nomad-leader-stopped": ("leader-stopped", "leader n2 was stopped"),
    "nomad-peer-removed": ("no-vote", "n3 is running but has no vote"),
    "nomad-transfer": ("transfer", "leader n3 started a leadership transfer"),
    "nomad-two-killed": ("no-quorum", "n3 cannot reach n1 and n2 (connection refused"),
    "vault-first-start": ("first-election", "elected a leader"),
    "vault-follower-cut-off": ("cut-off", "n1 is isolated from n2"),
    "vault-follower-frozen": ("peer-away", "n2 cannot reach n1"),
    "vault-leader-cut-off": ("leader-cut-off", "leader n1 was isolated"),
    "vault-leader-killed": ("leader-ended", "leader n1 crashed or was killed"),
    "vault-leader-stopped": ("leader-stopped", "leader n1 was stopped"),
    "vault-peer-removed": ("removed", "n3 was removed"),
    "vault-two-killed": ("no-quorum", "n2 cannot reach n1 and n3"),
    "vault-two-stopped": ("no-quorum", "1 of 3 voters are reachable"),
}
# Partial logs can prove less than complete logs. These causes are also consistent with the injected fault.
ALSO_TRUE = {
    "consul-damaged": ["stopped"],
    "consul-leader-frozen": ["no-vote"],  # the autopilot had removed n2
    "consul-leader-killed": ["removal"],
    # The autopilot removed n1, which then came back with a higher term.
    "consul-leader-cut-off": ["late-answers", "cut-off", "deaf-follower", "removal", "no-vote", "newer-term"],
    "consul-two-killed": ["late-answers", "first-election"],
    "etcd-follower-cut-off": ["cut-off", "deaf-follower"],
    "etcd-leader-stopped": ["stopped", "transfer", "leader-ended"],
    # After the start of the others, n2 had the highest term and the shortest log.
    "etcd-two-killed": ["first-election", "newer-term", "old-log"],
    "nomad-first-start": ["no-peers"],
    "nomad-follower-emptied": ["stopped", "removal", "no-vote"],  # its old id was removed
    "nomad-json-two-killed": ["late-answers", "first-election"],
    "nomad-leader-cut-off": ["late-answers", "cut-off", "deaf-follower"],
    "nomad-peer-removed": ["removal"],
    "nomad-leader-stopped": ["stopped", "leader-ended"],
    "nomad-two-killed": ["late-answers", "first-election"],
    "vault-first-start": ["emptied", "not-initialized", "not-joined"],  # "emptied" says "or it is new"
    "vault-follower-cut-off": ["deaf-follower"],
    "vault-leader-cut-off": ["late-answers", "cut-off"],
    "vault-leader-stopped": ["stopped", "leader-ended"],
    "vault-peer-removed": ["removal", "stopped"],  # it shuts itself down
    "vault-two-stopped": ["stopped", "late-answers", "first-election"],
    "vault-two-killed": ["late-answers", "first-election"],
}


def test_every_recording_has_an_expected_cause():
    assert sorted(path.stem for path in RECORDED.iterdir()) == sorted(TRUTH)


@pytest.mark.parametrize("name", TRUTH)
def test_diagnosis_matches_injected_fault(name, tmp_path):
    [conclusion] = explained(tmp_path, recorded(name))
    assert (conclusion.cause.id, conclusion.product) == (TRUTH[name][0], name.partition("-")[0])
    assert TRUTH[name][1] in summary(conclusion)
    assert "unknown" not in summary(conclusion) + advice(conclusion)
    assert 1 <= len(conclusion.evidence) <= 4
    for event in conclusion.evidence:
        assert recorded(name)[event.server][event.number - 1] == event.text


def true_states(name):
    """Return what's true of a server if the logs end while the fault lasts."""
    if name.endswith("cut-off"):
        return ["link-broken"]
    if name.endswith("frozen"):
        return ["unresponsive"]
    return [] if name.endswith(("start", "transfer")) else ["down", "down-or-sealed", "shut-down", "stopped"]


def parts(events):
    """The events of each choice of servers: all of them, and those before and after each event."""
    names = sorted({event.server for event in events})
    for servers in (some for size in (1, 2, 3) for some in combinations(names, size)):
        own = [(event.server, event.number) for event in events if event.server in servers]
        yield from (set(part) for n in range(len(own)) for part in (own[:n], own[n:]) if part)


SAMPLE = ("consul-damaged", "etcd-leader-frozen", "nomad-leader-killed", "vault-follower-cut-off")


@pytest.mark.integration
@pytest.mark.parametrize(
    "name", [name if name in SAMPLE else pytest.param(name, marks=pytest.mark.soak) for name in TRUTH]
)
@pytest.mark.sampled(2)
def test_partial_logs_never_yield_a_false_cause(name, tmp_path):
    logs, (cause, _) = recorded(name), TRUTH[name]
    events = read_logs(written(tmp_path, logs)).events
    [whole] = explained(tmp_path, logs)
    for kept in parts(events):
        part = {server: [line for n, line in enumerate(logs[server], 1) if (server, n) in kept] for server in logs}
        for conclusion in explained(tmp_path, {server: lines for server, lines in part.items() if lines}):
            if not conclusion.is_symptom:
                true_causes = (cause, *ALSO_TRUE.get(name, ()), *true_states(name), "catching-up")
                assert conclusion.cause.id in true_causes, part
            if conclusion.cause.id == cause and cause.startswith("leader-") and conclusion.incident.old in logs:
                assert conclusion.incident.old == whole.incident.old, part
            assert "unknown" not in summary(conclusion) + advice(conclusion), part
            assert len(conclusion.evidence) <= 4


@pytest.mark.parametrize("name", ["vault-leader-cut-off", "consul-leader-cut-off", "nomad-two-killed"])
def test_single_log_cannot_distinguish_partition_from_quorum_loss(name, tmp_path):
    server = "n3" if "killed" in name else "n1"
    [conclusion] = explained(tmp_path, {server: recorded(name)[server]})
    assert (conclusion.cause.id, conclusion.verdict) == ("alone", Verdict.UNEXPLAINED)
    assert "No leader" not in incident_outcome(conclusion)


@pytest.mark.parametrize("name", [name for name in TRUTH if name.endswith(("cut-off", "frozen"))])
def test_shutdown_after_repair_is_a_separate_incident(name, tmp_path):
    logs = recorded(name)
    end = datetime.fromtimestamp(read_logs(written(tmp_path, logs)).events[-1].time + 1, UTC).isoformat()[:23]
    last = [f"{end} [INFO] shutting down server", f"{end} [INFO] cluster leadership lost"]
    leader = next(e.server for e in read_logs(written(tmp_path, logs)).events[::-1] if e.kind in ("leader", "reached"))
    conclusions = explained(tmp_path, logs | {leader: logs[leader] + last})
    outage, shutdown = sorted(conclusions, key=lambda conclusion: conclusion.start)
    assert (outage.cause.id, outage.incident.is_open) == (TRUTH[name][0], False)
    assert shutdown.verdict is Verdict.HARMLESS or shutdown.cause.id == "stopped-without-reason"


def campaign(k, second=0):
    return [at(second, timeout()), at(second, role(k, "candidate", "term=5")), at(second + 2, NOT_WON)]


def has_leader(second, k):
    return at(second, f"rejecting vote request since we have a leader: from={address(k)} leader={address(1)}")


def vault(line):
    return line.replace("nomad.raft", "storage.raft")


def etcd(second, message):
    return f"2024-03-01 10:00:{second:09.6f} W | {message}"


NO_ROUTE = "dial tcp: connect: no route to host"
WINS = [at(2, timeout(1)), at(2, role(2, "candidate", "term=5")), at(2.1, role(2, "leader"))]
LEASE_EXPIRES = [at(1, late(2)), at(1, late(3)), at(1, STEPS_DOWN), at(1, role(1, "follower"))]
NEWER_TERM = f'peer has newer term, stopping replication: peer="{{Voter {address(3)} {address(3)}}}"'
OLD_LOG = f"Rejecting vote request from {address(1)} since our last index is greater (90, 4)"
REMOVES = config(1, 2).replace("initial configuration: index=9", "updating configuration: command=RemoveServer")
LATE_HEARTBEAT = "etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 2.5s)"
SYNTHETIC = {
    "loopback": (
        {"a": [at(0, role(1, "leader")), at(1, 'failed to heartbeat to: peer=127.0.0.1:4647 error="EOF"')]},
        ("loopback-address", "address 127.0.0.1:4647"),
    ),
    "client request from loopback": (
        {"a": [*campaign(1), at(3, "Request GET /v1/kv/x, error: No cluster leader from=127.0.0.1:5000", "http")]},
        ("no-winner", "don't show why"),
    ),
    "new address": (
        {"a": [at(0, config(7)), *campaign(1), at(3, failed(7, NO_ROUTE))]},
        ("changed-address", "10.0.0.1:4647, but the Raft configuration on its disk lists 10.0.0.7:4647"),
    ),
    "certificate": (
        {"a": [*campaign(1), at(3, failed(2, "x509: certificate signed by unknown authority"))]},
        ("certificate-authority", "The connection is with 10.0.0.2:4647"),
    ),
    "two of five unreachable": (
        {"a": [at(0, config(1, 2, 3, 4, 5)), *campaign(1), at(3, failed(2, NO_ROUTE)), at(3, failed(3, NO_ROUTE))]},
        ("no-winner", "It cannot reach 10.0.0.2:4647 and 10.0.0.3:4647 (no route"),
    ),
    "two of four unreachable": (
        {"a": [at(0, config(1, 2, 3, 4)), *campaign(1), at(3, failed(2, NO_ROUTE)), at(3, failed(3, NO_ROUTE))]},
        ("alone", "4 voters, so a majority requires 3"),
    ),
    "unknown voters": (
        {"a": [*campaign(1), at(3, failed(2, NO_ROUTE)), at(3, failed(3, NO_ROUTE))]},
        ("alone", "(no route to host). These logs don't show"),
    ),
    "old log": (
        {"a": campaign(1), "b": [at(second, OLD_LOG) for second in (1, 3, 5)]},
        ("old-log", "a's last index is 4, but b's is 90"),
    ),
    "newer term": (
        {"a": [at(0, late(3)), at(20, NEWER_TERM), at(20, role(1, "follower"))]},
        ("newer-term", "10.0.0.3:4647 lost contact with the leader a"),
    ),
    "newer term after a pause": (
        {"a": [at(600, NEWER_TERM), at(600, role(1, "follower"))], "b": WINS},
        ("leader-frozen", "stood still until 10:10:00"),
    ),
    "isolated leader": (
        {"a": [*LEASE_EXPIRES, *campaign(1, 3), at(5, failed(2, NO_ROUTE))], "b": WINS},
        ("leader-cut-off", "leader a was isolated from the majority"),
    ),
    "single lost election": ({"a": [*LEASE_EXPIRES, *campaign(1, 3)], "b": WINS}, ("late-answers", "don't show")),
    "Vault advertises a different address": (
        {"a": [at(0, config(7), "storage.raft"), *campaign(1), at(3, failed(7, NO_ROUTE))]},
        ("no-winner", "don't show why"),
    ),
    "clock skew is not a pause": (
        {"a": [line.replace("00:01.", "00:06.") for line in LEASE_EXPIRES], "b": WINS},
        ("late-answers", "for up to 501 ms"),
    ),
    "alone": (
        {"a": [at(0, failed(2, "EOF")), at(1, STEPS_DOWN)]},
        ("leader-lost", "cannot reach 10.0.0.2:4647"),
    ),
    "only the followers' logs": ({"b": WINS}, ("leader-silent", "b lost contact with the leader 10.0.0.1:4647")),
    "connection refused by the leader": (
        {"b": [at(1, f"failed to get conn: dial tcp {address(1)}: connect: connection refused", "worker"), *WINS]},
        ("leader-ended", "which a firewall"),
    ),
    "shutdown long before the election": (
        {
            "a": [at(0, "shutting down server"), at(2, config(1, 2, 3)), at(2, role(1, "follower"))],
            "b": [at(9, timeout(1))],
        },
        ("leader-stopped", "shows a graceful shutdown"),
    ),
    "slow disk": (
        {"a": [etcd(1, "wal: sync duration of 2.6s, expected less than 1s"), etcd(1, LATE_HEARTBEAT)]},
        ("slow-disk", "took 2.60 s. As the leader"),
    ),
    "late heartbeat without disk evidence": (
        {"a": [etcd(1, LATE_HEARTBEAT)]},
        ("late-heartbeats", "or its process was paused"),
    ),
    "lost log": (
        {"a": ["panic: tocommit(15) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?"]},
        ("lost-log", "it had entry 15, but its log ends at 0"),
    ),
    "emptied": (
        {"a": [at(0, 'failed to get previous log: previous-index=70 last-index=0 error="log not found"')]},
        ("emptied", "The leader had 70 entries"),
    ),
    "behind": (
        {"a": [at(0, 'failed to get previous log: previous-index=70 last-index=66 error="log not found"')]},
        ("catching-up", "was behind"),
    ),
    "deaf": (
        {"b": [has_leader(second, 3) for second in (0, 2, 4)]},
        ("deaf-follower", "10.0.0.3:4647 isn't hearing from the leader"),
    ),
    "removed": (
        {"a": [at(0, REMOVES), *(has_leader(second, 3) for second in (2, 4, 6))]},
        ("no-vote", "10.0.0.3:4647 is running but has no vote"),
    ),
    "stale leader announcement": (
        {"a": [at(0, "New leader elected: a", "consul"), at(0, "no known peers, aborting election")]},
        ("no-peers", "a isn't part of a cluster"),
    ),
    "three peers unreachable": (
        {"a": [at(0, f'failed to heartbeat to: peer={address(k)} error="{NO_ROUTE}"') for k in (2, 3, 4)]},
        ("peer-away", "10.0.0.2:4647, 10.0.0.3:4647, and 10.0.0.4:4647"),
    ),
    "each peer has its reason": (
        {"a": [at(0, failed(2, NO_ROUTE)), at(0, failed(3, "connection reset"))]},
        ("peer-away", "(connection closed, no route to host)"),
    ),
    "vote request deposes an etcd leader": (
        {
            "a": [
                etcd(1, "raft: a1 [term: 6] received a MsgVote message with higher term from b2 [term: 7]"),
                etcd(1, "raft: raft.node: a1 lost leader a1 at term 7"),
            ]
        },
        ("leader-lost", "a higher term from b2"),
    ),
    "wildcard listen address": (
        {"a": [vault(line).replace(address(1), "[::]:8201") for line in [*campaign(1), at(3, failed(2, NO_ROUTE))]]},
        ("no-winner", "It cannot reach 10.0.0.2:4647 (no route"),
    ),
    "another server wins with two peers unreachable": (
        {"a": [*campaign(1), at(3, failed(2, NO_ROUTE)), at(3, failed(3, NO_ROUTE)), at(3.5, role(1, "follower"))]},
        ("election", "don't show why"),
    ),
    "followers reject a snapshot": (
        {"a": [at(k, f"InstallSnapshot to {{Voter {address(k)} {address(k)}}} rejected") for k in (2, 3)]},
        ("snapshot-refused", "A follower rejected a snapshot from the leader a"),
    ),
    "a leader that cannot write is not harmless": (
        {"a": [at(0, config(1)), *campaign(1), at(3, role(1, "leader")), at(3, "failed to commit logs: error=EOF")]},
        ("log-not-written", "a can't write entries"),
    ),
    "permission error is not corruption": (
        {"a": ['{"level":"fatal","msg":"failed to open WAL","error":"open /d/member/wal/0.wal: permission denied"}']},
        ("no-permission", "a doesn't have permission"),
    ),
    "two bootstraps in Nomad": (
        {"a": [at(0, "an existing peer is in bootstrap mode and only one server should be in bootstrap mode")]},
        ("two-bootstraps", "more than one server in bootstrap mode"),
    ),
    "all servers are stopped": (
        {"a": [at(0, "shutting down server"), *campaign(1, 1), *(at(4, failed(k, "EOF")) for k in (2, 3))]},
        ("stopped-without-reason", "a shut down"),
    ),
    "truncated peer address": (
        {"a": [*campaign(1), at(3, failed(2, NO_ROUTE)), at(4, failed(2, NO_ROUTE).partition("47}")[0])]},
        ("no-winner", "It cannot reach 10.0.0.2:4647 (no route"),
    ),
    "truncated peer address in the legacy format": (
        {"a": [at(0, f"Failed to heartbeat to {address(2)}: EOF"), at(9, "Failed to heartbeat to 10.0")]},
        ("peer-away", "a cannot reach 10.0.0.2:4647"),
    ),
    "slow entries in etcd 3.1": (
        {"a": [etcd(1, "etcdserver: apply entries took too long [103.6ms for 1 entries]")]},
        ("slow", "up to 104 ms"),
    ),
    "member list unavailable": (
        {"a": [etcd(1, "etcdmain: cannot fetch cluster info from peer urls: EOF")]},
        ("members-not-fetched", "member"),
    ),
    "vote requested from a loopback address": (
        {"a": [*campaign(1), at(3, "asking for pre-vote: term=5 from=b7 address=127.0.0.1:4647")]},
        ("loopback-address", "address 127.0.0.1:4647"),
    ),
    "election with an unreachable peer": (
        {"a": [*campaign(1), at(3, failed(2, NO_ROUTE)), at(3.5, role(1, "leader"))]},
        ("peer-away", "a cannot reach 10.0.0.2:4647"),
    ),
    "heartbeats of an older term": (
        {"a": [etcd(1, "raft: a1 [term: 7] ignored a MsgHeartbeat message with lower term from b2 [term: 6]")]},
        ("old-leader", "a ignores heartbeats from b2"),
    ),
    "only symptoms": ({"a": [at(0, 'error="No cluster leader"', "worker")]}, ("no-leader", "don't show why")),
    "unknown fatal error": ({"a": ["==> Error starting agent: something new"]}, ("fatal", "exited with an error")),
}


@pytest.mark.parametrize("name", SYNTHETIC)
def test_diagnosis_of_synthetic_logs(name, tmp_path):
    logs, (cause, words) = SYNTHETIC[name]
    conclusion = explained(tmp_path, logs)[0]
    assert conclusion.cause.id == cause
    assert words in summary(conclusion)


@pytest.mark.parametrize(
    "line",
    [
        at(0, "write x: no space left on device", "client.alloc_runner"),
        "Mar  1 10:00:00 a nginx[7]: accept4() failed (24: Too many open files)",
        "Mar  1 10:00:00 a sshd[7]: error: bind: Address already in use",
        '{"level":"warn","ts":"2024-03-01T10:00:00Z","msg":"failed to apply request","error":"lease not found"}',
        at(0, 'login failed: error="tls: server selected unsupported protocol version 301"', "auth.ldap"),
        at(0, "failed to contact the plugin", "agent"),
    ],
)
def test_unrelated_errors_are_not_faults(line, tmp_path):
    assert Verdict.FAULT not in [conclusion.verdict for conclusion in explained(tmp_path, {"a": [line]})]


def test_election_on_first_line_reports_the_winner(tmp_path):
    [conclusion] = explained(tmp_path, {"a": [at(0, role(1, "leader"))]})
    assert re.match("a .*elected.*10:00:00", incident_outcome(conclusion))


def test_last_contact_duration_dates_the_incident(tmp_path):
    [conclusion] = explained(tmp_path, {"a": [at(0, late(2, "48h0m0.5s"))]})
    assert "no response for 2,880 minutes" in summary(conclusion)
    assert "from 2024-02-28 09:59:29" in advice(conclusion)


def test_isolated_follower_causes_no_leaderless_period(tmp_path):
    logs = recorded("etcd-follower-cut-off")
    assert incident_outcome(explained(tmp_path, logs)[0]).startswith("n1 was elected")
    assert incident_outcome(explained(tmp_path, {"n1": logs["n1"]})[0]).startswith("n1 was elected")
    [still_cut] = explained(tmp_path, {n: [line for line in logs[n] if ":17:1" in line] for n in logs})
    assert (still_cut.cause.id, still_cut.incident.is_open) == ("cut-off", False)


def test_ongoing_incident_is_listed_before_repeated_ones(tmp_path):
    flaps = [
        line
        for second in (0, 100, 200)
        for line in (at(second, late(2)), at(second, STEPS_DOWN), at(second + 2, role(1, "leader")))
    ]
    harmless = at(3, "clearing log suffix: from=5 to=6")
    lost, slow = explained(tmp_path, {"a": [*sorted([*flaps, harmless]), at(900, STEPS_DOWN)]})
    assert re.search("no new leader.*10:15:00", history_remarks(lost)[0])
    outcome, repeats = history_remarks(slow)[:2]
    assert re.match(r"a .*10:00:02.* 2\.00 s", outcome)
    assert re.search("2 more times.*10:03:20", repeats)
    assert [quote.text for _, quote in slow.notes] == [harmless]


def test_later_leader_closes_the_incident(tmp_path):
    logs = {"a": [at(0, STEPS_DOWN), at(600, late(2))]}
    assert not any(conclusion.is_ongoing for conclusion in explained(tmp_path, logs))


def test_slow_disk_is_reported_after_more_severe_cause(tmp_path):
    lines = [etcd(1, "wal: sync duration of 2.6s, expected less than 1s"), etcd(2, "mvcc: database space exceeded")]
    assert causes(tmp_path, {"a": lines}) == ["quota", "slow-disk"]


def test_concatenated_recordings_yield_every_cause(tmp_path):
    names = ["leader-killed", "leader-frozen", "leader-stopped", "two-killed", "transfer"]
    for product in ("nomad", "etcd"):
        parts = [recorded(f"{product}-{name}") for name in names]
        found = explained(
            tmp_path, {n: [line for part in parts for line in part.get(n, ())] for n in ("n1", "n2", "n3")}
        )
        assert [one.cause.id for one in sorted(found, key=lambda one: one.start)] == [
            TRUTH[f"{product}-{name}"][0] for name in names
        ]
