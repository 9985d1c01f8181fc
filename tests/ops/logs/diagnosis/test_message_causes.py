"""Single messages become graded conclusions."""

import pytest

from raftsim.ops.logs.diagnosis.wording import summary
from raftsim.ops.why.findings import Confidence
from tests.ops.logs.logs import address, at, causes, config, explained, failed, role

STARTS = [at(0, config(1)), at(0, role(1, "follower")), at(1, role(1, "candidate", "term=2")), at(1, role(1, "leader"))]


def error(second, message, module="nomad"):
    return at(second, message, module).replace("[WARN] ", "[ERROR]")


def later(lines, hours):
    return [line.replace("T10:", f"T{10 + hours}:") for line in lines]


@pytest.mark.parametrize(
    ("inner_error", "cause"),
    [
        ("write /data/x: no space left on device", "disk-full"),
        ("open /data/x: permission denied", "no-permission"),
        ("open /data/x: too many open files", "open-files"),
        ("x509: certificate has expired or is not yet valid", "certificate-expired"),
    ],
)
@pytest.mark.parametrize("message", ["failed to take snapshot", "a message from a future release"])
def test_inner_error_gives_a_likely_cause(message, inner_error, cause, tmp_path):
    [conclusion] = explained(tmp_path, {"a": [error(0, f'{message}: error="{inner_error}"', "nomad.raft")]})
    assert (conclusion.cause.id, conclusion.confidence) == (cause, Confidence.LIKELY)


def test_symptom_with_an_unknown_error_blames_no_server(tmp_path):
    [conclusion] = explained(tmp_path, {"a": [error(0, 'failed to take snapshot: error="odd"', "nomad.raft")]})
    assert (conclusion.confidence, conclusion.servers) == (Confidence.SYMPTOM, ())
    assert summary(conclusion).startswith("a can't ")


def test_connection_error_does_not_blame_the_reporter(tmp_path):
    for inner_error in ("x509: certificate signed by unknown authority", "lookup b: no such host"):
        logs = {server: [at(second, failed(2, inner_error))] for second, server in enumerate("ac")}
        conclusions = explained(tmp_path, logs)
        assert conclusions[0].confidence is Confidence.LIKELY
        assert all(set(conclusion.servers) <= {address(2)} for conclusion in conclusions)


def test_failed_start_is_resolved_by_successful_start(tmp_path):
    failure = [error(0, "starting"), "==> Error starting agent: open /data/raft/raft.db: permission denied"]
    assert explained(tmp_path, {"a": failure})[0].is_ongoing
    assert not explained(tmp_path, {"a": failure + later(STARTS, 1)})[0].is_ongoing


def test_resolved_problem_ranks_below_ongoing_problem(tmp_path):
    disk_full = error(0, 'failed to take snapshot: error="no space left on device"')
    peer_down = [
        at(0, f'failed to heartbeat to: peer={address(2)} error="{why}"') for why in ("EOF", "connection refused")
    ]
    assert causes(tmp_path, {"a": [disk_full, *peer_down]}) == ["disk-full", "down"]
    assert causes(tmp_path, {"a": [disk_full, *later(peer_down, 2)]}) == ["down", "disk-full"]


def test_vault_is_sealed_until_a_line_shows_otherwise(tmp_path):
    started = ["==> Vault server started! Log data will stream in below:"]
    assert causes(tmp_path, {"a": started}) == ["started-sealed"]
    assert not causes(tmp_path, {"a": [*started, at(5, "vault is unsealed", "core").replace("WARN", "INFO")]})


def test_cluster_id_mismatch_blames_the_minority(tmp_path):
    def log(own_id, *peers):
        start = f"2024-03-01 10:00:00.000001 I | etcdserver: starting member {own_id} in cluster 1"
        ignored = "2024-03-01 10:00:01.000001 E | rafthttp: request sent was ignored (cluster ID mismatch: peer[{}]=1)"
        return [start, *map(ignored.format, peers)]

    logs = {"a": log("a1", "c3"), "b": log("b2", "c3"), "c": log("c3", "a1", "b2")}
    [conclusion] = explained(tmp_path, logs)
    assert (conclusion.cause.id, conclusion.servers) == ("other-cluster", ("c",))
    assert not any(alone.has_repair_target for alone in explained(tmp_path, {"c": logs["c"]}))


def test_failed_start_after_shutdown_is_fatal(tmp_path):
    lines = [at(0, "shutting down server", "agent.server"), error(0, 'Error starting agent: error="odd"', "agent")]
    assert causes(tmp_path, {"a": lines}) == ["fatal"]
