"""A familiar message isn't stated as the cause unless its error, its time, and its effects fit."""

import pytest

from raftsim.ops.logs.diagnosis.usual_causes import usual_causes
from raftsim.ops.logs.diagnosis.wording import summary
from raftsim.ops.why.findings import Confidence
from tests.ops.logs.logs import NOT_WON, at, causes, explained


def error(message, module="agent.server"):
    return at(0, message, module).replace("[WARN] ", "[ERROR]")


def etcd(minute, message):
    return f"2024-03-01 10:{minute:02}:00.000000 W | {message}"


def stall(seconds):
    return f"wal: sync duration of {seconds}s, expected less than 1s"


ETCD_CAMPAIGN = "raft: 183e7493f2ef3420 became candidate at term 7"


@pytest.mark.parametrize(
    ("message", "cause"),
    [
        ("unrecognized RPC byte: byte=71", "wrong-port"),
        ('request failed: error="No path to datacenter"', "unknown-datacenter"),
        ('Coordinate update blocked by ACLs: accessorID="anonymous token"', "agent-token"),
    ],
)
@pytest.mark.parametrize(
    ("line", "outage"),
    [(at(1, NOT_WON, "agent.server.raft"), "no-winner"), (error("Error starting agent: error=odd"), "fatal")],
)
def test_peripheral_cause_does_not_explain_an_outage(message, cause, line, outage, tmp_path):
    assert causes(tmp_path, {"consul": [error(message), line]}) == [outage, cause]


@pytest.mark.parametrize(
    "message", [stall(3), 'embed: rejected connection from "10.9.9.9:4444" (error "tls: bad certificate")']
)
def test_single_old_line_does_not_explain_an_outage(message, tmp_path):
    assert causes(tmp_path, {"etcd": [etcd(0, message), etcd(10, ETCD_CAMPAIGN)]})[0] == "no-winner"


@pytest.mark.parametrize(
    ("lines", "confidence"),
    [
        ([etcd(0, stall(1.1))], Confidence.SYMPTOM),
        ([etcd(0, stall(3))], Confidence.PROVEN),
        ([etcd(0, stall(1.1)), etcd(0, stall(1.2))], Confidence.PROVEN),
        ([etcd(0, stall(1.1)), etcd(0, ETCD_CAMPAIGN)], Confidence.PROVEN),
    ],
    ids=["brief", "long", "repeated", "with an effect"],
)
def test_one_brief_stall_does_not_prove_a_slow_disk(lines, confidence, tmp_path):
    [conclusion] = explained(tmp_path, {"etcd": lines})
    assert (conclusion.cause.id, conclusion.confidence) == ("slow-disk", confidence)


def test_inner_error_overrules_the_usual_cause(tmp_path):
    line = error("failed to get last log at index 5: read /data/raft.db: input/output error")
    assert causes(tmp_path, {"consul": [line]}) == ["disk-error"]


@pytest.mark.parametrize(
    ("product", "line"),
    [
        ("consul", error('Failed to remove dead servers: error="node is not the leader"')),
        ("consul", error('Failed to initialize Connect CA: error="leadership lost while committing log"')),
        ("consul", error('failed to sync remote state: error="No known Consul servers"')),
        ("vault", error("failed to receive whole snapshot", "storage.raft")),
        ("vault", error('join attempt failed: error="error decrypting challenge: dial tcp: i/o timeout"', "core")),
    ],
)
def test_line_with_several_explanations_is_a_symptom(product, line, tmp_path):
    assert usual_causes(explained(tmp_path, {product: [line]})[0])


def test_timeout_does_not_prove_that_member_lists_differ(tmp_path):
    message = "error validating peerURLs {}: unmatched member while checking PeerURLs (context deadline exceeded)"
    assert causes(tmp_path, {"etcd": [etcd(0, f"etcdmain: {message}")]}) == ["members-not-validated"]


@pytest.mark.parametrize(
    ("startup", "failure"),
    [
        (at(0, "security barrier not initialized", "core"), "failed to get raft challenge"),
        ("==> Vault server started! Log data will stream in below:", "error during forwarded RPC request"),
    ],
)
def test_startup_state_does_not_hide_a_failed_connection(startup, failure, tmp_path):
    lines = [startup, error(f'{failure}: error="dial tcp 10.0.0.1:8200: i/o timeout"', "core")]
    assert "i/o timeout" in summary(explained(tmp_path, {"vault": lines})[0])


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("Error initializing listener of type tcp: error loading TLS cert: open /a.key: permission denied", "denied"),
        ("Error initializing storage of type s3: 'bucket' must be set", "rejects its configuration"),
        ("==> bind_addr cannot contain multiple addresses", "rejects its configuration"),
        ("==> config: Unknown extra arguments: [x]", "rejects its configuration"),
        ("==> Error decoding '/etc/consul/a.json': invalid character '}'", "configuration is invalid"),
    ],
)
def test_failed_start_is_reported_with_its_reason(line, reason, tmp_path):
    assert reason in summary(explained(tmp_path, {"a": [line]})[0])
