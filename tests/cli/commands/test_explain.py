"""`raftsim explain` describes traces, the causes of an event, and real server logs."""

import gzip
import json
import re
import signal
import subprocess
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.trace.events import OUTCOME, REQUEST
from tests.cli.terminal import COMMAND, CRASH
from tests.ops.logs.logs import RECORDED, at, written
from tests.web.asking import TIMEOUT_S, ask


def test_key_events(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["explain", crash]) == 0
    first, *lines, last = capsys.readouterr().out.splitlines()
    assert first == f"{CRASH} (seed 5)"
    assert re.fullmatch(r"[\d,]+ events; pass", last)
    events = [line[19:] for line in lines]
    for text in ("is the leader in term 1", "is the leader in term 2", "is killed"):
        assert sum(text in line for line in events) == 1
    assert [line for line in events if re.fullmatch(r"n\d commits up to entry 100 as leader in term 2", line)]


def test_event_causes_are_listed(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    records = [json.loads(line) for line in gzip.decompress(Path(crash).read_bytes()).splitlines()[1:-1]]
    first = next(record for record in records if record["kind"] == REQUEST)["fields"][0]
    answer = next(record for record in records if record["kind"] == OUTCOME and record["fields"][0] == first)
    assert main(["explain", crash, str(answer["seq"])]) == 0
    lines = capsys.readouterr().out.splitlines()
    words = [
        "responds with ok",
        "applies entry 3",
        "commits up to entry 3",
        "an acknowledgment",
        "an acknowledgment",
        "has synced its disk",
        "writes to disk",
        "receives entry",
        "sends",
        "receives a request: put default scenario/",
    ]
    assert [word for word, line in zip(words, lines, strict=False) if word not in line] == []
    assert lines[-1].strip() == "a client or an operator sent this request"
    seqs = [int(line.split()[1]) for line in lines[:-1]]
    assert seqs == sorted(seqs, reverse=True)


def test_unknown_event_is_rejected(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["explain", crash, "9999999"]) == 2
    assert "event 9999999 not found" in capsys.readouterr().err
    assert main(["explain", crash, "0"]) == 2
    assert "0 is not in the range" in capsys.readouterr().err


FROZEN = str(RECORDED / "nomad-leader-frozen.log")


def test_json(capsys):
    assert main(["explain", "-json", FROZEN]) == 0
    [incident] = json.loads(capsys.readouterr().out)["Incidents"]
    assert (incident["Cause"], incident["Level"], incident["Unfinished"]) == ("leader-frozen", "fault", False)
    assert 2 <= len(incident["Proof"]) <= 4


def test_standard_input():
    log = (RECORDED / "etcd-two-killed.log").read_text()
    done = subprocess.run([*COMMAND, "explain", "-"], input=log, capture_output=True, text=True, check=True)
    assert "n2 cannot reach n1 and n3" in done.stdout
    assert "To restore quorum, start n1 and n3" in done.stdout


def test_quiet_log_is_accepted_but_other_files_are_not(tmp_path, capsys):
    quiet, other = written(
        tmp_path, {"quiet": [at(0, "snapshot complete").replace("WARN", "INFO")], "other": ["Dear reader"]}
    )
    assert main(["explain", quiet]) == 0
    assert capsys.readouterr().out.startswith("No problems found in 1 line.\n")
    assert main(["explain", other]) == 2
    assert "not a raftsim trace or a log" in capsys.readouterr().err
    for files in ([quiet, "missing.log"], ["missing.log", quiet], ["missing.log", "missing-too.log"]):
        assert main(["explain", *files]) == 2
        assert "missing.log: can't read the file: No such file" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["why", "run"])
def test_other_commands_suggest_explain(command, capsys):
    assert main([command, FROZEN]) == 2
    assert f"raftsim explain {FROZEN}" in capsys.readouterr().err


def test_invalid_scenario_quoting_a_log_is_not_treated_as_a_log(tmp_path, capsys):
    (tmp_path / "bad.yaml").write_text(f"# {at(0, 'No cluster leader')}\nname: bad\n")
    assert main(["run", str(tmp_path / "bad.yaml")]) == 2
    assert "raftsim explain" not in capsys.readouterr().err


@pytest.mark.integration
def test_ui_serves_the_timeline():
    with subprocess.Popen([*COMMAND, "ui", FROZEN], stdout=subprocess.PIPE, text=True) as server:
        try:
            address = server.stdout.readline().split()[-1]
            answer = ask(address, "/ui/")
            assert b"The leader n3 stood still" in answer.body
            assert answer.headers["Content-Security-Policy"] == "frame-ancestors 'none'"  # the HTML sets the rest
            assert ask(address, "/ui/", Host="evil.example").status == 421
        finally:
            server.send_signal(signal.SIGINT)
            server.wait(TIMEOUT_S)
