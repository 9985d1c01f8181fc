import re

import pytest

from raftsim.cli.main import main
from raftsim.ops.logs.anonymize import anonymize
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.redaction import Redactor
from tests.ops.logs.logs import at, failed, written

# Everything that identifies someone contains "acme" or "77".
IDENTIFYING = [
    "dial tcp 10.77.0.1:4647->10.77.0.2:51234: i/o timeout",
    "dial tcp [2001:db8:77::1]:8201: connect: no route to host",
    "peer fe80::77%eth0 and ::ffff:10.77.0.1 failed",
    "lookup vault-0.acme.svc.cluster.local on 10.77.0.10:53: no such host",
    "lookup acme: no such host",
    "x509: certificate is valid for acme, *.acme.example.com, acmedb, not acmeweb",
    "memberlist: Suspect acme has failed, no acks received",
    "open /home/acme/data/raft/raft.db: permission denied",
    r"open C:\Users\acme corp\raft.db: Access is denied",
    "failed: node=acme dc=acmeeast id=77aa88bb-1111-2222-3333-444455556666 member=77aa88bb99cc00dd",
    'failed to start job "acme" for jane@acme.com',
    'failed: token=acme secret_id="acmeid" password: acme77 X-Vault-Token: hvs.acmeACMEacmeACMEacmeACME',
    "failed: Authorization: Bearer acmeacme",
    "failed: token=77 secret: 7777 password: 48157723 token: 9081772635 password=x&acme",
    "bad key acmeAcmeacmeacme/acme+acmeacmeacmeacmeacmea=",
    'Put "https://root:acme@acme.example.com:8200/v1/acme/encrypt/acmekey?ns=acme": EOF',
    "User: arn:aws:sts::777777777777:assumed-role/acme/i-077 is not authorized",
    "failed to join K10acmeacmeacmeacmeacmeacme::server:acme",
    'failed: member="{acme.global 10.77.0.1 4648 map[dc:acmeeast region:acmeland]}"',
    "Found [acme=https://10.77.0.1:2380], expect: acmeweb=https://acmehost:2380",
    'failed {"name":"acme","data-dir":"/acme","urls":["http://acmehost:2380"]}',
    'failed to get key:\\"/registry/pods/acme/acmepod\\"',
    "Refuting an alive message: meta:([255 140 166 77 101 120 112 101 99 116])",
    "Node name acme is reserved by node 77aa88bb99cc00dd with name acmeweb",
    'failed: member="{acme 10.77.0.1 8301}"',
    "relayed: Mar 01 10:00:00 acme nomad[1]: failed",
    "panic in /home/acme/src/raft/raft.go:12",
    "dial tcp acme:443: connect: connection refused",
    'Get "https://kms.example.com/keys/acmekey": EOF',
    'login failed: password="correct acme staple"',
    "failed to run: server --token acme --agent-token acmeagent",
    "bad key acmeKey+abcdefghijklmnopqrstuvwxyz/ABCDEFGHI",
    "failed to reach nodes=[first acme acmeweb]",
]


def redacted(text):
    redactor = Redactor(())
    redactor.learn(text)
    return redactor.redact(text)


@pytest.mark.parametrize("text", IDENTIFYING)
def test_identifying_text_is_replaced(text):
    assert not re.search("acme|77", redacted(text), re.IGNORECASE)


@pytest.mark.parametrize("flags", [[], ["-json"]])
def test_nothing_identifying_is_printed(flags, tmp_path, capsys):
    lines = [at(n, f"new{'x' * n} error: {text}") for n, text in enumerate(IDENTIFYING)]
    for half in (lines[:13], lines[13:]):
        assert main(["explain", "-anonymize", *flags, *written(tmp_path, {"acme": half})]) == 0
        assert not re.search("acme|77", capsys.readouterr().out, re.IGNORECASE)


@pytest.mark.parametrize(
    "text",
    [
        "2024-03-01T10:00:00.000+0100 [WARN] took=1m3.5s size=2.1GB index=880412 version=1.11.3",
        "Mar  1 10:00:00 dial tcp 127.0.0.1:8300: i/o timeout, listen [::]:8201, input/output error",
        "x509: certificate has expired or is not yet valid: current time 2024-03-01T10:00:00Z",
        '{"level":"warn","caller":"etcdserver/util.go:123","msg":"slow","error":"context deadline exceeded"}',
        "leader_addr=http://127.0.0.1:8200/v1/sys/health",
        "open /var/lib/etcd/member/snap/db: no space left on device",
        "rpc error: code = Unavailable desc = Status.Ping can't connect; see go.etcd.io",
    ],
)
def test_diagnostic_details_are_not_redacted(text):
    assert redacted(text) == text


def test_aliases_are_consistent():
    assert redacted("10.0.0.1:80 10.0.0.2 10.0.0.1.") == "ip-1:80 ip-2 ip-1."


def test_peer_has_the_same_alias_in_the_findings_and_the_lines(tmp_path):
    logs = read_logs(written(tmp_path, {"a": [at(0, failed(2, "EOF"))]}))
    anonymize(logs)
    [event] = logs.events
    assert event["peer"] == "ip-1:4647"
    assert event["peer"] in event.text
