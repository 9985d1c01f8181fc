"""A pass says what it didn't check."""

from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.results.out_of_scope import out_of_scope
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options
from tests.grader.feature_bugs import FULL_RAFT
from tests.grader.injected_bugs import MY_RAFT

REMOVALS = "remove or demote"


def test_pass_lists_removals_as_unchecked():
    assert REMOVALS in " ".join(out_of_scope(UserRaft(str(FULL_RAFT), Options()), [0]))
    assert REMOVALS not in " ".join(out_of_scope(UserRaft(str(MY_RAFT), Options()), [0]))


def test_library_pass_lists_untested_parts(monkeypatch):
    stand_in = UserRaft(str(FULL_RAFT), Options()).load()
    monkeypatch.setattr(UserRaft, "load", lambda _: stand_in)
    subject = UserRaft("hashicorp/raft", Options(), library=PinnedLibrary("hashicorp/raft"))
    assert any("pipelined replication" in omission for omission in out_of_scope(subject, [0]))
