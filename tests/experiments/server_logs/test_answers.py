"""The answers as the commands show them: text, JSON, scenario and page."""

import json
import re
import signal
import subprocess
import sys
from dataclasses import replace

import pytest

from raftsim.cli.main import main
from raftsim.experiments.server_logs.answers import scenario
from raftsim.experiments.server_logs.causes import CAUSES
from tests.experiments.server_logs.logs import RECORDED, at, explained, recorded, written
from tests.web.asking import TIMEOUT_S, ask

FROZEN = str(RECORDED / "nomad-leader-frozen.log")
RAFTSIM = [sys.executable, "-m", "raftsim"]


def test_json(capsys):
    assert main(["explain", "-json", FROZEN]) == 0
    [incident] = json.loads(capsys.readouterr().out)["Incidents"]
    assert (incident["Cause"], incident["Level"], incident["Unfinished"]) == ("leader-frozen", "fault", False)
    assert 2 <= len(incident["Proof"]) <= 4


@pytest.mark.slow
def test_standard_input():
    log = (RECORDED / "etcd-two-killed.log").read_text()
    done = subprocess.run([*RAFTSIM, "explain", "-"], input=log, capture_output=True, text=True, check=True)
    assert "n2 cannot reach n1 and n3" in done.stdout
    assert "`etcdutl snapshot restore FILE " in done.stdout


def test_a_quiet_log_is_an_answer_and_another_file_is_an_error(tmp_path, capsys):
    quiet, other = written(tmp_path, {"quiet": [at(0, "snapshot complete")], "other": ["Dear reader"]})
    assert main(["explain", quiet]) == 0
    assert capsys.readouterr().out == "No election and no fault that raftsim knows, in 1 line.\n"
    assert main(["explain", other]) == 2
    assert "neither a trace of raftsim nor a log" in capsys.readouterr().err
    for files in ([quiet, "missing.log"], ["missing.log", quiet], ["missing.log", "missing-too.log"]):
        assert main(["explain", *files]) == 2
        assert "missing.log: cannot be read: No such file" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["why", "run"])
def test_other_commands_name_the_right_one(command, capsys):
    assert main([command, FROZEN]) == 2
    assert f"raftsim explain {FROZEN}" in capsys.readouterr().err


def test_a_bad_scenario_that_quotes_a_log_is_no_log(tmp_path, capsys):
    (tmp_path / "bad.yaml").write_text(f"# {at(0, 'No cluster leader')}\nname: bad\n")
    assert main(["run", str(tmp_path / "bad.yaml")]) == 2
    assert "raftsim explain" not in capsys.readouterr().err


def test_a_cause_without_a_scenario_says_so(tmp_path, capsys):
    assert main(["explain", f"-scenario={tmp_path / 'out.yaml'}", str(RECORDED / "etcd-other-cluster.log")]) == 1
    assert "the cause other-cluster has none" in capsys.readouterr().err
    assert not (tmp_path / "out.yaml").exists()


@pytest.mark.slow
@pytest.mark.parametrize("product", ["consul", "etcd"])
@pytest.mark.parametrize("cause", [cause for cause in CAUSES if cause.steps], ids=lambda cause: cause.name)
def test_every_scenario_runs(cause, product, tmp_path, capsys):
    [answer] = explained(tmp_path, recorded("nomad-leader-frozen"))
    (tmp_path / "it.yaml").write_text(scenario(replace(answer, cause=cause, product=product)))
    assert main(["run", "-seed=1", str(tmp_path / "it.yaml")]) == 0, capsys.readouterr()


def test_the_page_shows_a_gap_as_unknown_and_links_dots_to_lines(tmp_path):
    def page(name):
        assert main(["explain", f"-report={tmp_path / name}.html", str(RECORDED / f"{name}.log")]) == 0
        return (tmp_path / f"{name}.html").read_text()

    killed, stopped = page("nomad-leader-killed"), page("nomad-leader-stopped")
    assert 'class="stopped"' in stopped
    assert 'class="stopped"' not in killed
    assert "n3 is the leader in term" in killed
    assert set(re.findall('href="#(line[^"]*)', killed)) == set(re.findall('<li id="([^"]*)', killed)) != set()


def test_the_page_shows_a_line_of_the_proof_that_is_two_events(tmp_path):
    assert main(["explain", f"-report={tmp_path / 'it.html'}", str(RECORDED / "vault-two-killed.log")]) == 0
    assert len(re.findall('<li [^>]*class="proof"', (tmp_path / "it.html").read_text())) == 4


@pytest.mark.slow
def test_ui_serves_the_page():
    with subprocess.Popen([*RAFTSIM, "ui", FROZEN], stdout=subprocess.PIPE, text=True) as server:
        try:
            address = server.stdout.readline().split()[-1]
            answer = ask(address, "/ui/")
            assert b"The leader n3 stood still" in answer.body
            assert answer.headers["Content-Security-Policy"] == "frame-ancestors 'none'"  # the page has the rest
            assert ask(address, "/ui/", Host="evil.example").status == 421
        finally:
            server.send_signal(signal.SIGINT)
            server.wait(TIMEOUT_S)
