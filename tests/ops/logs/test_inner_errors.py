"""Classify errors as Go, the operating systems, and the products' libraries word them."""

import pytest

from raftsim.ops.logs.inner_errors import ErrorClass, classify_error, find_error

EXAMPLES = {
    "acl": [
        "rpc error making call: Permission denied",
        "URL: PUT https://vault:8200/v1/transit/encrypt/unseal Code: 403. Errors: * permission denied",
        "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
    ],
    "address-in-use": [
        "listen tcp 0.0.0.0:8300: bind: address already in use",
        "bind: Only one usage of each socket address (protocol/network address/port) is normally permitted.",
    ],
    "address-unavailable": [
        "listen tcp 10.0.0.4:2380: bind: cannot assign requested address",
        "listen tcp 10.0.0.4:2380: bind: can't assign requested address",
    ],
    "canceled": ["rpc error: code = Canceled desc = context canceled"],
    "certificate": [
        "tls: failed to verify certificate: x509: certificate is valid for a, not b",
        "remote error: tls: bad certificate",
        'code = DeadlineExceeded desc = "x509: certificate signed by unknown authority": context deadline exceeded',
    ],
    "certificate-expired": ["tls: failed to verify certificate: x509: certificate has expired or is not yet valid"],
    "cluster-mismatch": ["request cluster ID mismatch (got 1 want 2)"],
    "configuration": ["address 10.0.0.1: missing port in address"],
    "corrupt": ["walpb: crc mismatch", "failed to open bolt file: invalid database", "page 7 already freed"],
    "crash": ["runtime error: invalid memory address or nil pointer dereference"],
    "credentials": [
        "NoCredentialProviders: no valid providers in chain: dial tcp 192.0.2.1:80: connect: no route to host",
        "code = PermissionDenied desc = Permission 'cloudkms.cryptoKeys.get' denied on resource",
    ],
    "decode": ["msgpack decode error [pos 1]: only encoded map or array can be decoded into a struct"],
    "disk-full": ["write /data/raft.db: no space left on device", "There is not enough space on the disk."],
    "disk-io": ["fdatasync: input/output error"],
    "dns": [
        "dial tcp: lookup vault-1.internal on 10.96.0.10:53: no such host",
        "lookup n2 on [::1]:53: read udp [::1]:4000->[::1]:53: read: connection refused",
        "dial tcp: lookup n2: i/o timeout",
    ],
    "encryption-key": ["No installed keys could decrypt the message", "cipher: message authentication failed"],
    "format-version": ["failed to restore snapshot 2-9-1: Unrecognized snapshot type 28"],
    "kms-key": ["KMSInvalidStateException: arn:aws:kms:eu-west-1:1:key/1 is pending deletion."],
    "license": ["license is no longer valid"],
    "locked": ["failed to open bolt file: timeout", "fileutil: file already locked"],
    "memory": ["mmap: cannot allocate memory", "runtime: out of memory"],
    "missing-file": ["open ca.pem: no such file or directory", "The system cannot find the path specified."],
    "no-leader": ["rpc error making call: No cluster leader"],
    "no-route": ["connect: no route to host", "write udp 10.0.0.1:8301: sendto: operation not permitted"],
    "not-leader": [
        "leadership lost while committing log",
        "request timed out, possibly due to previous leader failure",
    ],
    "open-files": ["accept4: too many open files", "inotify_add_watch /sys/fs/cgroup: no space left on device"],
    "permission": [
        "open /opt/my data/raft.db: permission denied",
        "mkdir data: permission denied",
        "listen tcp :443: bind: permission denied",
        r"open C:\consul\raft.db: Access is denied.",
    ],
    "quota": ["etcdserver: mvcc: database space exceeded"],
    "rate-limit": ["etcdserver: too many requests"],
    "read-only": ["open /data/raft.db: read-only file system"],
    "refused": [
        "context deadline exceeded: dial tcp 10.0.0.2:2379: connect: connection refused",
        "connectex: No connection could be made because the target machine actively refused it.",
    ],
    "reset": ["EOF", "wsarecv: An existing connection was forcibly closed by the remote host."],
    "sealed": ["Code: 503. Errors: * Vault is sealed"],
    "timeout": [
        "msgpack decode error [pos 0]: read tcp 10.0.0.1:4000->10.0.0.2:8300: i/o timeout",
        "net/http: request canceled (Client.Timeout exceeded while awaiting headers)",
    ],
    "tls-mismatch": ["tls: first record does not look like a TLS handshake", r'malformed HTTP response "\x15\x03"'],
    "too-large": ["grpc: received message larger than max (5 vs. 4)"],
    "unexpected-eof": ["unexpected EOF"],
}


@pytest.mark.parametrize(("expected", "text"), [(name, text) for name, texts in EXAMPLES.items() for text in texts])
def test_classify_error(expected: str, text: str) -> None:
    assert classify_error(text) == expected


def test_every_class_has_an_example_and_a_label() -> None:
    assert set(EXAMPLES) == set(ErrorClass)
    assert all(error_class.label for error_class in ErrorClass)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "failed to load any existing snapshots",
        "failed to recover v3 backend from snapshot",
        "Was the raft log corrupted, truncated, or lost?",
        "invalid database name",
        "Got invalid checksum for UDP packet",
        "initial corruption checking passed; no corruption",
        "heartbeat timeout reached, starting election",
        "timeout=5s",
        "the node geoff joined",
    ],
)
def test_text_without_a_reason_is_unclassified(text: str) -> None:
    assert classify_error(text) is None


def test_innermost_of_equally_specific_errors_wins() -> None:
    assert classify_error("x509: failed to load roots: open /etc/ssl: too many open files") == "open-files"


def test_position_in_a_long_text_with_non_ascii_characters() -> None:
    text = "\N{LATIN CAPITAL LETTER I WITH DOT ABOVE}" * 5000 + ": Connection Refused."
    match = find_error(text)
    assert match
    assert text[match.start : match.end] == "Connection Refused"
