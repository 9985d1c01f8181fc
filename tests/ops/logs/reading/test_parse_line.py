import json

import pytest

from raftsim.ops.logs.events import clock
from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.timestamps import parse_timestamp

ZAP = '{"level":"warn","ts":"2024-03-01T10:00:01.5Z","caller":"wal/wal.go:9","msg":"sync failed","error":"disk gone"}'
HCLOG = '2024-03-01T10:00:01.500Z [WARN]  nomad.raft: sync failed: index=7 error="disk gone"'
# Each line has the message "sync failed", the error "disk gone", and the logger that follows it.
FORMATS = {
    "hclog": (HCLOG, "nomad.raft"),
    "hclog without a time": ('[WARN]  raft: sync failed: err="disk gone"', "raft"),
    "hclog without a logger": ('2024-03-01T10:00:01.500+0000 [WARN]  sync failed: error="disk gone"', ""),
    "hclog, unquoted": ("2024/03/01 10:00:01.500000 [WARN ] core: sync failed: error=disk gone", "core"),
    "hclog with a location": ("2024-03-01T10:00:01Z [WARN]  raft/raft.go:880: raft: sync failed: disk gone", "raft"),
    "hclog, truncated": (HCLOG[:-1], "nomad.raft"),
    "hclog, typographic quotes": (HCLOG.replace('="', "=\u201c").replace('"', "\u201d"), "nomad.raft"),
    "hclog from a web page": (HCLOG.replace('"', "&quot;").replace(" ", "\xa0"), "nomad.raft"),
    "hclog in Markdown": (HCLOG.replace("[", "\\[").replace("]", "\\]"), "nomad.raft"),
    "hclog after another line": (f"2024-03-01T10:00:00Z [INFO]  nomad: started {HCLOG}", "nomad.raft"),
    "hclog JSON": (
        '{"@level":"warn","@message":"sync failed","@module":"core","error":"disk gone"}',
        "core",
    ),
    "standard logger": ("    2024/03/01 10:00:01 [WARN] consul: sync failed: disk gone", "consul"),
    "capnslog": ("2024-03-01 10:00:01.500000 W | pkg/fileutil: sync failed: disk gone", "pkg/fileutil"),
    "etcd's raft": ("raft2024/03/01 10:00:01 WARN: sync failed: disk gone", ""),
    "zap": (ZAP, "wal/wal.go:9"),
    "zap with a Unix time": (ZAP.replace('"2024-03-01T10:00:01.5Z"', "1709287201.5"), "wal/wal.go:9"),
    "zap, truncated": (ZAP[:-2], "wal/wal.go:9"),
    "zap, escaped": (ZAP.replace('"', '\\"'), "wal/wal.go:9"),
    "zap, quoted": (json.dumps(ZAP), "wal/wal.go:9"),
    "zap console": ('2024-03-01T10:00:01.5Z\twarn\twal/wal.go:9\tsync failed\t{"error": "disk gone"}', "wal/wal.go:9"),
    "klog": ("W0301 10:00:01.500000    1702 sync.go:9] sync failed: disk gone", "sync.go:9"),
    "klog, structured": ('W0301 10:00:01.500000       1 sync.go:9] "sync failed" err="disk gone"', "sync.go:9"),
    "logrus": ('time="2024-03-01T10:00:01Z" level=warning msg="sync failed" error="disk gone"', ""),
    "logrus in a terminal": ('\x1b[33mWARN\x1b[0m[0052] sync failed      error="disk gone"', ""),
    "another logger": ("2024-03-01 10:00:01,500 WARNING sync failed: disk gone", ""),
}
WRAPPERS = {
    "none": lambda line: line,
    "journald": lambda line: f"Mar 01 10:00:01 n1 agent[77]: {line}",
    "journald, full": lambda line: f"Fri 2024-03-01 10:00:01 CET n1 agent.service[77]: {line}",
    "journald, monotonic": lambda line: f"[  123.456789] n1 agent[77]: {line}",
    "journald in French": lambda line: f"févr. 01 10:00:01 n1 agent[77]: {line}",
    "syslog": lambda line: f"Mar  1 10:00:01 n1 agent: {line}",
    "kubectl": lambda line: f"[pod/n1/main] 2024-03-01T10:00:01.123456789Z {line}",
    "Markdown": lambda line: f"> `n1 | {line}`",
    "grep": lambda line: f"logs/n1.log:12:{line}",
    "CRI in Fluent Bit": lambda line: json.dumps(
        {"log": f"2024-03-01T10:00:01Z stderr F {line}", "kubernetes": {"pod_name": "n1", "host": "worker"}}
    ),
    "unknown keys": lambda line: json.dumps({"hostname": "n1", "payload": line}),
    "journald as bytes": lambda line: json.dumps({"_HOSTNAME": "n1", "PRIORITY": "6", "MESSAGE": list(line.encode())}),
    "k0s": lambda line: f'Mar 01 10:00:01 n1 k0s[7]: time="2024-03-01 10:00:01" level=info msg={json.dumps(line)} a=b',
}


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_formats_in_wrappers(wrapper):
    for name, (text, logger) in FORMATS.items():
        if wrapper == "k0s" and not text.isascii():
            continue  # Only pasting changes those characters.
        line = parse_line(WRAPPERS[wrapper](text))
        parts = (line.level, line.logger, line.message.removesuffix(": disk gone"), line.error, line.host)
        assert parts == (Level.WARN, logger, "sync failed", "disk gone", "" if wrapper == "none" else "n1"), name
        assert line.timestamp is None or clock(line.timestamp.seconds) == "10:00:01", name


@pytest.mark.parametrize(
    "text",
    [
        "2024-03-01T10:41:09+01:00",
        "Mar 1, 2024 @ 10:41:09.900",
        "3/1/2024, 10:41:09.900 AM",
        "01.03.2024 10:41:09",
        "1709289669900",
        "1709289669900000000",
    ],
)
def test_timestamps(text):
    assert clock(parse_timestamp(text).seconds, date=True) == "2024-03-01 10:41:09"


def test_quoted_level_or_response_is_part_of_the_message():
    line = parse_line('2024-03-01T10:00:01Z [ERROR] core: request failed: {"message":"[INFO] denied"}')
    assert (line.level, line.error) == (Level.ERROR, '{"message":"[INFO] denied"}')


def test_peer_is_not_mistaken_for_host():
    assert not parse_line('{"@level":"warn","@message":"slow","server":"n2","node":"n3"}').host
