"""No output of `explain` contains a secret from a log, and the details of an error survive."""

import json
from pathlib import Path

import pytest

from raftsim.base.redaction import without_secrets
from raftsim.cli.main import main

# Every secret contains "acce55".
UUID = "acce5500-1111-2222-3333-444455556666"
VAULT = "hvs.acce55ABCDEFGHIJKLMNOPQRSTUV"
SECRETS = [
    f"bad response token={VAULT}",
    f"GET /v1/auth/token/lookup/{VAULT} failed",
    f"GET /login?next=x%3D{VAULT}",
    f"unexpected body:\n{VAULT}",
    "lookup of s.acce55ABCDEFGHIJKLMNOPQR failed",
    f"request failed: url=/v1/kv/a?token={UUID}&dc=east",
    f"X-Nomad-Token: {UUID}",
    f"headers=map[X-Consul-Token:[{UUID}]]",
    f'ACL token "{UUID}" not found',
    f"Secret ID    = {UUID}",
    f'body={{"SecretID":"{UUID}"}}',
    f'body="{{\\"client_token\\": \\"{UUID}\\"}}"',
    "invalid auth token: acce55ABCDEFGHIJ.15",
    "bootstrap token acce55.0123456789abcdef has expired",
    "Authorization: Bearer acce55",
    "Authorization: Basic acce55==",
    'password="correct horse acce55"',
    f'token="{"x" * 300}acce55"',
    "NOMAD_TOKEN='acce55'",
    'Get "https://root:acce55@example.com/": EOF',
    "jwt eyJacce55abcdefghijklmnop.eyJacce55.acce55 expired",
    "git clone failed for ghp_acce55abcdefghijklmnopqrstuvwxyz",
    "server --token acce55",
    "bad key Acce55abcdefghijklmnopqrstuvwxyzABCDEFGHIJK=",
    'password = "acce55"',
    'config token = "acce55"',
    'tokens { agent = "' + UUID + '" }',
    f'initial_management = "{UUID}"',
    f"GET /ui/?ott={UUID}",
    f"GET /v1/acl/info/{UUID}",
    f"GET /v1/kv/a%3Ftoken%3D{UUID}",
    f"ACL token not found: {UUID}",
    "etcdctl --user root:acce55",
    "login={User:root Password:acce55}",
    "password=Tr0ub&acce55",
    "password=it's4acce55",
    "password=Xy]acce55,acce55",
    'password="a\\"acce55"',
    "secret: key1:acce55",
]


def log_lines(text: str) -> list[str]:
    time = "2024-03-01T11:02:15.300Z"
    record = {"@level": "error", "@message": "request failed", "@module": "nomad", "@timestamp": time, "error": text}
    return [
        f"{time} [ERROR] agent: error starting agent: error={json.dumps(text)}",
        f"{time} [ERROR] nomad.raft: failed to heartbeat to: peer=10.0.0.2:4647 error={json.dumps(text)}",
        f"{time} [WARN]  nomad: {' '.join(text.split())}",
        json.dumps(record),
    ]


@pytest.mark.parametrize("text", SECRETS)
def test_no_output_has_the_secret(text: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for number, line in enumerate(log_lines(text)):
        log, report = tmp_path / "n1.log", tmp_path / f"{number}.html"
        log.write_text(f"{line}\n")
        for flags in ([f"-report={report}"], ["-json"], ["-json", "-anonymize"]):
            assert main(["explain", *flags, str(log)]) == 0
        output = capsys.readouterr().out + report.read_text(encoding="utf-8")
        assert "acce55" not in output.lower(), line
        assert "REDACTED" in output


@pytest.mark.parametrize(
    "text",
    [
        "failed to renew token: x509: certificate signed by unknown authority",
        "failed to look up token: 403 Permission denied",
        "failed to create token: 10.0.0.1:8200 is sealed",
        "failed to renew token: EOF",
        "failed to renew token: dial tcp 10.0.0.1:8200: connect: connection refused",
        "failed to renew token: Error making API request.",
        "failed to look up token: tls: bad certificate",
        "failed to create token: etcdserver: request timed out",
        "failed to create token: leadership lost while committing log",
        "    def renew(token: str = '') -> None:",
        "failed to renew token: lease is not renewable",
        "failed to renew token: rpc error: ACL not found",
        'failed to read secret: Get "https://vault:8200/v1/auth/token": dial tcp: i/o timeout',
        "open /etc/rancher/node/password: permission denied",
        "ACL token not found",
        f"blocked by ACLs: accessorID={UUID} node={UUID}",
        "acquired the lock: token=7, fencing_token=34",
        "if token == self.token:",
        "user=system:node:n1 ran docker --user 1000:1000",
        "missing Bearer token",
        'encrypt=true token="" secret=<nil> peer-key=/etc/etcd/peer.key',
        f"failed to contact: server-id={UUID} peer=nomad-s.us-east-1-production-cluster:4647",
        "open /var/lib/etcd/member/wal/0000000000000001-00000000000a1b2c.wal: no space left on device",
    ],
)
def test_details_of_an_error_are_kept(text: str) -> None:
    assert without_secrets(text) == text


@pytest.mark.parametrize(
    ("label", "secret"),
    [
        ("password: ", "correcthorse"),
        ("password: ", "4815"),
        ("password: ", "ab12c"),
        ("token: ", "9081726354"),
        ("Root Token: ", "myroot"),
        ("X-Vault-Token: ", "kQzRwXbTnLpsVdHe"),
        ("secret: ", "s.opensesame"),
        ("password: ", "connection"),
    ],
)
def test_word_or_number_after_a_label_is_replaced(label: str, secret: str) -> None:
    for rest in ("", " user=root", " was rejected", " (from the environment)"):
        assert without_secrets(f"login with {label}{secret}{rest}") == f"login with {label}REDACTED{rest}"


def test_secret_before_the_cause_of_an_error_is_replaced() -> None:
    assert without_secrets("bad token: myroot: permission denied") == "bad token: REDACTED permission denied"


def test_token_in_a_field_is_recognized_by_the_rest_of_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    log = tmp_path / "n1.log"
    log.write_text(f'2024-03-01T11:02:15.300Z [ERROR] nomad: failed to resolve ACL token: error="{UUID} not found"\n')
    assert main(["explain", "-json", str(log)]) == 0
    assert UUID not in capsys.readouterr().out
