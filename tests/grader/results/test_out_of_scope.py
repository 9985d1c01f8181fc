"""A pass says what it didn't check."""

from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.results.grading import grade
from raftsim.grader.results.out_of_scope import out_of_scope
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options
from tests.grader.feature_bugs import FULL_RAFT
from tests.grader.injected_bugs import MY_RAFT


def test_library_pass_lists_untested_parts(monkeypatch):
    stand_in = UserRaft(str(FULL_RAFT), Options()).load()
    monkeypatch.setattr(UserRaft, "load", lambda _: stand_in)
    subject = UserRaft("hashicorp/raft", Options(), library=PinnedLibrary("hashicorp/raft"))
    assert any("pipelined replication" in omission for omission in out_of_scope(subject, [0]))


def test_pass_lists_the_opt_in_checks_and_faults_that_were_not_declared():
    omissions = out_of_scope(UserRaft(str(MY_RAFT), Options()), [0])
    assert "these opt-in checks: needless elections, decreasing commit and match indexes" in omissions
    assert "these opt-in faults: failed writes, slow writes, delayed applying, stalled threads" in omissions


def test_pass_lists_a_declared_check_that_no_run_reached(tmp_path):
    file = tmp_path / "stable.py"
    file.write_text(MY_RAFT.read_text() + 'Raft.raftsim_features = {"stable_leader": True}\n')
    result = grade(UserRaft(str(file), Options(only="elections")), [0], lambda _: None)
    assert result.failure is None
    assert "these opt-in checks: decreasing commit and match indexes" in result.out_of_scope
    assert any("stable leadership" in group.rules for group in result.unchecked)
