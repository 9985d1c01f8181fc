import gzip
import json
import re
from datetime import datetime, timedelta
from random import Random

import pytest

from raftsim.ops.logs import classify_lines, timeline
from raftsim.ops.logs.anonymize import anonymize
from raftsim.ops.logs.diagnosis.diagnose import diagnose
from raftsim.ops.logs.diagnosis.json_output import document
from raftsim.ops.logs.diagnosis.text_output import text
from raftsim.ops.logs.diagnosis.wording import incident_outcome, summary
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.reading import blocks
from raftsim.ops.logs.timeline_page import page
from tests.ops.logs.logs import RECORDED, STEPS_DOWN, at, explained, failed, late, recorded, written

NAMES = ["nomad-leader-killed", "nomad-json-leader-frozen", "etcd-leader-frozen"]
WRAPPERS = {  # Each adds the hostname, and most add a misleading timestamp.
    "journald": lambda host, line: f"Dec 25 03:00:00 {host} agent[77]: {line}",
    "journald with years": lambda host, line: f"2026-12-25T03:00:00+0100 {host} agent[77]: {line}",
    "journald as JSON": lambda host, line: json.dumps(
        {"__REALTIME_TIMESTAMP": "1700000000000000", "MESSAGE": line, "_HOSTNAME": host}
    ),
    "kubectl": lambda host, line: f"[pod/{host}/main] 2026-12-25T03:00:00.123456789Z {line}",
    "compose with colors": lambda host, line: f"\x1b[36m{host}  |\x1b[0m {line}",
    "CSV": lambda host, line: '"{}","{}"'.format(host, line.replace('"', '""')),
    "docker in a collector": lambda host, line: json.dumps(
        {"pod_name": host, "output": json.dumps({"log": f"{line}\n", "time": "2026-12-25T03:00:00Z"})}
    ),
}


def summaries(found):
    return [(summary(conclusion), incident_outcome(conclusion)) for conclusion in found]


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("name", NAMES)
def test_log_wrappers_do_not_affect_diagnosis(name, wrapper, tmp_path):
    logs = recorded(name)
    wrapped = [WRAPPERS[wrapper](server, line) for server in logs for line in logs[server]]
    assert summaries(explained(tmp_path, {"all": wrapped})) == summaries(explained(tmp_path, logs))


@pytest.mark.parametrize("name", NAMES)
def test_reversed_logs_give_the_same_diagnosis(name, tmp_path):
    logs = recorded(name)
    backwards = {server: logs[server][::-1] for server in logs}
    assert [summary(one) for one in explained(tmp_path, backwards)] == [
        summary(one) for one in explained(tmp_path, logs)
    ]


@pytest.mark.parametrize("saved", [gzip.compress, lambda data: b"\xef\xbb\xbf" + data])
def test_file_encoding_does_not_affect_diagnosis(saved, tmp_path):
    original = RECORDED / "nomad-leader-killed.log"
    (tmp_path / "saved").write_bytes(saved(original.read_bytes().replace(b"\n", b"\r\n").rstrip()))
    assert summaries(diagnose(read_logs([str(tmp_path / "saved")]))) == summaries(diagnose(read_logs([str(original)])))


def test_concatenated_logs_are_split_by_server(tmp_path):
    [conclusion] = explained(
        tmp_path, {"all": [line for log in recorded("nomad-leader-frozen").values() for line in log]}
    )
    assert summary(conclusion).startswith("The leader 127.0.0.1:5213 stood still")


def test_directory_names_distinguish_identical_filenames(tmp_path):
    paths = []
    for server, log in recorded("nomad-leader-frozen").items():
        (tmp_path / server).mkdir()
        paths += written(tmp_path / server, {"nomad": log})
    assert summary(diagnose(read_logs(paths))[0]).startswith("The leader n3 stood still")


def test_two_products_on_the_same_hosts_are_two_clusters(tmp_path):
    logs = {
        server: [
            f"{product}[1]: {line}"
            for product in ("nomad", "consul")
            for line in recorded(f"{product}-leader-killed")[server]
        ]
        for server in ("n1", "n2", "n3")
    }
    found = explained(tmp_path, logs)
    assert {(one.product, one.cause.id) for one in found} == {("nomad", "leader-ended"), ("consul", "leader-ended")}


def shifted(line, seconds):
    def later(found):
        time = datetime.fromisoformat(found[0].replace("/", "-")) + timedelta(seconds=seconds)
        return time.isoformat(found[0][10]).replace("-", found[0][4])

    return re.sub(r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d", later, line)


@pytest.mark.parametrize("seconds", [-7200, -40, 40, 3600])
@pytest.mark.parametrize(("name", "server"), [("etcd-leader-frozen", "n2"), ("nomad-leader-killed", "n1")])
def test_clock_skew_is_corrected(name, server, seconds, tmp_path):
    logs = recorded(name)
    right = read_logs(written(tmp_path, logs))
    wrong = read_logs(written(tmp_path, logs | {server: [shifted(line, seconds) for line in logs[server]]}))
    assert not right.notes
    assert f"Timestamps from {server} were shifted by {-seconds:+,} s" in wrong.notes[0]
    assert [one.cause for one in diagnose(wrong)] == [one.cause for one in diagnose(right)]


def test_line_numbers_across_blocks_and_long_lines(tmp_path):
    filler = ["x" * 100] * 3000 + ["y" * 3 * blocks.BLOCK_BYTES] + ["z"] * 10
    logs = read_logs(written(tmp_path, {"a": [*filler, at(0, STEPS_DOWN)]}))
    assert [event.number for event in logs.events] == [3012] == [logs.lines]


def test_event_count_is_bounded(tmp_path, monkeypatch):
    repeats = [at(n / 10, failed(2, "EOF")) for n in range(2000)]
    assert len(read_logs(written(tmp_path, {"a": repeats})).events) < 20
    monkeypatch.setattr(timeline, "MAX_EVENTS", 50)
    logs = read_logs(written(tmp_path, {"a": [at(n, STEPS_DOWN) for n in range(200)]}))
    assert [event.number for event in logs.events] == list(range(151, 201))
    [note] = logs.notes
    assert "2024-03-01 10:02:30" in note


def test_text_output_is_truncated(tmp_path):
    logs = read_logs(written(tmp_path, {"a": [at(200 * k, failed(k, "EOF")) for k in range(40)]}))
    assert text(logs, diagnose(logs)).count("cannot reach") == 30
    assert "30 of 40" in text(logs, diagnose(logs))


def test_every_pattern_contains_its_keywords():
    for message in classify_lines.MESSAGES:
        assert len(message.words) >= 3
        assert message.words in message.pattern.pattern.lower().replace("\\|", "|")


@pytest.mark.parametrize("path", sorted(RECORDED.iterdir()), ids=lambda path: path.stem)
def test_anonymization_keeps_causes_and_removes_names(path, tmp_path):
    secret = path.read_text().replace("127.0.0.1", "10.77.0.1").replace("/var/lib", "/secret")
    (tmp_path / "secret.log").write_text(re.sub(r"\bn(\d)\b", r"secret\1", secret))
    logs = read_logs([str(tmp_path / "secret.log")])
    before = [conclusion.cause for conclusion in diagnose(logs)]
    anonymize(logs)
    found = diagnose(logs)
    assert [conclusion.cause for conclusion in found] == before
    shown = text(logs, found) + json.dumps(document(logs, found)) + page(logs, found).partition("<body")[2]
    assert not re.search(r"secret|10\.77|[0-9a-f]{12}", shown)


def test_log_text_is_escaped(tmp_path):
    logs = read_logs(written(tmp_path, {"<b>{x}": [at(0, late(2) + " \x07<script>")]}))
    assert "\x07" not in text(logs, diagnose(logs))
    assert not re.search("<script|<b>", page(logs, diagnose(logs)))


@pytest.mark.parametrize("seed", range(10))
def test_corrupt_lines_do_not_crash(seed, tmp_path):
    rng = Random(seed)
    every = [line for path in sorted(RECORDED.iterdir()) for line in path.read_text().splitlines()]
    cut = [
        line[: rng.randrange(300)] + rng.choice(["", '"', "x", line[rng.randrange(200) :]])
        for line in rng.sample(every, 80)
    ]
    logs = read_logs(written(tmp_path, {"a": cut, "b": [line.partition("| ")[2] for line in cut]}))
    assert len(logs.events) >= 10, "too few lines were still recognizable"
    assert text(logs, diagnose(logs))
    assert page(logs, diagnose(logs))
