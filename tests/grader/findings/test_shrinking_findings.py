"""A finding's fault schedule is short, readable, and still fails with the real deadline."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.findings import investigation
from raftsim.grader.simulating.link_faults import fault_steps
from raftsim.grader.simulating.liveness import RECOVERY_DEADLINE
from raftsim.trace.events import FAULT
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from tests.grader.feature_bugs import FULL_RAFT

NEVER_APPLIES = """
class Raft:
    def __init__(self, node, saved):
        node.set_timer(0.2)

    def receive(self, sender, message):
        pass

    def timeout(self):
        pass

    def request(self, command):
        return True
"""
# The real deadline is only later if the shrunk run still has unanswered commands.
STUCK_AFTER_CLIENTS = """
class Raft(Raft):
    def request(self, command):
        assert command["id"] > 1 or command["key"] != "last"
        return True
"""
CRASHES_ON_RESTART = """
class Raft(Raft):
    def __init__(self, node, saved):
        assert not saved
        node.save({"term": 1})
        super().__init__(node, saved)
"""


def test_simultaneous_link_changes_are_one_step() -> None:
    changes = [(1.0, "n2", "loss 5%"), (1.0, "n3", "loss 5%")]
    changes += [(2.0, "n2", "None"), (2.0, "n3", "None"), (3.0, "n3", "None")]
    records = [Record(time, 0, "", FAULT, None, ["link", "n1", peer, settings]) for time, peer, settings in changes]
    assert [*fault_steps(records, Names({}))] == [
        (1.0, "the links from n1 to n2, n1 to n3 have new settings: loss 5%"),
        (2.0, "the links from n1 to n2, n1 to n3 are back to normal"),
        (3.0, "the link from n1 to n3 is back to normal"),
    ]


@pytest.mark.integration
def test_stuck_run_is_recorded_briefly_but_reported_with_the_real_deadline(tmp_path, capsys) -> None:
    file = tmp_path / "stuck.py"
    file.write_text(NEVER_APPLIES + STUCK_AFTER_CLIENTS)
    assert main(["test", str(file), "-servers=1", "-keep-going", "-seed=0", "-json", f"-dir={tmp_path}"]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    early_deadline = f"within {RECOVERY_DEADLINE:g} election timeouts"
    assert early_deadline in finding["failure"]["text"]
    assert early_deadline not in finding["text"]


@pytest.mark.integration
def test_higher_shrink_effort_completes_search(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setattr(investigation, "MAX_SHRINK_CALLS", 10)
    file = tmp_path / "stuck.py"
    file.write_text(NEVER_APPLIES)

    def is_cut_short(*flags):
        main(["test", str(file), "-servers=1", "-keep-going", "-seed=0", "-json", f"-dir={tmp_path}", *flags])
        (finding,) = json.loads(capsys.readouterr().out)["findings"]
        return finding["shrinking_cut_short"]

    assert is_cut_short("-shrink-effort=1")
    assert not is_cut_short("-shrink-effort=1000")


@pytest.mark.integration
def test_report_does_not_claim_that_a_run_with_fewer_faults_passes(tmp_path, capsys) -> None:
    file = tmp_path / "two_bugs.py"
    file.write_text(NEVER_APPLIES + CRASHES_ON_RESTART)  # without the restart, it's stuck instead
    main(["test", str(file), "-keep-going", "-seeds=6", "-j=1", "-json", f"-dir={tmp_path}"])
    findings = json.loads(capsys.readouterr().out)["findings"]
    (crash,) = (finding for finding in findings if finding["symptom"]["kind"] == "crash")
    assert "may have failed in other ways" in Path(crash["markdown"]).read_text()


@pytest.mark.parametrize(
    ("flags", "error"), [((), "requires -keep-going"), (("-keep-going", "-no-shrink"), "can't be combined")]
)
def test_effort_is_rejected_where_it_has_no_effect(flags, error, capsys) -> None:
    assert main(["test", str(FULL_RAFT), "-shrink-effort=2", *flags]) == 2
    assert f"-shrink-effort {error}" in capsys.readouterr().err
