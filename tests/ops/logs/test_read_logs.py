import gzip

import pytest

from raftsim.cli.main import main
from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.reading import kept_lines, scan
from tests.ops.logs.logs import RECORDED, STEPS_DOWN, at, recorded, written

ROUTINE = "2024-03-01T10:00:00.000Z [INFO]  nomad: all is well"
ETCD = '{"level":"warn","ts":"2024-03-01T10:00:00Z","caller":"wal/wal.go:9","msg":"something new"}'


def read(directory, *lines, **options):
    return read_logs(written(directory, {"a": lines}), **options)


def examples(logs):
    return [group.example for group in logs.digest.groups]


@pytest.mark.parametrize("routine_lines", [0, 1, 300])
@pytest.mark.parametrize(
    "line",
    [
        "open /srv/x: permission denied",
        "01-03-24 ~ SEVERE ~ the flux capacitor failed",
        '...tion refused" error="dial tcp 10.0.0.1:4647: i/o timeout"',
        '{"sev": 9, "what": "cannot open the store"}',
        "| 10:00 | n1 | x509: certificate has expired |",
        '"msg":"something new","error":"disk gone"}',
        "Error initializing core: something new",
        "E0301 10:00:00.000000       1 new.go:1] something new",
        "2024-03-01 10:00:00.000000 C | etcdmain: something new",
    ],
)
def test_error_in_any_format_reaches_the_digest(line, routine_lines, tmp_path):
    logs = read(tmp_path, *[ROUTINE] * routine_lines, line)
    assert [example.text for example in examples(logs)] == [line]
    assert logs.is_log


def test_banners_and_stack_traces_are_not_errors(tmp_path):
    logs = read(
        tmp_path,
        "==> Nomad agent configuration:",
        "             Log Level: INFO",
        '  Listener 1: tcp (addr: "10.0.0.1:8200", tls: "disabled")',
        "panic: something new",
        "",
        "goroutine 1 [running]:",
        "panic({0x1, 0x2})",
        "\truntime/panic.go:770 +0x132",
        "github.com/pkg/errors.(*Stack).Fail(0x0?, {0x1, 0x2})",
    )
    assert [(line.message, line.level, line.own) for line in examples(logs)] == [
        ("panic: something new", Level.FATAL, True)
    ]


@pytest.mark.parametrize("prefix", ["", "Mar 01 10:00:00 n1 vault[7]: "])
@pytest.mark.parametrize(
    "lines",
    [
        [at(0, "join failed:", "core"), "  error=", "  | Code: 503. Errors:", "  | ", "  | * disk gone", "  "],
        [at(0, 'join failed: error="1 error occurred:', "core"), "\t* disk gone", "", '"'],
        ["Error parsing Seal configuration: Error making API request.", "", "Code: 403. Errors:", "", "* disk gone"],
        ["==> Error starting agent:", "disk gone"],
    ],
)
def test_continuation_lines_are_joined(lines, prefix, tmp_path):
    [line] = examples(read(tmp_path, *[ROUTINE] * 200, *(prefix + line for line in lines), ROUTINE))
    assert "disk gone" in f"{line.message} {line.error}"
    assert line.number == 201
    assert line.time


@pytest.mark.parametrize(
    ("line", "is_own"),
    [
        (f"k3s[7]: {ETCD}", True),
        ('k3s[7]: time="2024-03-01T10:00:00Z" level=fatal msg="something new"', True),
        (f"run.sh[7]: {at(0, 'something new', 'raft')}", True),
        ("vault[7]: storage migration check error: something new", True),
        ("k3s[7]: E0301 10:00:00.000000       7 watcher.go:93] something new", False),
        (
            'k3s[7]: {"level":"warn","logger":"etcd-client","caller":"v3@v3.5.9/retry_interceptor.go:62","msg":"x"}',
            False,
        ),
        ("kernel: EXT4-fs error (device sda1): something new", False),
        ('containerd[7]: time="2024-03-01T10:00:00Z" level=error msg="something new"', False),
        ("backup[7]: 2024/03/01 10:00:00 [ERROR] something new", False),
        (f"nomad[7]: {at(0, 'something new', 'client.alloc_runner')}", False),
    ],
)
def test_server_lines_are_distinguished_from_other_programs(line, is_own, tmp_path):
    [example] = examples(read(tmp_path, f"Mar 01 10:00:00 n1 {line}"))
    assert (example.own, example.server) == (is_own, "n1")


@pytest.mark.parametrize(
    ("lines", "product", "distribution"),
    [
        ([at(0, "something new", "raft")], "", ""),
        ([at(0, "consul: can't reach 10.0.0.1:8300", "storage.consul")], "vault", ""),
        (["==> OpenBao server configuration:", at(0, "something new", "core")], "openbao", ""),
        (["==> Starting Consul agent...", at(0, "something new", "agent")], "consul", ""),
        (["panic: something new", "go.etcd.io/bbolt.(*DB).freepages.func2()"], "", ""),
        ([ETCD], "etcd", ""),
        ([f"Mar 01 10:00:00 n1 k3s[7]: {ETCD}"], "etcd", "k3s"),
        (['level=info msg="Starting rke2 v1.28.3+rke2r1"', 'level=error msg="github.com/k3s-io/k3s"'], "etcd", "rke2"),
        (['{"level":"info","msg":"starting","cert":"/etc/kubernetes/pki/etcd/peer.crt"}', ETCD], "etcd", "kubeadm"),
    ],
)
def test_product_detection(lines, product, distribution, tmp_path):
    [example] = examples(read(tmp_path, *lines))
    assert (example.product, example.distribution) == (product, distribution)


def test_product_can_be_specified(tmp_path, capsys):
    [example] = examples(read(tmp_path, at(0, "something new"), product="rke2"))
    assert (example.product, example.distribution) == ("etcd", "rke2")
    assert main(["explain", "-product=openbao", "-json", str(RECORDED / "vault-two-killed.log")]) == 0
    assert '"Product": "openbao"' in capsys.readouterr().out
    assert main(["explain", "-product=zookeeper", str(RECORDED / "vault-two-killed.log")]) == 2
    assert "unknown product 'zookeeper'" in capsys.readouterr().err


def test_lines_get_the_same_servers_as_events(tmp_path):
    logs = read(tmp_path, *(line for log in recorded("nomad-leader-frozen").values() for line in log))
    servers = {event.number: event.server for event in logs.events}
    lines = [line for line in logs.digest.lines() if line.number in servers]
    assert len({line.server for line in lines}) > 1
    assert all(line.server == servers[line.number] for line in lines)


def test_flood_is_counted_exactly_and_hides_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr(scan, "_EXACT_BYTES", 0)
    flood = [at(n / 100, f"something new: index={n}") for n in range(9000)]
    logs = read(tmp_path, *flood[:7000], at(70, STEPS_DOWN), *flood[7000:])
    assert [group.count for group in logs.digest.groups] == [9000, 1]
    assert max(line.number for line in logs.digest.lines()) == 9001


def test_late_error_survives_many_distinct_lines(tmp_path, monkeypatch):
    monkeypatch.setattr(kept_lines, "MAX_KEPT_LINES", 60)
    varied = [at(n, f"no such job here: job={'x' * n}") for n in range(200)]
    logs = read(tmp_path, *varied, "panic: something new")
    assert sum(group.count for group in logs.digest.groups) == 201
    assert examples(logs)[-1].text == "panic: something new"


def test_command_accepts_directories_and_truncated_files(tmp_path, capsys):
    (tmp_path / "n1.log.gz").write_bytes(gzip.compress(f"{at(0, 'something new')}\n".encode())[:-8])
    for path in (tmp_path, tmp_path / "n1.log.gz"):
        assert main(["explain", str(path)]) == 0
        assert "it's truncated" in capsys.readouterr().out
    (tmp_path / "empty").touch()
    assert main(["explain", str(tmp_path / "empty")]) == 2
    assert "no log lines found" in capsys.readouterr().err


def test_warnings_leave_space_for_errors(tmp_path, monkeypatch):
    monkeypatch.setattr(kept_lines, "MAX_KEPT_LINES", 60)
    warnings = [at(n, f"{'x' * n} is odd") for n in range(1, 200)]
    errors = [line.replace("WARN", "ERROR") for line in warnings]
    logs = read(tmp_path, *warnings, *errors, "panic: something new")
    assert {line.level for line in examples(logs)} == {Level.WARN, Level.ERROR, Level.FATAL}


def test_truncated_lines_are_reported(tmp_path):
    logs = read(tmp_path, f"{ROUTINE} {'x' * 100_000} failed")
    [note] = logs.notes
    assert "Truncated 1 line" in note


def test_skipped_files_in_a_directory_are_reported(tmp_path):
    written(tmp_path, {"a": [ROUTINE]})
    (tmp_path / "b.txt").write_text("some notes\n" * 200 + at(0, "something new"))
    (tmp_path / "c.log").write_bytes(b"\1\2" * 1000 + f"\n{at(0, 'something new')}".encode())
    notes = " ".join(read_logs([str(tmp_path)]).notes)
    assert "Skipped 1 text file" in notes
    assert "c.log: it's binary" in notes


def test_binary_file_among_logs_is_only_reported(tmp_path, capsys):
    (tmp_path / "wtmp").write_bytes(b"\1\2" * 1000)
    assert main(["explain", str(tmp_path / "wtmp")]) == 2
    assert main(["explain", str(tmp_path / "wtmp"), *written(tmp_path, {"a": [ROUTINE]})]) == 0
    assert "wtmp: it's binary" in capsys.readouterr().out


def test_journal_identifier_determines_distribution(tmp_path):
    mention = ETCD.replace("something new", "slow read of /registry/configmaps/fleet/rke2-charts")
    assert read(tmp_path, f"Mar 01 10:00:00 n1 k3s[100]: {mention}").distribution == "k3s"
